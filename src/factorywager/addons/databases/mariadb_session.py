"""`MariaDbSession`: a connection to a MariaDB or MySQL server, for logging in and running simple queries."""

from functools import partial
from typing import Final

from factorywager.detection.login import Login
from factorywager.errors import AuthenticationError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy, UnverifiedServerError
from factorywager.system.sockets import ServerSession

from . import mariadb as wire
from .mariadb_plugins import PLUGINS, AuthPlugin, LoginChallenge, native_answer

_DENIED: Final = frozenset({1045, 1862})  # wrong or expired password; see MariaDB's list of error codes
_TRANSIENT_ERRORS: Final = frozenset({1040, 1203, 1226, 1053})  # a server or user connection limit; shutdown


class MariaDbSession(ServerSession):
    """A session, for the length of a ``with`` block, on the calling thread.

    Raises:
        AuthenticationError: the server does not accept the password.  Any other reason is another error.
        UnavailableError: it cannot be reached, or takes no more connections.
        DeadlineError: it did not answer in time.
        PlatformError: it wants another kind of login, or TLS failed.
    """

    def __init__(self, host: str, port: int, login: Login, policy: TlsPolicy, deadline: Deadline) -> None:
        self._number = 0
        try:
            super().__init__(host, port, deadline, partial(self._log_in, login, policy))
            return
        except UnverifiedServerError:
            encrypted = self._stream.tls is not None
        policy = policy.require_verification(self._stream.address, encrypted=encrypted)
        super().__init__(host, port, deadline, partial(self._log_in, login, policy))

    def query(self, text: str) -> list[list[str | None]]:
        """The rows of a simple query.

        Raises:
            PlatformError: the server refused it, and has changed nothing.
        """
        self._number = 0
        self._send(wire.encode_query(text))
        if self._packet()[0] == wire.DONE:
            return []
        while self._packet()[0] != wire.AUTH_SWITCH_OR_EOF:  # the names of the columns
            pass
        rows = []
        while (row := self._packet())[0] != wire.AUTH_SWITCH_OR_EOF:
            rows.append(list(wire.parse_row(row)))
        return rows

    def _log_in(self, login: Login, policy: TlsPolicy) -> None:
        greeting = wire.parse_greeting(self._packet())
        encrypted = greeting.speaks_tls and policy.mode != TlsMode.DISABLE
        if encrypted:
            self._send(wire.encode_tls_request())
            self._stream.start_tls(policy)
        else:
            policy.check_unencrypted(self._stream.address)

        proof = native_answer(login.password, greeting.challenge)
        self._send(wire.encode_login(login.user or "", proof, encrypted=encrypted))

        plugin: AuthPlugin | None = None
        while (body := self._packet())[0] != wire.DONE:
            if body[0] == wire.AUTH_SWITCH_OR_EOF:  # once for each password that it accepts
                name, _, challenge = body[1:].partition(b"\0")
                plugin, request = (
                    PLUGINS.get(name.decode("ascii", "replace").removeprefix("client_")),
                    LoginChallenge(challenge, policy.verifies_server),
                )
            elif plugin is not None:
                request = request._replace(more=body.removeprefix(wire.MORE_DATA))
            if plugin is None or body[0] == wire.ANOTHER_FACTOR:
                raise PlatformError(f"{self._stream.address} requires an authentication method other than a password")
            reply = plugin.answer(login.password, request)
            if reply is not None:
                self._send(reply)

    def _send(self, body: bytes) -> None:
        self._stream.send(len(body).to_bytes(3, "little") + bytes([self._number]) + body)
        self._number += 1

    def _packet(self) -> bytes:
        head = self._stream.read(4)
        self._number = (head[3] + 1) % 256
        body = self._stream.read(int.from_bytes(head[:3], "little"))
        if not body:
            raise UnavailableError.for_now(f"{self._stream.address} does not appear to be a MariaDB or MySQL server")
        if body[0] != wire.ERROR:
            return body
        number, reason = wire.parse_error(body)
        message = f"{self._stream.address}: {reason}"
        if number in _DENIED:
            raise AuthenticationError(message, native=number)
        if number in _TRANSIENT_ERRORS:
            raise UnavailableError.for_now(message)
        raise PlatformError(message, native=number)
