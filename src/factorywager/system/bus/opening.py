"""Open and authenticate a socket to the session bus, for both the blocking and the asyncio connection.

Source: D-Bus Specification 0.43, "Authentication Protocol" (EXTERNAL).
"""

import _socket
import errno
import os
import sys
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING
lazy import asyncio
lazy import socket

from factorywager.flow import Deadline, Flow, Request

from .address import BusAddress, session_bus_addresses
from .connection import (
    RECV_SIZE,
    choose_connect_error,
    get_peer_uid,
    keep_socket,
    make_auth_closed_error,
    make_unreachable_error,
    make_wrong_user_error,
    release_socket,
)
from .wire.message import MethodCall

_BACKLOG_PAUSE = 0.01  # seconds; our choice
_MAX_REPLY = 8192  # bytes; our choice: the specification has no limit, and its examples have below 100


def open_bus_socket(deadline: Deadline) -> Flow[socket.socket]:
    """A socket of the first address that accepts us, authenticated and non-blocking.

    Raises:
        UnavailableError: there is no session bus.
        AccessDeniedError: it is another user's.
        PlatformError: it cannot be reached for another reason.
        DeadlineError: it did not answer in time.
    """
    failure: OSError = FileNotFoundError(errno.ENOENT, "no address")
    for address in session_bus_addresses():
        if sys.platform == "win32":  # it has no session bus
            break
        try:
            sock = keep_socket(_choose_socket_class()(_socket.AF_UNIX, _socket.SOCK_STREAM))
        except OSError as error:  # no descriptor is left
            raise make_unreachable_error(error) from None
        try:
            yield from _authenticate(sock, address, deadline)
        except TimeoutError:
            raise deadline.error("the session bus did not respond", unsent=True) from None
        except OSError as error:
            failure = choose_connect_error(failure, error)
        else:
            return sock
    raise make_unreachable_error(failure)


def _choose_socket_class() -> type[socket.socket]:
    """Return `socket.socket` if the program has loaded it, as asyncio and gevent do, and otherwise its base class.

    Not importing `socket` saves 5% of the instructions of `fw get` and `fw run`.
    """
    if TYPE_CHECKING or "socket" in sys.modules:
        return socket.socket
    return _socket.socket


def batch_first_calls(calls: Sequence[MethodCall]) -> Sequence[Sequence[MethodCall]]:
    """Split a connection's first calls, which start with ``Hello``, into batches to send in order.

    Up to 0.1.5, xdg-dbus-proxy (the bus inside a Flatpak) mixes up the replies to calls that arrive before it has
    answered ``Hello``. Everything that uses that proxy sets ``$container``.
    """
    in_container = os.environ.get("container")  # noqa: SIM112 - its name is lower-case
    return [calls[:1], calls[1:]] if in_container else [calls]


def _authenticate(sock: socket.socket, address: BusAddress, deadline: Deadline) -> Flow[None]:
    """Connect a socket and authenticate both sides. On any error, the socket is closed.

    Raises:
        PermissionError: another user serves this address, perhaps one who has taken that of a session that ended.
        ConnectionRefusedError: it is not the server that the address was made for.
    """
    if sys.platform == "win32":
        raise NotImplementedError

    try:
        yield _Dial(sock, address.path, deadline)
        # root can read everything of ours in any case; no other user may be given anything
        if get_peer_uid(sock) not in (None, os.geteuid(), 0):
            raise PermissionError(errno.EACCES, "the bus is owned by another user")

        user = str(os.geteuid()).encode().hex().encode()
        answer = yield from _send_and_receive(sock, b"\0AUTH EXTERNAL " + user + b"\r\n", 1, deadline)
        if answer.startswith(b"REJECTED"):
            # In a rootless container this user has another number than outside, where the bus looks it up by itself.
            answer = yield from _send_and_receive(sock, b"AUTH EXTERNAL\r\nDATA\r\n", 2, deadline)
            answer = answer.removeprefix(b"DATA\r\n")

        accepted, _, rest = answer.partition(b"\r\n")
        if not accepted.startswith(b"OK ") or rest:  # REJECTED, and the mechanisms that the bus has instead
            raise make_wrong_user_error()
        if address.guid and accepted.split()[1:2] != [address.guid.encode()]:
            raise ConnectionRefusedError(errno.ECONNREFUSED, "a different bus is now listening at this address")

        sock.setblocking(False)
        sock.sendall(b"BEGIN\r\n")  # seven bytes, after the bus has read everything before them
    except BaseException:
        release_socket(sock)
        raise


def _send_and_receive(sock: socket.socket, text: bytes, lines: int, deadline: Deadline) -> Flow[bytes]:
    """Send a text, and receive the given number of lines."""
    answer = b""
    while answer.count(b"\n") < lines and len(answer) <= _MAX_REPLY:
        received = yield _Exchange(sock, text, deadline)
        if not received:
            raise make_auth_closed_error()
        text, answer = b"", answer + received
    return answer


class _Dial(Request[None]):
    """Connect a socket.

    connect(2) on a Unix socket with a time limit connects at once, or fails with EAGAIN while the listener's backlog is
    full, and there is no event to wait for. asyncio's `sock_connect` mistakes EAGAIN for a connection in progress.
    """

    __slots__ = ("_address", "_deadline", "_socket")

    def __init__(self, sock: socket.socket, address: str, deadline: Deadline) -> None:
        self._socket, self._address, self._deadline = sock, address, deadline

    def perform(self) -> None:
        while True:
            self._socket.settimeout(self._deadline.remaining())
            try:
                return self._socket.connect(self._address)
            except BlockingIOError:
                if self._deadline.passed:
                    raise TimeoutError from None
                time.sleep(_BACKLOG_PAUSE)

    async def perform_async(self) -> None:
        self._socket.setblocking(False)
        async with asyncio.timeout(self._deadline.remaining()):
            while True:
                try:
                    self._socket.connect(self._address)
                except BlockingIOError:
                    await asyncio.sleep(_BACKLOG_PAUSE)
                else:
                    return


class _Exchange(Request[bytes]):
    """Send a line and receive the answer; empty if the bus closed the connection."""

    __slots__ = ("_deadline", "_line", "_socket")

    def __init__(self, sock: socket.socket, line: bytes, deadline: Deadline) -> None:
        self._socket, self._line, self._deadline = sock, line, deadline

    def perform(self) -> bytes:
        try:
            self._socket.settimeout(self._deadline.remaining())
            self._socket.sendall(self._line)
            self._socket.settimeout(self._deadline.remaining())
            return self._socket.recv(RECV_SIZE)
        except BlockingIOError:  # no time was left, and a timeout of 0 makes a socket non-blocking
            raise TimeoutError from None

    async def perform_async(self) -> bytes:
        loop = asyncio.get_running_loop()
        async with asyncio.timeout(self._deadline.remaining()):
            await loop.sock_sendall(self._socket, self._line)
            return await loop.sock_recv(self._socket, RECV_SIZE)
