"""Forwards one client's HTTP/1.1 requests, and the responses to them.

A client has one upstream connection at a time, so each side sees what the other does as if there were no proxy. Bodies
are streamed.
"""

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable
from contextlib import nullcontext, suppress
from hashlib import sha256
from typing import Final

import h11

from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector
from factorywager.addons.broker.streams import MAX_HEAD_BYTES, Stream, tunnel

from .aws_request import needs_digest
from .body_fields import has_fields
from .exchange import AdmittedRequest, ClientRequest, Headers, admit_request
from .response_masker import ResponseMasker

_MAX_SIGNED_BODY: Final = 1 << 24  # bytes of a body whose hash is in its signature; DynamoDB takes as many
_PARSE_ERROR_MESSAGES: Final = {
    431: "the request headers are too large",
    501: "unsupported transfer encoding: only `chunked` is supported",
}
_NON_ASCII: Final = re.compile(rb"[\x80-\xff]")  # curl sends a URL as it was typed, which h11 rejects
_DRAIN_TIMEOUT: Final = 5  # seconds in which a client that has its answer sends nothing more of its body

type Event = h11.Event | type[h11.NEED_DATA] | type[h11.PAUSED]


class HttpPeer:
    """An HTTP/1.1 connection to a client or a server.

    Args:
        role: the broker's role: ``h11.SERVER`` if the peer is a client.
    """

    def __init__(self, stream: Stream, role: type[h11.CLIENT | h11.SERVER]) -> None:
        self.stream = stream
        self.http = h11.Connection(role, max_incomplete_event_size=MAX_HEAD_BYTES)

    async def read_event(self) -> Event:
        """Return the next complete HTTP event."""
        while (event := self.http.next_event()) is h11.NEED_DATA:
            data = await self.stream.read()
            if self.http.their_state is h11.IDLE and not data.isascii() and b"\n" not in self.http.trailing_data[0]:
                line, end, rest = data.partition(b"\n")
                data = _NON_ASCII.sub(lambda match: b"%%%02X" % ord(match[0]), line) + end + rest
            self.http.receive_data(data)
        return event

    async def read_body(self, limit: int) -> list[h11.Event]:
        """Read events until the body ends or exceeds the size limit."""
        if self.http.they_are_waiting_for_100_continue:
            await self.send(h11.InformationalResponse(status_code=100, headers=[]))
        events: list[h11.Event] = []
        while limit >= 0 and not (events and isinstance(events[-1], h11.EndOfMessage)):
            event = await self.read_event()
            assert isinstance(event, h11.Event)
            events.append(event)
            limit -= len(event.data) if isinstance(event, h11.Data) else 0
        return events

    async def send(self, *events: h11.Event) -> None:
        await self.stream.write(b"".join(self.http.send(event) or b"" for event in events))

    def start_next_request(self) -> bool:
        """Whether another request can follow, after the last one and its answer."""
        if self.http.our_state is self.http.their_state is h11.DONE:
            self.http.start_next_cycle()
        return self.http.our_state is self.http.their_state is h11.IDLE


class Forwarder:
    """Forwards the HTTP/1.1 requests of one client connection.

    Args:
        values: inserts credentials into requests; with ``None``, requests are forwarded unchanged.
    """

    def __init__(self, client: HttpPeer, routes: Connector, values: CredentialInjector | None = None) -> None:
        self._client = client
        self._routes = routes
        self._values = values
        self._server: HttpPeer | None = None
        self._address: tuple[str, int] | None = None

    def close(self) -> None:
        if self._server is not None:
            self._server.stream.close()
            self._server = None

    async def serve(self, answer: Callable[[ClientRequest], Awaitable[bool]], host: str = "", port: int = 0) -> None:
        """Serve the client's requests until it disconnects or a response closes the connection.

        Args:
            host, port: the server to which they go, if it is known.
        """
        http = self._client.http
        try:
            while isinstance(head := await self._client.read_event(), h11.Request):
                headers = head.headers.raw_items()
                if not await answer(ClientRequest(head.method.decode(), head.target.decode(), headers, host, port)):
                    return
        except h11.RemoteProtocolError as error:
            if http.our_state in (h11.IDLE, h11.SEND_RESPONSE):
                status = error.error_status_hint
                await self.reject(Rejection(status, _PARSE_ERROR_MESSAGES.get(status, "invalid HTTP/1.1 request")))
                self._client.stream.end()
                with suppress(TimeoutError):  # closing a connection with unread bytes discards the response
                    async with asyncio.timeout(_DRAIN_TIMEOUT):
                        while await self._client.stream.read():
                            pass
        finally:
            self.close()

    async def forward(self, request: ClientRequest) -> bool:
        """Forward a request whose headers have been read. Returns whether another request may follow."""
        client, values = self._client, self._values
        request, buffered = await self._read_ahead(request)
        try:
            head = self._admit_unchanged(request) if values is None else await values.admit(request)
            server, is_new = await self._get_connection(request.host, request.port)
        except Rejection as rejection:
            return await self.reject(rejection, request)

        if head.body != request.body:
            buffered = [h11.Data(data=head.body), h11.EndOfMessage()]
        repeatable = {} if values is None else values.get_replacements(request, head)
        restorer = ResponseMasker(repeatable) if repeatable else None
        headers = [*_disable_compression(head.headers)] if restorer else [*head.headers]

        buffered = buffered or [client.http.next_event()]
        body = buffered[0]
        begin = server.http.send(h11.Request(method=request.method, target=head.target, headers=headers))
        send_task = None
        if isinstance(body, h11.EndOfMessage):
            begin += server.http.send(body)
        with suppress(ConnectionResetError):  # the server's response, or its disconnect, is read below
            await server.stream.write(begin)
        if values is not None:
            values.record_request(request, head)

        if isinstance(body, h11.EndOfMessage):
            client.stream.set_eof_callback(server.stream.close)
        else:
            send_task = asyncio.create_task(self._forward_body(buffered, server))

        try:
            try:
                await self._forward_response(server, request, head, restorer)
            except h11.RemoteProtocolError:
                return await self._report_missing_response(server, request, send_task, is_new=is_new)
            finally:
                client.stream.set_eof_callback(None)
            if client.http.our_state is h11.SWITCHED_PROTOCOL:
                await self._relay_upgraded(server, request, head)
                return False
            return await self._finish_request(send_task)
        finally:
            if send_task is not None:
                send_task.cancel()

    async def _relay_upgraded(self, server: HttpPeer, request: ClientRequest, head: AdmittedRequest) -> None:
        """Relay a connection that has switched protocols, such as a WebSocket."""
        client = self._client
        await client.stream.write(server.http.trailing_data[0])
        await server.stream.write(client.http.trailing_data[0])
        with nullcontext() if self._values is None else self._values.watch_upgrade(request, head):
            await tunnel(client.stream, server.stream)

    def _admit_unchanged(self, request: ClientRequest) -> AdmittedRequest:
        return admit_request(request, ())

    async def _connect(self, host: str, port: int) -> HttpPeer:
        return HttpPeer(await self._routes.connect(host, port, protocol="http/1.1"), h11.CLIENT)

    async def _read_ahead(self, request: ClientRequest) -> tuple[ClientRequest, list[Event]]:
        """Read the body first if the request needs it. Returns the request and the buffered events."""
        if self._values is None:
            return request, []
        if needs_digest(request):
            buffered = await self._client.read_body(_MAX_SIGNED_BODY)
            if isinstance(buffered[-1], h11.EndOfMessage):
                request = request._replace(digest=_hash_body(buffered))
            return request, [*buffered]
        if has_fields(request.headers):
            buffered = await self._client.read_body(_MAX_SIGNED_BODY)
            body = b"".join(event.data for event in buffered if isinstance(event, h11.Data))
            return request._replace(body=body), [*buffered]
        return request, []

    async def reject(
        self,
        rejection: Rejection,
        request: ClientRequest | None = None,
        send_task: asyncio.Task[None] | None = None,
        *,
        is_last: bool = False,
    ) -> bool:
        """Respond instead of the server. Returns whether another request may follow.

        Args:
            request: ``None`` if it could not be read.
            send_task: the task that reads the request's body, if it has started.
            is_last: whether to close the connection after it.
        """
        client = self._client
        request_headers = {name.lower(): value for name, value in request.headers} if request else {}
        headers, text = rejection.build_response(request_headers.get(b"accept", b""))

        if client.http.their_state is h11.SEND_BODY and send_task is None:
            body = client.http.next_event()
            if not isinstance(body, h11.EndOfMessage):
                send_task = asyncio.create_task(self._forward_body([body], None))
        if send_task is not None or is_last:
            headers.append((b"Connection", b"close"))

        answer: list[h11.Event] = [h11.Response(status_code=rejection.status, headers=headers, reason=rejection.reason)]
        if request is None or request.method != "HEAD":
            answer.append(h11.Data(data=text))

        try:
            await client.send(*answer, h11.EndOfMessage())
            return await self._finish_request(send_task)
        finally:
            if send_task is not None:
                send_task.cancel()

    async def _get_connection(self, host: str, port: int) -> tuple[HttpPeer, bool]:
        """The connection to a server, and whether it is a new one."""
        if self._server is not None and self._address == (host, port) and self._server.stream.is_idle():
            return self._server, False
        self.close()
        self._server = await self._connect(host, port)
        self._address = host, port
        return self._server, True

    async def _forward_body(self, buffered: Iterable[Event], server: HttpPeer | None) -> None:
        """Forward a request's body.

        It is read to its end even if no server takes it: many clients read an answer only after their last byte.

        Args:
            buffered: its first events.
        """
        client, events = self._client, iter(buffered)
        event = next(events)
        try:
            while not isinstance(event, h11.EndOfMessage):
                if server is not None and isinstance(event, h11.Data):
                    try:
                        await server.send(event)
                    except ConnectionResetError:
                        server = None
                event = next(events, None) or await client.read_event()
            if server is not None:
                with suppress(ConnectionResetError):
                    await server.send(event)
                client.stream.set_eof_callback(server.stream.close)
        except h11.RemoteProtocolError:  # the client has gone
            if server is not None:
                server.stream.abort()

    async def _forward_response(
        self, server: HttpPeer, request: ClientRequest, head: AdmittedRequest, restorer: ResponseMasker | None
    ) -> None:
        """Forward a response until it ends or switches protocols, batching the available data into one write.

        Raises:
            h11.RemoteProtocolError: it is not complete, or not HTTP.
        """
        client = self._client
        ready: list[bytes] = []
        while True:
            event = server.http.next_event()
            if event is h11.NEED_DATA:
                if ready:
                    await client.stream.write(b"".join(ready))
                    ready.clear()
                server.http.receive_data(await server.stream.read())
            elif isinstance(event, h11.Data):
                if data := restorer.feed(bytes(event.data)) if restorer else event.data:
                    ready.append(client.http.send(h11.Data(data=data)))
            elif isinstance(event, h11.EndOfMessage):
                if restorer and (data := restorer.end()):
                    ready.append(client.http.send(h11.Data(data=data)))
                ready.append(client.http.send(h11.EndOfMessage(headers=self._mask_trailers(event, restorer))))
                await client.stream.write(b"".join(ready))
                return
            elif isinstance(event, h11.Response | h11.InformationalResponse):
                if event.status_code == 401 and self._values is not None:
                    await self._values.handle_unauthorized(request, head, event.headers.raw_items())
                if event.status_code in (100, 102, 103) and client.http.their_http_version == b"1.0":
                    continue  # HTTP/1.0 has no informational responses
                ready.append(client.http.send(self._mask_response_head(event, request, restorer)) or b"")
                if client.http.our_state is h11.SWITCHED_PROTOCOL:
                    await client.stream.write(b"".join(ready))
                    return
            else:
                raise h11.RemoteProtocolError("unexpected message from the server")

    def _mask_response_head(
        self, event: h11.Response | h11.InformationalResponse, request: ClientRequest, restorer: ResponseMasker | None
    ) -> h11.Event:
        """Return the response's status line and headers, masked for the client."""
        headers, reason = event.headers.raw_items(), event.reason
        if restorer is not None:
            headers = [(name, restorer.mask(value)) for name, value in headers]
            reason = restorer.mask(reason)
            if not restorer.keeps_length and request.method != "HEAD":  # which h11 replaces by chunks
                headers = [header for header in headers if header[0].lower() != b"content-length"]
        if event.status_code >= 200 and self._client.http.they_are_waiting_for_100_continue:
            headers.append((b"Connection", b"close"))  # the body may come or not
        return type(event)(status_code=event.status_code, headers=headers, reason=reason)

    def _mask_trailers(self, event: h11.EndOfMessage, restorer: ResponseMasker | None) -> list[tuple[bytes, bytes]]:
        if self._client.http.their_http_version == b"1.0":  # HTTP/1.0 has no trailers
            return []
        return [(name, restorer.mask(value) if restorer else value) for name, value in event.headers.raw_items()]

    async def _report_missing_response(
        self, server: HttpPeer, request: ClientRequest, send_task: asyncio.Task[None] | None, *, is_new: bool
    ) -> bool:
        """Tell the client that the answer is missing, or not complete, as it would be told without a broker."""
        has_ended = server.http.trailing_data == (b"", True)
        self.close()
        if self._client.http.our_state is not h11.SEND_RESPONSE or (has_ended and not is_new):
            self._client.stream.abort()  # a kept connection may end at any time: clients try again
            return False
        fault = "closed the connection without a response" if has_ended else "sent an invalid HTTP response"
        if server.stream.alert:  # for example, the server requires a client certificate, which the broker lacks
            fault = f"closed the connection: {server.stream.alert}"
        return await self.reject(Rejection(502, f"{request.host} {fault}"), request, send_task)

    async def _finish_request(self, send_task: asyncio.Task[None] | None) -> bool:
        """Wait for the rest of the request body while data arrives. Returns whether another request may follow."""
        client, arrived = self._client, -1
        while send_task is not None and not send_task.done() and client.stream.bytes_received > arrived:
            arrived = client.stream.bytes_received
            await asyncio.wait({send_task}, timeout=_DRAIN_TIMEOUT)
        if self._server is not None and not self._server.start_next_request():
            self.close()
        return client.start_next_request()


def _hash_body(events: Iterable[Event]) -> str:
    digest = sha256()
    for event in events:
        if isinstance(event, h11.Data):
            digest.update(event.data)
    return digest.hexdigest()


def _disable_compression(headers: Headers) -> Headers:
    """Return request headers that ask for an uncompressed response, so that values can be masked."""
    return [
        *(header for header in headers if header[0].lower() != b"accept-encoding"),
        (b"Accept-Encoding", b"identity"),
    ]
