"""`Terminal`: read typed or pasted input from a Unix terminal directly into locked memory."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from typing import Final

from factorywager.errors import CanceledError, TooLongError
from factorywager.flow import Deadline
from factorywager.model.locked import MAX_INPUT_SIZE, LockedBuffer
from factorywager.system.files.descriptor import open_terminal, read_into, wait_readable

from .input_buffer import InputBuffer
from .no_echo import NoEcho

# termios(3): a terminal hands over lines of at most 4,096 bytes, newline included, and drops what is beyond
_MAX_LINE_LENGTH = 4096

_PATH = "/dev/tty"

# From xterm's control sequences, "Bracketed Paste Mode".
_BRACKETED_PASTE_ON, _BRACKETED_PASTE_OFF = "\x1b[?2004h", "\x1b[?2004l"

# Seconds in which the rest of a paste follows its first line, on a terminal that does not mark pastes.  Our choice: a
# person who has pressed Enter does not notice them.
_PASTE_WINDOW: Final = 0.05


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

    def ask(self, question: str, deadline: Deadline, *, hidden: bool) -> LockedBuffer | None:
        """The typed text, without its newline; ``None`` at end-of-file, empty to a hidden question.

        Raises:
            DeadlineError: nothing was typed.
            CanceledError: the terminal was closed at a hidden question.
            TooLongError: more than a terminal can hand over, or than a credential has.
            ArgumentValueError: several lines were pasted to a hidden question, and where they end is not known.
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
            return self._read_hidden(deadline, no_echo)

    def ask_lines(self, question: str, deadline: Deadline) -> list[LockedBuffer]:
        """A visible line and the complete lines that are pasted with it; none at end-of-file."""
        self.write(question)
        lines: list[LockedBuffer] = []
        while (line := self._read_line(deadline)) is not None:
            lines.append(line)
            if not wait_readable([self._descriptor], Deadline(_PASTE_WINDOW)):
                break
        return lines

    def discard_input(self) -> None:
        """Drop what was typed or pasted and not yet read."""
        if sys.platform == "win32":
            raise NotImplementedError
        import termios

        with suppress(termios.error):  # the terminal is gone
            termios.tcflush(self._descriptor, termios.TCIFLUSH)

    def restore_echo(self) -> None:
        """Undo the `NoEcho` of a process that was killed at its prompt. A raw mode has no ISIG, and stays."""
        if sys.platform == "win32":
            raise NotImplementedError
        import termios

        silenced = termios.ECHO | termios.ICANON | termios.IEXTEN
        with suppress(termios.error):  # the terminal is gone
            modes = termios.tcgetattr(self._descriptor)
            if self.is_in_foreground and modes[3] & (silenced | termios.ISIG) == termios.ISIG:
                modes[3] |= silenced
                termios.tcsetattr(self._descriptor, termios.TCSAFLUSH, modes)
                self.write("\n")

    def close(self) -> None:
        os.close(self._descriptor)

    def _read_hidden(self, deadline: Deadline, no_echo: NoEcho) -> LockedBuffer:
        chunk = LockedBuffer(_MAX_LINE_LENGTH)
        try:
            with InputBuffer() as typed:
                ended, more = False, 0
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
                    more = size - offset

                if not typed.pasted:
                    # Read to its end, or else the shell would run the rest as commands.
                    while more <= MAX_INPUT_SIZE and (size := self._read(chunk, Deadline(_PASTE_WINDOW))):
                        more += size
                return typed.finish(has_extra_lines=not typed.pasted and more > 0)
        finally:
            chunk.wipe()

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
