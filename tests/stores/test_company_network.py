"""Every store on a server gets out through a company's proxy, and trusts the company's own authorities."""

import contextlib
import os
import socket
import ssl
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import StoreError
from harness.servers.proxy import Proxy
from harness.servers.web_server import Authority, WebServer

pytestmark = pytest.mark.external


class Company(NamedTuple):
    proxy: Proxy
    server: WebServer
    authority: Authority


@pytest.fixture
def company(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Company]:
    """A network whose only way out is a proxy.  It leads every name to one server, which refuses every request."""
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or "_CA" in name or name.startswith(("SSL_CERT", "AWS_", "BAO_", "VAULT_")):
            monkeypatch.delenv(name)
    authority = Authority(tmp_path)

    def certify(connection: ssl.SSLSocket, name: str, _: ssl.SSLContext) -> None:
        connection.context = authority.server(name)

    def refuse(connection: socket.socket) -> None:
        connection.sendall(b"HTTP/1.1 400 X\r\nContent-Length: 2\r\n\r\n{}")

    context = authority.server("other.example")
    context.sni_callback = certify
    server = WebServer(refuse, context)
    proxy = Proxy(server.port)
    monkeypatch.setenv("HTTPS_PROXY", f"http://127.0.0.1:{proxy.port}")
    yield Company(proxy, server, authority)
    proxy.stop()
    server.stop()


KEY = {"AWS_ACCESS_KEY_ID": "made-up", "AWS_SECRET_ACCESS_KEY": "made-up-too", "AWS_REGION": "eu-central-1"}
PRINCIPAL = {"AZURE_TENANT_ID": "made-up", "AZURE_CLIENT_ID": "made-up", "AZURE_CLIENT_SECRET": "made-up-too"}
CONJUR = {"ACCOUNT": "made-up", "AUTHN_LOGIN": "me", "AUTHN_API_KEY": "made-up-too"}

STORES: dict[str, tuple[str, str, Mapping[str, str], str]] = {
    "aws": ("aws", "secretsmanager.eu-central-1.amazonaws.com:443", KEY, "AWS_CA_BUNDLE"),
    "ssm": ("ssm", "ssm.eu-central-1.amazonaws.com:443", KEY, "REQUESTS_CA_BUNDLE"),
    "gcp": (
        "gcp://made-up",
        "secretmanager.googleapis.com:443",
        {"CLOUDSDK_AUTH_ACCESS_TOKEN": "made-up"},
        "CLOUDSDK_CORE_CUSTOM_CA_CERTS_FILE",
    ),
    "azure": ("azure://shop", "login.microsoftonline.com:443", PRINCIPAL, "REQUESTS_CA_BUNDLE"),
    "infisical": ("infisical://made-up", "app.infisical.com:443", {"INFISICAL_TOKEN": "made-up"}, "SSL_CERT_FILE"),
    "doppler": ("doppler", "api.doppler.com:443", {"DOPPLER_TOKEN": "dp.st.made-up"}, "SSL_CERT_FILE"),
    "onepassword": (
        "onepassword",
        "connect.example:443",
        {"OP_CONNECT_HOST": "https://connect.example", "OP_CONNECT_TOKEN": "made-up"},
        "SSL_CERT_FILE",
    ),
    "conjur": (
        "conjur",
        "conjur.example:443",
        {"CONJUR_APPLIANCE_URL": "https://conjur.example", **{f"CONJUR_{name}": text for name, text in CONJUR.items()}},
        "CONJUR_CERT_FILE",
    ),
    "openbao": ("openbao://bao.example", "bao.example:8200", {"BAO_TOKEN": "made-up"}, "VAULT_CACERT"),
}


@pytest.mark.parametrize("name", STORES)
def test_a_store_connects_through_the_company_network(
    company: Company, name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    store, place, environment, variable = STORES[name]
    for key, text in environment.items():
        monkeypatch.setenv(key, text)
    monkeypatch.setenv(variable, str(company.authority.file))
    with Secrets(store, interactive=False, timeout=20) as secrets, contextlib.suppress(StoreError):
        secrets.get("com.example.network", "token")
    assert company.proxy.asked[0] == place
    assert company.server.requests, "the certificate is trusted"
    assert b"\r\nUser-Agent: factorywager/" in company.server.requests[0]


@pytest.mark.parametrize(
    ("name", "variable", "path"),
    [
        ("gcp", "CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER", "v1/projects/"),
        ("azure", "AZURE_KEYVAULT_URL", "secrets"),
        ("infisical", "INFISICAL_DOMAIN", "api/v"),
        ("doppler", "DOPPLER_API_HOST", "v3/"),
        ("onepassword", "OP_CONNECT_HOST", "v1/"),
        ("conjur", "CONJUR_APPLIANCE_URL", "authn/"),
        ("openbao", "VAULT_ADDR", "v1/"),
    ],
)
def test_requests_keep_the_path_prefix_of_the_configured_server_url(
    company: Company, name: str, variable: str, path: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    store, _, environment, ca_variable = STORES[name]
    settings = {**environment, variable: "https://gateway.example/a%20b/c/", ca_variable: str(company.authority.file)}
    for key, text in settings.items():
        monkeypatch.setenv(key, text)
    store = store if name in ("gcp", "infisical") else name
    with Secrets(store, interactive=False, timeout=20) as secrets, contextlib.suppress(StoreError):
        secrets.get("com.example.network", "token")
    assert company.proxy.asked[0] == "gateway.example:443"
    assert company.server.requests[0].decode().split(" ")[1].startswith(f"/a%20b/c/{path}")
