"""`import --undo` says that git would commit a file's secrets before it writes them."""

import pytest

from harness.terminal import at_terminal

from .workshop import SECRET, commit, import_files, read

pytestmark = [pytest.mark.external, pytest.mark.parametrize("options", [(), ("--all",)])]

ENV = f"API_TOKEN={SECRET} # copied from op://shop/api/token\nPORT=3000\n"
WARNING = "git tracks .env, which gets plaintext secrets"


def _commit_imported(command):
    import_files(command, {".env": ENV})
    commit(command, ".env", "factorywager.toml")
    return read(command, ".env")


def test_undo_and_its_dry_run_warn_of_a_git_tracked_dotenv_file_without_failing(command, options):
    before = _commit_imported(command)
    planned = command.fw("import --undo --dry-run", *options)
    assert planned.err.count("git ") == 1
    assert WARNING in planned.err
    assert read(command, ".env") == before
    done = command.fw("import --undo", *options)
    assert WARNING in done.err
    assert read(command, ".env") == ENV


@pytest.mark.long
def test_undo_at_a_terminal_restores_a_git_tracked_dotenv_file_without_prompting(command, options):
    _commit_imported(command)
    assert at_terminal(command, "import", "--undo", *options).end() == 0
    assert read(command, ".env") == ENV


def test_undo_warns_of_an_unignored_untracked_dotenv_file_and_keeps_its_permissions(command, options):
    import_files(command, {".env": ENV})
    file = command.directory / ".env"
    (command.directory / ".gitignore").write_text("")
    commit(command, ".gitignore")
    mode = file.stat().st_mode
    done = command.fw("import --undo", *options)
    assert "git does not ignore .env" in done.err
    assert (file.stat().st_mode, file.read_text()) == (mode, ENV)
