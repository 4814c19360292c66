"""Public keys as JSON Web Keys, compared with what Node makes of the same private keys."""

import json
import subprocess

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

from factorywager.addons.rotation.key_pairs import new_signing_key, public_jwk, thumbprint
from factorywager.errors import CorruptError
from harness.parts import node_home

# RFC 7638, section 3.1
_EXAMPLE = {
    "kty": "RSA",
    "n": "0vx7agoebGcQSuuPiLJXZptN9nndrQmbXEps2aiAFbWhM78LhWx4cbbfAAtVT86zwu1RK7aPFFxuhDR1L6tSoc_BJECPebWKRXjBZCiFV4n3"
    "oknjhMstn64tZ_2W-5JsGY4Hc5n9yBXArwl93lqt7_RN5w6Cf0h4QyQ5v-65YGjQR0_FDW2QvzqY368QQMicAtaSqzs8KJZgnYb9c7d0zgdAZHzu"
    "6qMQvRL5hajrn1n91CbOpbISD08qNLyrdkt-bFTWhAI4vMQFh6WeZu0fM4lFd2NcRwr3XPksINHaQ-G_xBniIqbw0Ls1jF44-csFCur-kEgU8awa"
    "pJzKnqDKgw",
    "e": "AQAB",
    "alg": "RS256",
    "kid": "2011-04-29",
}


def test_thumbprint_matches_the_rfc_example() -> None:
    assert thumbprint(_EXAMPLE) == "NzbLsXh8uDCcd-6MNwXF4W_7noWXFZAfHkxZsRGC9Xs"


def _pem(key: object) -> bytes:
    return key.private_bytes(  # type: ignore[attr-defined, no-any-return]
        serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )


_KEYS = {
    "RS256": lambda: rsa.generate_private_key(65_537, 2048),
    "ES256": lambda: ec.generate_private_key(ec.SECP256R1()),
    "ES384": lambda: ec.generate_private_key(ec.SECP384R1()),
    "ES512": lambda: ec.generate_private_key(ec.SECP521R1()),
    "EdDSA": ed25519.Ed25519PrivateKey.generate,
}

_NODE = """
const keys = JSON.parse(require("fs").readFileSync(0, "utf8"))
console.log(JSON.stringify(keys.map((pem) => require("crypto").createPublicKey(pem).export({ format: "jwk" }))))
"""


@pytest.mark.external
def test_public_jwk_matches_nodes_export() -> None:
    keys = {algorithm: new_signing_key(_pem(make())) for algorithm, make in _KEYS.items()}
    given = json.dumps([pem.decode() for pem in keys.values()])
    node = str(node_home() / "bin" / "node")
    done = subprocess.run([node, "-e", _NODE], input=given, capture_output=True, text=True, timeout=60, check=True)
    for (algorithm, pem), theirs in zip(keys.items(), json.loads(done.stdout), strict=True):
        assert public_jwk(pem) == {"kid": thumbprint(theirs), "use": "sig", "alg": algorithm, **theirs}


@pytest.mark.parametrize("value", [b"made-up", _pem(ec.generate_private_key(ec.SECP256K1()))], ids=["text", "curve"])
def test_new_signing_key_rejects_text_and_unsupported_curves(value: bytes) -> None:
    with pytest.raises(CorruptError, match="to be a private signing key"):
        new_signing_key(value)
