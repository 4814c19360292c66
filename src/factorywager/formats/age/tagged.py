"""Encrypt to an ``age1tag1…`` public key, which hardware plugins generate (https://c2sp.org/age, "p256tag").

Only the device's own plugin decrypts. The key is wrapped with HPKE in base mode (RFC 9180).
"""

import hashlib
import hmac
from typing import Final, NamedTuple

lazy from cryptography.hazmat.primitives.asymmetric import ec
lazy from cryptography.hazmat.primitives.hpke import AEAD, KDF, KEM, Suite

from factorywager.errors import ArgumentValueError

from .keys import Stanza, decode_age_key, encode_base64

_LABEL: Final = b"age-encryption.org/p256tag"
_POINT_BYTES: Final = 33  # compressed
_SHARE_BYTES: Final = 65  # the sender's ephemeral point, uncompressed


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
        try:
            point = decode_age_key("age1tag", self.text, _POINT_BYTES)
            public = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), point)
        except ValueError:
            raise ArgumentValueError("invalid age public key", hint="check it for typos") from None
        suite = Suite(KEM.P256, KDF.HKDF_SHA256, AEAD.CHACHA20_POLY1305)
        encrypted = suite.encrypt(key, public, info=_LABEL)
        share = encrypted[:_SHARE_BYTES]
        body = encrypted[_SHARE_BYTES:]
        tag = hmac.digest(_LABEL, share + hashlib.sha256(point).digest()[:4], "sha256")[:4]
        return Stanza(("p256tag", encode_base64(tag), encode_base64(share)), body)
