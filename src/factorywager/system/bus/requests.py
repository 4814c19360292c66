"""Flow requests for the session bus: `ConnectBus`, `BusCall`, `WaitForSignal` and `CURRENT_LOOP`."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final
lazy import asyncio

from factorywager.flow import Deadline, Request

from .connection import Bus
from .wire.conversation import Subscription
from .wire.message import MethodCall
from .wire.received import IncomingMessage
lazy from .asynchronous import AsyncBus
lazy from .blocking import BlockingBus

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop


class ConnectBus(Request[Bus]):
    """Connect to the session bus and authenticate.

    Raises:
        UnavailableError: there is no session bus.
        AccessDeniedError: it is another user's.
        PlatformError: it cannot be reached for another reason.
        DeadlineError: it did not answer in time.
    """

    def __init__(self, deadline: Deadline) -> None:
        self._deadline = deadline

    def perform(self) -> Bus:
        return BlockingBus.connect(self._deadline)

    async def perform_async(self) -> Bus:
        return await AsyncBus.connect(self._deadline)


class BusCall(Request[list[IncomingMessage]]):
    """Send several calls together and wait for all their replies, including error replies.

    Args:
        while_waiting: called after the calls are sent, to do other work while the replies are pending.
        arrived: a list that receives the replies, even if the connection ends early; ``None`` marks a missing reply.
    """

    __slots__ = ("_arrived", "_bus", "_calls", "_deadline", "_meanwhile")

    def __init__(
        self,
        bus: Bus,
        calls: Sequence[MethodCall],
        deadline: Deadline,
        while_waiting: Callable[[], object] | None = None,
        arrived: list[IncomingMessage | None] | None = None,
    ) -> None:
        self._arrived = arrived
        self._bus = bus
        self._calls = calls
        self._deadline = deadline
        self._meanwhile = while_waiting

    def perform(self) -> list[IncomingMessage]:
        replies: list[IncomingMessage] = self._bus.call(self._calls, self._deadline, self._meanwhile, self._arrived)
        return replies

    async def perform_async(self) -> list[IncomingMessage]:
        replies: list[IncomingMessage] = await self._bus.call(
            self._calls, self._deadline, self._meanwhile, self._arrived
        )
        return replies


class WaitForSignal(Request[IncomingMessage]):
    """Wait for the next signal of a subscription."""

    __slots__ = ("_bus", "_deadline", "_subscription")

    def __init__(self, bus: Bus, subscription: Subscription, deadline: Deadline) -> None:
        self._bus = bus
        self._subscription = subscription
        self._deadline = deadline

    def perform(self) -> IncomingMessage:
        signal: IncomingMessage = self._bus.wait_for_signal(self._subscription, self._deadline)
        return signal

    async def perform_async(self) -> IncomingMessage:
        signal: IncomingMessage = await self._bus.wait_for_signal(self._subscription, self._deadline)
        return signal


class _CurrentLoop(Request[Any]):  # the type as a string would be compiled: see `model.named_tuple`
    """Returns the running event loop, or ``None`` in the blocking driver. A connection belongs to one of them."""

    __slots__ = ()

    def perform(self) -> None:
        return None

    async def perform_async(self) -> AbstractEventLoop:
        return asyncio.get_running_loop()


CURRENT_LOOP: Final = _CurrentLoop()
