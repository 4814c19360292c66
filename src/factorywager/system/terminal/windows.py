"""`Console`: read typed or pasted input from a Windows console into locked memory, with a deadline."""

from __future__ import annotations

import os
from functools import partial
from typing import Any, Final

from factorywager.flow import Abandonable, Deadline
from factorywager.model.locked import LockedBuffer
from factorywager.system.files.descriptor import open_terminal

from .input_buffer import InputBuffer
from .windows_console import enable_raw_input, read_unit, write_utf8

_BACKSPACE, _CTRL_C, _CTRL_Z = "\b", "\x03", "\x1a"  # Ctrl-C and Ctrl-Z come as keys
_ERASE: Final = "\b \b"  # what removes a character from the screen


class Console:
    """The console that this process is attached to, whatever stdin and stdout are connected to.

    Raises:
        OSError: there is no console, as in a service or an SSH command without a terminal.
    """

    def __init__(self) -> None:
        import msvcrt

        self._keys: Any = msvcrt
        self._input = open_terminal("CONIN$")
        try:
            self._screen = open_terminal("CONOUT$")
        except OSError:
            os.close(self._input)
            raise

    def write(self, text: str) -> None:
        write_utf8(self._screen, memoryview(text.replace("\n", "\r\n").encode("utf-8", "replace")))

    def ask(self, question: str, deadline: Deadline, *, hidden: bool) -> LockedBuffer | None:
        """The typed text, without the Enter; ``None`` at Ctrl-Z.

        Raises:
            DeadlineError: nothing was typed.
            TooLongError: more than a credential has.
            ArgumentValueError: several lines were pasted to a hidden question, and where they end is not known.
            KeyboardInterrupt: Ctrl-C.
        """
        return self._ask(question, deadline, hidden=hidden, is_value=hidden)

    def ask_value(self, question: str, deadline: Deadline) -> LockedBuffer | None:
        """Like `ask` for a visible answer, but further lines are an error."""
        return self._ask(question, deadline, hidden=False, is_value=True)

    def _ask(self, question: str, deadline: Deadline, *, hidden: bool, is_value: bool) -> LockedBuffer | None:
        self._drain()  # what was typed before the question appeared is not an answer to it
        try:
            with enable_raw_input(self._input), InputBuffer() as typed:
                self.write(question)
                # Waiting for a key with a timeout would need polling, and under Wine polling never reports a key.
                ended = Abandonable(
                    lambda: self._read(typed, hidden), deadline, "the prompt was not answered"
                ).perform()
                return typed.finish(has_extra_lines=self._drain() and is_value) if ended else None
        finally:
            self.write("\n")

    def ask_lines(self, question: str, deadline: Deadline) -> list[LockedBuffer]:
        """A visible line and those that are pasted with it; none at Ctrl-Z."""
        lines: list[LockedBuffer] = []
        with enable_raw_input(self._input):
            self.write(question)
            while not lines or self._keys.kbhit():
                with InputBuffer() as typed:
                    read = partial(self._read, typed, hidden=False)
                    ended = Abandonable(read, deadline, "the prompt was not answered").perform()
                    self.write("\n")
                    if not ended:
                        break
                    lines.append(typed.finish(has_extra_lines=False))
        return lines

    def discard_input(self) -> None:
        """Drop what was typed or pasted and not yet read."""
        self._drain()

    def close(self) -> None:
        os.close(self._input)
        os.close(self._screen)

    def _drain(self) -> bool:
        """Drop what was typed already; returns whether there was more than newlines.  Wine never reports any."""
        had_input = False
        while self._keys.kbhit():
            had_input |= self._keys.getwch() not in "\r\n"
        return had_input

    def _read(self, typed: InputBuffer, hidden: bool) -> bool:
        """Whether Enter ended the answer, and not Ctrl-Z."""
        ended = False
        while not ended:
            key = self._next()
            if key == _CTRL_C:
                raise KeyboardInterrupt
            if key == _CTRL_Z:
                return False
            before = typed.size
            for byte in key.encode("utf-8", "replace"):
                ended = typed.add(byte)
            if not hidden and typed.size != before:
                self.write(_ERASE if key == _BACKSPACE else key)
        return True

    def _next(self) -> str:
        """The next character; of a pair of surrogates, both."""
        unit = read_unit(self._input)
        if "\ud800" <= unit <= "\udbff":
            pair = unit + read_unit(self._input)
            return pair.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")
        return unit
