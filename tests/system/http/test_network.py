"""Servers that are reached through a proxy, and the certificate authorities of a company."""

import os
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError, PlatformError, UnavailableError
from factorywager.flow import Deadline, blocking
from factorywager.system.http import HttpClient
from factorywager.system.http_network import find_proxy
from factorywager.system.sockets import Socket, dial
from harness.servers.proxy import Proxy
from harness.servers.web_server import Authority, WebServer
from harness.web_request import OK, flow, get, says

HOST = "secrets.example"


@pytest.fixture(autouse=True)
def _no_network(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.endswith("_CA_BUNDLE") or name.startswith("SSL_CERT"):
            monkeypatch.delenv(name)


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path)


@pytest.fixture
def proxy(authority: Authority) -> Iterator[Proxy]:
    """Leads every name to one server, which has its certificate."""
    server = WebServer(says(OK), authority.server(HOST))
    proxy = Proxy(server.port)
    yield proxy
    proxy.stop()
    server.stop()


def _read(client: HttpClient, url: str) -> bytes:
    try:
        return bytes(blocking.run(flow(get(client, url))).body)
    finally:
        client.close()


def test_https_proxy_variable_sets_the_proxy_and_its_credentials(
    proxy: Proxy, authority: Authority, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HTTPS_PROXY", f"http://me:p%40ss@127.0.0.1:{proxy.port}")
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    assert _read(HttpClient(), f"https://{HOST}/") == b"hello"
    assert (proxy.asked, proxy.accounts) == ([f"{HOST}:443"], ["me:p@ss"])


@pytest.mark.parametrize("variable", ["REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "SSL_CERT_FILE"])
def test_ca_bundle_variables_add_trusted_cas(
    proxy: Proxy, authority: Authority, monkeypatch: pytest.MonkeyPatch, variable: str
) -> None:
    monkeypatch.setenv("https_proxy", f"127.0.0.1:{proxy.port}")
    with pytest.raises(PlatformError, match="not trusted") as caught:
        _read(HttpClient(), f"https://{HOST}/")
    assert "SSL_CERT_FILE" in caught.value.hint
    monkeypatch.setenv(variable, str(authority.file))
    assert _read(HttpClient(), f"https://{HOST}/") == b"hello"


def test_ca_certs_accepts_a_directory_or_pem_text(proxy: Proxy, authority: Authority, tmp_path: Path) -> None:
    directory = tmp_path / "authorities"
    directory.mkdir()
    (directory / "company.pem").write_bytes(authority.file.read_bytes())
    (directory / "README").write_text("made up")
    for authorities in (str(directory), authority.file.read_text()):
        client = HttpClient(ca_certs=authorities, proxy=("127.0.0.1", proxy.port))
        assert _read(client, f"https://{HOST}/") == b"hello"


@pytest.mark.parametrize(("status", "says"), [(407, "requires credentials"), (403, "NO_PROXY")])
def test_proxy_rejection_error_has_the_address_but_not_the_password(
    proxy: Proxy, monkeypatch: pytest.MonkeyPatch, status: int, says: str
) -> None:
    proxy.status = status
    monkeypatch.setenv("HTTPS_PROXY", f"http://me:secret-of-mine@127.0.0.1:{proxy.port}")
    with pytest.raises(PlatformError, match=f"127.0.0.1:{proxy.port}.* {status}") as caught:
        _read(HttpClient(), f"https://{HOST}/")
    assert says in caught.value.hint
    assert "secret-of-mine" not in repr(caught.value)


@pytest.mark.parametrize(
    ("exceptions", "spared"),
    [
        ("", False),
        ("*", True),
        ("example", True),
        (".example, other", True),
        ("*.example", True),
        ("crets.example", False),
        ("secrets.example:443", True),
        ("secrets.example:444", False),
        ("10.0.0.0/8", False),
    ],
)
def test_no_proxy_exempts_matching_hosts(monkeypatch: pytest.MonkeyPatch, exceptions: str, spared: bool) -> None:
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy:3128")
    monkeypatch.setenv("NO_PROXY", exceptions)
    assert (find_proxy("Secrets.example", 443, use_system_proxy=True) is None) is spared


def test_no_proxy_accepts_addresses_and_networks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy:3128")
    monkeypatch.setenv("NO_PROXY", "10.0.0.0/8,192.0.2.7,[2001:db8::1]:443")
    spared = ["10.1.2.3", "192.0.2.7", "2001:db8::1"]
    assert [find_proxy(host, 443, use_system_proxy=True) for host in spared] == [None] * 3
    assert find_proxy("192.0.2.8", 443, use_system_proxy=True) is not None


def test_loopback_bypasses_the_proxy_unless_use_system_proxy_is_set(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HTTPS_PROXY", "http://proxy:3128")
    for host in ("localhost", "127.0.0.1", "::1"):
        assert find_proxy(host, 443, use_system_proxy=False) is None
        assert find_proxy(host, 443, use_system_proxy=True) is not None


@pytest.mark.parametrize("url", ["socks5://127.0.0.1:1080", "https://proxy:3128"])
def test_socks_and_https_proxy_urls_are_not_supported(monkeypatch: pytest.MonkeyPatch, url: str) -> None:
    monkeypatch.setenv("HTTPS_PROXY", url)
    with pytest.raises(ArgumentValueError, match="HTTPS_PROXY"):
        find_proxy(HOST, 443, use_system_proxy=True)
    monkeypatch.delenv("HTTPS_PROXY")
    monkeypatch.setenv("ALL_PROXY", url)
    assert find_proxy(HOST, 443, use_system_proxy=True) is None


def test_connection_error_without_a_proxy_suggests_https_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise ConnectionRefusedError(111, "Connection refused")

    monkeypatch.setattr("factorywager.system.http_connection.dial", refuse)
    with pytest.raises(UnavailableError) as caught:
        _read(HttpClient(), f"https://{HOST}/")
    assert "HTTPS_PROXY" in caught.value.hint


def test_dial_splits_its_timeout_so_that_an_unresponsive_address_does_not_block_the_next(monkeypatch):
    addresses = [(socket.AF_INET, socket.SOCK_STREAM, 0, "", ("127.0.0.1", port)) for port in (1, 2)]
    timeouts = []

    def connect(sock, target):
        timeouts.append(sock.gettimeout())
        if target[1] == 1:
            raise TimeoutError

    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: addresses)
    monkeypatch.setattr(Socket, "connect", connect)
    dial("localhost", 1, Deadline(10_000)).close()
    assert timeouts[0] <= 5_000 < timeouts[1]
