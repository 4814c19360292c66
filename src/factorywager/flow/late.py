"""Defer clean-up until abandoned worker-thread calls have finished.

In asyncio a blocking call runs on a thread, which cannot be stopped, so a task that is canceled or times out abandons
it. A lock that was held for such a call must stay held until the call has finished.
"""

from __future__ import annotations

import threading
from collections.abc import Callable
from contextvars import ContextVar
from typing import Final


class LateCall:
    """A call on a worker thread, which may outlive the task that started it."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._ended = False
        self._then: list[Callable[[], None]] = []

    def end(self) -> None:
        """Note that it has ended; called on its thread."""
        with self._lock:
            self._ended = True
        for function in self._then:
            function()

    def then(self, function: Callable[[], None]) -> None:
        """Call a function once it has ended, which may be now."""
        with self._lock:
            if not self._ended:
                self._then.append(function)
                return
        function()

    def leave(self) -> None:
        """Note that the running task no longer waits for it."""
        calls = share()
        calls[:] = [*(call for call in calls if not call._ended), self]


_left: Final[ContextVar[list[LateCall] | None]] = ContextVar("factorywager-calls-left", default=None)


def share() -> list[LateCall]:
    """Return the current task's abandoned calls. Tasks that it starts from now on share the list."""
    calls = _left.get()
    if calls is None:
        calls = []
        _left.set(calls)
    return calls


def once_ended(function: Callable[[], None]) -> None:
    """Call a function when all of the current task's abandoned calls have finished, or now if there are none.

    .. versionadded:: 1.4
    """
    _after(tuple(_left.get() or ()), function)


def _after(calls: tuple[LateCall, ...], function: Callable[[], None]) -> None:
    if calls:
        calls[0].then(lambda: _after(calls[1:], function))
    else:
        function()
