"""Proxies PostgreSQL connections for clients that have only a placeholder for the password.

The broker logs in with the real password, and relays everything else.
"""

import asyncio
import ssl
from collections.abc import Callable, Mapping
from contextlib import suppress
from struct import unpack
from typing import Final

from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector, reject_on_error
from factorywager.addons.broker.streams import Stream, tunnel
from factorywager.addons.databases.postgresql import messages
from factorywager.addons.databases.postgresql.proof import PasswordProof
from factorywager.errors import FactoryWagerError, PlatformError
from factorywager.system.database_tls.context import create_tls_context
from factorywager.system.database_tls.options import read_tls_policy
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy, UnverifiedServerError
from factorywager.system.sockets import describe_tls_error

from .database import POSTGRESQL, DatabaseTarget

_MAX_STARTUP_BYTES: Final = 10_000  # bytes, as for the server (`MAX_STARTUP_PACKET_LENGTH` in its pqcomm.h)
_MAX_MESSAGE_BYTES: Final = 1 << 20  # bytes of a message before the session is ready
_LOGIN_TIMEOUT: Final = 30  # seconds for a login


class _Peer:
    """A client or a server, and the messages that it sends until the session is ready."""

    def __init__(self, stream: Stream) -> None:
        self.stream = stream
        self.rest = b""

    async def read_startup(self) -> bytes:
        """Read a client's first message, which has no type byte, and return it without its length."""
        (size,) = unpack("!I", await self._read_exactly(4))
        if not 8 <= size <= _MAX_STARTUP_BYTES:
            raise ConnectionResetError
        return await self._read_exactly(size - 4)

    async def read_message(self) -> tuple[bytes, bytes]:
        kind, size = unpack("!cI", await self._read_exactly(5))
        if not 4 <= size <= _MAX_MESSAGE_BYTES:
            raise ConnectionResetError
        return kind, await self._read_exactly(size - 4)

    async def _read_exactly(self, size: int) -> bytes:
        while len(self.rest) < size:
            if not (data := await self.stream.read()):
                raise ConnectionResetError
            self.rest += data
        chunk, self.rest = self.rest[:size], self.rest[size:]
        return chunk


class PostgreSqlProxy:
    """Authenticates and relays the PostgreSQL connections of one broker.

    Args:
        tls: returns the context for a client that asks for TLS.
    """

    def __init__(self, routes: Connector, environment: Mapping[str, str], tls: Callable[[], ssl.SSLContext]) -> None:
        self._tls = tls
        self._routes = routes
        self._environment = environment
        self._cancelable: dict[bytes, DatabaseTarget] = {}  # by the key with which a client cancels its query

    async def serve(self, stream: Stream, values: CredentialInjector) -> None:
        """Serve a client until it disconnects.

        Raises:
            ConnectionResetError: the client has disconnected.
        """
        client = _Peer(stream)
        while (start := await client.read_startup()) in messages.ENCRYPTIONS:
            # Bytes that came with the request must not pass for encrypted ones.
            if messages.add_length(start) == messages.SSL_REQUEST and stream.tls is None and not client.rest:
                await stream.write(b"S")
                await stream.start_tls(self._tls())
            else:
                await stream.write(b"N")

        if start.startswith(messages.CANCEL):
            with suppress(Rejection, FactoryWagerError, OSError):  # the protocol has no answer for it
                await self._cancel(start)
            return

        await stream.write(messages.auth_request(messages.AUTH_PASSWORD))
        _, password = await client.read_message()
        try:
            credential, database = await values.admit_database(password.removesuffix(b"\0"), POSTGRESQL)
            server, key = await self._open_session(stream, database, start)
        except Rejection as rejection:
            await stream.write(messages.fatal_error(*rejection.text.split("\n", 1)))
            return
        if key is None:  # the server has refused the login, and the client knows why
            server.close()
            await values.reload_if_due()
            return

        values.record_use(credential, database.request)
        self._cancelable[key] = database
        try:
            with values.watch_database(credential, database):
                await tunnel(stream, server)
        finally:
            self._cancelable.pop(key, None)

    async def _open_session(
        self, stream: Stream, database: DatabaseTarget, start: bytes
    ) -> tuple[Stream, bytes | None]:
        """A session with the server, and its key; ``None`` if the server refuses the login.

        Raises:
            Rejection: no session could be opened, and the client has not been told why.
        """
        with reject_on_error(database.host):
            policy = read_tls_policy("postgresql", database.url, self._environment)
            while True:  # at most twice
                server = await self._connect(database, policy)
                encrypted = server.tls is not None
                try:
                    async with asyncio.timeout(_LOGIN_TIMEOUT):
                        return server, await _log_in(stream, _Peer(server), database, start, policy)
                except BaseException as error:
                    server.abort()
                    if not isinstance(error, UnverifiedServerError):
                        raise
                policy = policy.require_verification(database.request, encrypted=encrypted)

    async def _connect(self, database: DatabaseTarget, policy: TlsPolicy) -> Stream:
        """A connection to the server, with TLS as the policy requires.

        Raises:
            Rejection, OSError, FactoryWagerError: the connection failed.
        """
        server = await self._routes.connect(database.host, database.port, direct=True)
        try:
            async with asyncio.timeout(_LOGIN_TIMEOUT):
                await _start_tls(server, database, policy)
                return server
        except BaseException as error:
            server.abort()
            if not isinstance(error, ssl.SSLCertVerificationError):
                raise
            if policy.mode != TlsMode.PREFER:
                raise policy.explain_unverified(describe_tls_error(error, database.host)) from None
        return await self._connect(database, policy._replace(mode=TlsMode.DISABLE))  # as libpq does

    async def _cancel(self, start: bytes) -> None:
        """Forward a client's cancel request to the server that runs its query."""
        database = self._cancelable.get(start.removeprefix(messages.CANCEL))
        if database is None:
            return
        server = await self._connect(database, read_tls_policy("postgresql", database.url, self._environment))
        try:
            await server.write(messages.add_length(start))
            await server.read()  # the server closes the connection once it has handled the request
        finally:
            server.close()


async def _start_tls(server: Stream, database: DatabaseTarget, policy: TlsPolicy) -> None:
    if policy.mode == TlsMode.DISABLE:
        return
    await server.write(messages.SSL_REQUEST)
    if await server.read() == b"S":
        await server.start_tls(create_tls_context(policy), database.host)
    else:
        policy.check_unencrypted(database.request)


async def _log_in(
    client: Stream, server: _Peer, database: DatabaseTarget, start: bytes, policy: TlsPolicy
) -> bytes | None:
    """Log in, and forward the server's messages until the session is ready.

    Returns:
        The session's key, which some poolers leave out; ``None`` if the server refuses the login.

    Raises:
        OSError: the connection has ended.
        FactoryWagerError: the server wants another kind of login.
        UnverifiedServerError: see `PasswordProof.answer`.
    """
    proof = PasswordProof(database.login, database.request, policy, server.stream.tls, in_clear=True)
    await server.stream.write(messages.add_length(messages.replace_user(start, database.login.user or "")))

    key = held = b""
    while True:
        kind, body = await server.read_message()
        if kind == messages.AUTHENTICATION and (answer := proof.answer(body)) is not None:
            await server.stream.write(answer)
            continue

        if not proof.is_accepted and kind not in messages.BEFORE_LOGIN:
            raise PlatformError(f"{database.request} started a session without completing authentication")
        if kind == messages.VERSION:  # the client must get it only once, even if the login starts again
            held = messages.message(kind, body)
            continue

        await client.write(held + messages.message(kind, body))
        held = b""
        if kind == messages.KEY:
            key = body
        elif kind == messages.ERROR:
            return None
        elif kind == messages.READY:
            await client.write(server.rest)
            return key
