"""A PostgreSQL login against scripted answers that no real server gives."""

import hashlib

import pytest

from factorywager.addons.databases.postgresql import messages, scram
from factorywager.addons.databases.postgresql.proof import PasswordProof
from factorywager.detection.login import Login, parse_login
from factorywager.errors import AuthenticationError, PlatformError
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy

SALT = b"W22ZaJ0SNY7soEsUEjb6gQ=="


def begin_scram() -> tuple[PasswordProof, bytes]:
    """A login that has sent its first message, and its nonce."""
    proof = PasswordProof(Login("app", "made-up"), "db:5432", TlsPolicy(TlsMode.PREFER), None)
    first = proof.answer(messages.AUTH_SASL.to_bytes(4) + b"SCRAM-SHA-256\0\0")
    return proof, first.rpartition(b"r=")[2]


@pytest.mark.parametrize("challenged", [False, True])
@pytest.mark.parametrize("signature", [b"v=", b"v=AAAA", b"\xff"])
def test_login_fails_if_the_server_signature_is_wrong(signature: bytes, challenged: bool) -> None:
    proof, nonce = begin_scram()
    if challenged:
        proof.answer(messages.AUTH_SASL_CONTINUE.to_bytes(4) + b"r=%sx,s=%s,i=4096" % (nonce, SALT))
    with pytest.raises(AuthenticationError, match="may be an impostor"):
        proof.answer(messages.AUTH_SASL_FINAL.to_bytes(4) + signature)
    assert not proof.is_given


@pytest.mark.parametrize("demand", [messages.AUTH_OK, messages.AUTH_PASSWORD, messages.AUTH_MD5])
def test_login_fails_if_the_server_abandons_scram(demand: int) -> None:
    with pytest.raises(PlatformError, match="abandoned SCRAM"):
        begin_scram()[0].answer(demand.to_bytes(4))


@pytest.mark.parametrize(
    "challenge", [b"", b"r=other,s=SALT,i=4096", b"r=NONCEx,s=SALT,i=9999999", b"r=NONCEx,s=?,i=4096"]
)
def test_login_fails_if_the_challenge_is_malformed(challenge: bytes) -> None:
    proof, nonce = begin_scram()
    with pytest.raises(PlatformError, match="SCRAM"):
        proof.answer(
            messages.AUTH_SASL_CONTINUE.to_bytes(4) + challenge.replace(b"NONCE", nonce).replace(b"SALT", SALT)
        )


@pytest.mark.parametrize("demand", [messages.AUTH_PASSWORD, messages.AUTH_MD5])
@pytest.mark.parametrize("option", [{"channel_binding": "require"}, {"auth_methods": frozenset({"scram-sha-256"})}])
def test_password_is_not_sent_if_the_server_asks_for_a_weaker_method_than_the_url_requires(
    demand: int, option: dict
) -> None:
    policy = TlsPolicy(TlsMode.VERIFY_FULL, **option)
    proof = PasswordProof(Login("app", "made-up"), "db:5432", policy, None, in_clear=True)
    with pytest.raises(PlatformError, match=r"channel_binding|require_auth"):
        proof.answer(demand.to_bytes(4) + b"salt")
    assert not proof.is_given


def test_login_fails_if_the_server_asks_for_the_password_twice() -> None:
    proof = PasswordProof(Login("app", "made-up"), "db:5432", TlsPolicy(TlsMode.VERIFY_FULL), None, in_clear=True)
    proof.answer(messages.AUTH_MD5.to_bytes(4) + b"salt")
    with pytest.raises(PlatformError, match="a second time"):
        proof.answer(messages.AUTH_PASSWORD.to_bytes(4))


def test_password_that_is_not_utf_8_is_sent_and_hashed_with_its_exact_bytes() -> None:
    login = parse_login("postgres://app:a%b7@db/shop")
    assert messages.md5_verifier("app", login.password) == "md5" + hashlib.md5(b"a\xb7app").hexdigest()
    assert scram._prepare_password(login.password) == b"a\xb7"
