"""A command that has no values to deliver reports that, and suggests the command that fixes it."""

import sys

import pytest

from harness.command_line import CommandLine
from harness.terminal import Terminal

RUN = ("run", "echo", "it runs")
NOTHING = "the command gets no secrets"


@pytest.mark.parametrize(
    ("files", "helps"),
    [
        ({}, "or `fw project init`"),
        ({".env": "API_TOKEN=made-up\n"}, "run `fw import` in the folder"),
        ({"factorywager.toml": '[project]\nname = "p"\n'}, "run `fw project add NAME` to declare one"),
        ({"factorywager.toml": '[project]\nname = "p"\n[secrets.A]\nrequired = false\n'}, "`fw check`"),
    ],
)
def test_run_without_values_prints_a_hint_only_once_in_a_script(
    command: CommandLine, files: dict[str, str], helps: str
) -> None:
    for name, text in files.items():
        (command.directory / name).write_text(text)
    first, second = command.fw(*RUN), command.fw(*RUN)
    assert first.out == second.out == b"it runs\n"
    assert NOTHING in first.err
    assert helps in first.err
    assert second.err == ""  # a program that starts a hundred others prints it once
    assert command.fw(*RUN, env={"FACTORYWAGER_STORE": "vault"}).err == ""


def test_run_prints_no_hint_if_the_command_gets_a_value(command: CommandLine) -> None:
    command.fw("set token", stdin="made up")
    assert command.fw(*RUN, env={"TOKEN": "fw://com.factorywager.cli/token"}).err == ""
    (command.directory / "plain").write_text("A=1\n")
    assert command.fw("run --env-file plain true").err == ""
    text = '[project]\nname = "p"\n[secrets.A]\nsecret = false\ndefault = "1"\n[scopes]\nnone = []\n'
    (command.directory / "factorywager.toml").write_text(text)
    assert command.fw(*RUN).err == ""
    assert command.fw("run --scope none true").err == ""


@pytest.mark.long
def test_run_without_values_prints_the_hint_every_time_at_a_terminal(command: CommandLine) -> None:
    for _ in range(2):
        argv = [sys.executable, "-m", "factorywager", *RUN]
        terminal = Terminal(argv, env={**command.env, "COLUMNS": "200"}, directory=command.directory)
        terminal.expect(NOTHING)
        terminal.expect("it runs")
        assert terminal.end() == 0


def test_export_and_inject_explain_why_they_have_no_values(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text('[project]\nname = "p"\n')
    for arguments in (("export",), ("export", "--secrets", "--format", "dotenv"), ("export", "--unset")):
        done = command.fw(*arguments)
        assert done.out == b""
        assert done.err == "factorywager.toml declares no variables; run `fw project add NAME` to declare one\n"
    file.write_text('[project]\nname = "p"\n[secrets.A]\nrequired = false\n')
    assert "no variable has a value to export" in command.fw("export --secrets").err
    (command.directory / "template").write_text("listen 80;\n")
    done = command.fw("inject template")
    assert (done.out, done.err) == (
        b"listen 80;\n",
        "template has nothing to fill in; write {{ NAME }} where a value should go.\n",
    )


def test_allow_reports_which_variables_the_shell_hook_will_load(command: CommandLine) -> None:
    file = command.directory / "factorywager.toml"
    file.write_text('[project]\nname = "p"\n[secrets.A]\n')
    assert "run `fw allow --shell`" in command.fw("allow").err
    file.write_text('[project]\nname = "p"\n[secrets.A]\ndeliver = "shell"\n[secrets.B]\n')
    assert command.fw("allow").err.endswith("The shell hook (`fw hook`) will load A in this directory.\n")
