"""`BlockingBus`: a D-Bus session connection for threads. The first waiting thread reads for all of them."""

import contextlib
import select
import threading
from _socket import SHUT_RDWR
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import StoreError
from factorywager.flow import Deadline, ReentryGuard, blocking

from .connection import (
    NO_RESPONSE_MESSAGE,
    Bus,
    detach_if_replaced,
    keep_socket,
    make_closed_error,
    make_disconnected_error,
    make_forked_error,
    release_socket,
)
from .opening import open_bus_socket
from .wire.conversation import Exchange, Subscription, ping
from .wire.message import MethodCall
from .wire.received import IncomingMessage

if TYPE_CHECKING:
    import socket

# poll(2)'s numbers; as constants, because eventlet removes `select.poll` and all that belongs to it
_READ, _WRITE = 0x001, 0x004

_SECONDS_TO_POST = 1.0  # our choice: for a call whose reply is not awaited


class BlockingBus(Bus):
    """One connection, shared by any number of threads."""

    def __init__(self, sock: socket.socket) -> None:
        super().__init__(sock)
        self._socket = keep_socket(sock)
        self._release = release_socket  # at interpreter exit, the module may be torn down before this object
        self._writing = threading.Lock()
        self._lock = threading.RLock()  # entered by itself, because entering the condition takes twice as long
        self._state = threading.Condition(self._lock)
        self._reading = False  # whether a thread is reading for all
        self._others = 0  # threads that wait meanwhile
        self._reentry_guard = ReentryGuard("the connection to the session bus")

    @classmethod
    def connect(cls, deadline: Deadline) -> BlockingBus:
        """Connect and authenticate; see `open_bus_socket`."""
        return cls(blocking.run(open_bus_socket(deadline)))

    def call(
        self,
        calls: Sequence[MethodCall],
        deadline: Deadline,
        while_waiting: Callable[[], object] | None = None,
        arrived: list[IncomingMessage | None] | None = None,
    ) -> list[IncomingMessage]:
        with self._reentry_guard.thread_lock():
            exchange = self._send(calls, deadline)
            try:
                if while_waiting is not None:
                    while_waiting()
                self._read_until(lambda: exchange.settled, deadline)
            finally:
                self.router.forget(exchange)
                if arrived is not None:
                    arrived += exchange.replies
            return exchange.result()

    def _send(self, calls: Sequence[MethodCall], deadline: Deadline) -> Exchange:
        """Write the calls as soon as the bus has room for them."""
        if self.is_inherited:
            raise make_forked_error()

        while True:
            writing = self._writing
            if not writing.acquire(blocking=False) and not writing.acquire(timeout=_to_lock_timeout(deadline)):
                raise deadline.error(NO_RESPONSE_MESSAGE)
            try:
                if self.closed:
                    raise make_disconnected_error()
                if self.router.has_room(len(calls)):
                    data, exchange = self.router.send(calls)
                    try:
                        self._write(data, deadline)
                    except BaseException:
                        self.router.forget(exchange)
                        raise
                    return exchange
            finally:
                writing.release()
            self._read_until(lambda: self.closed or self.router.has_room(len(calls)), deadline)

    def wait_for_signal(self, subscription: Subscription, deadline: Deadline) -> IncomingMessage:
        if self.is_inherited:
            raise make_forked_error()
        with self._reentry_guard.thread_lock():
            self._read_until(lambda: subscription.ready, deadline)
        return subscription.take()

    def end_subscription(self, subscription: Subscription) -> None:
        self.router.end_subscription(subscription)
        if self.is_inherited:
            return
        with self._lock:
            self._state.notify_all()
        if self._reading:
            self.send_without_reply(ping())  # its reply wakes the thread that reads, which may be the one that waits

    def send_without_reply(self, call: MethodCall) -> None:
        # The guard is entered if a collected object's `close` runs in the middle of this thread's call.
        if self.is_inherited or self._reentry_guard.is_entered:
            return
        if not self._writing.acquire(timeout=_SECONDS_TO_POST):
            return
        try:
            if not self.closed:
                data, exchange = self.router.send([call])
                self.router.forget(exchange)
                with contextlib.suppress(StoreError):
                    self._write(data, Deadline(_SECONDS_TO_POST))
        finally:
            self._writing.release()

    def fileno(self) -> int:
        """Return the socket's descriptor, to pass the connection on to another process."""
        return self._socket.fileno()

    def close(self) -> None:
        self._end(make_closed_error())

    def _write(self, data: bytes, deadline: Deadline) -> None:
        detach_if_replaced(self._socket)
        unsent: bytes | memoryview = data
        while unsent:
            try:
                sent = self._socket.send(unsent)
                if sent == len(unsent):
                    return
                unsent = memoryview(unsent)[sent:]
            except KeyboardInterrupt, SystemExit:
                self._end(make_disconnected_error())  # how much was sent is unknown
                raise
            except BlockingIOError:
                if not self._wait(_WRITE, deadline):
                    error = deadline.error("the session bus did not accept any data")
                    # Half a message was sent, so the bus could not understand what follows.
                    self._end(make_disconnected_error())
                    raise error from None
            except OSError:
                self._end(make_disconnected_error())
                raise make_disconnected_error() from None

    def _read_until(self, done: Callable[[], bool], deadline: Deadline) -> None:
        """Read, or let another thread read, until ``done``; raise when the deadline passes first."""
        while True:
            with self._lock:
                while self._reading and not done():
                    self._wait_for_reader(deadline)
                if done():
                    return
                self._reading = True  # set before checking `closed`: see `_end`
                if self.closed:
                    self._reading = False
                    raise make_disconnected_error()

            try:
                self._read(deadline)
            finally:
                with self._lock:
                    self._reading = False
                    if self._others:
                        self._state.notify_all()
                if self.closed:
                    self._release(self._socket)

    def _wait_for_reader(self, deadline: Deadline) -> None:
        self._others += 1
        try:
            if not self._state.wait(deadline.remaining()):
                raise deadline.error(NO_RESPONSE_MESSAGE)
        finally:
            self._others -= 1

    def _read(self, deadline: Deadline) -> None:
        if not self._wait(_READ, deadline):
            raise deadline.error(NO_RESPONSE_MESSAGE)
        try:
            error = self.receive_from(self._socket)
        except BaseException:
            self._end(make_disconnected_error())  # Ctrl-C, with a message taken and not passed on
            raise
        if error is not None:
            self._end(error)

    def _wait(self, event: int, deadline: Deadline) -> bool:
        if not hasattr(select, "poll"):  # eventlet removes it
            return self._select(event, deadline)
        poll = select.poll()
        try:
            poll.register(self._socket, event)
        except OSError, ValueError:  # closed by another thread
            return True
        remaining = deadline.remaining()
        return bool(poll.poll(None if remaining is None else remaining * 1000))

    def _select(self, event: int, deadline: Deadline) -> bool:
        sockets = [self._socket] if self._socket.fileno() >= 0 else []
        reading, writing = (sockets, []) if event == _READ else ([], sockets)
        return not sockets or any(select.select(reading, writing, [], deadline.remaining()))

    def _end(self, error: StoreError) -> None:
        if not self.closed:
            self.closed = True
            if not self.is_inherited:  # shutdown(2) would end the parent's connection too
                detach_if_replaced(self._socket)
                with contextlib.suppress(OSError):
                    self._socket.shutdown(SHUT_RDWR)  # wakes a thread that polls; close alone would not
            # A thread about to poll would wait for whatever gets this descriptor's number next, so it closes it itself.
            if not self._reading:
                self._release(self._socket)
        if not self.is_inherited:  # no thread waits in a child, and a lock that `fail` needs may be taken for ever
            self.router.fail(error)

    def __del__(self) -> None:
        with contextlib.suppress(AttributeError):
            self._release(self._socket)


def _to_lock_timeout(deadline: Deadline) -> float:
    """The time that is left, as `threading.Lock.acquire` takes it."""
    remaining = deadline.remaining()
    return -1 if remaining is None else remaining
