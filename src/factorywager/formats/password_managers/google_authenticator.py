"""Google Authenticator's ``otpauth-migration://`` URLs, whose ``data`` is a Protocol Buffers message in base64.

Google publishes no schema.  The field numbers are those that Aegis reads (google_auth.proto).
"""

from base64 import b64decode
from collections.abc import Iterator
from typing import Final, NamedTuple

from .totp import split_label, split_query

_ALGORITHMS: Final = {0: "SHA1", 1: "SHA1", 2: "SHA256", 3: "SHA512"}
_DIGITS: Final = {0: "6", 1: "6", 2: "8"}
_KINDS: Final = {0: "totp", 1: "hotp", 2: "totp"}
_UNKNOWN: Final = "unknown"  # no valid setting
_FIXED_SIZES: Final = {1: 8, 5: 4}  # bytes, by wire type


class TransferredAccount(NamedTuple):
    """One account; its settings are as `Totp.build` takes them."""

    issuer: str
    account: str
    secret: bytes
    settings: dict[str, str]

    def __repr__(self) -> str:
        return "TransferredAccount(…)"


class Transfer(NamedTuple):
    """The content of one QR code.

    Attributes:
        batch: identifies the export that it is a part of.
        part, part_count: its number in that export, and the number of QR codes in it.
    """

    accounts: list[TransferredAccount]
    batch: int
    part: int
    part_count: int


def read_transfer(url: str) -> Transfer:
    """Decode one URL.

    Raises:
        ValueError: it is damaged or has no accounts.
    """
    data = split_query(url.partition("?")[2]).get("data", "").replace(" ", "+").rstrip("=")
    data = data.replace("-", "+").replace("_", "/")  # either alphabet; Python 3.15 deprecates `altchars` for that
    fields = list(_read_fields(b64decode(data + "=" * (-len(data) % 4), validate=True)))
    accounts = [_read_account(value) for number, value in fields if number == 1 and isinstance(value, bytes)]
    if not accounts:
        raise ValueError("no accounts")
    numbers = {number: value for number, value in fields if isinstance(value, int)}
    return Transfer(accounts, numbers.get(5, 0), numbers.get(4, 0), numbers.get(3, 1))


def _read_account(message: bytes) -> TransferredAccount:
    fields = list(_read_fields(message))
    texts = {number: value for number, value in fields if isinstance(value, bytes)}
    numbers = {number: value for number, value in fields if isinstance(value, int)}
    settings = {
        "algorithm": _ALGORITHMS.get(numbers.get(4, 0), _UNKNOWN),
        "digits": _DIGITS.get(numbers.get(5, 0), _UNKNOWN),
        "kind": _KINDS.get(numbers.get(6, 0), _UNKNOWN),
    }
    label, issuer = (texts.get(number, b"").decode(errors="replace") for number in (2, 3))
    return TransferredAccount(*split_label(label, issuer), texts.get(1, b""), settings)


def _read_fields(message: bytes) -> Iterator[tuple[int, int | bytes]]:
    """Each field's number and value (protobuf.dev/programming-guides/encoding)."""
    offset = 0
    while offset < len(message):
        tag, offset = _read_varint(message, offset)
        number, wire = divmod(tag, 8)
        if wire == 0:
            value, offset = _read_varint(message, offset)
            yield number, value
            continue
        size, offset = _read_varint(message, offset) if wire == 2 else (_FIXED_SIZES.get(wire, -1), offset)
        if not 0 <= size <= len(message) - offset:
            raise ValueError("truncated field")
        yield number, message[offset : offset + size]
        offset += size


def _read_varint(message: bytes, offset: int) -> tuple[int, int]:
    """A number, and the position after it."""
    value = 0
    for count, byte in enumerate(message[offset : offset + 10]):
        value |= (byte & 0x7F) << (7 * count)
        if byte < 0x80:
            return value, offset + count + 1
    raise ValueError("truncated number")
