"""Find private keys in text, and tell whether a passphrase or a hardware device protects them.

Sources: OpenSSH's PROTOCOL.key and PROTOCOL.u2f, RFC 1421 (Proc-Type), RFC 7468, and appendix C of PuTTY's manual.
"""

import re
from binascii import a2b_base64
from typing import Final, Literal, NamedTuple

type KeyProtection = Literal["none", "passphrase", "hardware"]

MAX_KEY_SIZE: Final = 14_000  # bytes; a 16,384-bit RSA key has 12,700
_FRAGMENT: Final = 256  # bytes that count as the key if it has no footer

_HEADER: Final = re.compile(rb"-----BEGIN ((?:[A-Z0-9]{2,10} ){0,2})PRIVATE KEY(?: BLOCK)?-----|PuTTY-User-Key-File-")
_FOOTER: Final = re.compile(rb"-----END |-----BEGIN |Private-MAC:")
_NOT_BASE64: Final = re.compile(rb"\\+[rn]|[^A-Za-z0-9+/]")  # a key in source code has escapes and quotes
# No cipher and the type of a security key, or a cipher whose name is not `none`.
_OPENSSH: Final = re.compile(rb"(?s)openssh-key-v1\0{4}(?:\x04none\0{3}\x04none\0{7}\x01.{8}(?P<device>sk-)|[^\x04])")
# What follows a header: fields such as Proc-Type, then only base64 up to the footer.
_BODY: Final = re.compile(rb"\s*+(?:[A-Za-z-]++: [^\n]*+\s*+)*+((?:[A-Za-z0-9+/=\s]|\\++[rn])*+)-----END ")
_PUTTY_CIPHER: Final = re.compile(rb"Encryption: aes")


class DetectedKey(NamedTuple):
    """A key in a text.

    Attributes:
        body: its base64 without line breaks or quotes, which is the same in every copy.
    """

    body: bytes
    protection: KeyProtection

    def __repr__(self) -> str:
        return f"DetectedKey({self.protection!r})"


def inspect_key(data: bytes, begin: int) -> DetectedKey | None:
    """The PEM, OpenSSH or PuTTY key whose header starts at ``begin``; ``None`` if none does."""
    header = _HEADER.match(data, begin)
    if header is None:
        return None
    footer = _FOOTER.search(data, header.end(), begin + MAX_KEY_SIZE)
    text = data[header.end() : header.end() + _FRAGMENT if footer is None else footer.start()]
    body = _NOT_BASE64.sub(b"", text)
    return DetectedKey(body, _find_protection(header[1], text, body))


def list_keys(data: bytes) -> list[DetectedKey]:
    """Every key in a text."""
    return [key for header in _HEADER.finditer(data) if (key := inspect_key(data, header.start())) is not None]


def is_in_key(data: bytes, offset: int) -> bool:
    """Whether a position is in the base64 of a PEM or OpenSSH key."""
    begin = data.rfind(b"-----BEGIN ", max(0, offset - MAX_KEY_SIZE), offset)
    header = None if begin < 0 else _HEADER.match(data, begin)
    body = None if header is None else _BODY.match(data, header.end(), begin + MAX_KEY_SIZE)
    return body is not None and body.start(1) <= offset < body.end(1)


def _find_protection(label: bytes | None, text: bytes, body: bytes) -> KeyProtection:
    if label is None:
        return "passphrase" if _PUTTY_CIPHER.search(text) else "none"
    if label == b"TSS2 ":  # wrapped by a TPM
        return "hardware"
    if label == b"ENCRYPTED " or b"Proc-Type: 4,ENCRYPTED" in text[:200]:
        return "passphrase"
    start = _OPENSSH.match(a2b_base64(body[: min(len(body), 96) // 4 * 4]))
    return "none" if start is None else "hardware" if start["device"] else "passphrase"
