"""Generate SSH and token-signing keys of the same type as an existing key, and derive their public keys.

Public halves are written as in ``authorized_keys``, and as JSON Web Keys (RFC 7517, RFC 7518, RFC 8037).
"""

import json
from base64 import urlsafe_b64encode
from collections.abc import Mapping
from hashlib import sha256
from typing import Final

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from factorywager.errors import CorruptError

_PrivateKey = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey | ed25519.Ed25519PrivateKey


def _generate_like(key: _PrivateKey) -> _PrivateKey:
    """The private half of a new pair of the same kind and strength."""
    match key:
        case rsa.RSAPrivateKey():
            return rsa.generate_private_key(65_537, key.key_size)
        case ec.EllipticCurvePrivateKey():
            return ec.generate_private_key(key.curve)
    return ed25519.Ed25519PrivateKey.generate()


def new_ssh_key(value: bytes) -> bytes:
    """A new private key of the same kind and strength, in OpenSSH's form.

    Raises:
        CorruptError: this is not a private key, or a passphrase protects it.
    """
    return _generate_like(_load_ssh_key(value)).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.OpenSSH, serialization.NoEncryption()
    )


def public_ssh_key(value: bytes) -> str:
    """The public half in base64, without the kind before it and the comment after it.

    Raises:
        CorruptError: see `new_ssh_key`.
    """
    key = _load_ssh_key(value).public_key()
    line = key.public_bytes(serialization.Encoding.OpenSSH, serialization.PublicFormat.OpenSSH)
    return line.split()[1].decode()


def _load_ssh_key(value: bytes) -> _PrivateKey:
    for load in (serialization.load_ssh_private_key, serialization.load_pem_private_key):
        try:
            key = load(value, None)
        except ValueError, TypeError, UnsupportedAlgorithm:  # TypeError: it has a passphrase
            continue
        if isinstance(key, _PrivateKey):
            return key
    raise CorruptError("expected the secret to be an SSH private key without a passphrase")


_CURVES: Final = {"secp256r1": ("P-256", "ES256"), "secp384r1": ("P-384", "ES384"), "secp521r1": ("P-521", "ES512")}
# RFC 9864 replaces the first name by the second.  Many verifiers of 2026 know only the first one: PyJWT 2, Nimbus.
_ED25519: Final = ("EdDSA", "Ed25519")
# The members of a thumbprint, in their order (RFC 7638).
_THUMBPRINT_MEMBERS: Final = ("crv", "e", "kty", "n", "x", "y")


def new_signing_key(pem: bytes) -> bytes:
    """A new private key of the same kind and strength.

    Raises:
        CorruptError: this is not a private key that signs tokens.
    """
    return _generate_like(_load_signing_key(pem)).private_bytes(
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


def public_jwk(pem: bytes, template: Mapping[str, object] = frozendict()) -> dict[str, str]:
    """The public half of a private key, whose ``kid`` is its thumbprint, so that no two keys share one.

    Args:
        template: a public key that the same programs read; if an algorithm has two names, this key's name is used.

    Raises:
        CorruptError: see `new_signing_key`.
    """
    key = _load_signing_key(pem)
    match key:
        case rsa.RSAPrivateKey():
            numbers = key.public_key().public_numbers()
            jwk = {"kty": "RSA", "n": _encode_integer(numbers.n), "e": _encode_integer(numbers.e), "alg": "RS256"}
        case ec.EllipticCurvePrivateKey():
            point, size = key.public_key().public_numbers(), (key.key_size + 7) // 8
            curve, algorithm = _CURVES[key.curve.name]
            jwk = {"kty": "EC", "crv": curve, "x": _encode_integer(point.x, size), "y": _encode_integer(point.y, size)}
            jwk["alg"] = algorithm
        case _:
            raw = key.public_key().public_bytes(serialization.Encoding.Raw, serialization.PublicFormat.Raw)
            jwk = {
                "kty": "OKP",
                "crv": "Ed25519",
                "x": _base64url(raw),
                "alg": _ED25519[template.get("alg") == _ED25519[1]],
            }
    return {"kid": thumbprint(jwk), "use": "sig", **jwk}


def thumbprint(jwk: dict[str, str]) -> str:
    """The thumbprint of RFC 7638, with SHA-256."""
    members = {name: jwk[name] for name in _THUMBPRINT_MEMBERS if name in jwk}
    return _base64url(sha256(json.dumps(members, separators=(",", ":")).encode()).digest())


def _load_signing_key(pem: bytes) -> _PrivateKey:
    try:
        key = serialization.load_pem_private_key(pem, None)
    except ValueError, TypeError:  # TypeError: it has a passphrase
        key = None
    if isinstance(key, rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey):
        return key
    if isinstance(key, ec.EllipticCurvePrivateKey) and key.curve.name in _CURVES:
        return key
    raise CorruptError("expected the secret to be a private signing key in PEM format, without a passphrase")


def _encode_integer(number: int, size: int = 0) -> str:
    return _base64url(number.to_bytes(size or (number.bit_length() + 7) // 8))


def _base64url(raw: bytes) -> str:
    return urlsafe_b64encode(raw).decode().rstrip("=")
