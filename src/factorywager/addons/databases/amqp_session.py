"""`AmqpSession`: log in to a message broker, and nothing else of AMQP 0-9-1 (specification, 2.2.4 and 4.2)."""

import struct
from functools import partial
from typing import Final

from factorywager.detection.login import Login, encode_password
from factorywager.errors import AuthenticationError, PlatformError
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.system.sockets import ServerSession

_HEADER: Final = b"AMQP\x00\x00\x09\x01"
_START, _START_OK, _TUNE, _CLOSE = ((10, number) for number in (10, 11, 30, 50))
_END: Final = b"\xce"
_MAX_FRAME_SIZE: Final = 1 << 17  # bytes of a frame before the peers have agreed on more
_REFUSED: Final = 403  # ACCESS_REFUSED; without this capability, a broker ends the connection in silence
_CAPABILITY: Final = b"\x1cauthentication_failure_closet\x01"


class AmqpSession(ServerSession):
    """A session that has logged in, for the length of a ``with`` block, on the calling thread.

    Raises:
        AuthenticationError: the broker does not accept the login.  Any other reason is another error.
        UnavailableError: it cannot be reached, or ended the connection.
        DeadlineError: it did not answer in time.
        PlatformError: it does not speak this protocol, or TLS failed.
    """

    def __init__(self, host: str, port: int, login: Login, policy: TlsPolicy, deadline: Deadline) -> None:
        super().__init__(host, port, deadline, partial(self._log_in, login, policy))

    def _log_in(self, login: Login, policy: TlsPolicy) -> None:
        if policy.mode != TlsMode.DISABLE:
            self._stream.start_tls(policy)
        self._stream.send(_HEADER)
        self._expect(_START)
        self._stream.send(_encode_frame(_START_OK, _build_start_ok(login)))
        self._expect(_TUNE)

    def _expect(self, method: tuple[int, int]) -> None:
        received, rest = self._frame()
        if received == _CLOSE and struct.unpack_from(">H", rest)[0] == _REFUSED:
            raise AuthenticationError(f"{self._stream.address} rejected the credentials")
        if received != method:
            raise PlatformError(f"{self._stream.address} sent an unexpected response during authentication")

    def _frame(self) -> tuple[tuple[int, int], bytes]:
        """The method of the next frame, and its arguments."""
        kind, _, size = struct.unpack(">BHL", self._stream.read(7))
        if kind not in (1, 8) or size > _MAX_FRAME_SIZE:
            raise PlatformError(f"{self._stream.address} does not appear to be an AMQP 0-9-1 server")
        payload = self._stream.read(size + 1)[:-1]
        return struct.unpack_from(">HH", payload.ljust(4, b"\x00")), payload[4:]


def _build_start_ok(login: Login) -> bytes:
    """The client's capabilities, its login (PLAIN, RFC 4616), and its language."""
    properties = b"\x0ccapabilitiesF" + _long_string(_CAPABILITY)
    plain = encode_password(f"\0{login.user}\0{login.password}")
    return _long_string(properties) + b"\x05PLAIN" + _long_string(plain) + b"\x05en_US"


def _encode_frame(method: tuple[int, int], arguments: bytes) -> bytes:
    payload = struct.pack(">HH", *method) + arguments
    return struct.pack(">BHL", 1, 0, len(payload)) + payload + _END


def _long_string(data: bytes) -> bytes:
    return struct.pack(">L", len(data)) + data
