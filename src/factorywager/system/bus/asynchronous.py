"""`AsyncBus`: the session bus for one asyncio loop, reading and writing its socket without a thread."""

import asyncio
import contextlib
import socket
import weakref
from collections import deque
from collections.abc import Callable, Sequence
from functools import partial

from factorywager.errors import StoreError
from factorywager.flow import Deadline
from factorywager.flow.asynchronous import run
from factorywager.flow.wakeup import Wakeup

from .connection import (
    NO_RESPONSE_MESSAGE,
    Bus,
    keep_socket,
    make_closed_error,
    make_disconnected_error,
    make_forked_error,
    release_socket,
)
from .opening import open_bus_socket
from .wire.conversation import Exchange, Subscription
from .wire.message import MethodCall
from .wire.received import IncomingMessage


class AsyncBus(Bus):
    """One connection, shared by all tasks of the loop it was made on."""

    def __init__(self, sock: socket.socket, loop: asyncio.AbstractEventLoop) -> None:
        super().__init__(sock)
        self._socket = keep_socket(sock)
        self._release = release_socket  # at the interpreter's exit the module may be gone before this is
        self._descriptor = sock.fileno()
        self._loop = loop
        self._unsent = bytearray()
        self._queue: deque[tuple[Wakeup, int]] = deque()
        self._expected = 0  # calls of tasks that were let in and have not sent them yet
        # The loop must not keep alive a connection that has no other references.
        self._reader = _bind_weakly(self, AsyncBus._read)
        self._writer = _bind_weakly(self, AsyncBus._flush)
        loop.add_reader(self._descriptor, self._reader)

    @classmethod
    async def connect(cls, deadline: Deadline) -> AsyncBus:
        """Connect and authenticate; see `open_bus_socket`."""
        return cls(await run(open_bus_socket(deadline)), asyncio.get_running_loop())

    async def call(
        self,
        calls: Sequence[MethodCall],
        deadline: Deadline,
        while_waiting: Callable[[], object] | None = None,
        arrived: list[IncomingMessage | None] | None = None,
    ) -> list[IncomingMessage]:
        if not self.can_send(len(calls)):
            await self.wait_for_turn(len(calls), deadline)

        exchange = self.send(calls)
        try:
            if while_waiting is not None:
                while_waiting()
            if not exchange.settled:
                settled = Wakeup(self._loop)
                exchange.on_settled = settled.wake
                await settled.wait(deadline, NO_RESPONSE_MESSAGE)
        finally:
            if arrived is not None:
                arrived += exchange.replies
            self.forget(exchange)
        return exchange.result()

    # --- the steps of a call, for callers that need no task to wait for it --------------------------

    def can_send(self, calls: int) -> bool:
        """Whether this many calls can be sent now: no task is queued, and the bus has room for them."""
        return not self._queue and self._has_room(calls)

    def send(self, calls: Sequence[MethodCall]) -> Exchange:
        """Write calls for which the caller has its turn. Call `forget` on the exchange when done with it.

        Raises:
            UnavailableError: the connection is closed, or the parent process's.
        """
        if self.is_inherited:
            raise make_forked_error()
        if self.closed:
            raise make_disconnected_error()
        data, exchange = self.router.send(calls)
        self._write(data)
        self._wake_waiters()
        return exchange

    def forget(self, exchange: Exchange) -> None:
        """Stop waiting for these replies; a task that waits for a turn may have it."""
        self.router.forget(exchange)
        self._wake_waiters()

    async def wait_for_turn(self, calls: int, deadline: Deadline) -> None:
        """Wait behind earlier tasks until the bus has room for this many more calls. Then call `send`."""
        wakeup = Wakeup(self._loop)
        self._queue.append((wakeup, calls))
        self._wake_waiters()  # the last reply may have come since the caller found no room
        try:
            await wakeup.wait(deadline, NO_RESPONSE_MESSAGE)
        except BaseException:
            if (wakeup, calls) in self._queue:
                self._queue.remove((wakeup, calls))
            else:  # this task got its turn but no longer wants it
                self._expected -= calls
            self._wake_waiters()
            raise
        self._expected -= calls

    def _wake_waiters(self) -> None:
        """Wake the tasks at the head of the queue whose calls have room; all of them once the connection is closed."""
        while self._queue and (self.closed or self._has_room(self._queue[0][1])):
            wakeup, calls = self._queue.popleft()
            self._expected += calls
            wakeup.wake()

    def _has_room(self, calls: int) -> bool:
        return self.router.has_room(self._expected + calls)

    async def wait_for_signal(self, subscription: Subscription, deadline: Deadline) -> IncomingMessage:
        while not subscription.ready:
            if self.is_inherited:
                raise make_forked_error()
            if self.closed:
                raise make_disconnected_error()
            arrived = Wakeup(self._loop)
            subscription.on_message = arrived.wake
            await arrived.wait(deadline, NO_RESPONSE_MESSAGE)
        return subscription.take()

    def send_without_reply(self, call: MethodCall) -> None:
        if not self.closed and not self.is_inherited and not self._loop.is_closed():
            data, exchange = self.router.send([call])
            self.router.forget(exchange)
            self._write(data)

    def end_subscription(self, subscription: Subscription) -> None:
        self._on_loop(partial(self.router.end_subscription, subscription))

    def close(self) -> None:
        self._on_loop(partial(self._end, make_closed_error()))

    def _on_loop(self, callback: Callable[[], None]) -> None:
        """Call a function now if that is safe on this thread; otherwise schedule it on the loop's thread."""
        if self._loop.is_running() and asyncio._get_running_loop() is not self._loop:
            with contextlib.suppress(RuntimeError):  # the loop was closed meanwhile
                self._loop.call_soon_threadsafe(callback)
                return
        callback()

    def _write(self, data: bytes) -> None:
        if self._unsent:
            self._unsent += data
            return
        try:
            sent = self._socket.send(data)
        except BlockingIOError:
            sent = 0
        except OSError:
            self._end(make_disconnected_error())
            return
        if sent < len(data):
            self._unsent += data[sent:]
            self._loop.add_writer(self._descriptor, self._writer)

    def _flush(self) -> None:
        try:
            del self._unsent[: self._socket.send(self._unsent)]
        except BlockingIOError:
            return
        except OSError:
            self._end(make_disconnected_error())
            return
        if not self._unsent:
            self._loop.remove_writer(self._descriptor)

    def _read(self) -> None:
        if not self.is_inherited and (error := self.receive_from(self._socket)):
            self._end(error)

    def _end(self, error: StoreError) -> None:
        if not self.closed:
            self.closed = True
            # a forked child shares the parent's epoll instance: removing the reader there would deafen the parent
            if not self._loop.is_closed() and not self.is_inherited:
                self._loop.remove_reader(self._descriptor)
                self._loop.remove_writer(self._descriptor)
            self._release(self._socket)
        if not self.is_inherited:  # as in `BlockingBus`
            self.router.fail(error)
            self._wake_waiters()

    def __del__(self) -> None:
        with contextlib.suppress(AttributeError):
            self.close()


def _bind_weakly(bus: AsyncBus, method: Callable[[AsyncBus], None]) -> Callable[[], None]:
    reference = weakref.ref(bus)

    def call() -> None:
        alive = reference()
        if alive is not None:
            method(alive)

    return call
