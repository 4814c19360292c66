"""Forwards one client's HTTP/1.1 requests, and the responses to them.

A client has one upstream connection at a time, so each side sees what the other does as if there were no proxy. Bodies
are streamed.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from hashlib import sha256
from typing import Final, TypeAlias

import h11

from .aws_request import needs_digest
from .exchange import Admitted, Headers, Request, admitted
from .fields import has_fields
from .refusal import Refusal
from .restorer import Restorer
from .routes import Routes
from .streams import LONGEST_HEAD, Stream, tunnel
from .values import Values

_LONGEST_SIGNED: Final = 1 << 24  # bytes of a body whose hash is in its signature; DynamoDB takes as many
_UNREADABLE: Final = {
    431: "the request headers are too large",
    501: "unsupported transfer encoding: only `chunked` is supported",
}
_NO_ASCII: Final = re.compile(rb"[\x80-\xff]")  # curl sends a URL as it was typed, which h11 does not take
_QUIET: Final = 5  # seconds in which a client that has its answer sends nothing more of its body

Event: TypeAlias = "h11.Event | type[h11.NEED_DATA] | type[h11.PAUSED]"


class Peer:
    """An HTTP/1.1 connection to a client or a server.

    Args:
        role: the broker's: ``h11.SERVER`` for a client.
    """

    def __init__(self, stream: Stream, role: type[h11.CLIENT | h11.SERVER]) -> None:
        self.stream = stream
        self.http = h11.Connection(role, max_incomplete_event_size=LONGEST_HEAD)

    async def event(self) -> Event:
        """The next one, when it is complete."""
        while (event := self.http.next_event()) is h11.NEED_DATA:
            data = await self.stream.read()
            if self.http.their_state is h11.IDLE and not data.isascii() and b"\n" not in self.http.trailing_data[0]:
                line, end, rest = data.partition(b"\n")
                data = _NO_ASCII.sub(lambda found: b"%%%02X" % ord(found[0]), line) + end + rest
            self.http.receive_data(data)
        return event

    async def body(self, most: int) -> list[h11.Event]:
        """The next events, to the end of a body; one of more bytes is read only so far."""
        if self.http.they_are_waiting_for_100_continue:
            await self.send(h11.InformationalResponse(status_code=100, headers=[]))
        events: list[h11.Event] = []
        while most >= 0 and not (events and isinstance(events[-1], h11.EndOfMessage)):
            event = await self.event()
            assert isinstance(event, h11.Event)
            events.append(event)
            most -= len(event.data) if isinstance(event, h11.Data) else 0
        return events

    async def send(self, *events: h11.Event) -> None:
        await self.stream.write(b"".join(self.http.send(each) or b"" for each in events))

    def goes_on(self) -> bool:
        """Whether another request can follow, after the last one and its answer."""
        if self.http.our_state is self.http.their_state is h11.DONE:
            self.http.start_next_cycle()
        return self.http.our_state is self.http.their_state is h11.IDLE


class Forwarding:
    """Forwards the HTTP/1.1 requests of one client connection.

    Args:
        values: what may be put into requests; ``None``: they are passed on as they are.
    """

    def __init__(self, client: Peer, routes: Routes, values: Values | None = None) -> None:
        self._client = client
        self._routes = routes
        self._values = values
        self._server: Peer | None = None
        self._address: tuple[str, int] | None = None

    def close(self) -> None:
        if self._server is not None:
            self._server.stream.close()
            self._server = None

    async def serve(self, answer: Callable[[Request], Awaitable[bool]], host: str = "", port: int = 0) -> None:
        """Read the client's requests, until it ends or an answer is the last one.

        Args:
            host, port: the server to which they go, if it is known.
        """
        http = self._client.http
        try:
            while isinstance(head := await self._client.event(), h11.Request):
                headers = head.headers.raw_items()
                if not await answer(Request(head.method.decode(), head.target.decode(), headers, host, port)):
                    return
        except h11.RemoteProtocolError as error:
            if http.our_state in (h11.IDLE, h11.SEND_RESPONSE):
                status = error.error_status_hint
                await self.refuse(Refusal(status, _UNREADABLE.get(status, "invalid HTTP/1.1 request")))
                self._client.stream.end()
                with suppress(TimeoutError):  # a connection that ends with unread bytes takes the answer with it
                    async with asyncio.timeout(_QUIET):
                        while await self._client.stream.read():
                            pass
        finally:
            self.close()

    async def forward(self, request: Request) -> bool:
        """Pass a request on whose head was read; whether another one may follow."""
        client, values = self._client, self._values
        request, ahead = await self._read_ahead(request)
        try:
            head = self._admit_unchanged(request) if values is None else await values.admitted(request)
            server, is_new = await self._connected(request.host, request.port)
        except Refusal as refusal:
            return await self.refuse(refusal, request)
        if head.body != request.body:
            ahead = [h11.Data(data=head.body), h11.EndOfMessage()]
        repeatable = {} if values is None else values.repeatable(request, head)
        restorer = Restorer(repeatable) if repeatable else None
        headers = [*_uncompressed(head.headers)] if restorer else [*head.headers]
        ahead = ahead or [client.http.next_event()]
        body = ahead[0]
        begin = server.http.send(h11.Request(method=request.method, target=head.target, headers=headers))
        sending = None
        if isinstance(body, h11.EndOfMessage):
            begin += server.http.send(body)
        with suppress(ConnectionResetError):  # its answer, or its end, is read below
            await server.stream.write(begin)
        if values is not None:
            values.used(request, head)
        if isinstance(body, h11.EndOfMessage):
            client.stream.at_end(server.stream.close)
        else:
            sending = asyncio.create_task(self._send(ahead, server))
        try:
            try:
                await self._answer(server, request, head, restorer)
            except h11.RemoteProtocolError:
                return await self._unanswered(server, request, sending, is_new=is_new)
            finally:
                client.stream.at_end(None)
            if client.http.our_state is h11.SWITCHED_PROTOCOL:
                await client.stream.write(server.http.trailing_data[0])
                await server.stream.write(client.http.trailing_data[0])
                await tunnel(client.stream, server.stream)
                return False
            return await self._finished(sending)
        finally:
            if sending is not None:
                sending.cancel()

    def _admit_unchanged(self, request: Request) -> Admitted:
        return admitted(request, ())

    async def _connect(self, host: str, port: int) -> Peer:
        return Peer(await self._routes.connect(host, port, protocol="http/1.1"), h11.CLIENT)

    async def _read_ahead(self, request: Request) -> tuple[Request, list[Event]]:
        """The request with what must be known of its body, and the events of that, if they were read for it."""
        if self._values is None:
            return request, []
        if needs_digest(request):
            ahead = await self._client.body(_LONGEST_SIGNED)
            if isinstance(ahead[-1], h11.EndOfMessage):
                request = request._replace(digest=_digest(ahead))
            return request, [*ahead]
        if has_fields(request.headers):
            ahead = await self._client.body(_LONGEST_SIGNED)
            body = b"".join(each.data for each in ahead if isinstance(each, h11.Data))
            return request._replace(body=body), [*ahead]
        return request, []

    async def refuse(
        self,
        refusal: Refusal,
        request: Request | None = None,
        sending: asyncio.Task[None] | None = None,
        *,
        is_last: bool = False,
    ) -> bool:
        """Answer in a server's place; whether another request may follow.

        Args:
            request: ``None`` if it could not be read.
            sending: the work on its body, if that has begun.
            is_last: whether to close the connection after it.
        """
        client = self._client
        headers, text = refusal.answer(dict(_lower(request.headers)).get(b"accept", b"") if request else b"")
        if client.http.their_state is h11.SEND_BODY and sending is None:
            body = client.http.next_event()
            if not isinstance(body, h11.EndOfMessage):
                sending = asyncio.create_task(self._send([body], None))
        if sending is not None or is_last:
            headers.append((b"Connection", b"close"))
        answer: list[h11.Event] = [h11.Response(status_code=refusal.status, headers=headers, reason=refusal.reason)]
        if request is None or request.method != "HEAD":
            answer.append(h11.Data(data=text))
        try:
            await client.send(*answer, h11.EndOfMessage())
            return await self._finished(sending)
        finally:
            if sending is not None:
                sending.cancel()

    async def _connected(self, host: str, port: int) -> tuple[Peer, bool]:
        """The connection to a server, and whether it is a new one."""
        if self._server is not None and self._address == (host, port) and self._server.stream.is_quiet():
            return self._server, False
        self.close()
        self._server = await self._connect(host, port)
        self._address = host, port
        return self._server, True

    async def _send(self, ahead: Iterable[Event], server: Peer | None) -> None:
        """Pass a request's body on.

        It is read to its end even if no server takes it: many clients read an answer only after their last byte.

        Args:
            ahead: its first events.
        """
        client, events = self._client, iter(ahead)
        event = next(events)
        try:
            while not isinstance(event, h11.EndOfMessage):
                if server is not None and isinstance(event, h11.Data):
                    try:
                        await server.send(event)
                    except ConnectionResetError:
                        server = None
                event = next(events, None) or await client.event()
            if server is not None:
                with suppress(ConnectionResetError):
                    await server.send(event)
                client.stream.at_end(server.stream.close)
        except h11.RemoteProtocolError:  # the client has gone
            if server is not None:
                server.stream.break_off()

    async def _answer(self, server: Peer, request: Request, head: Admitted, restorer: Restorer | None) -> None:
        """Pass an answer on, to its end or to another protocol; all that is there is written at once.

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
                ready.append(client.http.send(h11.EndOfMessage(headers=self._trailers(event, restorer))))
                await client.stream.write(b"".join(ready))
                return
            elif isinstance(event, h11.Response | h11.InformationalResponse):
                if event.status_code == 401 and self._values is not None:
                    await self._values.denied(request, head, event.headers.raw_items())
                if event.status_code in (100, 102, 103) and client.http.their_http_version == b"1.0":
                    continue  # which does not know them
                ready.append(client.http.send(self._restored(event, request, restorer)) or b"")
                if client.http.our_state is h11.SWITCHED_PROTOCOL:
                    await client.stream.write(b"".join(ready))
                    return
            else:
                raise h11.RemoteProtocolError("unexpected message from the server")

    def _restored(
        self, event: h11.Response | h11.InformationalResponse, request: Request, restorer: Restorer | None
    ) -> h11.Event:
        """The head of an answer, for the client."""
        headers, reason = event.headers.raw_items(), event.reason
        if restorer is not None:
            headers = [(name, restorer.whole(value)) for name, value in headers]
            reason = restorer.whole(reason)
            if not restorer.keeps_length and request.method != "HEAD":  # which h11 replaces by chunks
                headers = [each for each in headers if each[0].lower() != b"content-length"]
        if event.status_code >= 200 and self._client.http.they_are_waiting_for_100_continue:
            headers.append((b"Connection", b"close"))  # the body may come or not
        return type(event)(status_code=event.status_code, headers=headers, reason=reason)

    def _trailers(self, event: h11.EndOfMessage, restorer: Restorer | None) -> list[tuple[bytes, bytes]]:
        if self._client.http.their_http_version == b"1.0":  # which has none
            return []
        return [(name, restorer.whole(value) if restorer else value) for name, value in event.headers.raw_items()]

    async def _unanswered(
        self, server: Peer, request: Request, sending: asyncio.Task[None] | None, *, is_new: bool
    ) -> bool:
        """Tell the client that the answer is missing, or not complete, as it would be told without a broker."""
        has_ended = server.http.trailing_data == (b"", True)
        self.close()
        if self._client.http.our_state is not h11.SEND_RESPONSE or (has_ended and not is_new):
            self._client.stream.break_off()  # a kept connection may end at any time: clients try again
            return False
        fault = "closed the connection without a response" if has_ended else "sent an invalid HTTP response"
        if server.stream.alert:  # such as a client certificate, which the broker has not
            fault = f"closed the connection: {server.stream.alert}"
        return await self.refuse(Refusal(502, f"{request.host} {fault}"), request, sending)

    async def _finished(self, sending: asyncio.Task[None] | None) -> bool:
        """Wait for the rest of a request's body, as long as some comes; whether another request may follow."""
        client, arrived = self._client, -1
        while sending is not None and not sending.done() and client.stream.arrived > arrived:
            arrived = client.stream.arrived
            await asyncio.wait({sending}, timeout=_QUIET)
        if self._server is not None and not self._server.goes_on():
            self.close()
        return client.goes_on()


def _digest(events: Iterable[Event]) -> str:
    made = sha256()
    for event in events:
        if isinstance(event, h11.Data):
            made.update(event.data)
    return made.hexdigest()


def _lower(headers: Headers) -> Headers:
    return [(name.lower(), value) for name, value in headers]


def _uncompressed(headers: Headers) -> Headers:
    """A request's headers that ask for an answer in which a value can be seen."""
    return [*(each for each in headers if each[0].lower() != b"accept-encoding"), (b"Accept-Encoding", b"identity")]
