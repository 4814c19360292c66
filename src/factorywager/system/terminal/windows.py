"""`Console`: read typed or pasted input from a Windows console into locked memory, with a deadline."""

import os
import time
from functools import partial
from typing import Any, Final

from factorywager.errors import TooLongError
from factorywager.flow import Abandonable, Deadline
from factorywager.model.locked import LockedBuffer
from factorywager.system.files.descriptor import open_terminal

from .input_buffer import InputBuffer, Purpose
from .pasted_text import LONG_PASTE_WINDOW, PASTE_WINDOW
from .windows_console import enable_raw_input, read_keys, write_utf8

_BACKSPACE, _CTRL_C, _CTRL_Z = "\b", "\x03", "\x1a"  # Ctrl-C and Ctrl-Z come as keys
_ESCAPE, _CTRL_BACKSPACE = "\x1b", "\x7f"
_ERASE: Final = "\b \b"  # what removes a character from the screen
_POLL_INTERVAL: Final = 0.005  # seconds; a tenth of the shortest wait


class Console:
    """The console that this process is attached to, whatever stdin and stdout are connected to.

    Raises:
        OSError: there is no console, as in a service or an SSH command without a terminal.
    """

    def __init__(self) -> None:
        import msvcrt  # noqa: PLC0415 - Windows only

        self._keys: Any = msvcrt
        self._input = open_terminal("CONIN$")
        try:
            self._screen = open_terminal("CONOUT$")
        except OSError:
            os.close(self._input)
            raise

    def write(self, text: str) -> None:
        write_utf8(self._screen, memoryview(text.replace("\n", "\r\n").encode("utf-8", "replace")))

    def ask(
        self, question: str, deadline: Deadline, *, hidden: bool, purpose: Purpose = "value"
    ) -> LockedBuffer | None:
        """The typed text, without the Enter; ``None`` at Ctrl-Z.

        Raises:
            DeadlineError: nothing was typed.
            TooLongError: more than a credential has.
            ArgumentValueError: `InputBuffer.finish` rejects the answer to a hidden question.
            KeyboardInterrupt: Ctrl-C.
        """
        return self._ask(question, deadline, purpose, hidden=hidden, is_value=hidden)

    def ask_value(self, question: str, deadline: Deadline) -> LockedBuffer | None:
        """Like `ask` for a visible answer, but further lines are an error."""
        return self._ask(question, deadline, "value", hidden=False, is_value=True)

    def _ask(
        self, question: str, deadline: Deadline, purpose: Purpose, *, hidden: bool, is_value: bool
    ) -> LockedBuffer | None:
        self._drain()  # what was typed before the question appeared is not an answer to it
        try:
            with enable_raw_input(self._input), InputBuffer(purpose) as typed:
                self.write(question)
                if not self._wait_for_answer(typed, deadline, hidden):
                    return None
                if is_value:
                    return typed.finish(has_extra_lines=self._discard_rest(deadline, is_long=typed.is_document))
                self._drain()
                return typed.finish(has_extra_lines=False)
        finally:
            self.write("\n")

    def ask_lines(self, question: str, deadline: Deadline) -> list[LockedBuffer]:
        """A visible line and those that are pasted with it; none at Ctrl-Z."""
        lines: list[LockedBuffer] = []
        with enable_raw_input(self._input):
            self.write(question)
            while not lines or self._wait_for_key(PASTE_WINDOW):
                with InputBuffer("unstored") as typed:
                    ended = self._wait_for_answer(typed, deadline, hidden=False)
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

    def _discard_rest(self, deadline: Deadline, *, is_long: bool) -> bool:
        """Read a paste to its end, or else the shell would run the rest. Return whether there was more than newlines.

        Args:
            is_long: whether it is known to have several lines.
        """
        has_text = False
        while not deadline.passed and self._wait_for_key(LONG_PASTE_WINDOW if is_long or has_text else PASTE_WINDOW):
            has_text |= self._drain()
        return has_text

    def _wait_for_key(self, seconds: float) -> bool:
        window = Deadline(seconds)
        while not self._keys.kbhit():
            if window.passed:
                return False
            time.sleep(_POLL_INTERVAL)
        return True

    def _wait_for_answer(self, typed: InputBuffer, deadline: Deadline, hidden: bool) -> bool:
        """`_read` with a deadline. That would need polling, and under Wine polling never reports a key."""
        try:
            return Abandonable(partial(self._read, typed, hidden), deadline, "the prompt was not answered").perform()
        except TooLongError:
            self._discard_rest(deadline, is_long=True)
            raise

    def _read(self, typed: InputBuffer, hidden: bool) -> bool:
        """Whether Enter ended the answer, and not Ctrl-Z."""
        while True:
            for key in self._next():
                if key == _CTRL_C:
                    raise KeyboardInterrupt
                if key == _CTRL_Z:
                    return False
                if self._add_key(typed, key, hidden):
                    return True

    def _add_key(self, typed: InputBuffer, key: str, hidden: bool) -> bool:
        """Return whether the key ends the answer."""
        # Esc and the editing keys come whole, so nothing after them is part of a sequence.
        if key.startswith(_ESCAPE):
            if hidden:
                typed.stray_keys.note_sequence(key.encode(), typed.size)
            if key == _ESCAPE and self._keys.kbhit():  # it was pasted
                typed.stray_keys.mark()
            return False

        before, ended = typed.size, False
        for byte in key.encode("utf-8", "replace"):
            ended = typed.add(byte)
        if not hidden and typed.size != before:
            self.write(_ERASE if key == _BACKSPACE else key)

        if key == "\t" and not self._keys.kbhit():
            typed.pause()
        # It has erased one character, but elsewhere on Windows it erases a word.
        if key == _CTRL_BACKSPACE and typed.size:
            typed.stray_keys.mark()
        return ended

    def _next(self) -> list[str]:
        """The next key, as often as it has repeated; of a pair of surrogates, both in one."""
        keys = read_keys(self._input)
        if "\ud800" <= keys[0] <= "\udbff":
            pair = keys[0] + read_keys(self._input)[0]
            return [pair.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")]
        return keys
