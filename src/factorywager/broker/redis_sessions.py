"""Proxies Redis connections for clients that have only a placeholder for the password.

A client sends its placeholder with AUTH or HELLO, before anything else.
"""

from __future__ import annotations

import ssl
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from ..transports.database_tls.context import create_tls_context
from ..transports.database_tls.options import read_tls_policy
from ..transports.database_tls.policy import TlsMode
from ..transports.sockets import tls_failure
from .database import REDIS, Database
from .refusal import Refusal
from .routes import Routes, refusing
from .streams import Stream, tunnel
from .values import Values

_LONGEST: Final = 1 << 16  # bytes of a command before the login, and of each of its words
_MOST: Final = 32  # words


class RedisSessions:
    """Authenticates and relays the Redis connections of one broker.

    Args:
        tls: returns the context for a client that starts with TLS.
    """

    def __init__(self, routes: Routes, environment: Mapping[str, str], tls: Callable[[], ssl.SSLContext]) -> None:
        self._tls = tls
        self._routes = routes
        self._environment = environment

    async def serve(self, stream: Stream, values: Values) -> None:
        """Serve a client to its end.

        Raises:
            ConnectionResetError: it has gone, or sends no command.
        """
        stream.put_back(begun := await stream.read())
        if not begun.startswith(b"*"):
            await stream.secure(self._tls())
        client = _Commands(stream)
        while (at := _password(command := await client.next())) is None:
            await stream.write(b"-NOAUTH Authentication required.\r\n")
        try:
            credential, database = await values.database(command[at], REDIS)
            server = await self._opened(database)
        except Refusal as refusal:
            await stream.write(b"-ERR %s\r\n" % refusal.reason)
            return
        try:
            command[at] = database.login.password.encode()
            await server.write(_written(command) + client.rest)
            answer = await server.read()
            if answer.startswith(b"-"):  # the password is wrong, or was replaced
                await values.doubted()
            else:
                values.noted(credential, database.request)
            await stream.write(answer)
            await tunnel(stream, server)
        finally:
            server.close()

    async def _opened(self, database: Database) -> Stream:
        with refusing(database.host):
            policy = read_tls_policy("redis", database.url, self._environment)
        server = await self._routes.connect(database.host, database.port, direct=True)
        if policy.mode != TlsMode.DISABLE:
            try:
                with refusing(database.host):
                    try:
                        await server.secure(create_tls_context(policy), database.host)
                    except ssl.SSLCertVerificationError as error:
                        raise policy.explain_unverified(tls_failure(error, database.host)) from None
            except BaseException:
                server.break_off()
                raise
        return server


class _Commands:
    """What a client sends: lists of words (redis.io, "Redis serialization protocol specification").

    Attributes:
        rest: what has come after the last command.
    """

    def __init__(self, stream: Stream) -> None:
        self.rest = b""
        self._stream = stream

    async def next(self) -> list[bytes]:
        words = []
        for _ in range(await self._number(b"*", _MOST)):
            size = await self._number(b"$", _LONGEST)
            await self._have(size + 2)
            words.append(self.rest[:size])
            self.rest = self.rest[size + 2 :]
        return words

    async def _number(self, kind: bytes, most: int) -> int:
        while b"\r\n" not in self.rest:
            await self._have(len(self.rest) + 1)
        line, _, self.rest = self.rest.partition(b"\r\n")
        if not line.startswith(kind) or not line[1:].isdigit() or int(line[1:]) > most:
            raise ConnectionResetError
        return int(line[1:])

    async def _have(self, size: int) -> None:
        while len(self.rest) < size:
            data = await self._stream.read()
            if not data or len(self.rest) > _LONGEST:
                raise ConnectionResetError
            self.rest += data


def _password(command: Sequence[bytes]) -> int | None:
    """The place of the password in a command that has one."""
    words = [word.upper() for word in command[:-1]]
    if words[:1] == [b"AUTH"]:
        return len(command) - 1
    if words[:1] == [b"HELLO"] and b"AUTH" in words:
        at = words.index(b"AUTH") + 2
        return at if at < len(command) else None
    return None


def _written(command: Sequence[bytes]) -> bytes:
    return b"*%d\r\n" % len(command) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in command)
