"""login, logout and whoami in a program of ten lines, made with Click and with Typer."""

import os
import signal
import sys
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import click
import pytest
import typer
from click.testing import CliRunner
from typer.testing import CliRunner as TyperRunner

from factorywager.contrib.account import Account, exits
from factorywager.errors import LockedError
from factorywager.testing import IsolatedSecrets
from harness.terminal import Terminal

pytestmark = pytest.mark.external

TOKEN = "made-up-token-of-alice"

PROGRAM = """
import {framework}
from factorywager.contrib.account import Account

account = Account("com.example.tool", identify=lambda token: token.rpartition("-")[2], variable="TOOL_TOKEN")
cli = {made}
for command in (account.login, account.logout, account.whoami):
    cli.command()(command)

if __name__ == "__main__":
    cli()
"""


@pytest.fixture(params=[("click", "click.Group()"), ("typer", "typer.Typer()")], ids=["click", "typer"])
def tool(request: pytest.FixtureRequest, vault: Path, tmp_path: Path) -> Path:
    framework, made = request.param
    program = tmp_path / "tool.py"
    program.write_text(PROGRAM.format(framework=framework, made=made))
    return program


@pytest.mark.long
def test_login_whoami_and_logout_work_at_a_terminal(tool: Path, run: Callable[..., CompletedProcess[str]]) -> None:
    terminal = Terminal([sys.executable, str(tool), "login"], env=os.environ, directory=tool.parent)
    terminal.expect("Token: ")
    assert not terminal.echoes
    terminal.type(f"{TOKEN}\n")
    terminal.expect("logged in as alice")
    assert terminal.end() == 0
    assert TOKEN not in terminal.screen
    assert run("python", "tool.py", "whoami").stdout == "alice\n"
    assert run("python", "tool.py", "whoami", TOOL_TOKEN="token-of-bob").stdout == "bob\n"
    assert run("python", "tool.py", "logout").stderr == "logged out\n"
    done = run("python", "tool.py", "whoami")
    assert done.returncode == 3
    assert done.stdout == ""
    assert done.stderr == "error: you are not logged in\nhint: run `tool.py login` to log in\n"
    assert "Log in with a token" in run("python", "tool.py", "--help").stdout


def test_ctrl_c_at_the_login_prompt_shows_no_traceback(vault: Path, tmp_path: Path) -> None:
    (tmp_path / "tool.py").write_text(
        "from factorywager.contrib.account import Account\nAccount('com.example.tool', identify=str).login()\n"
    )
    terminal = Terminal([sys.executable, "tool.py"], env=os.environ, directory=tmp_path)
    terminal.expect("Token: ")
    terminal.type("\x03")
    assert terminal.end() == -signal.SIGINT
    assert "Traceback" not in terminal.screen


@pytest.mark.long
def test_login_reads_the_token_from_piped_stdin(tool: Path, run: Callable[..., CompletedProcess[str]]) -> None:
    assert run("python", "tool.py", "login", stdin=f"{TOKEN}\n").returncode == 0
    assert run("python", "tool.py", "whoami").stdout == "alice\n"


def test_whoami_escapes_control_characters_in_the_user_name(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TOOL_TOKEN", TOKEN)
    cli = click.Group()
    cli.command()(Account("com.example.tool", identify=lambda _: "al\x1b[2Jice", variable="TOOL_TOKEN").whoami)
    assert CliRunner().invoke(cli, ["whoami"]).output == "al\\x1b[2Jice\n"


def _refuse(token: str) -> str:
    raise click.ClickException("the token was refused")


def test_login_does_not_store_a_token_that_the_identify_callback_rejects(isolated_secrets: IsolatedSecrets) -> None:
    cli = click.Group()
    cli.command()(Account("com.example.tool", identify=_refuse).login)
    done = CliRunner().invoke(cli, ["login"], input=f"{TOKEN}\n")
    assert (done.exit_code, done.output) == (1, "Error: the token was refused\n")
    assert isolated_secrets.secrets.list("com.example.tool") == []


REFUSING = """
def refuse(token):
    raise ValueError(f"no user has the token {token}")

account = Account("com.example.tool", identify=refuse, variable="TOOL_TOKEN")
"""


@pytest.mark.long
def test_exception_in_identify_is_shown_as_one_masked_line(
    tool: Path, run: Callable[..., CompletedProcess[str]]
) -> None:
    tool.write_text(tool.read_text().replace("cli =", f"{REFUSING}\ncli ="))
    for done in (run("python", "tool.py", "login", stdin=TOKEN), run("python", "tool.py", "whoami", TOOL_TOKEN=TOKEN)):
        assert done.returncode == 1
        assert done.stdout == ""
        assert done.stderr.endswith("error: no user has the token [masked:token]\n")
        assert "Traceback" not in done.stderr
    debugged = run("python", "tool.py", "whoami", TOOL_TOKEN=TOKEN, FACTORYWAGER_DEBUG="1")
    assert "refuse" in debugged.stderr


def test_exception_in_identify_propagates_to_the_caller(isolated_secrets: IsolatedSecrets) -> None:
    def refuse(token: str) -> str:
        raise KeyError(token)

    hooks = [sys.excepthook]
    try:
        for _ in range(2):
            done = CliRunner().invoke(click.command()(Account("com.example.tool", refuse).login), input=TOKEN)
            assert isinstance(done.exception, KeyError)
            hooks.append(sys.excepthook)
        assert hooks[1] is hooks[2]  # a program that goes on keeps nothing of each refusal
    finally:
        sys.excepthook = hooks[0]


@pytest.mark.parametrize(
    ("given", "said"),
    [("", "no system keyring found, so the token is stored in an encrypted file\n"), (", no_keyring=''", "")],
)
def test_missing_keyring_notice_is_shown_once_and_can_be_disabled(
    tmp_path: Path, run: Callable[..., CompletedProcess[str]], given: str, said: str
) -> None:
    program = f"from factorywager.contrib.account import Account\nAccount('com.example.tool', len{given}).login()\n"
    (tmp_path / "login.py").write_text(program)
    env = {"FACTORYWAGER_STORE": "", "DBUS_SESSION_BUS_ADDRESS": "unix:path=/nonexistent", "XDG_RUNTIME_DIR": ""}
    assert run("python", "login.py", stdin=TOKEN, **env).stderr == f"{said}logged in as {len(TOKEN)}\n"
    assert run("python", "login.py", stdin=TOKEN, **env).stderr == f"logged in as {len(TOKEN)}\n"


def test_login_with_an_empty_token_fails_with_a_plain_error(isolated_secrets: IsolatedSecrets) -> None:
    account = Account("com.example.tool", identify=str)
    done = CliRunner().invoke(click.command()(account.login), input="\n")
    assert (done.exit_code, done.stderr) == (2, "error: the value is empty; nothing was stored\n")


def test_library_errors_become_exit_codes_in_click_and_typer(isolated_secrets: IsolatedSecrets) -> None:
    @exits()
    def fail(name: str = "nothing") -> None:
        """Fail."""
        raise LockedError(f"{name} can be read", hint="unlock it")

    app = typer.Typer()
    app.command()(fail)
    done = TyperRunner().invoke(app, ["--name", "no entry"])
    assert (done.exit_code, done.output) == (5, "error: no entry can be read\nhint: unlock it\n")
    done = CliRunner().invoke(click.command()(click.option("--name")(fail)), ["--name", "no entry"])
    assert done.exit_code == 5


def test_a_hint_names_the_setting_and_not_an_option_of_fw(capfd: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(SystemExit), exits():
        raise LockedError("the keyring is locked", hint="use the vault (FACTORYWAGER_STORE=vault)")
    assert "hint: use the vault (FACTORYWAGER_STORE=vault)" in capfd.readouterr().err
