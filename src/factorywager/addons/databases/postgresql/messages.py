"""PostgreSQL's protocol, version 3 (its manual, chapter 55), as far as a login and a simple query need it."""

from collections.abc import Iterator, Mapping
from hashlib import md5
from struct import pack, unpack_from
from typing import Final

from factorywager.detection.login import encode_password

SSL_REQUEST: Final = pack("!II", 8, 80_877_103)
ENCRYPTIONS: Final = (pack("!I", 80_877_103), pack("!I", 80_877_104))  # what a client asks for first: TLS or GSSAPI's
CANCEL: Final = pack("!I", 80_877_102)  # before the key of a session whose query is to end
_VERSION: Final = 196_608  # 3.0

# The kinds of the server's messages
AUTHENTICATION: Final = b"R"
ERROR: Final = b"E"
READY: Final = b"Z"
ROW: Final = b"D"
KEY: Final = b"K"
VERSION: Final = b"v"  # NegotiateProtocolVersion
BEFORE_LOGIN: Final = (ERROR, b"N", VERSION)  # may precede a login's success; "N" is a notice

# The demands of an authentication message
AUTH_OK: Final = 0
AUTH_PASSWORD: Final = 3
AUTH_MD5: Final = 5
AUTH_SASL: Final = 10
AUTH_SASL_CONTINUE: Final = 11
AUTH_SASL_FINAL: Final = 12

INVALID_PASSWORD: Final = "28P01"  # an error's code: the password is wrong (appendix A)  # noqa: S105
POOLER_ERROR: Final = "08P01"  # the same from PgBouncer, which has one code for all errors of its own (proto.c)


def startup(user: str, database: str) -> bytes:
    """The first message: the user and the database."""
    words = ("user", user, "database", database, "application_name", "factorywager", "")
    body = pack("!I", _VERSION) + b"".join(word.encode() + b"\0" for word in words)
    return pack("!I", len(body) + 4) + body


def replace_user(start: bytes, user: str) -> bytes:
    """A client's first message with another user; both without their length."""
    words = start[4:].rstrip(b"\0").split(b"\0")
    pairs = {**dict(zip(words[::2], words[1::2], strict=False)), b"user": user.encode()}
    return start[:4] + b"".join(name + b"\0" + value + b"\0" for name, value in pairs.items()) + b"\0"


def add_length(start: bytes) -> bytes:
    """A first message with its length."""
    return pack("!I", len(start) + 4) + start


def auth_request(kind: int) -> bytes:
    """Encode a server's authentication request."""
    return message(AUTHENTICATION, pack("!I", kind))


def fatal_error(reason: str, hint: str = "") -> bytes:
    """Encode a fatal server error; 28000 means invalid authorization (appendix A)."""
    parts = {"S": "FATAL", "V": "FATAL", "C": "28000", "M": reason, "H": hint}
    return message(ERROR, b"".join(f"{kind}{text}\0".encode() for kind, text in parts.items() if text) + b"\0")


def password(text: bytes) -> bytes:
    """The answer to a request for a password, or for SASL's next message."""
    return message(b"p", text)


def sasl_first(mechanism: str, text: bytes) -> bytes:
    """The first message of a login by SCRAM."""
    return message(b"p", mechanism.encode() + b"\0" + pack("!I", len(text)) + text)


def md5_response(user: str, secret: str, salt: bytes) -> bytes:
    """Encode the response to an MD5 challenge, used by roles whose password predates version 14."""
    inner = md5(encode_password(secret + user), usedforsecurity=False).hexdigest()
    return password(b"md5" + md5(inner.encode() + salt, usedforsecurity=False).hexdigest().encode() + b"\0")


def md5_verifier(user: str, secret: str) -> str:
    """A password as a server keeps it if ``password_encryption`` is ``md5`` (its manual, section 53.9)."""
    return "md5" + md5(encode_password(secret + user), usedforsecurity=False).hexdigest()


def query(text: str) -> bytes:
    """A simple query."""
    return message(b"Q", text.encode() + b"\0")


def parse_error_fields(body: bytes) -> Mapping[str, str]:
    """An error's fields: ``C`` is its code, ``M`` its message."""
    return {chr(part[0]): part[1:].decode("utf-8", "replace") for part in body.split(b"\0") if part}


def parse_row(body: bytes) -> Iterator[str | None]:
    """A row's columns."""
    (count,) = unpack_from("!H", body)
    offset = 2
    for _ in range(count):
        (size,) = unpack_from("!i", body, offset)
        offset += 4
        yield None if size < 0 else body[offset : offset + size].decode()
        offset += max(size, 0)


def quote_identifier(text: str) -> str:
    """A role's name, as an identifier."""
    return '"' + text.replace('"', '""') + '"'


def quote_literal(text: str) -> str:
    """A text without backslashes, as a string."""
    return "'" + text.replace("'", "''") + "'"


def message(kind: bytes, body: bytes) -> bytes:
    return kind + pack("!I", len(body) + 4) + body
