"""`Terminal`: read typed or pasted input from a Unix terminal directly into locked memory."""

import os
import re
import sys
from contextlib import suppress
from typing import Final

from factorywager.errors import CanceledError, TooLongError
from factorywager.flow import Deadline
from factorywager.model.locked import LockedBuffer
from factorywager.system.files.descriptor import open_terminal, read_into, wait_readable

from .input_buffer import InputBuffer, Purpose
from .no_echo import NoEcho
from .pasted_text import LONG_PASTE_WINDOW, PASTE_WINDOW, is_document, make_paste_error

# termios(3): a terminal hands over lines of at most 4,096 bytes, newline included, and drops what is beyond
_MAX_LINE_LENGTH = 4096

_PATH = "/dev/tty"

# From xterm's control sequences, "Bracketed Paste Mode".
_BRACKETED_PASTE_ON, _BRACKETED_PASTE_OFF = "\x1b[?2004h", "\x1b[?2004l"

_NEXT_PART_NOTE: Final = "\nPaste the rest of the block, up to its END line: "

_NOT_NEWLINE: Final = re.compile(rb"[^\r\n]")


class Terminal:
    """The controlling terminal, whatever stdin and stdout are connected to.

    Raises:
        OSError: there is no controlling terminal, as in cron, CI or a service.
    """

    def __init__(self) -> None:
        self._descriptor = open_terminal(_PATH)

    @property
    def is_in_foreground(self) -> bool:
        if sys.platform == "win32":
            raise NotImplementedError
        try:
            return os.tcgetpgrp(self._descriptor) == os.getpgrp()
        except OSError:  # the terminal is gone
            return False

    def write(self, text: str) -> None:
        os.write(self._descriptor, text.encode("utf-8", "backslashreplace"))

    def ask(
        self, question: str, deadline: Deadline, *, hidden: bool, purpose: Purpose = "value"
    ) -> LockedBuffer | None:
        """The typed text, without its newline; ``None`` at end-of-file, empty to a hidden question.

        Raises:
            DeadlineError: nothing was typed.
            CanceledError: the terminal was closed at a hidden question.
            TooLongError: more than a terminal can hand over, or than a credential has.
            ArgumentValueError: `InputBuffer.finish` rejects the answer to a hidden question.
        """
        if not hidden:
            self.write(question)
            return self._read_line(deadline)
        use_bracketed_paste = os.environ.get("TERM", "dumb") != "dumb"
        with NoEcho(
            self._descriptor,
            on_echo_off=lambda: self.write(f"{_BRACKETED_PASTE_ON if use_bracketed_paste else ''}{question}"),
            # The newline that was typed was not echoed.
            on_restore=lambda: self.write(f"{_BRACKETED_PASTE_OFF}\n" if use_bracketed_paste else "\n"),
        ) as no_echo:
            return self._read_hidden(deadline, no_echo, purpose)

    def ask_value(self, question: str, deadline: Deadline) -> LockedBuffer | None:
        """Like `ask` for a visible answer, but further lines are an error, and no answers to later questions."""
        self.write(question)
        try:
            line = self._read_line(deadline)
        except TooLongError:
            self._discard_unread_lines(deadline, is_long=True)
            raise
        if line is not None and self._discard_unread_lines(deadline, is_long=is_document(line.view)):
            line.wipe()
            raise make_paste_error()
        return line

    def ask_lines(self, question: str, deadline: Deadline) -> list[LockedBuffer]:
        """A visible line and the complete lines that are pasted with it; none at end-of-file."""
        self.write(question)
        lines: list[LockedBuffer] = []
        while (line := self._read_line(deadline)) is not None:
            lines.append(line)
            if not wait_readable([self._descriptor], Deadline(PASTE_WINDOW)):
                break
        return lines

    def discard_input(self) -> None:
        """Drop what was typed or pasted and not yet read."""
        if sys.platform == "win32":
            raise NotImplementedError
        import termios  # noqa: PLC0415 - not on Windows

        with suppress(termios.error):  # the terminal is gone
            termios.tcflush(self._descriptor, termios.TCIFLUSH)

    def restore_echo(self) -> None:
        """Undo the `NoEcho` of a process that was killed at its prompt. A raw mode has no ISIG, and stays."""
        if sys.platform == "win32":
            raise NotImplementedError
        import termios  # noqa: PLC0415 - not on Windows

        silenced = termios.ECHO | termios.ICANON | termios.IEXTEN
        with suppress(termios.error):  # the terminal is gone
            modes = termios.tcgetattr(self._descriptor)
            if self.is_in_foreground and modes[3] & (silenced | termios.ISIG) == termios.ISIG:
                modes[0] |= termios.ICRNL
                modes[3] |= silenced
                termios.tcsetattr(self._descriptor, termios.TCSAFLUSH, modes)
                self.write("\n")

    def close(self) -> None:
        os.close(self._descriptor)

    def _read_hidden(self, deadline: Deadline, no_echo: NoEcho, purpose: Purpose = "value") -> LockedBuffer:
        chunk = LockedBuffer(_MAX_LINE_LENGTH)
        try:
            with InputBuffer(purpose) as typed:
                ended = has_extra_lines = False
                while not ended:
                    size = self._read(chunk, deadline)
                    if size is None:
                        raise deadline.error("the prompt was not answered")
                    if not size:  # what has been typed may be half of it
                        raise CanceledError("the terminal was closed before the input was complete")
                    if no_echo.resumed:  # the prompt was shown again
                        no_echo.resumed = False
                        typed.clear()

                    offset = 0
                    while offset < size and not ended:
                        ended = typed.add(chunk.view[offset])
                        offset += 1
                    has_extra_lines = _NOT_NEWLINE.search(chunk.view, offset, size) is not None

                    typed.pause()
                    if typed.awaits_part and not ended:
                        typed.awaits_part = False
                        self.write(_NEXT_PART_NOTE)

                if typed.pasted:
                    return typed.finish(has_extra_lines=False)
                has_extra_lines |= self._discard_rest(deadline, is_long=has_extra_lines or typed.is_document)
                return typed.finish(has_extra_lines)
        except TooLongError:
            self._discard_rest(deadline, is_long=True)
            raise
        finally:
            chunk.wipe()

    def _discard_unread_lines(self, deadline: Deadline, *, is_long: bool) -> bool:
        """`_discard_rest` after a visible answer, where the terminal would withhold an unfinished last line."""
        if sys.platform == "win32":
            raise NotImplementedError
        import termios  # noqa: PLC0415 - not on Windows

        modes = termios.tcgetattr(self._descriptor)
        unbuffered = [*modes[:3], modes[3] & ~termios.ICANON, *modes[4:6], [*modes[6]]]
        unbuffered[6][termios.VMIN], unbuffered[6][termios.VTIME] = 1, 0
        try:
            termios.tcsetattr(self._descriptor, termios.TCSANOW, unbuffered)
            return self._discard_rest(deadline, is_long=is_long)
        finally:
            with suppress(termios.error):  # the terminal is gone
                termios.tcsetattr(self._descriptor, termios.TCSANOW, modes)

    def _discard_rest(self, deadline: Deadline, *, is_long: bool) -> bool:
        """Read a paste to its end, or else the shell would run the rest. Return whether there was more than newlines.

        Args:
            is_long: whether it is known to have several lines.
        """
        chunk = LockedBuffer(_MAX_LINE_LENGTH)
        has_text = False
        try:
            while not deadline.passed:
                size = self._read(chunk, Deadline(LONG_PASTE_WINDOW if is_long or has_text else PASTE_WINDOW))
                if not size:
                    break
                has_text |= _NOT_NEWLINE.search(chunk.view, 0, size) is not None
        finally:
            chunk.wipe()
        return has_text

    def _read_line(self, deadline: Deadline) -> LockedBuffer | None:
        buffer = LockedBuffer(_MAX_LINE_LENGTH)
        try:
            size = self._read(buffer, deadline)
            if size is None:
                raise deadline.error("the prompt was not answered")
            if size == _MAX_LINE_LENGTH:
                raise TooLongError(
                    f"a line typed at a terminal must be shorter than {_MAX_LINE_LENGTH - 1:,} bytes",
                    hint="pipe the value in",
                )
            if not size or buffer.view[size - 1] != ord("\n"):  # Ctrl-D, also after a half of an answer
                buffer.wipe()
                return None

            size -= 1
            buffer.shrink(size)
            return buffer
        except BaseException:
            buffer.wipe()
            raise

    def _read(self, into: LockedBuffer, deadline: Deadline) -> int | None:
        """The number of bytes; 0 if the terminal was closed; ``None`` if nothing came before the deadline."""
        try:
            return read_into(self._descriptor, into.view, deadline)
        except OSError:  # EIO: it was closed in this moment
            return 0
