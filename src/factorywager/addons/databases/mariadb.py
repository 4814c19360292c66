"""The protocol of MariaDB and MySQL, as far as a login and a simple query need it."""

from collections.abc import Iterator
from struct import pack, unpack_from
from typing import Final, NamedTuple

from factorywager.errors import PlatformError

from .mariadb_plugins import NATIVE

# The first byte of the server's packets
DONE: Final = 0x00
AUTH_SWITCH_OR_EOF: Final = 0xFE  # before the login; after a list it is its end
ERROR: Final = 0xFF
MORE_DATA: Final = b"\x01"  # the login; MariaDB leaves it out where nothing else can be meant
ANOTHER_FACTOR: Final = 0x02
_NULL: Final = 0xFB

_QUERY: Final = b"\x03"
_UTF8: Final = 45  # utf8mb4_general_ci
# long passwords, protocol 4.1, its login, named plug-ins
_CAPABILITIES: Final = 0x1 | 0x200 | 0x8000 | 0x80000
_TLS: Final = 0x800


class Greeting(NamedTuple):
    """The server's first message.

    Attributes:
        speaks_tls: whether the server supports TLS.
        challenge: random bytes that the login answers.
    """

    speaks_tls: bool
    challenge: bytes


def parse_greeting(body: bytes) -> Greeting:
    """Parse the first packet that a server sends.

    Raises:
        PlatformError: the server is neither MariaDB nor MySQL.
    """
    _, _, rest = body[1:].partition(b"\0")
    if body[:1] != b"\x0a" or len(rest) < 44:
        raise PlatformError("the server does not appear to be MariaDB or MySQL")
    (capabilities,) = unpack_from("<H", rest, 13)
    return Greeting(bool(capabilities & _TLS), rest[4:12] + rest[31:43])


def encode_tls_request() -> bytes:
    """The packet after which TLS begins."""
    return _head(_CAPABILITIES | _TLS)


def encode_login(user: str, answer: bytes, *, encrypted: bool) -> bytes:
    """The packet with the login."""
    head = _head(_CAPABILITIES | (_TLS if encrypted else 0))
    return head + user.encode() + b"\0" + bytes([len(answer)]) + answer + NATIVE.encode() + b"\0"


def encode_query(text: str) -> bytes:
    """A simple query."""
    return _QUERY + text.encode()


def parse_error(body: bytes) -> tuple[int, str]:
    """An error's number and message."""
    (number,) = unpack_from("<H", body, 1)
    text = body[3:].decode("utf-8", "replace")
    return number, text[6:] if text.startswith("#") else text


def parse_row(body: bytes) -> Iterator[str | None]:
    """A row's columns, each shorter than 64 KiB."""
    offset = 0
    while offset < len(body):
        size = body[offset]
        offset += 1
        if size == _NULL:
            yield None
            continue
        if size > _NULL:
            (size,) = unpack_from("<H", body, offset)
            offset += 2
        yield body[offset : offset + size].decode()
        offset += size


def quote_string(text: str) -> str:
    """A text as a string of SQL."""
    return "'" + text.replace("\\", "\\\\").replace("'", "''") + "'"


def _head(capabilities: int) -> bytes:
    return pack("<IIB23x", capabilities, 1 << 24, _UTF8)
