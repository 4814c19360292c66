"""`ThreadedReader`: reads with a timeout on Windows, where select() works only on sockets."""

from collections.abc import Callable
from queue import Empty, SimpleQueue
from typing import Final

from factorywager.flow.request import Deadline
from factorywager.flow.threads import start_daemon_thread
from factorywager.model.locked import LockedBuffer

_LARGEST_READ: Final = 1 << 16  # bytes; more than a pipe holds on Windows


class ThreadedReader:
    """Reads on a thread.  A read that times out goes on, and the next call returns its data.

    Args:
        read: blocks until it has put some bytes into a buffer, and returns their number; 0 at the end.
    """

    def __init__(self, read: Callable[[memoryview], int]) -> None:
        self._read = read
        self._results: SimpleQueue[int | Exception] = SimpleQueue()
        self._buffer: LockedBuffer | None = None  # from the start of a read until all its data is returned
        self._start = self._end = 0  # of the data that is not returned yet

    def read_into(self, into: memoryview, deadline: Deadline) -> int | None:
        """Read up to the size of the buffer.

        Returns:
            The number of bytes; 0 at the end; ``None`` if nothing came before the deadline.

        Raises:
            OSError: the read failed.
        """
        buffer = self._buffer = self._start_read(len(into)) if self._buffer is None else self._buffer
        if self._start == self._end:
            try:
                result = self._results.get(timeout=deadline.remaining())
            except Empty:
                return None
            if isinstance(result, Exception):
                self._buffer = None
                raise result
            self._start, self._end = 0, result

        size = min(len(into), self._end - self._start)
        into[:size] = buffer.view[self._start : self._start + size]
        self._start += size
        if self._start == self._end:
            self._buffer = None
            buffer.wipe()
        return size

    def _start_read(self, size: int) -> LockedBuffer:
        buffer = LockedBuffer(min(size, _LARGEST_READ))

        def fill_buffer() -> None:
            try:
                self._results.put(self._read(buffer.view))
            except Exception as error:  # noqa: BLE001 - raised by `read_into`
                self._results.put(error)

        start_daemon_thread(fill_buffer, "read")
        return buffer
