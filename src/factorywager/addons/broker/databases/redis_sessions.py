"""Proxies Redis connections for clients that have only a placeholder for the password.

A client sends its placeholder with AUTH or HELLO, before anything else.
"""

import ssl
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from factorywager.addons.broker.injector import CredentialInjector
from factorywager.addons.broker.rejection import Rejection
from factorywager.addons.broker.routes import Connector, reject_on_error
from factorywager.addons.broker.streams import Stream, tunnel
from factorywager.detection.login import encode_password
from factorywager.system.database_tls.context import create_tls_context
from factorywager.system.database_tls.options import read_tls_policy
from factorywager.system.database_tls.policy import TlsMode
from factorywager.system.sockets import describe_tls_error

from .database import REDIS, DatabaseTarget

_MAX_COMMAND_BYTES: Final = 1 << 16  # bytes of a command before the login, and of each of its words
_MAX_ARGUMENTS: Final = 32  # words


class RedisProxy:
    """Authenticates and relays the Redis connections of one broker.

    Args:
        tls: returns the context for a client that starts with TLS.
    """

    def __init__(self, routes: Connector, environment: Mapping[str, str], tls: Callable[[], ssl.SSLContext]) -> None:
        self._tls = tls
        self._routes = routes
        self._environment = environment

    async def serve(self, stream: Stream, values: CredentialInjector) -> None:
        """Serve a client until it disconnects.

        Raises:
            ConnectionResetError: the client has disconnected, or sent an invalid command.
        """
        stream.unread(first_bytes := await stream.read())
        if not first_bytes.startswith(b"*"):
            await stream.start_tls(self._tls())

        client = _CommandReader(stream)
        while (password_index := _find_password(command := await client.next())) is None:
            await stream.write(b"-NOAUTH Authentication required.\r\n")

        try:
            credential, database = await values.admit_database(command[password_index], REDIS)
            server = await self._connect(database)
        except Rejection as rejection:
            await stream.write(b"-ERR %s\r\n" % rejection.reason)
            return

        try:
            command[password_index] = encode_password(database.login.password)
            await server.write(_encode_command(command) + client.rest)
            answer = await server.read()
            if answer.startswith(b"-"):  # the password is wrong, or was replaced
                await values.reload_if_due()
            else:
                values.record_use(credential, database.request)
            await stream.write(answer)
            with values.watch_database(credential, database):
                await tunnel(stream, server)
        finally:
            server.close()

    async def _connect(self, database: DatabaseTarget) -> Stream:
        with reject_on_error(database.host):
            policy = read_tls_policy("redis", database.url, self._environment)
        server = await self._routes.connect(database.host, database.port, direct=True)
        if policy.mode != TlsMode.DISABLE:
            try:
                with reject_on_error(database.host):
                    try:
                        await server.start_tls(create_tls_context(policy), database.host)
                    except ssl.SSLCertVerificationError as error:
                        raise policy.explain_unverified(describe_tls_error(error, database.host)) from None
            except BaseException:
                server.abort()
                raise
        return server


class _CommandReader:
    """Reads a client's commands, each a list of words (redis.io, "Redis serialization protocol specification").

    Attributes:
        rest: the bytes received after the last command.
    """

    def __init__(self, stream: Stream) -> None:
        self.rest = b""
        self._stream = stream

    async def next(self) -> list[bytes]:
        words = []
        for _ in range(await self._read_number(b"*", _MAX_ARGUMENTS)):
            size = await self._read_number(b"$", _MAX_COMMAND_BYTES)
            await self._fill_buffer(size + 2)
            words.append(self.rest[:size])
            self.rest = self.rest[size + 2 :]
        return words

    async def _read_number(self, kind: bytes, limit: int) -> int:
        while b"\r\n" not in self.rest:
            await self._fill_buffer(len(self.rest) + 1)
        line, _, self.rest = self.rest.partition(b"\r\n")
        digits = line[1:]
        if not line.startswith(kind) or not digits.isdigit() or len(digits) > len(str(limit)) or int(digits) > limit:
            raise ConnectionResetError
        return int(digits)

    async def _fill_buffer(self, size: int) -> None:
        while len(self.rest) < size:
            data = await self._stream.read()
            if not data or len(self.rest) > _MAX_COMMAND_BYTES:
                raise ConnectionResetError
            self.rest += data


def _find_password(command: Sequence[bytes]) -> int | None:
    """Return the index of the password in a command, if it has one."""
    words = [word.upper() for word in command[:-1]]
    if words[:1] == [b"AUTH"]:
        return len(command) - 1
    if words[:1] == [b"HELLO"] and b"AUTH" in words:
        index = words.index(b"AUTH") + 2
        return index if index < len(command) else None
    return None


def _encode_command(command: Sequence[bytes]) -> bytes:
    return b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in command)
