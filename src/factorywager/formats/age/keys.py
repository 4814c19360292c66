"""age's recipient and identity types: passphrases, X25519 keys, and SSH keys (Ed25519 and RSA)."""

import os
from base64 import b64decode, b64encode
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol, runtime_checkable
lazy from hashlib import sha256

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.asymmetric.padding import MGF1, OAEP
lazy from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicKey
lazy from cryptography.hazmat.primitives.asymmetric.x25519 import X25519PrivateKey, X25519PublicKey
lazy from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
lazy from cryptography.hazmat.primitives.hashes import SHA256
lazy from cryptography.hazmat.primitives.kdf.hkdf import HKDF
lazy from cryptography.hazmat.primitives.kdf.scrypt import Scrypt
lazy from cryptography.hazmat.primitives.serialization import load_ssh_public_key

from factorywager.errors import CorruptError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from cryptography.hazmat.primitives.asymmetric.padding import AsymmetricPadding
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

KEY_BYTES: Final = 16  # of a file's key

_LABEL: Final = b"age-encryption.org/v1/"
_NO_NONCE: Final = bytes(12)  # each of these keys encrypts once
_SALT_BYTES: Final = 16
_WORK_FACTOR: Final = 18  # log2: 256 MiB and about a second, as `age` has it
_MAX_WORK_FACTOR: Final = 20  # a forged file must not take all memory
_PRIME: Final = 2**255 - 19  # of Curve25519
_D: Final = -121665 * pow(121666, -1, _PRIME)  # of edwards25519

SECRET_PREFIX: Final = "AGE-SECRET-KEY-"  # noqa: S105 - not a secret
_PUBLIC: Final = "age"


class Stanza(NamedTuple):
    """A part of a file's header: the file's key, encrypted to one recipient."""

    arguments: tuple[str, ...]
    body: bytes


class Recipient(Protocol):
    """A key or passphrase that a file can be encrypted to."""

    def wrap(self, key: bytes) -> Stanza | list[Stanza]:
        """The file's key, encrypted. A plugin may return several stanzas."""


class Identity(Protocol):
    """A key or passphrase that decrypts files."""

    def unwrap(self, stanza: Stanza) -> bytes | None:
        """The file's key; ``None`` if the stanza is for a different recipient.

        Raises:
            CorruptError: the stanza is damaged.
        """


@runtime_checkable
class PluginUnwrapper(Protocol):
    """A plugin's key. It gets all stanzas at once, because each attempt may need a PIN or a touch."""

    def unwrap_any(self, stanzas: Sequence[Stanza]) -> bytes | None:
        """Return the file's key, or ``None`` if no stanza is for this key."""


class Passphrase:
    """A passphrase, which is both recipient and identity. It must be a file's only recipient."""

    def __init__(self, phrase: bytes, work_factor: int = _WORK_FACTOR) -> None:
        self._phrase = phrase
        self._work_factor = work_factor

    def wrap(self, key: bytes) -> Stanza:
        salt = os.urandom(_SALT_BYTES)
        return Stanza(
            ("scrypt", encode_base64(salt), str(self._work_factor)),
            _wrap_file_key(self._derive_key(salt, self._work_factor), key),
        )

    def unwrap(self, stanza: Stanza) -> bytes | None:
        if stanza.arguments[0] != "scrypt":
            return None
        try:
            _, salt, work_factor = stanza.arguments
            if int(work_factor) < 1 or str(int(work_factor)) != work_factor:
                raise ValueError(work_factor)
            if int(work_factor) > _MAX_WORK_FACTOR:
                raise CorruptError(f"the scrypt work factor is above the limit of {_MAX_WORK_FACTOR}")
            return _unwrap_file_key(self._derive_key(decode_base64(salt, _SALT_BYTES), int(work_factor)), stanza.body)
        except ValueError:
            raise _make_damaged_error() from None

    def _derive_key(self, salt: bytes, work_factor: int) -> bytes:
        return Scrypt(_LABEL + b"scrypt" + salt, 32, 1 << work_factor, 8, 1).derive(self._phrase)


class PublicKey(NamedTuple):
    """A key on Curve25519: age's own, or an Ed25519 key of SSH.

    Attributes:
        point: 32 bytes.
        wire: an SSH key as SSH sends it (RFC 4253, section 6.6); empty for one of age's.
    """

    point: bytes
    wire: bytes = b""

    def __str__(self) -> str:
        return format_ssh_key(self.wire) if self.wire else _bech32(_PUBLIC, self.point)

    @property
    def stanza_prefix(self) -> tuple[str, ...]:
        """The first arguments of a stanza for this key."""
        return ("ssh-ed25519", tag_ssh_key(self.wire)) if self.wire else ("X25519",)

    def wrap(self, key: bytes) -> Stanza:
        secret = X25519PrivateKey.generate()
        share = secret.public_key().public_bytes_raw()
        wrapping = self.derive_wrapping_key(_x25519(secret.private_bytes_raw(), self.point), share)
        return Stanza((*self.stanza_prefix, encode_base64(share)), _wrap_file_key(wrapping, key))

    def derive_wrapping_key(self, shared: bytes, share: bytes) -> bytes:
        """The key that both sides derive from their shared secret, and from the sender's public part."""
        label = _LABEL + self.stanza_prefix[0].encode()
        if self.wire:
            shared = _x25519(derive_key(b"", self.wire, label), shared)
        return derive_key(shared, share + self.point, label)


class PrivateKey:
    """The private part of a `PublicKey`."""

    def __init__(self, secret: bytes, wire: bytes = b"") -> None:
        self._secret = secret
        self.public = PublicKey(_x25519(secret, (9).to_bytes(32, "little")), wire)

    def __str__(self) -> str:
        return _bech32(SECRET_PREFIX.lower(), self._secret).upper()

    def unwrap(self, stanza: Stanza) -> bytes | None:
        name = self.public.stanza_prefix
        if stanza.arguments[: len(name)] != name:
            return None
        try:
            (share,) = stanza.arguments[len(name) :]
            point = decode_base64(share, 32)
            return _unwrap_file_key(self.public.derive_wrapping_key(_x25519(self._secret, point), point), stanza.body)
        except ValueError:
            raise _make_damaged_error() from None


class RsaPublicKey(NamedTuple):
    """An RSA key of SSH."""

    wire: bytes

    def __str__(self) -> str:
        return format_ssh_key(self.wire)

    def wrap(self, key: bytes) -> Stanza:
        public = load_ssh_public_key(str(self).encode())
        assert isinstance(public, RSAPublicKey)
        return Stanza(("ssh-rsa", tag_ssh_key(self.wire)), public.encrypt(key, _oaep()))


class RsaPrivateKey:
    """The private part of an `RsaPublicKey`."""

    def __init__(self, private: RSAPrivateKey, wire: bytes) -> None:
        self._private = private
        self.public = RsaPublicKey(wire)

    def unwrap(self, stanza: Stanza) -> bytes | None:
        if stanza.arguments[:2] != ("ssh-rsa", tag_ssh_key(self.public.wire)):
            return None
        try:
            return self._private.decrypt(stanza.body, _oaep())
        except ValueError:
            raise _make_damaged_error() from None


# --- as text ------------------------------------------------------------------------------------


def split_ssh_fields(wire: bytes, count: int | None = None) -> list[bytes]:
    """Return the length-prefixed fields of SSH's binary format (RFC 4251, section 5): all, or the first ``count``.

    Raises:
        ValueError: a field is truncated.
    """
    fields: list[bytes] = []
    while wire if count is None else len(fields) < count:
        end = 4 + int.from_bytes(wire[:4])
        if len(wire) < end:
            raise ValueError("truncated")
        fields.append(wire[4:end])
        wire = wire[end:]
    return fields


def format_ssh_key(wire: bytes) -> str:
    """Return an SSH public key as a .pub file has it, without a comment."""
    return f"{split_ssh_fields(wire, 1)[0].decode()} {b64encode(wire).decode()}"


def encode_base64(raw: bytes) -> str:
    """Base64 without padding."""
    return b64encode(raw).rstrip(b"=").decode()


def decode_base64(text: str, size: int | None = None) -> bytes:
    """Decode unpadded base64.

    Raises:
        ValueError: it is not canonical, or does not decode to ``size`` bytes.
    """
    raw = b64decode(text + "=" * (-len(text) % 4), validate=True)
    if encode_base64(raw) != text or size not in (None, len(raw)):
        raise ValueError("base64")
    return raw


# BIP 173: text with a checksum, for typing

_ALPHABET: Final = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
_GENERATOR: Final = (0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)


def _bech32(kind: str, raw: bytes) -> str:
    padding = -8 * len(raw) % 5
    number, bits = int.from_bytes(raw) << padding, 8 * len(raw) + padding
    data = [number >> shift & 31 for shift in range(bits - 5, -1, -5)]
    check = _polymod([*_expand_prefix(kind), *data, *[0] * 6]) ^ 1
    return f"{kind}1{''.join(_ALPHABET[code] for code in (*data, *(check >> 5 * n & 31 for n in range(5, -1, -1))))}"


def decode_age_key(kind: str, text: str, size: int = 32) -> bytes:
    """Return the bytes of an age key with this prefix.

    Raises:
        ValueError: it is not what `_bech32` makes of ``size`` bytes.
    """
    raw, padding = bytes(size), -8 * size % 5
    if text in (text.lower(), text.upper()) and len(text) == len(kind) + 7 + (8 * size + padding) // 5:
        number = 0
        for char in text.lower()[len(kind) + 1 : -6]:
            number = number << 5 | _ALPHABET.index(char)
        raw = (number >> padding).to_bytes(size)
    if _bech32(kind, raw) != text.lower():
        raise ValueError("bech32")
    return raw


def is_bech32(text: str) -> bool:
    """Return whether lower-case text of any length has a valid checksum."""
    kind, _, data = text.rpartition("1")
    return {*data} <= {*_ALPHABET} and _polymod([*_expand_prefix(kind), *map(_ALPHABET.index, data)]) == 1


def _expand_prefix(kind: str) -> list[int]:
    return [*(ord(char) >> 5 for char in kind), 0, *(ord(char) & 31 for char in kind)]


def _polymod(values: list[int]) -> int:
    check = 1
    for value in values:
        top = check >> 25
        check = (check & 0x1FFFFFF) << 5 ^ value
        for bit, part in enumerate(_GENERATOR):
            check ^= part if top >> bit & 1 else 0
    return check


# --- primitives ---------------------------------------------------------------------------------


def derive_key(secret: bytes, salt: bytes, purpose: bytes) -> bytes:
    """HKDF-SHA-256, 32 bytes."""
    return HKDF(SHA256(), 32, salt, purpose).derive(secret)


def _wrap_file_key(wrapping: bytes, key: bytes) -> bytes:
    return ChaCha20Poly1305(wrapping).encrypt(_NO_NONCE, key, None)


def _unwrap_file_key(wrapping: bytes, body: bytes) -> bytes | None:
    if len(body) != KEY_BYTES + 16:
        raise ValueError("length")
    try:
        return ChaCha20Poly1305(wrapping).decrypt(_NO_NONCE, body, None)
    except InvalidTag:
        return None


def _x25519(secret: bytes, point: bytes) -> bytes:
    """X25519 (RFC 7748).

    Raises:
        ValueError: the point leads to a secret that is publicly known.
    """
    return X25519PrivateKey.from_private_bytes(secret).exchange(X25519PublicKey.from_public_bytes(point))


def convert_ed25519(point: bytes) -> bytes:
    """The point of X25519 that an Ed25519 key stands for (RFC 7748, section 4.1).

    Raises:
        ValueError: it is not a point on the curve.
    """
    y = int.from_bytes(point, "little") & (1 << 255) - 1
    x_squared = (y * y - 1) * pow(_D * y * y + 1, -1, _PRIME)  # RFC 8032, section 5.1.3
    if len(point) != 32 or pow(x_squared, (_PRIME - 1) // 2, _PRIME) != 1:
        raise ValueError("point")
    return ((1 + y) * pow(1 - y, -1, _PRIME) % _PRIME).to_bytes(32, "little")


def _oaep() -> AsymmetricPadding:
    return OAEP(MGF1(SHA256()), SHA256(), _LABEL + b"ssh-rsa")


def tag_ssh_key(wire: bytes) -> str:
    """The name of an SSH key in a stanza."""
    return encode_base64(sha256(wire).digest()[:4])


def _make_damaged_error() -> CorruptError:
    return CorruptError("the header is damaged")
