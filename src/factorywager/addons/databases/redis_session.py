"""`RedisSession`: a connection to a Redis server, for logging in and running commands (RESP2)."""

from functools import partial
from typing import Final

from factorywager.detection.login import Login, encode_password
from factorywager.errors import AuthenticationError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.system.sockets import ServerSession

type RedisReply = bytes | int | list[RedisReply] | None

_MAX_LINE_LENGTH: Final = 1 << 16  # bytes
_MAX_REPLY_SIZE: Final = 1 << 24  # bytes of a text, or members of a list
_REFUSED: Final = "WRONGPASS"
_ECHOED_ARGUMENTS: Final = ", with args beginning with"  # a server whose AUTH has another name repeats the password
_TRANSIENT_ERRORS: Final = ("LOADING", "BUSY", "MASTERDOWN", "ERR max number of clients")


class RedisSession(ServerSession):
    """A session, for the length of a ``with`` block, on the calling thread.

    Raises:
        AuthenticationError: the server does not accept the password.  Any other reason is another error.
        UnavailableError: it cannot be reached, or takes no more connections.
        DeadlineError: it did not answer in time.
        PlatformError: it refused something else, or TLS failed.
    """

    def __init__(self, host: str, port: int, login: Login, policy: TlsPolicy, deadline: Deadline) -> None:
        super().__init__(host, port, deadline, partial(self._log_in, login, policy))

    def command(self, *words: str) -> RedisReply:
        """Send a command; returns the server's answer.

        Raises:
            PlatformError: it refuses the command; ``native`` is its message.
        """
        raw = [encode_password(word) for word in words]
        self._stream.send(b"*%d\r\n" % len(raw) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in raw))
        return self._reply()

    def _log_in(self, login: Login, policy: TlsPolicy) -> None:
        if policy.mode != TlsMode.DISABLE:
            self._stream.start_tls(policy)
        self.command("AUTH", login.user or "default", login.password)

    def _reply(self) -> RedisReply:
        line = self._stream.read_line(_MAX_LINE_LENGTH)
        kind, rest = line[:1], line[1:]
        if kind == b"+":
            return rest
        if kind == b"-":
            raise self._refused(rest.decode("utf-8", "replace").partition(_ECHOED_ARGUMENTS)[0])

        try:
            number = int(rest)
        except ValueError:
            number = _MAX_REPLY_SIZE + 1
        if number > _MAX_REPLY_SIZE or kind not in (b":", b"$", b"*"):
            raise PlatformError(f"{self._stream.address} does not appear to be a Redis server")

        if kind == b":":
            return number
        if number < 0:
            return None
        if kind == b"$":
            return self._stream.read(number + 2)[:-2]
        return [self._reply() for _ in range(number)]

    def _refused(self, message: str) -> AuthenticationError | UnavailableError | PlatformError:
        if message.startswith(_REFUSED):
            return AuthenticationError(f"{self._stream.address}: {message}")
        if message.startswith(_TRANSIENT_ERRORS):
            return UnavailableError.for_now(f"{self._stream.address}: {message}")
        return PlatformError(f"{self._stream.address}: {message}", native=message)
