"""Worker threads for blocking calls, separate from asyncio's so that a stuck call cannot delay the application."""

import asyncio
import contextlib
import threading
from collections.abc import Callable
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

from . import forks
from .abandoned_calls import WorkerCall
from .threads import start_daemon_thread

if TYPE_CHECKING:
    from .request import Deadline


_MAX_THREADS = 8


class _Workers:
    """Daemon threads, each started when it is needed: the threads of an executor would delay the interpreter's exit."""

    def __init__(self) -> None:
        self._queue: SimpleQueue[Callable[[], None]] = SimpleQueue()
        self._lock = threading.Lock()
        self._threads = 0
        self._idle = 0

    def submit(self, task: Callable[[], None]) -> None:
        """Run ``task`` on a worker thread, or on the calling thread if no worker can be started."""
        with self._lock:
            if self._idle > 0:
                self._idle -= 1
            elif self._threads < _MAX_THREADS:
                with contextlib.suppress(RuntimeError):
                    start_daemon_thread(self._serve, str(self._threads + 1))
                    self._threads += 1
            has_threads = self._threads > 0
        if has_threads:
            self._queue.put(task)
        else:
            task()

    def _serve(self) -> None:
        while True:
            self._queue.get()()
            with self._lock:
                self._idle += 1


_workers = _Workers()


def _reset() -> None:
    global _workers  # noqa: PLW0603
    _workers = _Workers()  # threads do not survive a fork


forks.call_in_child(_reset)


async def run_in_worker[T](function: Callable[[], T], deadline: Deadline, what: str = "the store did not respond") -> T:
    """Run a function on a worker thread.

    The thread cannot be stopped: after the deadline it finishes its call, and its result, or its error, is dropped.

    Raises:
        DeadlineError: ``what``, because the deadline passed first.
    """
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T] = loop.create_future()
    call = WorkerCall()

    def settle(set_outcome: Callable[[Any], None], outcome: Any) -> None:
        if not future.done():
            set_outcome(outcome)

    def task() -> None:
        try:
            result = function()
        except BaseException as error:  # noqa: BLE001 - the flow decides what to do with it
            outcome: tuple[Callable[[Any], None], Any] = (future.set_exception, error)
        else:
            outcome = (future.set_result, result)
        call.mark_done()
        with contextlib.suppress(RuntimeError):  # the loop was closed while we worked
            loop.call_soon_threadsafe(settle, *outcome)

    _workers.submit(task)
    try:
        return await asyncio.wait_for(future, deadline.remaining())
    except TimeoutError:
        if future.done() and not future.cancelled():
            return future.result()  # it came with the deadline: `wait_for` reports the deadline even then
        call.abandon()
        raise deadline.error(what) from None
    except asyncio.CancelledError:
        call.abandon()
        raise
