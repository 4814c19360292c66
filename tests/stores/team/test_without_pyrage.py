"""The base package decrypts the keys that pyrage has encrypted."""

import sys

import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ed25519, rsa

from factorywager import Secret
from factorywager.errors import AuthenticationError, CorruptError
from factorywager.stores.provider import KeyPrompt
from factorywager.stores.team.identity import encrypt_envelope, generate_identity, read_team_identities
from harness.team import SOMEBODY

OPENSSH = serialization.PrivateFormat.OpenSSH


def export_key(key, encryption=None):
    return key.private_bytes(serialization.Encoding.PEM, OPENSSH, encryption or serialization.NoEncryption())


def read_identity(key):
    return read_team_identities(Secret(key), "the key", may_prompt=True)[0]


KEYS = {
    "age": lambda: generate_identity().reveal(),
    "ed25519": lambda: export_key(ed25519.Ed25519PrivateKey.generate()),
    "rsa": lambda: export_key(rsa.generate_private_key(65537, 2048)),
}


@pytest.mark.parametrize("kind", KEYS)
def test_identity_decrypts_only_intact_age_messages_encrypted_to_it(kind, monkeypatch):
    key = KEYS[kind]()
    public = read_identity(key).public
    own = encrypt_envelope(b"example", {SOMEBODY: "bob", public: "ada"})
    foreign = encrypt_envelope(b"example", {SOMEBODY: "bob"})
    monkeypatch.setitem(sys.modules, "pyrage", None)
    identity = read_identity(key)
    assert identity.public == public
    assert identity.open(own) == b"example"
    assert identity.open(foreign) is None
    with pytest.raises(CorruptError):
        identity.open(own[:-1])


def test_wrong_ssh_key_passphrase_raises_an_incorrect_passphrase_error(monkeypatch):
    key = export_key(ed25519.Ed25519PrivateKey.generate(), OPENSSH.encryption_builder().kdf_rounds(1).build(b"right"))
    envelope = encrypt_envelope(b"example", {read_identity(key).public: "ada"})
    monkeypatch.setitem(sys.modules, "pyrage", None)
    monkeypatch.setattr(KeyPrompt, "ask_passphrase", lambda _: Secret("wrong"))
    with pytest.raises(AuthenticationError, match="incorrect passphrase"):
        read_identity(key).open(envelope)
    monkeypatch.setattr(KeyPrompt, "ask_passphrase", lambda _: Secret("right"))
    assert read_identity(key).open(envelope) == b"example"
