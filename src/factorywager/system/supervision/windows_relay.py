"""`WindowsRelay`: carry a program's output through a filter on Windows, on a thread.

Reads from an anonymous pipe can neither time out nor be canceled, so this uses a named pipe with overlapped reads.
"""

import os
import sys
import threading
import time
from math import inf
from typing import TYPE_CHECKING, Final

from .relay import IDLE_SECONDS

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence

    from .relay import OutputFilter
    from .windows_streams import ShowText

if sys.platform == "win32":
    import _winapi
    import msvcrt

    from .windows_streams import PIPE_CLOSED_ERRORS, OutputWriter

_SIZE: Final = 1 << 16  # bytes in the pipe, and in one read
_REJECT_REMOTE_CLIENTS: Final = 0x8
_POLL: Final = 0.1  # seconds between two checks for the program's end, or for Ctrl-C
_GRACE: Final = 1.0  # seconds for the processes that a program leaves behind to close its streams


class WindowsRelay:
    """Filters and forwards one output stream.

    Args:
        target: our own descriptor, where the bytes go.
        make_filter: makes the filter; called on the relay's thread, when the program has written something.
        show: see `OutputWriter`.

    Attributes:
        program_end: the descriptor for the program; `start` closes ours.
        failure: why output was lost, unless its reader is gone.
        is_truncated: whether the stream was closed while a process that outlives the program had it.
    """

    def __init__(self, target: int, make_filter: Callable[[], OutputFilter], show: ShowText | None) -> None:
        self.failure: str | None = None
        self.is_truncated = False
        self._target = target
        self._writer = OutputWriter(target, show)
        self._make_filter = make_filter
        self._give_up = inf
        self._thread = threading.Thread(target=self._carry, name="factorywager-relay", daemon=True)
        # One inbound instance, which we connect to ourselves: nobody else can read it.
        name = rf"\\.\pipe\factorywager-{os.urandom(16).hex()}"
        mode = _winapi.PIPE_ACCESS_INBOUND | _winapi.FILE_FLAG_OVERLAPPED | _winapi.FILE_FLAG_FIRST_PIPE_INSTANCE
        self._source = _winapi.CreateNamedPipe(name, mode, _REJECT_REMOTE_CLIENTS, 1, 0, _SIZE, 0, _winapi.NULL)
        access = _winapi.GENERIC_WRITE | 0x80  # FILE_READ_ATTRIBUTES, for programs that call fstat on their output
        inner = _winapi.CreateFile(name, access, 0, _winapi.NULL, _winapi.OPEN_EXISTING, 0, _winapi.NULL)
        self.program_end = msvcrt.open_osfhandle(inner, 0)

    def start(self) -> None:
        os.close(self.program_end)
        self._thread.start()

    def stop(self) -> None:
        """The program has ended: carry what it wrote, and do not wait long for other writers."""
        self._give_up = time.monotonic() + _GRACE

    def wait(self) -> None:
        """Wait until the stream is closed."""
        while self._thread.is_alive():
            self._thread.join(_POLL)  # Ctrl-C cannot interrupt an unbounded wait

    def _carry(self) -> None:
        try:
            self._filter_chunks()
        except Exception as error:  # noqa: BLE001 - on a thread; the program must not write unmasked
            self.failure = f"closed file descriptor {self._target} because masking failed ({type(error).__name__})"
        finally:
            _winapi.CloseHandle(self._source)  # a program that still writes gets an error, as from a closed reader

    def _filter_chunks(self) -> None:
        output_filter: OutputFilter | None = None
        for chunk in self._read_chunks():
            if chunk and output_filter is None:
                output_filter = self._make_filter()
            if output_filter is not None and not self._write(
                output_filter.feed(chunk) if chunk else output_filter.pause()
            ):
                return
        if output_filter is not None:
            self._write(output_filter.end(), is_last=True)

    def _read_chunks(self) -> Iterator[bytes]:
        """Yield the program's bytes, and an empty chunk whenever it pauses."""
        try:
            while time.monotonic() < self._give_up:
                overlapped, _ = _winapi.ReadFile(self._source, _SIZE, overlapped=True)
                try:
                    if not _is_done(overlapped, IDLE_SECONDS):
                        yield b""
                    while not _is_done(overlapped, _POLL) and time.monotonic() < self._give_up:
                        pass
                finally:
                    overlapped.cancel()
                size, _ = overlapped.GetOverlappedResult(True)
                if size:
                    yield overlapped.getbuffer() or b""

            left = _winapi.PeekNamedPipe(self._source)[0]  # a slow reader of ours must lose nothing
            while isinstance(left, int) and left > 0:
                overlapped, _ = _winapi.ReadFile(self._source, left, overlapped=True)
                left -= overlapped.GetOverlappedResult(True)[0]
                yield overlapped.getbuffer() or b""

            _winapi.PeekNamedPipe(self._source)  # fails if no writer is left
            self.is_truncated = True
        except OSError as error:
            if error.winerror not in PIPE_CLOSED_ERRORS:
                raise

    def _write(self, pieces: Sequence[bytes | memoryview], *, is_last: bool = False) -> bool:
        """Write all pieces, and return whether the target accepts more."""
        try:
            self._writer.write(b"".join(pieces), is_last=is_last)
        except OSError as error:
            if error.winerror not in PIPE_CLOSED_ERRORS:
                reason = (error.strerror or "").lower().rstrip(".")
                self.failure = f"cannot write to file descriptor {self._target}: {reason}"
            return False
        return True


def _is_done(overlapped: _winapi.Overlapped, seconds: float) -> bool:
    return _winapi.WaitForSingleObject(overlapped.event, round(seconds * 1000)) != _winapi.WAIT_TIMEOUT
