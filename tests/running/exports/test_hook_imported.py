"""One command loads an imported project into a real shell, and without it the hook is silent."""

import subprocess
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.parts import require
from migration.importing.workshop import OTHER, SECRET, commit, find_reference, import_files, read, write

pytestmark = pytest.mark.external

_FW = str(Path(sys.executable).with_name("fw"))
_START = {
    "bash": (["--norc"], 'eval "$(FW hook bash)"; prompt() { eval "$PROMPT_COMMAND"; }\n'),
    "zsh": (["-f"], 'eval "$(FW hook zsh)"; prompt() { _factorywager_hook; }\n'),
    "fish": (["--no-config"], "FW hook fish | source; function prompt; emit fish_prompt; end\n"),
}
_SHOW = """prompt; sh -c 'echo "$API_TOKEN/$PORT"'\n"""
_FILES = {".env": f"API_TOKEN={SECRET}\nPORT=3000\nSHLVL=7\nPS2=evil\n"}


def _run(command: CommandLine, *argv: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        argv, cwd=command.directory, env=command.env, capture_output=True, text=True, timeout=120, check=True
    )


def _run_shell(command: CommandLine, shell: str, script: str) -> subprocess.CompletedProcess[str]:
    flags, start = _START[shell]
    return _run(command, *require(shell), *flags, "-c", (start + script).replace("FW", _FW))


@pytest.mark.parametrize("shell", ["bash", *(pytest.param(each, marks=pytest.mark.long) for each in ("zsh", "fish"))])
def test_allow_shell_loads_what_run_passes_until_deny(command: CommandLine, shell: str) -> None:
    import_files(command, _FILES)
    manifest = read(command, "factorywager.toml")
    done = _run_shell(command, shell, f"{_SHOW}FW allow --shell --quiet; {_SHOW}FW deny --quiet; {_SHOW}")
    assert done.stdout.splitlines() == ["/", f"{SECRET}/3000", "/"]
    assert done.stderr.splitlines() == [f"factorywager: {what} API_TOKEN, PORT" for what in ("loaded", "unloaded")]
    assert read(command, "factorywager.toml") == manifest


@pytest.mark.long
def test_allow_shell_is_remembered_when_a_changed_manifest_is_allowed_again(command: CommandLine) -> None:
    import_files(command, _FILES)
    command.fw("allow --shell")
    command.fw("set NEW_TOKEN", stdin="made-up")
    script = f"{_SHOW}echo '[secrets.C]' >> factorywager.toml; {_SHOW}FW allow; {_SHOW}"
    assert _run_shell(command, "bash", script).stdout.splitlines() == [f"{SECRET}/3000", "/", f"{SECRET}/3000"]


@pytest.mark.long
def test_shell_hook_unloads_a_setting_once_a_new_env_test_file_defines_it(command: CommandLine) -> None:
    import_files(command, {**_FILES, "requirements.txt": "python-dotenv\n"})
    command.fw("allow --shell")
    done = _run_shell(command, "bash", f"{_SHOW}echo PORT=4000 > .env.test; {_SHOW}")
    assert done.stdout.splitlines() == [f"{SECRET}/3000", f"{SECRET}/"]


@pytest.mark.long
def test_shell_hook_unloads_a_secret_once_a_new_env_test_file_defines_it(command: CommandLine) -> None:
    import_files(command, {**_FILES, "requirements.txt": "python-dotenv\n"})
    command.fw("allow --shell")
    done = _run_shell(command, "bash", f"{_SHOW}echo API_TOKEN=dummy > .env.test; {_SHOW}{_SHOW}env")
    assert done.stdout.splitlines()[:3] == [f"{SECRET}/3000", "/3000", "/3000"]
    assert f"{find_reference(command, '.env', 'API_TOKEN')}={SECRET}" in done.stdout.splitlines()


@pytest.mark.long
@pytest.mark.parametrize("value", ["", "dummy"])
def test_shell_hook_loads_a_value_appended_to_the_dotenv_file_at_the_next_prompt(
    command: CommandLine, value: str
) -> None:
    import_files(command, _FILES)
    command.fw("allow --shell")
    done = _run_shell(command, "bash", f"{_SHOW}echo API_TOKEN={value} >> .env; prompt; printenv API_TOKEN")
    assert done.stdout.splitlines() == [f"{SECRET}/3000", value]


@pytest.mark.long
def test_allow_shell_at_a_monorepo_root_also_enables_the_hook_for_its_apps(command: CommandLine) -> None:
    command.git("init -q")
    files = {".env": f"DB_PASSWORD={OTHER}\n", "web/.env": f"API_TOKEN={SECRET}\n"}
    import_files(command, files, *files)
    assert "web" in command.fw("allow --shell").err
    assert _run_shell(command, "bash", f"{_SHOW}cd web; {_SHOW}").stdout.splitlines() == [f"{SECRET}/"] * 2


@pytest.mark.long
def test_shell_hook_keeps_the_user_s_variables_when_it_loads_a_newly_set_secret(command: CommandLine) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\nPORT=3000\nSITE=localhost:${{PORT}}\n"})
    command.fw("allow --shell")
    script = "prompt; export API_TOKEN=mine PORT=1; printf made-up | FW set MAIL_TOKEN --quiet\n"
    done = _run_shell(command, "bash", f"{script}{_SHOW}echo $MAIL_TOKEN $SITE; cd /; {_SHOW}")
    assert done.stdout.splitlines() == ["mine/1", "made-up localhost:1", "mine/1"]


@pytest.mark.long
def test_a_misspelled_store_unloads_the_values(command: CommandLine) -> None:
    import_files(command, _FILES)
    command.fw("allow --shell")
    done = _run_shell(command, "bash", f"{_SHOW}export FACTORYWAGER_STORE=misspelled; {_SHOW}")
    assert done.stdout.splitlines() == [f"{SECRET}/3000", "/"]
    assert "misspelled" in done.stderr


@pytest.mark.long
def test_shell_hook_with_quiet_flag_loads_and_unloads_without_messages(command: CommandLine) -> None:
    import_files(command, _FILES)
    command.fw("allow --shell")
    done = _run_shell(command, "bash", f'eval "$(FW hook bash --quiet)"; {_SHOW}cd /; {_SHOW}')
    assert (done.stdout.splitlines(), done.stderr) == ([f"{SECRET}/3000", "/"], "")


@pytest.mark.long
def test_shell_hook_suggests_allow_shell_only_once_in_a_new_worktree(command: CommandLine) -> None:
    import_files(command, _FILES)
    commit(command, "factorywager.toml")
    command.fw("allow --shell")
    command.git("worktree add -q other")
    done = _run_shell(command, "bash", "cd other; prompt; cd /; prompt; cd -; prompt")
    assert done.stderr.count("`fw allow --shell`") == 1


@pytest.mark.long
def test_direnv_suggests_allow_shell_and_then_loads_the_values(command: CommandLine) -> None:
    (direnv,) = require("direnv")
    import_files(command, _FILES)
    write(command, {".envrc": f'eval "$({_FW} hook direnv)"\nuse factorywager\n'})
    _run(command, direnv, "allow")
    assert "run `fw allow --shell`" in _run(command, direnv, "exec", ".", "true").stderr
    command.fw("allow --shell")
    assert _run(command, direnv, "exec", ".", "printenv", "API_TOKEN", "PORT").stdout.split() == [SECRET, "3000"]
