"""A hidden question and signals, as readpassphrase(3): the terminal is given back, and silent again after ``fg``."""

import os
import shlex
import signal
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.process import eventually
from harness.terminal import Terminal

QUESTION = "Value for x: "
PROMPT = "made-up-shell> "


@pytest.fixture
def shell(command: CommandLine) -> Terminal:
    """A real bash with job control; ``fw`` is its function."""
    env = {**command.env, "TERM": "dumb", "PS1": PROMPT, "NO_COLOR": "1", "HISTFILE": ""}
    terminal = Terminal(["/bin/bash", "--norc", "--noprofile", "-i"], env=env, directory=command.directory)
    terminal.expect(PROMPT)
    terminal.type(f"alias fw={shlex.quote(f'{sys.executable} -m factorywager')}; echo ready $((40+2))\n")
    terminal.expect("ready 42")
    terminal.expect(PROMPT)
    return terminal


def _asked(terminal: Terminal) -> None:
    terminal.expect(QUESTION)
    eventually(lambda: not terminal.echoes, "the question is hidden")


def test_ctrl_z_and_fg_hide_the_answer_again(shell: Terminal, command: CommandLine) -> None:
    shell.type("fw set x\n")
    _asked(shell)
    shell.type("half-of-it\x1a")
    shell.expect("Stopped")
    shell.expect(PROMPT)
    shell.type("stty -a | grep -o '.echo '; echo st''ty\n")
    shell.expect(" echo ")
    shell.expect("stty")
    shell.expect(PROMPT)
    for _ in range(2):
        shell.type("fg\n")
        _asked(shell)
        shell.type("other-half\x1a")
        shell.expect("Stopped")
        shell.expect(PROMPT)
    shell.type("fg\n")
    _asked(shell)
    shell.type("typed-made-up\n")
    shell.expect(PROMPT)
    shell.type("exit\n")
    shell.end()
    for text in ("half-of-it", "other-half", "typed-made-up"):
        assert text not in shell.screen
    assert command.fw("get x").out == b"typed-made-up\n", "what was typed before the stop does not count"


def test_fw_set_started_in_the_background_prompts_with_hidden_input_after_fg(
    shell: Terminal, command: CommandLine
) -> None:
    shell.type("fw set x & sleep 0\n")
    shell.expect(PROMPT)
    shell.type("until jobs | grep -q Stopped; do read -t 0.1 < <(:); done; echo stop''ped\n")
    shell.expect("stopped")
    shell.type("fg\n")
    _asked(shell)
    shell.type("typed-made-up\n")
    shell.expect(PROMPT)
    shell.type("exit\n")
    shell.end()
    assert "typed-made-up" not in shell.screen
    assert command.fw("get x").out == b"typed-made-up\n"


@pytest.mark.parametrize("number", [signal.SIGTSTP, signal.SIGSTOP, signal.SIGTTIN, signal.SIGTTOU])
def test_fw_set_prompts_again_with_hidden_input_after_a_stop_signal_and_fg(
    shell: Terminal, command: CommandLine, number: signal.Signals
) -> None:
    shell.type("fw set x & echo pid=$!; fg\n")
    shell.expect("pid=")
    _asked(shell)
    pid = int(shell.screen.rpartition("pid=")[2].split()[0])
    os.kill(pid, number)
    shell.expect("Stopped")
    shell.expect(PROMPT)
    shell.type("fg\n")
    _asked(shell)
    shell.type("typed-made-up\n")
    shell.expect(PROMPT)
    shell.type("stty -a | grep -o '.echo '; exit\n")
    shell.expect(" echo ")
    shell.end()
    assert "typed-made-up" not in shell.screen
    assert command.fw("get x").out == b"typed-made-up\n"


@pytest.mark.parametrize("name", ["SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGALRM"])
def test_an_end_by_a_signal_restores_the_terminal(
    command: CommandLine, tmp_path: Path, name: str, start: Callable[[], tuple[Terminal, int]]
) -> None:
    terminal, pid = start()
    os.kill(pid, getattr(signal, name))
    terminal.expect("\n")
    eventually(lambda: terminal.echoes and terminal.edits, "the terminal is as it was")
    assert terminal.end() == -getattr(signal, name)
    command.fw("get x", status=3)


def test_ctrl_backslash_restores_the_terminal(start: Callable[[], tuple[Terminal, int]]) -> None:
    terminal, _ = start()
    terminal.type("\x1c")
    terminal.expect("\n")
    eventually(lambda: terminal.echoes and terminal.edits, "the terminal is as it was")
    assert terminal.end() == -signal.SIGQUIT


@pytest.fixture
def start(command: CommandLine) -> Callable[[], tuple[Terminal, int]]:
    def run() -> tuple[Terminal, int]:
        terminal = Terminal(
            [sys.executable, "-m", "factorywager", "set", "x"],
            env={**command.env, "TERM": "dumb", "NO_COLOR": "1"},
            directory=command.directory,
        )
        _asked(terminal)
        return terminal, terminal._pid

    return run
