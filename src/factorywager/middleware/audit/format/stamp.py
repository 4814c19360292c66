"""Build RFC 3161 timestamp requests, and do a basic check of the reply.

To rely on a stamp, check its signature with ``openssl ts -verify`` and the authority's certificate.
"""

from typing import Final

_SHA256: Final = bytes.fromhex("300d06096086480165030402010500")  # AlgorithmIdentifier (RFC 5754, section 2)
_VERSION: Final = b"\x02\x01\x01"
_WITH_CERTIFICATE: Final = b"\x01\x01\xff"
_GRANTED: Final = (b"\x02\x01\x00", b"\x02\x01\x01")  # and granted with modifications (section 2.4.2)

NONCE_BYTES: Final = 8


def request(digest: bytes, nonce: bytes) -> bytes:
    """A TimeStampReq (section 2.4.1).

    Args:
        digest: SHA-256 of what is to be stamped.
        nonce: `NONCE_BYTES` random bytes.
    """
    imprint = _sequence(_SHA256 + b"\x04\x20" + digest)
    return _sequence(_VERSION + imprint + _integer(nonce) + _WITH_CERTIFICATE)


def is_granted(reply: bytes, digest: bytes, nonce: bytes) -> bool:
    """Whether a TimeStampResp has a stamp for this request."""
    status = _content(_content(reply))
    return status.startswith(_GRANTED) and digest in reply and _integer(nonce) in reply


def _integer(nonce: bytes) -> bytes:
    """A positive INTEGER that always has the same length: its first bits are 01."""
    return b"\x02\x08" + bytes([nonce[0] & 0x3F | 0x40]) + nonce[1:]


def _sequence(content: bytes) -> bytes:
    return b"\x30" + bytes([len(content)]) + content  # shorter than 128 bytes


def _content(data: bytes) -> bytes:
    """The bytes after the head of a SEQUENCE (X.690, section 8.1.3); none if there is no such head."""
    if data[:1] != b"\x30" or len(data) < 2:
        return b""
    return data[2:] if data[1] < 0x80 else data[2 + data[1] - 0x80 :]
