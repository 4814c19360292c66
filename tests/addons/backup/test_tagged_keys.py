"""A file that is encrypted to an ``age1tag1…`` key opens with the private key, which normally stays in a device.

``recorded/tagged_keys.json`` has files that 1.5.0 wrote. Do not edit it. The device here follows RFC 9180 and
https://c2sp.org/age step by step, so it shares no HPKE code with the product.
"""

import base64
import hashlib
import hmac
import json
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from factorywager.errors import ArgumentValueError
from factorywager.formats.age import file, keys
from factorywager.formats.age.tagged import TaggedKey

RECORDED = json.loads((Path(__file__).parent / "recorded/tagged_keys.json").read_text())

LABEL = b"age-encryption.org/p256tag"
KEM = b"KEM\x00\x10"  # DHKEM(P-256, HKDF-SHA256)
SUITE = b"HPKE\x00\x10\x00\x01\x00\x03"  # with HKDF-SHA256 and ChaCha20Poly1305


def extract(suite: bytes, salt: bytes, label: bytes, material: bytes) -> bytes:
    return hmac.digest(salt, b"HPKE-v1" + suite + label + material, "sha256")


def expand(suite: bytes, key: bytes, label: bytes, info: bytes, size: int) -> bytes:
    return hmac.digest(key, size.to_bytes(2) + b"HPKE-v1" + suite + label + info + b"\x01", "sha256")[:size]


class Device:
    """The identity of a hardware key."""

    def __init__(self, scalar: int) -> None:
        self._private = ec.derive_private_key(scalar, ec.SECP256R1())

    def unwrap(self, stanza: keys.Stanza) -> bytes:
        kind, tag, encoded_share = stanza.arguments
        share = keys.decode_base64(encoded_share, 65)
        key_hash = hashlib.sha256(self._encode_point(PublicFormat.CompressedPoint)).digest()
        assert kind == "p256tag"
        assert keys.decode_base64(tag) == hmac.digest(LABEL, share + key_hash[:4], "sha256")[:4]

        sender = ec.EllipticCurvePublicKey.from_encoded_point(ec.SECP256R1(), share)
        exchanged = extract(KEM, b"", b"eae_prk", self._private.exchange(ec.ECDH(), sender))
        points = share + self._encode_point(PublicFormat.UncompressedPoint)
        secret = extract(SUITE, expand(KEM, exchanged, b"shared_secret", points, 32), b"secret", b"")
        context = b"\0" + extract(SUITE, b"", b"psk_id_hash", b"") + extract(SUITE, b"", b"info_hash", LABEL)
        cipher = ChaCha20Poly1305(expand(SUITE, secret, b"key", context, 32))
        return cipher.decrypt(expand(SUITE, secret, b"base_nonce", context, 12), stanza.body, None)

    def _encode_point(self, form: PublicFormat) -> bytes:
        return self._private.public_key().public_bytes(Encoding.X962, form)


def test_file_encrypted_to_a_tagged_key_by_an_earlier_release_still_decrypts() -> None:
    for record in RECORDED:
        assert file.decrypt(base64.b64decode(record["file"]), [Device(record["scalar"])]) == b"example"


def test_file_encrypted_to_a_tagged_key_decrypts_with_the_devices_private_key() -> None:
    for record in RECORDED:
        encrypted = file.encrypt(b"example", [TaggedKey(record["public_key"])])
        assert file.decrypt(encrypted, [Device(record["scalar"])]) == b"example"


def test_each_file_has_a_new_ephemeral_key() -> None:
    recipient = TaggedKey(RECORDED[0]["public_key"])
    assert len({recipient.wrap(bytes(16)).arguments[2] for _ in range(10)}) == 10


@pytest.mark.parametrize(
    "text",
    [RECORDED[0]["public_key"][:-1], keys._bech32("age1tag", b"\x02" + b"\xff" * 32)],
    ids=["truncated", "not on the curve"],
)
def test_an_invalid_key_is_rejected(text: str) -> None:
    with pytest.raises(ArgumentValueError, match="invalid age public key"):
        TaggedKey(text).wrap(bytes(16))
