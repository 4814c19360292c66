"""Tell from a private key's text whether a copy of it is enough to use it.

Sources: OpenSSH's PROTOCOL.key and PROTOCOL.u2f, RFC 1421 (Proc-Type), RFC 7468, and appendix C of PuTTY's manual.
"""

from __future__ import annotations

import re
from binascii import a2b_base64
from typing import Final, Literal, NamedTuple, TypeAlias

Protection: TypeAlias = Literal["none", "passphrase", "hardware"]

LONGEST_KEY: Final = 14_000  # bytes; a 16,384-bit RSA key has 12,700

_HEADER: Final = re.compile(rb"-----BEGIN ((?:[A-Z0-9]{2,10} ){0,2})PRIVATE KEY(?: BLOCK)?-----|PuTTY-User-Key-File-")
_FOOTER: Final = re.compile(rb"-----END |-----BEGIN |Private-MAC:")
_NOT_BASE64: Final = re.compile(rb"\\+[rn]|[^A-Za-z0-9+/]")  # a key in source code has escapes and quotes
_OPENSSH: Final = re.compile(rb"openssh-key-v1\0\0\0\0(?:\x04none\0\0\0\x04none\0{7}\x01.{8}(sk-)?|(.))", re.DOTALL)
_PUTTY_CIPHER: Final = re.compile(rb"Encryption: aes")


class PrivateKey(NamedTuple):
    """A key in a text.

    Attributes:
        end: the offset at which its body ends.
    """

    end: int
    protection: Protection


def inspect_key(data: bytes, begin: int) -> PrivateKey | None:
    """The PEM, OpenSSH or PuTTY key whose header starts at ``begin``; ``None`` if none does."""
    header = _HEADER.match(data, begin)
    if header is None:
        return None
    limit = min(len(data), begin + LONGEST_KEY)
    footer = _FOOTER.search(data, header.end(), limit)
    end = limit if footer is None else footer.start()
    return PrivateKey(end, _find_protection(header[1], data[header.end() : end]))


def list_keys(data: bytes) -> list[PrivateKey]:
    """Every key in a text."""
    return [key for header in _HEADER.finditer(data) if (key := inspect_key(data, header.start())) is not None]


def _find_protection(label: bytes | None, body: bytes) -> Protection:
    if label is None:
        return "passphrase" if _PUTTY_CIPHER.search(body) else "none"
    if label == b"TSS2 ":  # wrapped by a TPM
        return "hardware"
    if label == b"ENCRYPTED " or b"Proc-Type: 4,ENCRYPTED" in body[:200]:
        return "passphrase"
    text = _NOT_BASE64.sub(b"", body[:1000])[:96]
    start = _OPENSSH.match(a2b_base64(text[: len(text) // 4 * 4]))
    if start is None or not start.lastindex:
        return "none"
    return "hardware" if start[1] else "passphrase" if start[2] != b"\x04" else "none"
