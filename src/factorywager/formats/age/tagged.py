"""Encrypt to an ``age1tag1…`` public key, which hardware plugins generate (https://c2sp.org/age, "p256tag").

Only the device's own plugin decrypts. The key is wrapped with HPKE in base mode (RFC 9180), which the oldest supported
version of cryptography lacks.
"""

from __future__ import annotations

import hashlib
import hmac
from typing import Final, NamedTuple

from ...errors import ArgumentValueError
from .keys import Stanza, decode_age_key, encode_base64

_LABEL: Final = b"age-encryption.org/p256tag"
_KEM: Final = b"KEM\x00\x10"  # DHKEM(P-256, HKDF-SHA256)
_SUITE: Final = b"HPKE\x00\x10\x00\x01\x00\x03"  # with HKDF-SHA256 and ChaCha20Poly1305
_POINT_BYTES: Final = 33  # compressed


class TaggedKey(NamedTuple):
    """A P-256 public key, as text."""

    text: str

    def __str__(self) -> str:
        return self.text

    def wrap(self, key: bytes) -> Stanza:
        """Encrypt a file key.

        Raises:
            ArgumentValueError: the text is not a point on the curve.
        """
        from cryptography.hazmat.primitives.asymmetric import ec
        from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
        from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

        try:
            point = decode_age_key("age1tag", self.text, _POINT_BYTES)
            public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)
        except ValueError:
            raise ArgumentValueError("invalid age public key", hint="check it for typos") from None
        ephemeral = ec.generate_private_key(ec.SECP256R1())
        share, recipient_point = (
            each.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
            for each in (ephemeral.public_key(), public)
        )
        shared_key = _extract(_KEM, b"", b"eae_prk", ephemeral.exchange(ec.ECDH(), public))
        secret = _extract(
            _SUITE, _expand(_KEM, shared_key, b"shared_secret", share + recipient_point, 32), b"secret", b""
        )
        context = b"\0" + _extract(_SUITE, b"", b"psk_id_hash", b"") + _extract(_SUITE, b"", b"info_hash", _LABEL)
        cipher = ChaCha20Poly1305(_expand(_SUITE, secret, b"key", context, 32))
        body = cipher.encrypt(_expand(_SUITE, secret, b"base_nonce", context, 12), key, None)
        tag = hmac.digest(_LABEL, share + hashlib.sha256(point).digest()[:4], "sha256")[:4]
        return Stanza(("p256tag", encode_base64(tag), encode_base64(share)), body)


def _extract(suite: bytes, salt: bytes, label: bytes, material: bytes) -> bytes:
    """LabeledExtract of RFC 9180, section 4."""
    return hmac.digest(salt, b"HPKE-v1" + suite + label + material, "sha256")


def _expand(suite: bytes, key: bytes, label: bytes, info: bytes, size: int) -> bytes:
    """LabeledExpand, for at most one block of 32 bytes."""
    return hmac.digest(key, size.to_bytes(2) + b"HPKE-v1" + suite + label + info + b"\x01", "sha256")[:size]
