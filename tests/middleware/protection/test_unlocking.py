"""`fw get` and `fw protect --add-key` at a terminal, with a passphrase and with a mock age plugin."""

import os
import sys
from pathlib import Path

import pytest

from factorywager.stores.vault.store import VaultStore
from harness.command_line import CommandLine
from harness.mocks.age_plugin_mock import PIN, generate_key, install_plugin
from harness.protection import PASSPHRASE, protect
from harness.terminal import Terminal, at_terminal

GET = ("get", "--service", "shop", "token")


def answer(terminal: Terminal, *steps: tuple[str, str]) -> int:
    for question, typed in steps:
        terminal.expect(question)
        terminal.type(f"{typed}\n")
    return terminal.end()


def protect_token() -> None:
    store = VaultStore()
    protect(store, "shop", "token", "made-up-value")
    store.close()


@pytest.fixture
def plugin(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = install_plugin(tmp_path_factory.mktemp("plugins"))
    command.env |= {"PATH": f"{path.parent}{os.pathsep}{command.env['PATH']}", "MOCK_PLUGIN": "pin"}
    (command.directory / "key").write_text(generate_key()[0])
    return path


@pytest.mark.external
@pytest.mark.smoke
def test_get_prompts_on_the_terminal_when_its_streams_are_pipes(command: CommandLine) -> None:
    protect_token()
    line = f': | "$0" -m factorywager {" ".join(GET)} 2>&1 | tr a-z A-Z'
    terminal = Terminal(["/bin/sh", "-c", line, sys.executable], env=command.env, directory=command.directory)
    terminal.expect("wants shop/token")
    assert answer(terminal, ("Passphrase: ", "wrong"), ("Passphrase: ", PASSPHRASE)) == 0
    assert "MADE-UP-VALUE" in terminal.screen


@pytest.mark.long
def test_disabled_prompts_fail_at_once_at_a_terminal(command: CommandLine) -> None:
    protect_token()
    terminal = at_terminal(command, *GET, "--no-input")
    assert terminal.end() == 5, terminal.screen
    assert "prompts are disabled" in " ".join(terminal.screen.split()), terminal.screen


@pytest.mark.long
def test_get_tries_an_added_plugin_key_first_and_falls_back_to_the_passphrase(
    command: CommandLine, plugin: Path
) -> None:
    protect_token()
    adding = at_terminal(command, "protect", "--add-key", "key")
    assert answer(adding, ("Passphrase: ", PASSPHRASE), ("PIN: ", PIN)) == 0, adding.screen
    terminal = at_terminal(command, *GET)
    assert answer(terminal, ("PIN: ", PIN)) == 0, terminal.screen
    assert "made-up-value" in terminal.screen, terminal.screen
    assert answer(at_terminal(command, *GET), ("PIN: ", "")) == 6
    assert answer(at_terminal(command, *GET), *[("PIN: ", "1")] * 3, ("Passphrase: ", PASSPHRASE)) == 0
    command.fw(*GET, status=5)
    plugin.unlink()
    terminal = at_terminal(command, *GET)
    terminal.expect("age-plugin-mock is not installed. Use your passphrase instead.")
    assert answer(terminal, ("Passphrase: ", PASSPHRASE)) == 0
    assert "made-up-value" in terminal.screen


@pytest.mark.long
def test_a_plugin_key_replaces_the_passphrase_on_first_use(command: CommandLine, plugin: Path) -> None:
    command.fw("set", *GET[1:], stdin="made-up-value")
    adding = at_terminal(command, "protect", *GET[1:], "--add-key", "key")
    assert answer(adding, ("PIN: ", PIN)) == 0, adding.screen
    assert "Recovery sheet" in adding.screen
    terminal = at_terminal(command, *GET)
    assert answer(terminal, ("PIN: ", PIN)) == 0, terminal.screen
    assert "made-up-value" in terminal.screen, terminal.screen
    plugin.unlink()
    terminal = at_terminal(command, *GET)
    assert terminal.end() == 10, terminal.screen
    assert "recovery sheet" in " ".join(terminal.screen.split()), terminal.screen
