"""Find the private numbers of an RSA or elliptic-curve key, which stay the same when a program converts the key."""

from __future__ import annotations

from typing import Final

_INTEGER, _OCTETS, _SEQUENCE = b"\x02", b"\x04", b"\x30"  # tags of DER (X.690)
_PKCS_8: Final = _INTEGER + _SEQUENCE + _OCTETS  # version, algorithm, and the key in its own structure (RFC 5958)
_RSA: Final = _INTEGER * 9  # version, modulus, public exponent, and the private numbers (RFC 8017, A.1.2)
_ELLIPTIC: Final = _INTEGER + _OCTETS  # version and the private number (RFC 5915)

_MIN_NUMBER_LENGTH: Final = 16  # bytes; no real key has a shorter one, which could occur by chance


def list_private_numbers(key: bytes) -> list[bytes]:
    """Return the private numbers of a key in DER, without leading zeros; none for any other data."""
    tags, fields = _split_sequence(key)
    if tags.startswith(_PKCS_8):
        tags, fields = _split_sequence(fields[2])

    if tags.startswith(_RSA):
        numbers = fields[3:]
    elif tags.startswith(_ELLIPTIC):
        numbers = fields[1:2]
    else:
        return []
    stripped = (number.lstrip(b"\0") for number in numbers)
    return [number for number in stripped if len(number) >= _MIN_NUMBER_LENGTH]


def _split_sequence(data: bytes) -> tuple[bytes, list[bytes]]:
    """Return the tags and the contents of a sequence's fields. Malformed data gives arbitrary ones."""
    tags, fields = bytearray(), []
    offset, _ = _find_content(data, 0)
    while offset < len(data):
        tags.append(data[offset])
        begin, offset = _find_content(data, offset)
        fields.append(data[begin:offset])
    return bytes(tags), fields


def _find_content(data: bytes, offset: int) -> tuple[int, int]:
    """Return the span of the content of the field whose tag is at an offset."""
    begin = offset + 2
    length = int.from_bytes(data[offset + 1 : begin])
    if length < 0x80:
        return begin, begin + length

    # The long form: the first byte counts the bytes of the length.
    length_end = begin + length - 0x80
    return length_end, length_end + int.from_bytes(data[begin:length_end])
