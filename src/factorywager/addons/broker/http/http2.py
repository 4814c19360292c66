"""Relays an HTTP/2 connection, which gRPC requires, and inserts values into its request headers.

The client has one upstream connection, on which each request keeps its stream ID. Flow control, limits, pings and
shutdown are therefore left to the two ends. That is why no body changes its length here: if a response repeats a value,
the placeholder is truncated or padded to fit.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from typing import Final, NamedTuple
from urllib.parse import quote

from hpack import HPACKError, NeverIndexedHeaderTuple
from hyperframe.exceptions import HyperframeError, InvalidFrameError
from hyperframe.frame import (
    DataFrame,
    GoAwayFrame,
    HeadersFrame,
    PushPromiseFrame,
    RstStreamFrame,
    SettingsFrame,
    WindowUpdateFrame,
)

from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector
from factorywager.addons.broker.streams import Stream

from .exchange import AdmittedRequest, ClientRequest, Headers
from .http2_peer import MAX_FRAME_BYTES, Http2Peer, ReceivedFrame
from .response_masker import GrpcResponseMasker, ResponseMasker

_PREFACE: Final = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"  # RFC 9113, 3.4
_TARGET: Final = re.compile(rb"[!-~]+")
_DRAIN_TIMEOUT: Final = 5  # seconds in which one peer may still send after the other has closed
_MAX_DATA_BYTES: Final = MAX_FRAME_BYTES - 256  # for the data of a frame with padding

_GRPC: Final = b"application/grpc"  # `+proto` or the like may follow
_PERMISSION_DENIED, _UNAVAILABLE, _UNAUTHENTICATED = b"7", b"14", b"16"  # gRPC's statuscodes.md
_GRPC_MESSAGE_SAFE: Final = "".join(chr(code) for code in range(0x20, 0x7F) if chr(code) != "%")  # in `grpc-message`
_ENCODING_HEADERS: Final = frozenset({b"accept-encoding", b"grpc-accept-encoding"})


class _Exchange(NamedTuple):
    """A request that was passed on.

    Attributes:
        restorer: masks the response, if it could repeat a value.
    """

    request: ClientRequest
    head: AdmittedRequest
    restorer: ResponseMasker | None


class Http2Forwarder:
    """Relays the frames of one HTTP/2 connection between a client and a server.

    Args:
        client: a connection with TLS, whose client has chosen HTTP/2.
        host, port: the server to which it leads.
    """

    def __init__(self, client: Stream, host: str, port: int, values: CredentialInjector) -> None:
        self._client = Http2Peer(client)
        self._host = host
        self._port = port
        self._values = values
        self._exchanges: dict[int, _Exchange] = {}
        self._rejected: set[int] = set()
        self._greeted = asyncio.Event()  # the client has the server's settings, which must be the first frame it gets
        self._last = 0  # the stream ID of the latest request
        self._uncounted = 0  # bytes of rejections, which the client will add to the server's flow-control window

    async def serve(self, routes: Connector) -> None:
        """Forward frames until either side closes the connection."""
        if not await self._client.read_preface(_PREFACE):
            return

        try:
            self._server = Http2Peer(await routes.connect(self._host, self._port, protocol="h2"))
        except Rejection as rejection:
            await self._reject_first(rejection)
            return

        self._server.put(_PREFACE)
        tasks = {
            asyncio.create_task(self._relay(self._client, self._server, self._from_client)),
            asyncio.create_task(self._relay(self._server, self._client, self._from_server)),
        }

        try:
            ended, left = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            if left:
                ended |= (await asyncio.wait(left, timeout=_DRAIN_TIMEOUT))[0]
            for task in ended:
                task.result()
        finally:
            for task in tasks:
                task.cancel()
            self._server.stream.close()

    async def reject_connection(self, rejection: Rejection) -> None:
        """Answer the first request with a rejection, without connecting to the server."""
        if await self._client.read_preface(_PREFACE):
            await self._reject_first(rejection)

    async def _relay(
        self, source: Http2Peer, target: Http2Peer, work: Callable[[ReceivedFrame], Awaitable[None]]
    ) -> None:
        """Handle each frame that one peer sends."""
        try:
            async for frames in source.read_frames():
                for received in frames:
                    await work(received)
                await target.flush()
                await source.flush()
        except ConnectionResetError:
            pass
        except HyperframeError, HPACKError:
            source.stream.abort()
        target.stream.end()

    async def _flush(self) -> None:
        """Send the queued frames, before a step that may take long."""
        await self._server.flush()
        await self._client.flush()

    async def _from_client(self, received: ReceivedFrame) -> None:
        client, server = self._client, self._server
        frame, data = received
        stream = frame.stream_id

        if isinstance(frame, HeadersFrame):
            fields = client.decode_headers(frame)
            ends = "END_STREAM" in frame.flags
            if stream > self._last:
                self._last = stream
                await self._forward_request(stream, fields, ends=ends)
            elif stream not in self._rejected:
                server.put_headers(stream, fields, ends=ends)
        elif isinstance(frame, SettingsFrame) and "ACK" not in frame.flags:
            frame.parse_body(received.body)
            frame.settings[frame.ENABLE_PUSH] = 0  # a pushed response has no request that a rule could match
            client.forward_settings(frame, server)
        elif stream in self._rejected:
            if isinstance(frame, DataFrame) and (size := len(received.body)):
                client.put(WindowUpdateFrame(0, size), WindowUpdateFrame(stream, size))
        elif isinstance(frame, WindowUpdateFrame) and stream == 0 and self._uncounted:
            frame.parse_body(received.body)
            known = min(frame.window_increment, self._uncounted)
            self._uncounted -= known
            if frame.window_increment > known:
                server.put(WindowUpdateFrame(0, frame.window_increment - known))
        else:
            server.put(data)
            if isinstance(frame, RstStreamFrame):
                self._exchanges.pop(stream, None)

    async def _forward_request(self, stream: int, fields: Headers, *, ends: bool) -> None:
        """Forward a request's headers, or reject the request."""
        await self._flush()
        try:
            request = _parse_request(fields, self._host, self._port)
            head = await self._values.admit(request)
        except Rejection as rejection:
            await self._greeted.wait()
            self._rejected.add(stream)
            self._reject(stream, rejection, fields)
            return

        repeatable = self._values.get_replacements(request, head)
        restorer = None
        if repeatable:
            fitting = {text: other[: len(text)].ljust(len(text), b"x") for text, other in repeatable.items()}
            restorer = (GrpcResponseMasker if _is_grpc(fields) else ResponseMasker)(fitting)

        self._server.put_headers(
            stream, _build_request_fields(fields, request, head, uncompressed=restorer is not None), ends=ends
        )
        self._values.record_request(request, head)
        self._exchanges[stream] = _Exchange(request, head, restorer)

    async def _from_server(self, received: ReceivedFrame) -> None:
        client, server = self._client, self._server
        frame, data = received
        stream = frame.stream_id
        exchange = self._exchanges.get(stream)

        if isinstance(frame, SettingsFrame) and "ACK" not in frame.flags:
            frame.parse_body(received.body)
            server.forward_settings(frame, client)
            self._greeted.set()
        elif isinstance(frame, PushPromiseFrame):
            raise InvalidFrameError("unexpected server push")
        elif isinstance(frame, HeadersFrame):
            fields: Headers = server.decode_headers(frame)
            if exchange is not None:  # otherwise the client has canceled the request
                await self._forward_response(stream, exchange, fields, ends="END_STREAM" in frame.flags)
        elif isinstance(frame, DataFrame) and (exchange is None or exchange.restorer is not None):
            frame.parse_body(received.body)
            self._put_data(frame, None if exchange is None else exchange.restorer)
        else:
            client.put(data)

        if "END_STREAM" in frame.flags or isinstance(frame, RstStreamFrame):
            self._exchanges.pop(stream, None)

    async def _forward_response(self, stream: int, exchange: _Exchange, fields: Headers, *, ends: bool) -> None:
        """Forward a response's headers or trailers."""
        if (b":status", b"401") in fields or (b"grpc-status", _UNAUTHENTICATED) in fields:
            await self._flush()
            await self._values.handle_unauthorized(exchange.request, exchange.head, fields)
        if (restorer := exchange.restorer) is not None:
            if rest := restorer.end():
                self._client.put(DataFrame(stream, rest))
            fields = [(name, restorer.mask(value)) for name, value in fields]
        self._client.put_headers(stream, fields, ends=ends)

    def _put_data(self, frame: DataFrame, restorer: ResponseMasker | None) -> None:
        """Forward response data with its values masked. If no client waits for it, send zeros instead.

        Every byte counts for flow control: the client extends the server's window by as many bytes as it receives.
        """
        ends = "END_STREAM" in frame.flags
        data = (
            bytes(len(frame.data))
            if restorer is None
            else restorer.feed(frame.data) + (restorer.end() if ends else b"")
        )
        frame.flags.discard("END_STREAM")
        parts = [data[start : start + _MAX_DATA_BYTES] for start in range(0, len(data), _MAX_DATA_BYTES)] or [b""]
        frame.data = parts[0]
        frames = [frame, *(DataFrame(frame.stream_id, part) for part in parts[1:])]
        if ends:
            frames[-1].flags.add("END_STREAM")
        if data or ends or "PADDED" in frame.flags:
            self._client.put(*frames)

    # Rejections

    def _reject(self, stream: int, rejection: Rejection, fields: Headers) -> None:
        """Respond to a request instead of the server."""
        if _is_grpc(fields):
            status = _PERMISSION_DENIED if rejection.status < 500 else _UNAVAILABLE
            message = quote(rejection.text, safe=_GRPC_MESSAGE_SAFE).encode()
            answer = [
                (b":status", b"200"),
                (b"content-type", _GRPC),
                (b"grpc-status", status),
                (b"grpc-message", message),
            ]
            self._client.put_headers(stream, answer, ends=True)
            return

        headers, text = rejection.build_response(dict(fields).get(b"accept", b""))
        has_body = (b":method", b"HEAD") not in fields
        answer = [(b":status", str(rejection.status).encode()), *((name.lower(), value) for name, value in headers)]
        self._client.put_headers(stream, answer, ends=not has_body)
        if has_body:
            self._client.put(DataFrame(stream, text, flags=["END_STREAM"]))
            self._uncounted += len(text)

    async def _reject_first(self, rejection: Rejection) -> None:
        """Reject one request because the server is unreachable. The next request opens a new connection."""
        client = self._client
        client.put(SettingsFrame(0))

        with suppress(TimeoutError, ConnectionResetError, HyperframeError, HPACKError):
            async with asyncio.timeout(None) as timeout:
                await client.flush()
                async for frames in client.read_frames():
                    for frame, _ in frames:
                        if isinstance(frame, SettingsFrame) and "ACK" not in frame.flags:
                            client.put(SettingsFrame(0, flags=["ACK"]))
                        elif isinstance(frame, HeadersFrame) and timeout.when() is None:
                            self._reject(frame.stream_id, rejection, client.decode_headers(frame))
                            client.put(GoAwayFrame(0, last_stream_id=frame.stream_id))
                            timeout.reschedule(asyncio.get_running_loop().time() + _DRAIN_TIMEOUT)
                    await client.flush()
                    if timeout.when() is not None:
                        client.stream.end()


def _is_grpc(fields: Headers) -> bool:
    return any(name == b"content-type" and value.startswith(_GRPC) for name, value in fields)


def _parse_request(fields: Headers, host: str, port: int) -> ClientRequest:
    """Convert HTTP/2 request headers to their HTTP/1.1 form.

    Raises:
        Rejection: the request has no method, or no valid path.
    """
    pseudo_headers = dict(field for field in fields if field[0].startswith(b":"))
    target = pseudo_headers.get(b":path", b"")
    if b":method" not in pseudo_headers or not _TARGET.fullmatch(target):
        raise Rejection(400, "invalid HTTP/2 request")
    headers = [field for field in fields if not field[0].startswith(b":")]
    if b":authority" in pseudo_headers:  # a Host header must agree with it
        of_server = (b"host", pseudo_headers[b":authority"])
        headers = [of_server, *(header for header in headers if header != of_server)]
    return ClientRequest(pseudo_headers[b":method"].decode("latin-1"), target.decode(), headers, host, port)


def _build_request_fields(
    fields: Headers, request: ClientRequest, head: AdmittedRequest, *, uncompressed: bool
) -> Iterator[tuple[bytes, bytes]]:
    """Return the request's header fields with real values, marked never-indexed (RFC 7541, 7.1.3).

    Args:
        uncompressed: whether to ask for an uncompressed response, so that values can be masked.
    """
    yield from _build_pseudo_headers(fields, request, head)  # HTTP/2 requires them first

    # An unchanged header is sent as the client's own object, which keeps the client's never-indexed mark.
    originals = {field: field for field in fields}
    for name, value in head.headers:
        if name.lower() == b"host":  # already sent, as :authority
            continue
        if uncompressed and name in _ENCODING_HEADERS:
            continue
        yield originals.get((name, value)) or NeverIndexedHeaderTuple(name, value)

    if uncompressed and not _is_grpc(fields):
        yield b"accept-encoding", b"identity"


def _build_pseudo_headers(
    fields: Headers, request: ClientRequest, head: AdmittedRequest
) -> Iterator[tuple[bytes, bytes]]:
    for field in fields:
        # A path that the broker has changed holds a real value.
        if field[0] == b":path" and head.target != request.target:
            yield NeverIndexedHeaderTuple(b":path", head.target.encode())
        elif field[0].startswith(b":") and field[0] != b":authority":
            yield field

    # `_parse_request` has turned :authority into a Host header.
    for name, value in head.headers:
        if name.lower() == b"host":
            yield b":authority", value
