"""Daemon threads that a ``__del__`` may start and cancel, even while Python shuts down.

At exit, Python stops daemon threads wherever they are, and runs no new ones. Nothing may wait for them then.
"""

import sys
import threading
from collections.abc import Callable


def reject_during_shutdown() -> None:
    """Raise `RuntimeError` if Python is shutting down, when no thread can start."""
    if sys.is_finalizing():
        raise RuntimeError("cannot start a thread, because Python is shutting down")


def start_daemon_thread(function: Callable[[], object], name: str) -> threading.Thread:
    """Run a function on a new daemon thread.

    Raises:
        RuntimeError: the user's limit of threads is reached, or Python is shutting down.
    """
    thread = threading.Thread(target=function, name=f"factorywager-{name}", daemon=True)
    thread.start()
    return thread


class Timer:
    """Calls a function once, after a delay.

    `threading.Timer.cancel` needs a lock that the timer's thread takes too, and may still hold when Python stops it.
    """

    def __init__(self, seconds: float, function: Callable[[], object]) -> None:
        self._seconds = seconds
        self._function = function
        self._until_cancelled = threading.Lock()
        self._until_cancelled.acquire()

    def start(self) -> None:
        """Begin the delay. Raises `RuntimeError` if no thread can be started."""
        start_daemon_thread(self._run, "timer")

    def cancel(self) -> None:
        """End the thread without the call, unless that has begun. Never waits."""
        try:
            self._until_cancelled.release()
        except RuntimeError:  # cancelled already
            return

    def _run(self) -> None:
        if not self._until_cancelled.acquire(timeout=self._seconds):
            self._function()
