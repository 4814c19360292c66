"""`PostgreSQLSession`: one session with a server: a login, and simple queries."""

from collections.abc import Collection
from functools import partial
from struct import unpack, unpack_from
from typing import Final

from factorywager.detection.login import Login
from factorywager.errors import AuthenticationError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.system.sockets import ServerSession

from . import messages
from .proof import PasswordProof

TOO_MANY_CONNECTIONS: Final = "53300"  # too_many_connections (appendix A)
_MAX_MESSAGE: Final = 1 << 20  # bytes of one message: an error, or a row of ours


class PostgreSQLSession(ServerSession):
    """A session, for the length of a ``with`` block, on the calling thread.

    Attributes:
        process: the number of the server's process, as the server or a pooler before it says.

    Args:
        allows_trust: whether a login counts even if the server does not ask for the password.

    Raises:
        AuthenticationError: the server does not accept the password.  Any other reason is another error.
        UnavailableError: it cannot be reached, or takes no more connections.  If it has accepted the password, the
            native code is `TOO_MANY_CONNECTIONS`.
        DeadlineError: it did not answer in time.
        PlatformError: it wants another kind of login, or TLS failed.
    """

    def __init__(
        self,
        host: str,
        port: int,
        login: Login,
        database: str,
        policy: TlsPolicy,
        deadline: Deadline,
        *,
        allows_trust: bool = False,
    ) -> None:
        self.process = 0
        self._is_known = False
        self._allows_trust = allows_trust
        if host.startswith("/"):  # the folder of a Unix socket, on which libpq never uses TLS
            host = f"{host}/.s.PGSQL.{port}"
            policy = policy._replace(mode=TlsMode.DISABLE)
        try:
            super().__init__(host, port, deadline, partial(self._begin, login, database, policy))
        except PlatformError:
            if policy.mode != TlsMode.PREFER or not self._stream.is_untrusted:
                raise
            plain = policy._replace(mode=TlsMode.DISABLE)  # as libpq does
            super().__init__(host, port, deadline, partial(self._begin, login, database, plain))

    def query(self, text: str) -> list[list[str | None]]:
        """The rows of a simple query.

        Raises:
            PlatformError: the server refused it, and has changed nothing.
        """
        self._stream.send(messages.query(text))
        return self._until_ready()

    def _begin(self, login: Login, database: str, policy: TlsPolicy) -> None:
        if policy.mode != TlsMode.DISABLE:
            self._stream.send(messages.SSL_REQUEST)
            if self._stream.read(1) == b"S":
                self._stream.start_tls(policy)
            else:
                policy.check_unencrypted(self._stream.address)
        self._stream.send(messages.startup(login.user or "", database))
        self._log_in(login, policy)
        self._is_known = True
        self._until_ready()

    def _log_in(self, login: Login, policy: TlsPolicy) -> None:
        proof = PasswordProof(login, self._stream.address, policy, self._stream.tls)
        rejection_codes = {messages.INVALID_PASSWORD}
        while True:
            kind, body = self._message(rejection_codes)
            rejection_codes.add(messages.POOLER_ERROR)  # from now on, the server answers to the password
            if kind != messages.AUTHENTICATION:
                raise PlatformError(f"{self._stream.address} does not appear to be a PostgreSQL server")
            answer = proof.answer(body)
            if answer is None:
                if not proof.is_given and not self._allows_trust:  # pg_hba.conf contains `trust`
                    raise PlatformError(f"{self._stream.address} allows {login.user} to log in without a password")
                return
            if answer:
                self._stream.send(answer)

    def _until_ready(self) -> list[list[str | None]]:
        rows: list[list[str | None]] = []
        failure: PlatformError | None = None
        while True:
            try:
                kind, body = self._message()
            except PlatformError as error:
                failure = error  # the server goes on, or ends the connection
                continue
            except UnavailableError as error:
                raise failure or error from None

            if kind == messages.ROW:
                rows.append(list(messages.parse_row(body)))
            elif kind == messages.KEY:
                (self.process,) = unpack_from("!I", body)
            elif kind == messages.READY:
                if failure is not None:
                    raise failure
                return rows

    def _message(self, rejection_codes: Collection[str] = (messages.INVALID_PASSWORD,)) -> tuple[bytes, bytes]:
        kind, size = unpack("!cI", self._stream.read(5))
        if not 4 <= size <= _MAX_MESSAGE:
            raise UnavailableError.for_now(f"{self._stream.address} does not appear to be a PostgreSQL server")
        body = self._stream.read(size - 4)
        if kind != messages.ERROR:
            return kind, body

        fields = messages.parse_error_fields(body)
        message, code = f"{self._stream.address}: {fields.get('M', 'no reason')}", fields.get("C", "")
        if code in rejection_codes:
            raise AuthenticationError(message, native=code)
        if code[:2] in _TRANSIENT_CLASSES:
            error = UnavailableError.for_now(message)
            error.native = code if self._is_known else None
            raise error
        raise PlatformError(message, native=code)


# A connection failed, a resource ran out, or the server is stopping or starting (appendix A).
_TRANSIENT_CLASSES: Final = ("08", "53", "57")
