"""`IncomingMessage`: an incoming message; its header is read at once, its body when it is first used.

Making Python objects is most of a reply's cost.  So headers, and bodies that hold secrets (through
`IncomingMessage.raw`), have readers of their own; everything else goes through the general `ValueReader`.
"""

import struct
from collections.abc import Iterator
from typing import Any, Final

from factorywager.errors import PlatformError

from .message import MAX_BODY_SIZE, METHOD_CALL, SIGNAL, SIGNATURE, ValueReader

# D-Bus Specification, "Message Format": 128 MiB, header and body.
MAX_MESSAGE_SIZE: Final = 128 * 1024 * 1024
# Our choice: a header has names of at most 255 bytes and a path, so a tenth of this is already unusual.
MAX_HEADER_SIZE: Final = 64 * 1024

_PREFIX: Final = 16  # bytes that determine a message's length
_LITTLE: Final = ord("l")
UINT32: Final = struct.Struct("<I")
# By byte order: unpacks the lengths of the body and of the array of header fields, which begins at offset 16.
_LENGTHS: Final = {_LITTLE: struct.Struct("<4xI4xI"), ord("B"): struct.Struct(">4xI4xI")}

# The header fields by their codes, and the signature of each as a variant has it ("Header Fields").
_TYPES: Final = {1: "o", 2: "s", 3: "s", 4: "s", 5: "u", 6: "s", 7: "s", 8: "g", 9: "u"}
_KINDS: Final = {code: b"\x01" + kind.encode() + b"\0" for code, kind in _TYPES.items()}

# What reading raises for malformed bytes.
_PARSE_ERRORS: Final = (ValueError, LookupError, RecursionError, struct.error)


class IncomingMessage:
    """An incoming D-Bus message.

    Attributes:
        kind: METHOD_RETURN, ERROR or another message type.
        fields: the header fields that are present, by code.
        raw: all its bytes.
        body_offset: where its body begins.
        position: its position among the messages received on its connection, from 1; set by `Router`.
    """

    __slots__ = ("_body", "body_offset", "fields", "kind", "little_endian", "position", "raw")

    def __init__(self, raw: bytes) -> None:
        self.raw = raw
        self.kind = raw[1]
        if not METHOD_CALL <= self.kind <= SIGNAL:
            raise ValueError("a message has an unknown type")
        self.little_endian = raw[0] == _LITTLE
        self.fields, end = _fields(raw) if self.little_endian else _general_fields(raw)
        self.body_offset = (end + 7) & ~7
        self._body: tuple[Any, ...] | None = None
        self.position = 0

    @property
    def body(self) -> tuple[Any, ...]:
        """The values.

        Raises:
            PlatformError: the bytes do not match the signature, or exceed a limit.
        """
        if self._body is None:
            try:
                self._body, end = self._parse_body()
            except _PARSE_ERRORS as error:
                raise make_protocol_error(error) from None
            self.expect_end(end)
        return self._body

    def expect_end(self, end: int) -> None:
        """Raise `PlatformError` if the body continues behind ``end``: then a length in it was too short, and the values
        that were not read must not count as absent."""
        if end != len(self.raw):
            raise PlatformError("the session bus sent a message with trailing data")

    def _parse_body(self) -> tuple[tuple[Any, ...], int]:
        types = self.fields.get(SIGNATURE) or ""
        if not types:
            return (), self.body_offset
        if len(self.raw) - self.body_offset > MAX_BODY_SIZE:
            raise PlatformError(f"the session bus sent an unexpectedly large message ({len(self.raw)} bytes)")
        return ValueReader(self.raw, little_endian=self.little_endian).read(types, self.body_offset, len(self.raw))


class MessageFramer:
    """Splits a connection's byte stream into messages."""

    def __init__(self) -> None:
        self._buffer = bytearray()

    @property
    def has_partial_message(self) -> bool:
        """Whether only part of the latest message has arrived."""
        return bool(self._buffer)

    def add(self, data: bytes) -> Iterator[IncomingMessage]:
        """The messages that ``data`` completes.

        Raises:
            PlatformError: this is not D-Bus, or a message exceeds a limit.  The connection cannot be used further.
        """
        buffer = self._buffer
        buffer += data
        while len(buffer) >= _PREFIX:
            try:
                size = _read_message_size(buffer)
                if len(buffer) < size:
                    return
                with memoryview(buffer) as view:  # a slice of the bytearray would copy the message twice
                    raw = bytes(view[:size])
                message = IncomingMessage(raw)
            except _PARSE_ERRORS as error:
                raise make_protocol_error(error) from None
            del buffer[:size]
            yield message


def _read_message_size(prefix: bytearray) -> int:
    """The size of a message, from its first bytes; raises `PlatformError` if it exceeds a limit."""
    body, header = _LENGTHS[prefix[0]].unpack_from(prefix)
    size: int = _PREFIX + ((header + 7) & ~7) + body
    if size > MAX_MESSAGE_SIZE:
        raise PlatformError(f"the session bus announced a message that is too large ({size} bytes)")
    if header > MAX_HEADER_SIZE:
        raise PlatformError(f"the session bus announced a message header that is too large ({header} bytes)")
    return size


def _header_length(raw: bytes) -> int:
    """Bytes of the array of header fields, which begins at 16."""
    return int.from_bytes(raw[12:_PREFIX], "little" if raw[0] == _LITTLE else "big")


def _fields(raw: bytes) -> tuple[dict[int, Any], int]:
    """The header fields of a little-endian message, and where they end.

    By hand, because every reply has them, and the general reader takes four times as long for the four types that
    occur (D-Bus Specification, "Header Fields": an array of structs of a byte and a variant).
    """
    unpack_uint32 = UINT32.unpack_from
    end = _PREFIX + unpack_uint32(raw, 12)[0]
    fields: dict[int, Any] = {}
    position = _PREFIX

    while position < end:
        position = (position + 7) & ~7
        code, kind = raw[position], raw[position + 1 : position + 4]
        position += 4
        if kind != _KINDS.get(code):  # not D-Bus, or a field of a later specification
            return _general_fields(raw)

        if kind == b"\x01u\0":
            value: Any = unpack_uint32(raw, position)[0]
            position += 4
        elif kind == b"\x01g\0":
            length = raw[position]
            value = raw[position + 1 : position + 1 + length].decode("ascii")
            position += 2 + length
        else:
            length = unpack_uint32(raw, position)[0]
            value = raw[position + 4 : position + 4 + length].decode()
            position += 5 + length
        fields[code] = value

    if position != end:
        raise ValueError("a header field ends outside the header")
    return fields, end


def _general_fields(raw: bytes) -> tuple[dict[int, Any], int]:
    end = _PREFIX + _header_length(raw)
    ((raw_fields,), position) = ValueReader(raw, little_endian=raw[0] == _LITTLE).read("a(yv)", 12, end)
    fields: dict[int, Any] = {}
    for code, (kind, value) in raw_fields:
        if kind != _TYPES.get(code, kind):
            raise ValueError("a header field has the wrong type")
        fields[code] = value
    return fields, position


def make_protocol_error(error: Exception) -> PlatformError:
    """The error for bytes that cannot be read.  It keeps only the cause's type, because the cause may quote them."""
    return PlatformError(f"the session bus sent an invalid D-Bus message ({type(error).__name__})")
