"""Logins for a token: as a role, as a user, or with a token of another issuer; it is renewed, or got anew."""

import base64
import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils

from factorywager.blocking import Secrets
from factorywager.errors import AuthenticationError
from factorywager.stores.openbao import access, identity
from factorywager.stores.openbao.store import OpenBaoStore
from harness.servers.openbao import Api, Development
from harness.servers.web_server import WebServer

pytestmark = pytest.mark.external

SERVICE = "com.example.login"
PASSWORD = "made-up-password"


def _role(server: Development) -> dict[str, str]:
    server.api("POST", "auth/approle/role/app", {"token_policies": ["all"], "token_ttl": "1h"})
    role = server.api("GET", "auth/approle/role/app/role-id")[1]["data"]["role_id"]
    once = {"num_uses": 1}
    return {
        "ROLE_ID": role,
        "SECRET_ID": server.api("POST", "auth/approle/role/app/secret-id", once)[1]["data"]["secret_id"],
    }


def _user(server: Development) -> dict[str, str]:
    server.api("POST", "auth/userpass/users/me", {"password": PASSWORD, "token_policies": ["all"]})
    return {"USERNAME": "me", "PASSWORD": PASSWORD}


def _jwt(server: Development) -> dict[str, str]:
    """A token as a CI system gives it to its jobs."""
    key = ec.generate_private_key(ec.SECP256R1())
    form = serialization.PublicFormat.SubjectPublicKeyInfo
    public = key.public_key().public_bytes(serialization.Encoding.PEM, form).decode()
    server.api("POST", "auth/ci/config", {"jwt_validation_pubkeys": [public]})
    role = {"role_type": "jwt", "user_claim": "sub", "bound_audiences": ["bao"], "token_policies": ["all"]}
    assert server.api("POST", "auth/ci/role/deploy", role)[0] in (200, 204)
    claims = {"sub": "job", "aud": "bao", "iat": int(time.time()) - 60, "exp": int(time.time()) + 3600}
    signed = ".".join(_coded(json.dumps(part).encode()) for part in ({"alg": "ES256", "typ": "JWT"}, claims))
    r, s = utils.decode_dss_signature(key.sign(signed.encode(), ec.ECDSA(hashes.SHA256())))
    signature = _coded(r.to_bytes(32, "big") + s.to_bytes(32, "big"))
    return {"AUTH_PATH": "ci", "AUTH_ROLE": "deploy", "ID_TOKEN": f"{signed}.{signature}"}


def _coded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def _certificate(server: Development) -> dict[str, str]:
    certificate, key = server.authority.issue("app.example")
    known = {"certificate": server.authority.file.read_text(), "allowed_names": ["app.example"]}
    server.api("POST", "auth/cert/certs/app", {**known, "token_policies": ["all"]})
    files = {"CLIENT_CERT": certificate, "CLIENT_KEY": key, "CACERT": str(server.authority.file)}
    return {"AUTH_METHOD": "cert", "ADDR": server.secure_address, **files}


def _wrapped_token(server: Development) -> dict[str, str]:
    return {"WRAPPING_TOKEN": server.api.wrapped("auth/token/create", {"policies": ["all"]})}


def _wrapped_secret(server: Development) -> dict[str, str]:
    role = _role(server)["ROLE_ID"]
    return {"ROLE_ID": role, "WRAPPING_TOKEN": server.api.wrapped("auth/approle/role/app/secret-id", {"num_uses": 1})}


WAYS: dict[str, Callable[[Development], dict[str, str]]] = {
    "role": _role,
    "user": _user,
    "jwt": _jwt,
    "certificate": _certificate,
    "wrapped token": _wrapped_token,
    "wrapped secret": _wrapped_secret,
}


@pytest.fixture
def log_in(server: Development, store: OpenBaoStore, monkeypatch: pytest.MonkeyPatch) -> Callable[..., Secrets]:
    """A store that has to log in."""
    server.api(
        "PUT", "sys/policies/acl/all", {"policy": 'path "secret/*" {capabilities = ["read", "create", "update"]}'}
    )
    for path, kind in (
        ("approle", "approle"),
        ("userpass", "userpass"),
        ("ci", "jwt"),
        ("cert", "cert"),
        ("kubernetes", "kubernetes"),
    ):
        server.api("POST", f"sys/auth/{path}", {"type": kind})
    monkeypatch.delenv("BAO_TOKEN")

    def start(way: str, **other: str) -> Secrets:
        for name, value in {**(WAYS[way](server) if way else {}), **other}.items():
            monkeypatch.setenv(f"BAO_{name}", value)
        return Secrets(store, timeout=30, interactive=False)

    return start


@pytest.mark.parametrize("way", WAYS)
def test_every_auth_method_logs_in_for_concurrent_writes(log_in: Callable[..., Secrets], way: str) -> None:
    secrets = log_in(way)
    with ThreadPoolExecutor(8) as pool:  # and one login, because the role's secret may be used once
        list(pool.map(lambda name: secrets.set(SERVICE, name, "one"), "abcdefgh"))
    assert secrets.get_many(SERVICE, list("abcdefgh")) == dict.fromkeys("abcdefgh", "one")


@pytest.mark.parametrize(
    ("way", "wrong"),
    [
        ("role", "SECRET_ID"),
        ("user", "PASSWORD"),
        ("jwt", "AUTH_ROLE"),
        ("jwt", "AUTH_PATH"),
        ("certificate", "AUTH_ROLE"),
    ],
)
def test_wrong_credentials_raise_authentication_error(log_in: Callable[..., Secrets], way: str, wrong: str) -> None:
    with pytest.raises(AuthenticationError, match="rejected your credentials") as caught:
        log_in(way, **{wrong: "made-up-too"}).get(SERVICE, "token")
    assert "made-up" not in f"{caught.value} {caught.value.hint}"


def test_kubernetes_auth_logs_in_with_the_pods_service_account_token(
    log_in: Callable[..., Secrets], server: Development, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """The server asks the cluster whose token it is. The cluster is a mock."""
    account = {"namespace": "shop", "serviceaccount": {"name": "app", "uid": "1"}}
    claims = {"iat": 1, "nbf": 1, "exp": int(time.time()) + 3600, "kubernetes.io": account}
    token = ".".join(_coded(part) for part in (b'{"alg": "RS256"}', json.dumps(claims).encode(), b"-"))
    user = {"username": "system:serviceaccount:shop:app", "uid": "1", "groups": ["system:serviceaccounts"]}
    review = json.dumps({"kind": "TokenReview", "status": {"authenticated": True, "user": user}}).encode()
    head = b"HTTP/1.1 201 Created\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n" % len(review)
    cluster = WebServer(lambda connection: connection.sendall(head + review))
    try:
        config = {"kubernetes_host": cluster.url, "kubernetes_ca_cert": server.authority.file.read_text()}
        server.api("POST", "auth/kubernetes/config", {**config, "disable_local_ca_jwt": True})
        bound = {"bound_service_account_names": ["app"], "bound_service_account_namespaces": ["shop"]}
        server.api("POST", "auth/kubernetes/role/app", {**bound, "token_policies": ["all"]})
        monkeypatch.setenv("BAO_AUTH_METHOD", "kubernetes")
        monkeypatch.setenv("BAO_AUTH_ROLE", "app")
        monkeypatch.setattr(access, "_POD_TOKEN_PATH", str(tmp_path / "token"))
        with pytest.raises(AuthenticationError, match="no Kubernetes service account token"):
            log_in("").get(SERVICE, "token")
        (tmp_path / "token").write_text(token)
        secrets = log_in("")
        secrets.set(SERVICE, "token", "one")
        assert secrets.get(SERVICE, "token") == "one"
        assert token.encode() in cluster.requests[0]
    finally:
        cluster.stop()


@pytest.mark.long
def test_used_or_invalid_wrapping_token_is_rejected(log_in: Callable[..., Secrets], server: Development) -> None:
    """A thief may have wrapped a different secret in its place."""
    wrapped = server.api.wrapped("auth/token/create", {"policies": ["all"]})
    assert Api(server.port, wrapped)("POST", "sys/wrapping/unwrap")[0] == 200
    with pytest.raises(AuthenticationError, match="already been used"):
        log_in("", WRAPPING_TOKEN=wrapped).get(SERVICE, "token")
    other = server.api.wrapped("sys/wrapping/wrap", {"token": "made-up"})
    with pytest.raises(AuthenticationError, match="contains neither a token nor"):
        log_in("", WRAPPING_TOKEN=other).get(SERVICE, "token")


@pytest.mark.long
def test_login_token_is_renewed_when_due_and_replaced_by_a_new_login_when_revoked(
    log_in: Callable[..., Secrets], server: Development, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(identity, "_RENEW_FRACTION", 0)  # due at once
    secrets = log_in("user")
    secrets.set(SERVICE, "token", "one")

    def tokens() -> list[dict[str, object]]:
        accessors = server.api("GET", "auth/token/accessors?list=true")[1]["data"]["keys"]
        found = [server.api("POST", "auth/token/lookup-accessor", {"accessor": each})[1]["data"] for each in accessors]
        return [each for each in found if each["path"] == "auth/userpass/login/me"]

    secrets.get(SERVICE, "token")
    assert [each for each in tokens() if each.get("last_renewal")]
    for each in tokens():
        server.api("POST", "auth/token/revoke-accessor", {"accessor": each["accessor"]})
    assert secrets.get(SERVICE, "token") == "one"
    assert len(tokens()) == 1
