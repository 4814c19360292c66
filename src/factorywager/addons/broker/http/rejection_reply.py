"""Tell a client in its own protocol why it cannot reach a server.  Few clients show why CONNECT failed."""

import asyncio
import re
import struct
from contextlib import suppress
from typing import Final

import h11

from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.hosts import HTTP, HTTPS, BlockedHostRejection
from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector
from factorywager.addons.broker.streams import Stream

from .exchange import ClientRequest
from .forwarding import Forwarder, HttpPeer

TLS_HANDSHAKE: Final = b"\x16"  # a handshake record

_HTTP: Final = re.compile(rb"[A-Z]{3,10} ")
_GREETING_TIMEOUT: Final = 1.0  # seconds after which a client is taken to wait for the server's greeting
_TIMEOUT: Final = 30.0


async def peek_greeting(stream: Stream, port: int) -> bytes:
    """The client's first bytes, which stay to be read; none in protocols where the server speaks first."""
    try:
        async with asyncio.timeout(_TIMEOUT if port in (HTTP, HTTPS) else _GREETING_TIMEOUT):
            stream.unread(greeting := await stream.read())
    except TimeoutError:
        return b""
    return greeting


async def send_rejection(
    stream: Stream,
    host: str,
    port: int,
    rejection: Rejection,
    authority: CertificateAuthority,
    routes: Connector,
    values: CredentialInjector,
) -> None:
    """Respond instead of the server. Nothing that the client sends is forwarded."""
    greeting = await peek_greeting(stream, port)
    if greeting.startswith(TLS_HANDSHAKE):
        await stream.start_tls(authority.context(host))
        if stream.protocol == "h2":
            from .http2 import Http2Forwarder  # noqa: PLC0415 - the `broker` extra

            return await Http2Forwarder(stream, host, port, values).reject_connection(rejection)
    elif not _HTTP.match(greeting):
        is_ssh = greeting.startswith(b"SSH-") or port == 22
        await stream.write(_pack_ssh_disconnect(rejection.reason) if is_ssh else rejection.reason + b"\r\n")
        stream.end()
        with suppress(TimeoutError):  # closing with unread bytes would discard the answer
            async with asyncio.timeout(_GREETING_TIMEOUT):
                while await stream.read():
                    pass
        return None
    forwarding = Forwarder(HttpPeer(stream, h11.SERVER), routes)

    async def answer(request: ClientRequest) -> bool:
        reason = rejection
        # With a placeholder, what the client needs is a rule.  That rejection would repeat a redacted host.
        if stream.tls is not None and isinstance(rejection, BlockedHostRejection) and host in rejection.text:
            try:
                await values.admit(request)
            except Rejection as other:
                reason = other if other.name else rejection
        return await forwarding.reject(reason, request, is_last=True)  # the next connection is checked anew

    return await forwarding.serve(answer, host, port)


def _pack_ssh_disconnect(text: bytes) -> bytes:
    """A version line and SSH_DISCONNECT_HOST_NOT_ALLOWED_TO_CONNECT (RFC 4253, 6 and 11.1)."""
    payload = struct.pack(">BII", 1, 1, len(text)) + text + bytes(4)
    padding = 4 + -(len(payload) + 9) % 8
    packet = struct.pack(">IB", len(payload) + padding + 1, padding) + payload + bytes(padding)
    return b"SSH-2.0-factorywager\r\n" + packet
