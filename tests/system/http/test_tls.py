"""`HttpRequest` over TLS and through a proxy, with a test CA."""

import socket
import threading
from pathlib import Path

import pytest

from factorywager.errors import ArgumentValueError, PlatformError, UnavailableError
from factorywager.flow import blocking
from factorywager.system.http import HttpClient
from harness.servers.web_server import Authority
from harness.web_request import AMPLE, OK, SECRET, flow, get, refused, says

pytestmark = pytest.mark.external


def test_request_succeeds_with_a_custom_ca(serve, drive, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    server = serve(says(OK), authority.server())
    client = HttpClient(ca_certs=str(authority.file))
    assert drive(get(client, server.url)).status == 200
    client.close()


@pytest.mark.parametrize("way", ["unknown authority", "another host", "expired"])
def test_untrusted_certificate_is_rejected_before_sending(serve, drive, tmp_path: Path, way: str) -> None:
    authority = Authority(tmp_path)
    host, days = ("example.com", 1) if way == "another host" else ("127.0.0.1", -1 if way == "expired" else 1)
    server = serve(says(OK), authority.server(host, days=days))
    known = Authority(tmp_path, "another") if way == "unknown authority" else authority
    error = refused(PlatformError, drive, get(HttpClient(ca_certs=str(known.file)), server.url))
    assert error.message.startswith(f"the certificate of 127.0.0.1:{server.port} is not trusted: ")
    assert server.requests == []


def test_the_expected_server_name_can_be_overridden(serve, drive, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    server = serve(says(OK), authority.server("bao.example"))
    client = HttpClient(ca_certs=str(authority.file), server_hostname="bao.example")
    assert drive(get(client, server.url)).status == 200
    client.close()


def test_private_ca_is_not_trusted_by_default(serve, client: HttpClient, drive, tmp_path: Path) -> None:
    refused(PlatformError, drive, get(client, serve(says(OK), Authority(tmp_path).server()).url))


def test_client_certificate_is_sent_for_mutual_tls(serve, drive, tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    server = serve(says(OK), authority.server(clients=True))
    without = HttpClient(ca_certs=str(authority.file))
    with pytest.raises((PlatformError, UnavailableError)):
        drive(get(without, server.url))
    client = HttpClient(ca_certs=str(authority.file), certificate=authority.issue("client"))
    assert drive(get(client, server.url)).status == 200
    client.close()


def test_a_missing_or_invalid_ca_file_is_rejected(client: HttpClient, tmp_path: Path) -> None:
    for file in (tmp_path / "absent.pem", Path(__file__)):
        with pytest.raises(ArgumentValueError):
            blocking.run(flow(get(HttpClient(ca_certs=str(file)), "https://127.0.0.1:1")))


def test_https_request_to_a_plain_http_server_fails(client: HttpClient, drive) -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=lambda: listener.accept()[0].sendall(OK), daemon=True)
        thread.start()
        refused(PlatformError, drive, get(client, f"https://127.0.0.1:{listener.getsockname()[1]}"))
        thread.join(AMPLE)


def test_proxy_tunnels_tls_without_seeing_the_request(serve, drive, tmp_path: Path) -> None:
    """The proxy learns the host, and nothing of the request."""
    authority = Authority(tmp_path)
    server = serve(says(OK), authority.server())

    def connect(connection: socket.socket) -> None:
        with socket.create_connection(("127.0.0.1", server.port)) as onwards:
            connection.sendall(b"HTTP/1.1 200 Connection established\r\n\r\n")
            back = threading.Thread(target=_pump, args=(onwards, connection), daemon=True)
            back.start()
            _pump(connection, onwards)

    proxy = serve(connect)
    client = HttpClient(ca_certs=str(authority.file), proxy=("127.0.0.1", proxy.port))
    assert drive(get(client, server.url)).status == 200
    client.close()
    (request,) = proxy.requests
    assert request.startswith(b"CONNECT 127.0.0.1:")
    assert SECRET.encode() not in request


def _pump(source: socket.socket, target: socket.socket) -> None:
    try:
        while data := source.recv(65536):
            target.sendall(data)
    except OSError:
        pass
