"""A Python without CA certificates, like python.org's for macOS. Only OpenSSL's compiled-in paths are a mock."""

import os
import ssl
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import pytest

from factorywager.system import system_cas
from factorywager.system.database_tls.context import create_tls_context
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.system.http_network import load_trusted_cas
from harness.servers.web_server import Authority

Connect = Callable[[str | None], ssl.SSLContext]


@pytest.fixture(autouse=True)
def system(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Authority:
    """The CA in the system's bundle. OpenSSL's own paths are ``cert.pem`` and ``certs`` in ``tmp_path``."""
    for name in ("SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE"):
        monkeypatch.delenv(name, raising=False)
    file, folder = str(tmp_path / "cert.pem"), str(tmp_path / "certs")

    def load_defaults(context: ssl.SSLContext) -> None:
        with suppress(OSError):
            context.load_verify_locations(os.environ.get("SSL_CERT_FILE", file))

    paths = ssl.get_default_verify_paths()._replace(openssl_cafile=file, openssl_capath=folder)
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: paths)
    monkeypatch.setattr(ssl.SSLContext, "set_default_verify_paths", load_defaults)
    authority = Authority(tmp_path, "system")
    monkeypatch.setattr(system_cas, "_BUNDLES", (str(tmp_path / "missing.pem"), str(authority.file)))
    return authority


@pytest.fixture(params=["http", "database"])
def connect(request: pytest.FixtureRequest) -> Connect:
    """Creates the context of a client from its CA option."""

    def create_context(ca: str | None) -> ssl.SSLContext:
        if request.param == "database":
            return create_tls_context(TlsPolicy(TlsMode.VERIFY_FULL, ca))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        load_trusted_cas(context, ca)
        return context

    return create_context


def _list_trusted(context: ssl.SSLContext) -> list[str]:
    return [certificate["subject"][0][0][1] for certificate in context.get_ca_certs()]


def test_system_ca_bundle_is_trusted_if_python_has_no_ca_certificates(connect: Connect) -> None:
    assert _list_trusted(connect(None)) == ["system"]


def test_explicit_ca_option_excludes_the_system_bundle(connect: Connect, tmp_path: Path) -> None:
    assert _list_trusted(connect(str(Authority(tmp_path, "company").file))) == ["company"]


@pytest.mark.parametrize(
    ("variable", "name", "trusted"),
    [("SSL_CERT_FILE", "company.pem", ["company"]), ("SSL_CERT_FILE", "missing", []), ("SSL_CERT_DIR", "missing", [])],
)
def test_ssl_cert_variables_exclude_the_system_bundle(
    variable: str, name: str, trusted: list[str], connect: Connect, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    Authority(tmp_path, "company")
    monkeypatch.setenv(variable, str(tmp_path / name))
    assert _list_trusted(connect(None)) == trusted


def test_system_bundle_is_not_added_if_python_has_a_ca_file(connect: Connect, tmp_path: Path) -> None:
    Authority(tmp_path, "cert")
    assert _list_trusted(connect(None)) == ["cert"]


def test_system_bundle_is_not_added_if_python_has_a_ca_directory(connect: Connect, tmp_path: Path) -> None:
    (tmp_path / "certs").mkdir()
    (tmp_path / "certs" / "0a1b2c3d.0").touch()
    assert _list_trusted(connect(None)) == []
