"""`Wakeup`: let an asyncio task wait for a callback, with a deadline."""

from typing import TYPE_CHECKING

from .request import Deadline

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop, Future


class Wakeup:
    """Wakes one task, once, on the loop's own thread.  `asyncio.wait_for` costs more: it makes a task."""

    __slots__ = ("_future", "_loop")

    def __init__(self, loop: AbstractEventLoop) -> None:
        self._loop = loop
        self._future: Future[None] = loop.create_future()

    def wake(self) -> None:
        if not (self._future.done() or self._loop.is_closed()):
            self._future.set_result(None)

    async def wait(self, deadline: Deadline, what: str) -> None:
        """Wait for `wake`; raise ``deadline.error(what)`` if it does not come in time."""
        remaining = deadline.remaining()
        alarm = None if remaining is None else self._loop.call_later(remaining, self._expire, deadline, what)
        try:
            await self._future
        finally:
            if alarm is not None:
                alarm.cancel()

    def _expire(self, deadline: Deadline, what: str) -> None:
        if not self._future.done():
            self._future.set_exception(deadline.error(what))
