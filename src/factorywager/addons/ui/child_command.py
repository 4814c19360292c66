"""Runs an `fw` command as a child process whose output the terminal UI shows."""

import asyncio
import codecs
import os
import re
import shlex
import signal
import sys
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final
lazy import struct

from factorywager.model.settings import INTERACTIVE
from factorywager.system.processes import IMPORT_PATH, Command
from factorywager.system.start import StartedProcess, start_process

_CHUNK: Final = 1 << 16
_MAX_OUTPUT_BYTES: Final = 1 << 24  # bytes of standard output that are kept
_CLEAR_LINE: Final = "\x1b[K"  # begins a line of progress
_BOOTSTRAP_CODE: Final = (
    "import sys; sys.path.insert(0, sys.argv.pop(1)); from factorywager.cli.main import program; program()"
)
_SEQUENCE: Final = re.compile(r"\x1b\[[0-9;?]*[A-Za-z]")


def build_fw_argv(words: str) -> list[str]:
    """The argv of a command of this program."""
    return [sys.executable, "-P", "-c", _BOOTSTRAP_CODE, IMPORT_PATH, *shlex.split(words)]


class ChildCommand:
    """An `fw` command in a child process, which can be stopped.

    Args:
        words: the command line, without the program's name.
        on_line: called with each line of standard error, and whether the next one replaces it.

    Attributes:
        out: its standard output so far.
    """

    def __init__(
        self, words: str, on_line: Callable[[str, bool], None], environment: Mapping[str, str] = os.environ
    ) -> None:
        self.out = bytearray()
        self._words = words
        self._on_line = on_line
        self._environment = {**environment, INTERACTIVE.variable: "0", "NO_COLOR": "1", "TERM": "xterm"}
        self._process: StartedProcess | None = None

    async def run(self, value: bytes = b"") -> int:
        """Run the command to its end; returns its exit status.

        Args:
            value: what it reads from standard input.

        Raises:
            PlatformError: it cannot be started.
        """
        stderr_reader, terminal = _open_pty()
        stdin_reader, stdin_writer = os.pipe()
        stdout_reader, stdout_writer = os.pipe()
        try:
            self._process = start_process(
                Command(build_fw_argv(self._words), self._environment), stdin_reader, stdout_writer, terminal
            )
        finally:
            for descriptor in (terminal, stdin_reader, stdout_writer):
                os.close(descriptor)

        ends = asyncio.gather(
            asyncio.to_thread(_write_stdin, stdin_writer, value),
            self._read_stdout(stdout_reader),
            self._read_stderr(stderr_reader),
            return_exceptions=True,
        )
        status = await asyncio.to_thread(self._process.wait)
        await ends
        return status

    def stop(self) -> None:
        """Ask the command to end, as Ctrl-C does."""
        if self._process is not None and self._process.poll() is None:
            self._process.send_signal(signal.SIGTERM if os.name == "nt" else signal.SIGINT)

    async def _read_stdout(self, descriptor: int) -> None:
        """Collect the command's standard output."""
        try:
            while chunk := await asyncio.to_thread(_read, descriptor):
                if len(self.out) < _MAX_OUTPUT_BYTES:
                    self.out += chunk
        finally:
            os.close(descriptor)

    async def _read_stderr(self, descriptor: int) -> None:
        """Pass each line of the command's standard error to ``on_line``."""
        text, decoder = "", codecs.getincrementaldecoder("utf-8")("replace")  # a chunk may end inside a character
        try:
            while chunk := await asyncio.to_thread(_read, descriptor):
                text = (text + decoder.decode(chunk)).replace("\r\n", "\n")
                *lines, text = text.split("\n")
                for line in lines:
                    self._on_line(_strip_escapes(line), False)
                if text.startswith(f"\r{_CLEAR_LINE}"):
                    self._on_line(_strip_escapes(text), True)
                    text = text[text.rfind("\r") :]
        finally:
            os.close(descriptor)

        text += decoder.decode(b"", final=True)
        if _strip_escapes(text):
            self._on_line(_strip_escapes(text), False)


def _open_pty() -> tuple[int, int]:
    """A terminal for standard error, because a command shows its progress only there; a pipe on Windows."""
    if sys.platform == "win32":
        return os.pipe()
    import fcntl  # noqa: PLC0415 - not on Windows
    import pty  # noqa: PLC0415 - not on Windows
    import termios  # noqa: PLC0415 - not on Windows

    ours, theirs = pty.openpty()
    fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 500, 0, 0))  # the screen breaks the lines
    return ours, theirs


def _write_stdin(descriptor: int, value: bytes) -> None:
    try:
        with suppress(BrokenPipeError), memoryview(value) as left:
            done = 0
            while done < len(left):
                done += os.write(descriptor, left[done:])
    finally:
        os.close(descriptor)


def _read(descriptor: int) -> bytes:
    try:
        return os.read(descriptor, _CHUNK)
    except OSError:  # EIO: the other side is closed
        return b""


def _strip_escapes(line: str) -> str:
    return _SEQUENCE.sub("", line.rsplit("\r", 1)[-1]).strip()
