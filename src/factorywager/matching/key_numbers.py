"""Find the private numbers of a key, which stay the same when a program converts the key."""

import re
from base64 import urlsafe_b64decode
from collections.abc import Iterable
from typing import Final

_INTEGER, _OCTETS, _SEQUENCE = b"\x02", b"\x04", b"\x30"  # tags of DER (X.690)
_PKCS_8: Final = _INTEGER + _SEQUENCE + _OCTETS  # version, algorithm, and the key in its own structure (RFC 5958)
_RSA: Final = _INTEGER * 9  # version, modulus, public exponent, and the private numbers (RFC 8017, A.1.2)
_DSA: Final = _INTEGER * 6  # version, three parameters, the public number and the private one, as OpenSSL has them
_ELLIPTIC: Final = _INTEGER + _OCTETS  # version and the private number (RFC 5915)

# OpenSSH's PROTOCOL.key: the format, no cipher, no key derivation or options for it, and one key.
_OPENSSH: Final = b"openssh-key-v1\0" + b"\0\0\0\4none" * 2 + b"\0\0\0\0" + b"\0\0\0\1"
_CHECK_LENGTH: Final = 8  # bytes before the fields of its private key

# RFC 7518, 6.2.2 and 6.3.2, and 6.4.1 for a symmetric key.
_JWK_MEMBER: Final = re.compile(rb'"(?:d|p|q|dp|dq|qi|k)"\s*:\s*"((?:[\w-]{4})*+(?:[\w-]{2,3})?)=*"')

_MIN_NUMBER_LENGTH: Final = 16  # bytes; no real key has a shorter one, which could occur by chance


def list_private_numbers(key: bytes) -> list[bytes]:
    """Return the private numbers of a key in DER or OpenSSH's format, without leading zeros; none for other data."""
    if key.startswith(_OPENSSH):
        return _normalize(_list_openssh_numbers(key))
    return _normalize(_list_der_numbers(key))


def list_jwk_numbers(document: bytes) -> list[bytes]:
    """Like `list_private_numbers`, for the JSON Web Keys in a text."""
    return _normalize(urlsafe_b64decode(member + b"==") for member in _JWK_MEMBER.findall(document))


def _normalize(numbers: Iterable[bytes]) -> list[bytes]:
    stripped = (number.lstrip(b"\0") for number in numbers)
    return [number for number in stripped if len(number) >= _MIN_NUMBER_LENGTH]


def _list_der_numbers(key: bytes) -> list[bytes]:
    tags, fields = _split_sequence(key)
    if tags.startswith(_PKCS_8):
        inner = fields[2]
        # Ed25519 and its kin have only a string (RFC 8410, 7), and DSA and Diffie-Hellman only an integer.
        if inner.startswith((_OCTETS, _INTEGER)):
            return [inner[slice(*_find_content(inner, 0))]]
        tags, fields = _split_sequence(inner)

    if tags == _RSA + _SEQUENCE:  # each further prime has a sequence of its own
        _, primes = _split_fields(fields[-1])
        return [*fields[3:-1], *(number for prime in primes for number in _split_fields(prime)[1])]
    if tags == _RSA:
        return fields[3:]
    if tags == _DSA:
        return fields[-1:]
    return fields[1:2] if tags.startswith(_ELLIPTIC) else []


def _list_openssh_numbers(key: bytes) -> list[bytes]:
    match _split_strings(key[len(_OPENSSH) :]):
        case [_, private, *_]:
            fields = _split_strings(private[_CHECK_LENGTH:])
        case _:
            return []

    match fields:
        case [b"ssh-ed25519", public, seed_and_public, *_]:
            return [seed_and_public.removesuffix(public)]
        case [b"ssh-rsa", _, _, exponent, coefficient, first, second, *_]:
            return [exponent, coefficient, first, second, _reduce(exponent, first), _reduce(exponent, second)]
        case [kind, _, _, number, *_] if kind.startswith(b"ecdsa-"):
            return [number]
    return []


def _reduce(exponent: bytes, prime: bytes) -> bytes:
    """Return the exponent for one prime, which OpenSSH omits and every other format has (RFC 8017, 3.2)."""
    modulus = max(int.from_bytes(prime) - 1, 1)
    return (int.from_bytes(exponent) % modulus).to_bytes(len(prime))


def _split_strings(data: bytes) -> list[bytes]:
    """Return SSH's strings, each of which follows its length (RFC 4251, 5). Malformed data gives arbitrary ones."""
    strings, offset = [], 0
    while offset < len(data):
        begin = offset + 4
        offset = begin + int.from_bytes(data[offset:begin])
        strings.append(data[begin:offset])
    return strings


def _split_sequence(data: bytes) -> tuple[bytes, list[bytes]]:
    """Return the tags and the contents of a sequence's fields. Malformed data gives arbitrary ones."""
    begin, _ = _find_content(data, 0)
    return _split_fields(data[begin:])


def _split_fields(data: bytes) -> tuple[bytes, list[bytes]]:
    tags, fields, offset = bytearray(), [], 0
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
