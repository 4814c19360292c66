"""Marshal D-Bus method calls, and unmarshal values from untrusted bytes.

Readers that trust their peer can be made to append for ever (an array ``a()``, whose elements take no room), and a
message of 128 MiB can become gigabytes of Python objects.  Here every length is checked against the bytes that are
there before it is used.

Source: D-Bus Specification 0.43, "Type System", "Marshaling (Wire Format)", "Valid Object Paths" and "Message Format".
"""

import struct
from collections.abc import Mapping, Sequence
from functools import cache, lru_cache
from typing import Any, Final

from factorywager.errors import PlatformError

# Limits of one message, without its secrets, which are read elsewhere: a hundred thousand paths take 8 MiB.
MAX_BODY_SIZE: Final = 16 * 1024 * 1024
MAX_VALUES: Final = 1_000_000
MAX_DEPTH: Final = 64  # containers within each other, variants included ("Valid Signatures", "Message Format")
MAX_SIGNATURE_LENGTH: Final = 255

type Type = str | tuple[str, tuple[Any, ...]]  # a basic type or a variant, or a container and what is in it

_FIXED: Final = {"y": "B", "b": "I", "n": "h", "q": "H", "i": "i", "u": "I", "x": "q", "t": "Q", "d": "d"}
LITTLE_ENDIAN: Final = {code: struct.Struct(f"<{form}") for code, form in _FIXED.items()}
ALIGNMENT: Final = {code: packer.size for code, packer in LITTLE_ENDIAN.items()} | {
    "s": 4, "o": 4, "g": 1, "v": 1, "a": 4, "(": 8, "{": 8,
}  # fmt: skip


@lru_cache(maxsize=64)
def parse_type_signature(signature: str) -> tuple[Type, ...]:
    """The types that a signature names.

    Raises:
        ValueError: it is not a signature, or it has file descriptors, which no call here asks for.
    """
    if len(signature) > MAX_SIGNATURE_LENGTH:
        raise ValueError("a signature is too long")
    types, offset = [], 0
    while offset < len(signature):
        parsed, offset = _type(signature, offset, 0)
        types.append(parsed)
    return tuple(types)


def _type(signature: str, offset: int, depth: int) -> tuple[Type, int]:
    """The type that begins at ``offset``, and where it ends."""
    code = signature[offset]
    offset += 1
    if depth > MAX_DEPTH:
        raise ValueError("a signature is too deep")

    if code == "a":
        if signature[offset] == "{":
            key, end = _type(signature, offset + 1, depth + 1)
            value, end = _type(signature, end, depth + 1)
            if not isinstance(key, str) or key == "v" or signature[end] != "}":
                raise ValueError("a signature has an invalid dict entry")
            return ("a", (("{", (key, value)),)), end + 1
        element, offset = _type(signature, offset, depth + 1)
        return ("a", (element,)), offset

    if code == "(":
        members = []
        while signature[offset] != ")":
            member, offset = _type(signature, offset, depth + 1)
            members.append(member)
        if not members:
            raise ValueError("a signature has an empty struct")
        return ("(", tuple(members)), offset + 1

    if code not in ALIGNMENT or code == "{":
        raise ValueError("a signature has an unknown type")
    return code, offset


@cache
def _big_endian() -> dict[str, struct.Struct]:
    return {code: struct.Struct(f">{form}") for code, form in _FIXED.items()}


class ValueReader:
    """Reads the values of one message: structs as tuples, variants as tuples of signature and value.

    Args:
        raw: the whole message, because values are aligned relative to its start.
    """

    def __init__(self, raw: bytes, *, little_endian: bool) -> None:
        self._raw = raw
        self._readers = LITTLE_ENDIAN if little_endian else _big_endian()
        self._uint32 = self._readers["u"].unpack_from
        self._values_left = MAX_VALUES

    def read(self, signature: str, offset: int, end: int) -> tuple[tuple[Any, ...], int]:
        """The values of these types from ``offset`` on, and where they end, at most at ``end``.

        Raises:
            ValueError, LookupError, struct.error: the bytes do not match the signature, or exceed a limit.
        """
        return self._members(parse_type_signature(signature), offset, end, 0)

    def _members(self, types: tuple[Type, ...], offset: int, end: int, depth: int) -> tuple[tuple[Any, ...], int]:
        values = []
        for member_type in types:
            value, offset = self._value(member_type, offset, end, depth)
            values.append(value)
        return tuple(values), offset

    def _value(self, value_type: Type, offset: int, end: int, depth: int) -> tuple[Any, int]:
        self._values_left -= 1
        if self._values_left < 0 or depth > MAX_DEPTH:
            raise ValueError("a message holds too many values")

        code = value_type if isinstance(value_type, str) else value_type[0]
        alignment = ALIGNMENT[code]
        offset = (offset + alignment - 1) & -alignment

        if code in ("s", "o"):
            return self._text(offset + 4, self._uint32(self._raw, offset)[0], end)
        if not isinstance(value_type, str):
            if code == "a":
                return self._array(value_type[1][0], offset, end, depth)
            return self._members(value_type[1], offset, end, depth + 1)
        if code in ("g", "v"):
            text, offset = self._text(offset + 1, self._raw[offset], end)
            return self._variant(text, offset, end, depth) if code == "v" else (text, offset)

        reader = self._readers[code]
        if offset + reader.size > end:
            raise ValueError("a value is truncated")
        (value,) = reader.unpack_from(self._raw, offset)
        return (bool(value) if code == "b" else value), offset + reader.size

    def _text(self, begin: int, length: int, end: int) -> tuple[str, int]:
        until = begin + length
        if until >= end or self._raw[until]:
            raise ValueError("a string is not NUL-terminated")
        return self._raw[begin:until].decode(), until + 1

    def _variant(self, signature: str, offset: int, end: int, depth: int) -> tuple[tuple[str, Any], int]:
        types = parse_type_signature(signature)
        if len(types) != 1:
            raise ValueError("a variant does not have exactly one type")
        value, offset = self._value(types[0], offset, end, depth + 1)
        return (signature, value), offset

    def _array(self, element: Type, offset: int, end: int, depth: int) -> tuple[Any, int]:
        length = self._uint32(self._raw, offset)[0]
        alignment = ALIGNMENT[element if isinstance(element, str) else element[0]]
        offset = (offset + 4 + alignment - 1) & -alignment
        until = offset + length
        if until > end:
            raise ValueError("an array is truncated")

        if element == "y":
            return self._raw[offset:until], until

        values = []
        while offset < until:
            value, offset = self._value(element, offset, until, depth + 1)
            values.append(value)
        if not isinstance(element, str) and element[0] == "{":
            return dict(values), offset
        return values, offset


def marshal_body(signature: str, values: Sequence[Any]) -> bytes:
    """Marshal values of the signature's types as a body. `ValueReader` describes their Python representation.

    Raises:
        PlatformError: one of them is an object path from the daemon, and invalid.
    """
    data = bytearray()
    append(data, signature, values)
    return bytes(data)


def append(data: bytearray, signature: str, values: Sequence[Any]) -> None:
    """Add values to a message, or to a body, from whose beginning they are aligned."""
    for value_type, value in zip(parse_type_signature(signature), values, strict=True):
        _append(data, value_type, value)


def _append(data: bytearray, value_type: Type, value: Any) -> None:
    code = value_type if isinstance(value_type, str) else value_type[0]
    data += bytes(-len(data) % ALIGNMENT[code])

    if code in ("s", "o"):
        if code == "o" and not _is_path(value):
            raise PlatformError("the keyring service sent an invalid object path")
        text = value.encode()
        data += len(text).to_bytes(4, "little") + text + b"\0"
    elif code == "g":
        data += bytes([len(value)]) + value.encode() + b"\0"
    elif code == "v":
        signature, content = value
        _append(data, "g", signature)
        append(data, signature, (content,))
    elif isinstance(value_type, str):
        data += LITTLE_ENDIAN[code].pack(value)
    elif code == "a":
        _append_array(data, value_type[1][0], value)
    else:
        for member_type, member in zip(value_type[1], value, strict=True):
            _append(data, member_type, member)


def _append_array(data: bytearray, element: Type, values: Any) -> None:
    length_offset = len(data)
    data += bytes(4)
    data += bytes(-len(data) % ALIGNMENT[element if isinstance(element, str) else element[0]])
    begin = len(data)
    if element == "y":
        data += values
    else:
        members = values.items() if isinstance(values, dict) else values
        for value in members:
            _append(data, element, value)
    data[length_offset : length_offset + 4] = (len(data) - begin).to_bytes(4, "little")


def _is_path(text: str) -> bool:
    """Whether a text is an object path: elements of ASCII letters, digits and underscores, each behind a slash."""
    if text == "/":
        return True
    elements = text.replace("/", "_")
    return text[:1] == "/" != text[-1] and "//" not in text and elements.isascii() and elements.isidentifier()


def marshal_paths(paths: Sequence[str], last: str) -> bytes:
    """A body ``aoo``."""
    array = b"".join(map(marshal_text, paths))
    # the array's length ends where its last path does, without what only aligns the next value
    length = len(array) - (3 - len(paths[-1].encode()) % 4 if paths else 0)
    text = last.encode()
    return b"".join([length.to_bytes(4, "little"), array, len(text).to_bytes(4, "little"), text, b"\0"])


def marshal_attributes(attributes: Mapping[str, str]) -> bytes:
    """A body ``a{ss}``.  It saves 3.7% of the instructions of `fw run` with 200 secrets, over `marshal_body`."""
    array = b""
    for key, value in attributes.items():
        text = value.encode()
        array += bytes(-len(array) % 8) + marshal_text(key) + len(text).to_bytes(4, "little") + text + b"\0"
    return len(array).to_bytes(4, "little") + bytes(4) + array  # entries start at multiples of 8


@lru_cache(maxsize=4096)
def marshal_text(text: str) -> bytes:
    """Marshal a string: length, bytes, NUL and padding to 4 bytes. Not for secrets: results are cached."""
    data = text.encode()
    return len(data).to_bytes(4, "little") + data + bytes(4 - len(data) % 4)


def marshal_bytes(data: bytes) -> bytes:
    """Marshal a byte array: length, bytes and padding to 4 bytes."""
    return len(data).to_bytes(4, "little") + data + bytes(-len(data) % 4)


# Message types
METHOD_CALL: Final = 1
METHOD_RETURN: Final = 2
ERROR: Final = 3
SIGNAL: Final = 4

# Header fields
PATH: Final = 1
INTERFACE: Final = 2
MEMBER: Final = 3
ERROR_NAME: Final = 4
REPLY_SERIAL: Final = 5
DESTINATION: Final = 6
SENDER: Final = 7
SIGNATURE: Final = 8

_BEGIN: Final = bytes([ord("l"), METHOD_CALL, 0, 1])  # little-endian, no flags, version 1 of the protocol
_NO_AUTO_START: Final = 2  # a flag, in byte 2


class MethodCall:
    """A call of a method.  It can be sent any number of times: only the serial (bytes 8 to 11) is new each time.

    Args:
        path: the object.
        name: the destination's bus name.
        signature: the types of the arguments.

    Attributes:
        body: the arguments, marshalled.

    Raises:
        PlatformError: a path that the daemon sent is invalid.
    """

    __slots__ = ("_fields", "_head", "_tail", "body")

    def __init__(
        self, path: str, name: str, interface: str, method: str, signature: str = "", arguments: Sequence[Any] = ()
    ) -> None:
        fields = [(PATH, ("o", path)), (INTERFACE, ("s", interface)), (MEMBER, ("s", method))]
        fields.append((DESTINATION, ("s", name)))
        if signature:
            fields.append((SIGNATURE, ("g", signature)))
        data = bytearray(12)  # what comes before the fields: they are aligned from the message's beginning
        append(data, "a(yv)", (fields,))
        self._join(bytes(data[12:]) + bytes(-len(data) % 8), marshal_body(signature, arguments))

    def with_body(self, body: bytes) -> MethodCall:
        """The same call with another body of the same types."""
        other = MethodCall.__new__(MethodCall)
        other._join(self._fields, body)
        return other

    def without_auto_start(self) -> MethodCall:
        """The same call, which fails if its destination is not running. Otherwise the bus would start it."""
        other = self.with_body(self.body)
        other._head = self._head[:2] + bytes([_NO_AUTO_START]) + self._head[3:]
        return other

    def _join(self, fields: bytes, body: bytes) -> None:
        self._fields, self.body = fields, body
        self._head, self._tail = _BEGIN + len(body).to_bytes(4, "little"), fields + body

    def serialise(self, serial: int) -> bytes:
        """The message with this serial."""
        return self._head + serial.to_bytes(4, "little") + self._tail
