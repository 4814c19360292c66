"""`Stream`: a connection to a client or a server; TLS can begin at any point of it.

`asyncio`'s own streams lose what has arrived before TLS begins, wait half a minute for a peer that does not end TLS,
and do not tell that a peer has gone before somebody reads.
"""

import asyncio
import os
import socket
import ssl
from collections.abc import Callable
from contextlib import closing, suppress
from time import monotonic
from typing import Any, Final

CHUNK_SIZE: Final = 1 << 16  # bytes that are read at once, and that wait for a slow reader
MAX_HEAD_BYTES: Final = 1 << 17  # bytes of a request or an answer; servers that take more than 64 KiB are rare
_HALF_OPEN_TIMEOUT: Final = 60  # seconds; hardly any program ends one direction and waits so long for the other
_ACCEPT_RETRY_DELAY: Final = 0.01  # seconds, so that a lasting failure to accept does not keep a processor busy


class Stream(asyncio.Protocol):
    """A TCP connection that can be upgraded to TLS at any point. One task reads, and one writes.

    Args:
        accepted: is called with a connection that a client has made.

    Attributes:
        bytes_received: bytes so far, as the network had them.
        last_received_at: when the last ones came, on the monotonic clock.
        alert: the reason with which the peer has ended TLS; empty if it gave none.
    """

    def __init__(self, accepted: Callable[[Stream], None] | None = None) -> None:
        self.bytes_received = 0
        self.last_received_at = 0.0
        self.alert = ""
        self._accepted = accepted
        self._received = bytearray()
        self._ended = self._lost = self._has_finished = self._is_paused = False
        self._reader: asyncio.Future[None] | None = None
        self._writer: asyncio.Future[None] | None = None
        self._at_end: Callable[[], None] | None = None
        self._tls: ssl.SSLObject | None = None
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()

    # What the event loop calls

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self._transport = transport
        # `asyncio` does this only for sockets whose protocol is named, which that of an accepted one is not.  Without
        # it, the end of an answer may wait 40 ms for the client's acknowledgement of its beginning.
        transport.get_extra_info("socket").setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if self._accepted is not None:
            self._accepted(self)

    def data_received(self, data: bytes) -> None:
        self.bytes_received += len(data)
        self.last_received_at = monotonic()
        self._received += data
        if len(self._received) >= CHUNK_SIZE and not self._is_paused:
            self._is_paused = True
            self._transport.pause_reading()
        _wake(self._reader)

    def eof_received(self) -> bool:
        self._end()
        return True  # the other direction goes on

    def connection_lost(self, exc: Exception | None) -> None:
        # A server that takes no more may have said why, but `asyncio` reads nothing after an error.  Windows discards
        # it, and there a socket's number is no file descriptor.
        if exc is not None and os.name != "nt":
            with suppress(OSError):
                while data := os.read(self._transport.get_extra_info("socket").fileno(), CHUNK_SIZE):
                    self._received += data
        self._lost = True
        self._end()
        _wake(self._writer)

    def pause_writing(self) -> None:
        self._writer = asyncio.get_running_loop().create_future()

    def resume_writing(self) -> None:
        _wake(self._writer)
        self._writer = None

    def _end(self) -> None:
        self._ended = True
        _wake(self._reader)
        if self._at_end is not None:
            self._at_end()

    # What the broker calls

    async def start_tls(self, context: ssl.SSLContext, host: str | None = None) -> None:
        """Begin TLS, as the client of a host or else as a server.

        Raises:
            ssl.SSLError: with the reason.
            ConnectionResetError: the peer ended the connection.
        """
        tls = context.wrap_bio(self._incoming, self._outgoing, server_side=host is None, server_hostname=host)
        while True:
            try:
                tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                self._flush()
                if not (data := await self._next()):
                    raise ConnectionResetError from None
                self._incoming.write(data)
            finally:
                self._flush()  # an alert, too
        self._tls = tls

    @property
    def socket(self) -> Any:
        return self._transport.get_extra_info("socket")

    @property
    def tls(self) -> ssl.SSLObject | None:
        """The TLS connection, once it has begun."""
        return self._tls

    @property
    def protocol(self) -> str | None:
        """The protocol negotiated in the TLS handshake."""
        return self._tls.selected_alpn_protocol() if self._tls is not None else None

    async def read(self) -> bytes:
        """Read some bytes; empty at end of stream."""
        while self._tls is not None:
            if data := self._decrypt_available():
                return data
            if data is None or not (more := await self._next()):
                return b""
            self._incoming.write(more)
        return await self._next()

    def unread(self, data: bytes) -> None:
        """Push bytes back to be read again. Not allowed after TLS has started."""
        self._received[:0] = data

    async def write(self, data: bytes) -> None:
        """Send data, and wait while more than `CHUNK_SIZE` is buffered.

        Raises:
            ConnectionResetError: the connection has ended.
        """
        if self._lost or self._has_finished or self._transport.is_closing():
            raise ConnectionResetError
        if self._tls is None:
            self._transport.write(data)
        elif data:
            rest = memoryview(data)
            try:
                while rest:
                    rest = rest[self._tls.write(rest) :]
            except ssl.SSLError:  # the peer has ended TLS
                raise ConnectionResetError from None
            self._flush()
        if self._writer is not None:
            await self._writer

    def is_idle(self) -> bool:
        """Whether the peer has neither sent anything that waits to be read nor ended the connection."""
        if self._tls is not None and self._received:  # tickets for a later session, or the end
            self._incoming.write(self._take())
        return not self._received and not self._ended and (self._tls is None or self._decrypt_available() == b"")

    def set_eof_callback(self, call: Callable[[], None] | None) -> None:
        """Set a callback for when the peer closes the connection; called at once if it has. ``None`` clears it."""
        self._at_end = call
        if call is not None and self._ended:
            call()

    def end(self) -> None:
        """Close the sending side. The peer may keep sending."""
        if not self._lost and not self._transport.is_closing() and not self._has_finished:
            self._shut_down_tls()
            self._has_finished = True
            with suppress(OSError):  # the peer has gone, which `connection_lost` tells
                self._transport.write_eof()

    def close(self) -> None:
        """Close both directions, after sending the buffered data."""
        if not self._lost and not self._transport.is_closing():
            self._shut_down_tls()
            self._transport.close()

    def abort(self) -> None:
        """Close without a TLS close_notify, so that the peer knows the data is incomplete."""
        self._transport.close()

    def _shut_down_tls(self) -> None:
        if self._tls is not None and not self._has_finished:
            with suppress(ssl.SSLError):  # the peer has not sent its close_notify yet, or has already closed
                self._tls.unwrap()
            self._flush()

    async def _next(self) -> bytes:
        while not self._received and not self._ended:
            self._reader = asyncio.get_running_loop().create_future()
            await self._reader
        return self._take()

    def _take(self) -> bytes:
        data = bytes(self._received)
        self._received.clear()
        if self._is_paused and not self._lost:
            self._is_paused = False
            self._transport.resume_reading()
        return data

    def _decrypt_available(self) -> bytes | None:
        """Return the available plaintext; ``None`` at end of stream."""
        assert self._tls is not None
        pieces: list[bytes] = []
        while True:
            try:
                piece = self._tls.read(CHUNK_SIZE)
            except ssl.SSLWantReadError:
                break
            except ssl.SSLError as error:  # closed or broken; both count as end of stream
                piece = b""
                if "_ALERT_" in (error.reason or ""):
                    self.alert = error.reason.partition("_ALERT_")[2].lower().replace("_", " ")
            if not piece:
                return b"".join(pieces) or None
            pieces.append(piece)

        self._flush()  # sends the reply to a key update
        return b"".join(pieces)

    def _flush(self) -> None:
        if (data := self._outgoing.read()) and not self._transport.is_closing() and not self._has_finished:
            self._transport.write(data)


def _wake(waiting: asyncio.Future[None] | None) -> None:
    if waiting is not None and not waiting.done():
        waiting.set_result(None)


async def accept_clients(listener: socket.socket, accepted: Callable[[Stream], None]) -> None:
    """Accept connections until this is cancelled; then close the listener."""
    loop = asyncio.get_running_loop()
    if os.name != "nt":
        with closing(await loop.create_server(lambda: Stream(accepted), sock=listener)):
            await loop.create_future()
    # On Windows, `asyncio`'s own server stops listening when a client resets its connection before it is accepted
    # (python/cpython#93821).
    listener.setblocking(False)
    with listener:
        while True:
            try:
                connection, _ = await loop.sock_accept(listener)
                await loop.connect_accepted_socket(lambda: Stream(accepted), connection)
            except OSError:
                await asyncio.sleep(_ACCEPT_RETRY_DELAY)


async def tunnel(one: Stream, other: Stream) -> None:
    """Relay both directions until both have ended, or one has ended and the other is idle."""
    left = {asyncio.create_task(_relay(one, other)), asyncio.create_task(_relay(other, one))}
    try:
        _, left = await asyncio.wait(left, return_when=asyncio.FIRST_COMPLETED)
        before = -1
        while left and one.bytes_received + other.bytes_received > before:
            before = one.bytes_received + other.bytes_received
            _, left = await asyncio.wait(left, timeout=_HALF_OPEN_TIMEOUT)
    finally:
        for task in left:
            task.cancel()
        one.close()
        other.close()


async def _relay(source: Stream, target: Stream) -> None:
    with suppress(ConnectionResetError):
        while data := await source.read():
            await target.write(data)
    target.end()
