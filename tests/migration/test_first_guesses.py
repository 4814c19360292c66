"""What a newcomer types first works, or leads to a command that does."""

import re
import shlex
import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal
from migration.importing.workshop import OTHER, SECRET, import_files, read, read_manifest, run_env, write

pytestmark = pytest.mark.external

_HEAD = '[project]\nname = "shop"\n'
_STAGED = f'{_HEAD}[profiles.staging]\ninherits = ["default"]\n[secrets.KEY]\n'


def _follow_advice(command: CommandLine, message: str) -> None:
    command.fw(*shlex.split(re.findall(r"run `fw (.*?)`", message)[0]))


def test_init_beside_dotenv_files_suggests_an_import_command_that_moves_their_secrets(command: CommandLine) -> None:
    write(command, {".env": f"API_TOKEN={SECRET}\nPORT=80\n", ".env.production": f"API_TOKEN={OTHER}\n"})
    _follow_advice(command, command.fw("init").err)
    assert SECRET not in read(command, ".env")
    assert OTHER not in read(command, ".env.production")
    assert run_env(command)["API_TOKEN"] == SECRET
    assert run_env(command, "--profile", "production")["API_TOKEN"] == OTHER


def test_profile_is_an_option_of_every_command(command: CommandLine) -> None:
    write(command, {"factorywager.toml": _STAGED})
    command.fw("set KEY", stdin="made-up-dev")
    command.fw("set KEY --profile staging", stdin="made-up-staging")
    assert command.fw("--profile staging get KEY").out == b"made-up-staging\n"
    command.fw("list --profile staging")
    for _ in range(2):  # a clean-up script may run twice
        done = command.fw("delete KEY --profile staging --missing-ok")
        assert "still has a value" in done.err
    assert command.fw("get KEY").out == b"made-up-dev\n"


@pytest.mark.parametrize(
    ("manifest", "options"), [("", "staging"), (_STAGED, "stagin"), (_STAGED, "staging --service shop")]
)
def test_set_fails_and_stores_nothing_if_the_profile_option_does_not_apply(
    command: CommandLine, manifest: str, options: str
) -> None:
    write(command, {"factorywager.toml": manifest} if manifest else {})
    command.fw(f"set key --profile {options}", stdin="made-up", status=2 if manifest else 3)
    assert command.fw("list --all --names").out == b""


@pytest.mark.parametrize(
    "before",
    [_HEAD, f"{_HEAD}\n[secrets]\r\nA = {{ required = false }}\n\n# ours\n[profiles.ci]\n"],
    ids=["new", "table"],
)
def test_the_advice_of_delete_undoes_set(command: CommandLine, before: str) -> None:
    before = before.replace("\r", "").replace("\n", "\r\n") if "\r" in before else before
    write(command, {"factorywager.toml": before})
    command.fw("allow")
    command.fw("set NEW_TOKEN", stdin="made-up")
    _follow_advice(command, command.fw("delete NEW_TOKEN").err)
    assert read(command, "factorywager.toml") == before
    assert "already allowed" in command.fw("allow").err


def test_undeclare_removes_the_variable_from_the_manifest_and_dotenv_file(command: CommandLine) -> None:
    import_files(command, {".env": f"API_TOKEN={SECRET}\nDB_PASSWORD={OTHER}\n"})
    command.fw("allow")
    assert "Would remove API_TOKEN" in command.fw("delete API_TOKEN --undeclare --dry-run").err
    assert "Removed API_TOKEN from factorywager.toml and .env" in command.fw("delete API_TOKEN --undeclare").err
    assert [*read_manifest(command)["secrets"]] == [*run_env(command)] == ["DB_PASSWORD"]
    command.fw("set NEW_TOKEN", stdin="made-up")
    assert "already allowed" in command.fw("allow").err


def test_delete_undeclare_exits_with_12_if_another_variable_is_composed_from_the_secret(command: CommandLine) -> None:
    write(command, {"factorywager.toml": f'{_STAGED}[secrets.URL]\ncompose = "x:${{KEY}}"\n'})
    command.fw("set KEY", stdin="made-up")
    command.fw("delete KEY --undeclare", status=12)
    assert command.fw("get KEY").out == b"made-up\n"


@pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudo-terminal")
def test_delete_offers_to_remove_the_declaration(command: CommandLine) -> None:
    write(command, {"factorywager.toml": _HEAD})
    command.fw("set NEW_TOKEN", stdin="made-up")
    argv = [sys.executable, "-m", "factorywager", "delete", "NEW_TOKEN"]
    terminal = Terminal(argv, env=command.env, directory=command.directory)
    terminal.expect("from the vault (for every checkout) and factorywager.toml? [y/N]")
    terminal.type("y\n")
    assert terminal.end() == 0
    command.fw("run -- true")
