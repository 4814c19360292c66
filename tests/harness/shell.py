"""`Shell`: bash on a terminal of 80 columns and 24 lines, in which a test types lines and reads what they show."""

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from .parts import require
from .terminal import Terminal

SIZE: Final = (80, 24)  # columns and lines

# Shells tell terminals with this sequence where a prompt begins (OSC 133); here it has the last exit status too.
PROMPT: Final = "\x1b]133;A;"
_ERASED = re.compile(r"[^\n]*(?:\r|\x1b\[1?G)\x1b\[0?K")  # a line of progress
_CONTROLS = re.compile(r"\x1b\[[0-9;?]*[a-zA-Z]|\x1b[=>]|\x1b\][^\x07]*\x07")


class Question(NamedTuple):
    """What a program asks on the screen, and what is typed then."""

    text: str
    answer: str


class Shown(NamedTuple):
    """What a line showed, without colors, and its exit status."""

    text: str
    status: int


class Shell:
    """
    Args:
        env: all of its environment.
        directory: where it begins.
    """

    def __init__(self, env: Mapping[str, str], directory: Path) -> None:
        self._terminal = self._start_shell({"TERM": "xterm-256color", **env}, directory)
        self._begin, _ = self._prompt()

    def type(self, line: str, questions: Sequence[Question] = (), *, until: str | None = None) -> Shown:
        """Type a line, answer these questions, and wait for the next prompt.

        Args:
            until: what a program shows that runs until Ctrl-C.
        """
        terminal = self._terminal
        terminal.type(f"{line}\n")
        for question in questions:
            assert terminal.expect(question.text, PROMPT) != PROMPT, f"not asked: {question.text}\n{terminal.screen}"
            terminal.type(f"{question.answer}\n")
        if until is not None:
            terminal.expect(until)
            terminal.type("\x03")
        begin = self._begin
        self._begin, status = self._prompt()
        text = terminal.screen[begin : self._begin].replace("\r\n", "\n").rpartition(PROMPT)[0]
        text = text.split("\n", 1 + line.count("\n"))[-1]  # what was typed
        return Shown(_CONTROLS.sub("", _ERASED.sub("", text)), status)

    def close(self) -> None:
        self._terminal.type("exit\n")
        self._terminal.end()

    def _start_shell(self, env: Mapping[str, str], directory: Path) -> Terminal:
        """Start a shell that prints `PROMPT`, the last exit status, BEL and ``$ `` before it reads a line."""
        (bash,) = require("bash")
        argv = [bash, "--noprofile", "--norc", "--noediting"]
        return Terminal(argv, env={**env, "PS1": rf"{PROMPT}$?\a$ ", "PS2": ""}, directory=directory, size=SIZE)

    def _prompt(self) -> tuple[int, int]:
        """Wait for the prompt; returns where the next line begins, and the status of the last one."""
        self._terminal.expect(PROMPT)
        self._terminal.expect("\x07$ ")
        return len(self._terminal.screen), int(self._terminal.screen.rpartition(PROMPT)[2].partition("\x07")[0])


class Zsh(Shell):
    """zsh without any configuration, as on a new Mac: `#` starts no comment, and a glob without a match fails."""

    def _start_shell(self, env: Mapping[str, str], directory: Path) -> Terminal:
        argv = [*require("zsh"), "-f", "-i", "--no-zle", "--no-prompt-cr", "--no-prompt-sp"]
        return Terminal(argv, env={**env, "PS1": f"{PROMPT}%?\a$ ", "PS2": ""}, directory=directory, size=SIZE)
