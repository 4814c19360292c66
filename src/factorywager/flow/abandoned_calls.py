"""Defer clean-up until abandoned worker-thread calls have finished.

In asyncio a blocking call runs on a thread, which cannot be stopped, so a task that is canceled or times out abandons
it. A lock that was held for such a call must stay held until the call has finished.
"""

import threading
from collections.abc import Callable
from contextvars import ContextVar
from typing import Final


class WorkerCall:
    """A call on a worker thread, which may outlive the task that started it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._ended = False
        self._callbacks: list[Callable[[], None]] = []

    def mark_done(self) -> None:
        """Mark the call as finished and run its callbacks. Called on the worker thread."""
        with self._lock:
            self._ended = True
        for function in self._callbacks:
            function()

    def add_done_callback(self, function: Callable[[], None]) -> None:
        """Call a function when the call has finished, or now if it already has."""
        with self._lock:
            if not self._ended:
                self._callbacks.append(function)
                return
        function()

    def abandon(self) -> None:
        """Record that the current task no longer waits for this call."""
        calls = get_abandoned_calls()
        calls[:] = [*(call for call in calls if not call._ended), self]


_abandoned: Final[ContextVar[list[WorkerCall] | None]] = ContextVar("factorywager-calls-left", default=None)


def get_abandoned_calls() -> list[WorkerCall]:
    """Return the current task's abandoned calls. Tasks that it starts from now on share the list."""
    calls = _abandoned.get()
    if calls is None:
        calls = []
        _abandoned.set(calls)
    return calls


def run_after_abandoned_calls(function: Callable[[], None]) -> None:
    """Call a function when all of the current task's abandoned calls have finished, or now if there are none."""
    _run_after(tuple(_abandoned.get() or ()), function)


def _run_after(calls: tuple[WorkerCall, ...], function: Callable[[], None]) -> None:
    if calls:
        calls[0].add_done_callback(lambda: _run_after(calls[1:], function))
    else:
        function()
