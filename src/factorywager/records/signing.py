"""`Signer` and `VerifyingKey`: Ed25519 signatures (RFC 8032), which the public key checks without the store.

The private key is one entry of `ref.SCAN_SERVICE` and never leaves the store.
"""

import re
from typing import Final, NamedTuple
lazy from hashlib import sha256

lazy from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey, Ed25519PublicKey
lazy from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat, load_pem_public_key

from factorywager.errors import CorruptError, NotFoundError
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import SCAN_SERVICE
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.reading import FileKind, describe_path, read_user_file_flow

from .keys import StoreKey

SIGNING_KEY_REF: Final = Ref(SCAN_SERVICE, "signing-key")

_ID_DIGITS: Final = 16
_SIGNATURE: Final = re.compile(r"[0-9a-f]{128}")

_PUBLIC_KEY_HINT: Final = "run `fw audit prove --public-key` on the machine that created the report to get its key"
_PUBLIC_KEY_FILE: Final = FileKind(
    "a public key", 1 << 16, FileErrors(hints={NotFoundError: _PUBLIC_KEY_HINT}), _PUBLIC_KEY_HINT
)
_READ_TIMEOUT: Final = 60.0  # seconds, if it is a pipe


class VerifyingKey(NamedTuple):
    """A public key, which checks signatures.

    Attributes:
        raw: 32 bytes.
    """

    raw: bytes

    @property
    def id(self) -> str:
        """Identifies the key: 16 hexadecimal digits of its SHA-256."""
        return sha256(self.raw).hexdigest()[:_ID_DIGITS]

    @property
    def pem(self) -> str:
        """The key as OpenSSL reads it (SubjectPublicKeyInfo, RFC 8410)."""
        key = Ed25519PublicKey.from_public_bytes(self.raw)
        return key.public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo).decode()

    def verifies(self, data: bytes, signature: str) -> bool:
        """Whether the signature, 128 hexadecimal digits, is one of these bytes under this key."""
        if not _SIGNATURE.fullmatch(signature):
            return False  # capital digits would be another way to write the same
        try:
            Ed25519PublicKey.from_public_bytes(self.raw).verify(bytes.fromhex(signature), data)
        except InvalidSignature:
            return False
        return True


class Signer:
    """Signs under one private key.

    Args:
        key: kept in locked memory and wiped by `wipe`.  While it signs, OpenSSL has a copy, which it clears.
    """

    def __init__(self, key: Secret) -> None:
        self._key = key

    def _private(self) -> Ed25519PrivateKey:
        with self._key.bytes as view:
            seed = bytearray.fromhex(view.tobytes().decode())
        try:
            return Ed25519PrivateKey.from_private_bytes(seed)
        finally:
            seed[:] = bytes(len(seed))

    @property
    def public(self) -> VerifyingKey:
        """The key that checks the signatures."""
        return VerifyingKey(self._private().public_key().public_bytes_raw())

    def sign(self, data: bytes) -> str:
        """The signature: 128 hexadecimal digits."""
        return self._private().sign(data).hex()

    def wipe(self) -> None:
        """Zero the key."""
        self._key.wipe()


_SIGNER: Final = StoreKey(SIGNING_KEY_REF, "signatures", Signer)
find, get_or_create = _SIGNER.find, _SIGNER.get_or_create


def read_public_key(path: str) -> Flow[VerifyingKey]:
    """The public key in a file; ``-`` is standard input.

    Raises:
        NotFoundError, AccessDeniedError, PlatformError, TooLongError, DeadlineError: the file cannot be read.
        CorruptError: the file is something else.
    """
    deadline = Deadline(_READ_TIMEOUT)
    raw = (yield from read_user_file_flow(path, _PUBLIC_KEY_FILE, deadline)).raw
    try:
        key = load_pem_public_key(raw)
        if not isinstance(key, Ed25519PublicKey):
            raise ValueError
    except ValueError, UnsupportedAlgorithm:
        raise CorruptError(
            f"{describe_path(path)}: not an Ed25519 public key in PEM format", hint=_PUBLIC_KEY_HINT
        ) from None
    return VerifyingKey(key.public_bytes_raw())
