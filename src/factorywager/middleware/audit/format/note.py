"""`Checkpoint`: the number of a log's records and the hash of their tree, as a signed note.

The forms are tlog-checkpoint and signed-note of https://c2sp.org, which transparency logs and their witnesses use::

    factorywager/7c1e55d09ab24f36
    1204
    6hJ0…=

    — factorywager/7c1e55d09ab24f36 rx9O4v0l…=
"""

from binascii import Error, a2b_base64, b2a_base64
from hashlib import sha256
from typing import Final, NamedTuple

from factorywager.errors import CorruptError

_ED25519: Final = b"\x01"  # signed-note's type of signature
_KEY_ID_BYTES: Final = 4
_SIGNATURE_BYTES: Final = 64  # RFC 8032, section 5.1.6
_ROOT_BYTES: Final = 32
_DASH: Final = "\N{EM DASH} "


class Checkpoint(NamedTuple):
    """The length and the hash of a log.

    Attributes:
        origin: names the log, and the key that signs.
        size: how many records it had.
        root: the hash of their tree.
    """

    origin: str
    size: int
    root: bytes

    @property
    def text(self) -> str:
        """The text that is signed."""
        return f"{self.origin}\n{self.size}\n{_base64(self.root)}\n"


class SignedCheckpoint(NamedTuple):
    """A checkpoint with its signature.

    Attributes:
        key_id: the first bytes of a hash over the name and the key.
        signature: 64 bytes, not checked yet.
    """

    checkpoint: Checkpoint
    key_id: bytes
    signature: bytes


def format_signed_note(text: str, name: str, public_key: bytes, signature: bytes) -> str:
    """A note with the signature of its text."""
    return f"{text}\n{_DASH}{name} {_base64(key_id(name, public_key) + signature)}\n"


def key_id(name: str, public_key: bytes) -> bytes:
    """The identifier of the signing key in a note."""
    return sha256(name.encode() + b"\n" + _ED25519 + public_key).digest()[:_KEY_ID_BYTES]


def read(note: str) -> SignedCheckpoint:
    """The checkpoint in a note as `format_signed_note` makes it; more signatures, such as those of witnesses, may
    follow.

    Raises:
        CorruptError: it is something else.
    """
    text, _, signatures = note.partition("\n\n")
    try:
        origin, size, root = text.split("\n")
        checkpoint = Checkpoint(origin, int(size), a2b_base64(root, strict_mode=True))
        signature_line = next(line for line in signatures.splitlines() if line.startswith(f"{_DASH}{origin} "))
        raw = a2b_base64(signature_line.rpartition(" ")[2], strict_mode=True)
    except ValueError, Error, StopIteration:
        raise CorruptError(_INVALID_MESSAGE) from None
    if checkpoint.text != text + "\n" or len(checkpoint.root) != _ROOT_BYTES or len(raw) != 4 + _SIGNATURE_BYTES:
        raise CorruptError(_INVALID_MESSAGE)
    return SignedCheckpoint(checkpoint, raw[:_KEY_ID_BYTES], raw[_KEY_ID_BYTES:])


_INVALID_MESSAGE: Final = "not an audit log checkpoint"


def _base64(data: bytes) -> str:
    return b2a_base64(data, newline=False).decode()
