"""A repository of several projects: each folder's programs get the values of its own `.env` file."""

import pytest

from harness.command_line import CommandLine

_PARTS = (".", "web", "api")


@pytest.fixture
def repository(command: CommandLine) -> CommandLine:
    (command.directory / ".git").mkdir()
    for number, part in enumerate(_PARTS, 1):
        folder = command.directory / part
        folder.mkdir(exist_ok=True)
        (folder / ".env").write_text(f"DATABASE_URL=postgres://app:made-up-{part}@db/x\nPORT=300{number}\n")
    return command


def _within(command: CommandLine, part: str) -> CommandLine:
    return CommandLine(command.directory / part)


def _delivered(command: CommandLine, part: str) -> str:
    return _within(command, part).fw("run -- sh -c", "echo $DATABASE_URL $PORT").output


@pytest.mark.long
@pytest.mark.parametrize("order", [_PARTS, _PARTS[::-1]], ids=" ".join)
@pytest.mark.parametrize("lines", [["migrate --declare"], ["init", "migrate --replace"]], ids=" ".join)
def test_each_subproject_gets_its_own_values_in_any_migration_order(
    order: tuple[str, ...], lines: list[str], repository: CommandLine
) -> None:
    for part in order:
        for line in lines:
            _within(repository, part).fw(line)
    for number, part in enumerate(_PARTS, 1):
        assert _delivered(repository, part) == f"postgres://app:made-up-{part}@db/x 300{number}\n"
        assert _within(repository, part).fw("get database-url").out == f"postgres://app:made-up-{part}@db/x\n".encode()


def test_fw_run_in_a_subproject_fails_rather_than_use_the_parent_projects_secret(repository: CommandLine) -> None:
    """As on the machine of a colleague, who has stored the value of the root only."""
    for part in _PARTS:
        _within(repository, part).fw("import")
    web = _within(repository, "web")
    web.fw("delete database-url")
    missing = web.fw("run -- true", status=3)
    assert "DATABASE_URL is missing" in missing.err
    web.fw("set DATABASE_URL", stdin="postgres://app:made-up@db/new")
    assert _delivered(repository, ".").startswith("postgres://app:made-up-.@db/x")


def test_fw_run_warns_of_differing_dotenv_values_in_a_subproject_that_was_not_imported(repository: CommandLine) -> None:
    repository.fw("init")
    repository.fw("migrate --replace")
    assert "warning: .env has different values for DATABASE_URL, PORT" in _delivered(repository, "web")


def test_a_file_is_imported_from_the_folder_above(repository: CommandLine) -> None:
    (repository.directory / "web/package.json").write_text('{"scripts": {"start": "node server.js"}}')
    assert "Wrote web/factorywager.toml" in repository.fw("migrate --declare web/.env").err
    done = repository.fw("migrate --replace web/.env")
    assert "Start your app in web with `fw run -- npm start`" in done.err
    repository.fw("migrate --declare")
    refused = repository.fw("migrate --declare api/.env", status=12)
    assert "run the command in api to store its secrets separately" in refused.err
    assert [_delivered(repository, part)[22:25] for part in (".", "web")] == ["-.@", "-we"]


def test_import_in_a_subfolder_without_code_adds_its_secrets_to_the_parent_project(repository: CommandLine) -> None:
    repository.fw("import")
    folder = repository.directory / "settings"
    folder.mkdir()
    (folder / ".env").write_text("MAIL_TOKEN=made-up-1234567\n")
    _within(repository, "settings").fw("import")
    assert not (repository.directory / "settings/factorywager.toml").exists()
    assert repository.fw("run -- printenv MAIL_TOKEN").out == b"made-up-1234567\n"


def test_import_in_a_second_worktree_conflicts_until_a_local_manifest_renames_the_entry(command: CommandLine) -> None:
    """Two folders with the same project file, as `git worktree` makes them."""
    trees = {}
    for name in ("main", "feature"):
        folder = command.directory / name
        folder.mkdir()
        (folder / ".env").write_text(f"API_TOKEN=made-up-of-{name}\n")
        trees[name] = _within(command, name)
    trees["main"].fw("import")
    file = trees["main"].directory / "factorywager.toml"
    (trees["feature"].directory / file.name).write_text(file.read_text())
    refused = trees["feature"].fw("import", status=12)
    assert f"{trees['main'].directory}/.env also refers to local.main/api-token" in refused.err
    local = trees["feature"].directory / "factorywager.local.toml"
    local.write_text('[secrets.API_TOKEN]\nname = "api-token-of-the-feature"\n')
    trees["feature"].fw("import")
    for name, tree in trees.items():
        assert tree.fw("run -- printenv API_TOKEN").out == f"made-up-of-{name}\n".encode()
