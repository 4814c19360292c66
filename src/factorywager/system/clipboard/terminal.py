"""Copy to the clipboard of the user's terminal, even over SSH, with xterm's OSC 52 control sequence.

A terminal does not answer, so it cannot be known whether the value is on its clipboard, or what is there later.
After a logout nothing reaches it, because sshd closes the terminal when the shell ends.
tmux drops the sequence by default, so its `load-buffer` command is used. GNU screen forwards it if wrapped in DCS.
Sources: xterm's ctlseqs.ms, "Manipulate Selection Data"; tmux(1); the limit of screen's strings in its ansi.c.
"""

import os
import sys
import time
from base64 import b64encode
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import PlatformError, TooLongError
from factorywager.flow import Deadline
from factorywager.system.detached import run_with_input
from factorywager.system.files.descriptor import wait_readable
from factorywager.system.files.private import write_all
from factorywager.system.libc import open_pidfd
from factorywager.system.processes import Command, RunProcess, find_program

if TYPE_CHECKING:
    from factorywager.model import Secret

    from .fingerprint import ValueFingerprint

_MAX_VALUE_SIZE: Final = 74_994  # bytes, which become 100,000 with the sequence: what terminals take at least
_SCREEN_CHUNK_SIZE: Final = 250  # bytes of a sequence that the oldest screen passes on at once
_TMUX_TIMEOUT: Final = 5.0  # seconds for tmux

# tmux's command lines: what it knows of its terminals; and a buffer that goes to the clipboard, and is deleted at once
_TERMINALS, _CLIPBOARD_CAPABILITY = ("show-messages", "-T"), b"Ms: (string)"
_COPY: Final = ("load-buffer", "-w", "-b", "factorywager", "-", ";", "delete-buffer", "-b", "factorywager")


def open_terminal_clipboard(environment: Mapping[str, str]) -> TerminalClipboard:
    """The clipboard of the terminal that is our standard error."""
    return (TmuxClipboard if environment.get("TMUX") else TerminalClipboard)(environment)


class TerminalClipboard:
    """The clipboard of the terminal on this process's standard error."""

    is_serving = False

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._environment = environment
        self._terminal = os.dup(2)
        self._shell = os.getppid()  # it ends at logout
        if sys.platform != "win32":
            self._shell = os.getsid(self._shell)
        self._end = open_pidfd(self._shell)  # becomes readable then

    def put(self, value: Secret) -> None:
        """Send a value to the terminal's clipboard.

        Raises:
            TooLongError: no terminal takes it.
            PlatformError: the terminal cannot be written to.
        """
        if len(value) > _MAX_VALUE_SIZE:
            raise TooLongError(
                f"the value is too long for the terminal's clipboard (the limit is {_MAX_VALUE_SIZE:,} bytes)"
            )
        with value.bytes as view:
            self._send(view)

    def wait(self, seconds: float) -> bool:
        """Wait for some seconds. Return ``False`` at logout, so that the terminal is released."""
        if self._end is not None:
            return not wait_readable([self._end], Deadline(seconds))
        time.sleep(seconds)
        try:
            os.kill(self._shell, 0)
        except ProcessLookupError:
            return False
        except PermissionError:
            pass
        return True

    def holds(self, fingerprint: ValueFingerprint) -> bool:
        """Always true: a terminal does not answer."""
        return True

    def empty(self) -> None:
        with suppress(PlatformError):  # the terminal is gone
            self._send(memoryview(b" "))  # for those that ignore an empty text
            self._send(memoryview(b""))

    def _send(self, value: memoryview) -> None:
        sequence = b"\x1b]52;c;" + b64encode(value) + b"\a"
        if self._environment.get("STY"):
            pieces = (
                sequence[start : start + _SCREEN_CHUNK_SIZE] for start in range(0, len(sequence), _SCREEN_CHUNK_SIZE)
            )
            sequence = b"".join(b"\x1bP" + piece + b"\x1b\\" for piece in pieces)
        try:
            write_all(self._terminal, sequence)
        except OSError as error:
            raise PlatformError(f"cannot write to the terminal: {(error.strerror or '').lower()}") from None


class TmuxClipboard(TerminalClipboard):
    """The outer terminal's clipboard, set through tmux, which knows whether that terminal supports OSC 52."""

    def wait(self, seconds: float) -> bool:
        time.sleep(seconds)
        return True  # tmux keeps running when a shell exits

    def _send(self, value: memoryview) -> None:
        if not value:
            return  # tmux has no empty buffers

        tmux, deadline = find_program("tmux", self._environment), Deadline(_TMUX_TIMEOUT)
        if (
            _CLIPBOARD_CAPABILITY
            not in RunProcess(Command([tmux, *_TERMINALS], self._environment), deadline).perform().output
        ):
            raise PlatformError(
                "tmux reports that your terminal has no clipboard support",
                hint="if your terminal supports OSC 52, run `tmux set -as terminal-features ',*:clipboard'`, then "
                "detach and reattach",
            )

        if run_with_input(Command([tmux, *_COPY], self._environment), value, deadline):
            raise PlatformError(
                "this version of tmux cannot access the terminal's clipboard", hint="upgrade to tmux 3.2 or later"
            )
