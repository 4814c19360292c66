"""The broker sends the password itself only to a server whose certificate verifies.

The client is the real node-postgres.  The server is a mock that always asks for the plaintext password.
"""

import socket
import socketserver
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

from factorywager.addons.broker.databases.database_url import rewrite_database_url
from harness.pages.client_table import SDKS
from harness.parts import require
from harness.servers.web_server import Authority

from ..running import MARK, Running, credential

PASSWORD = "made-up-4711"
CLIENT = """
const client = new (require('pg').Client)({connectionString: process.env.DATABASE_URL})
client.connect().then(() => 'connected', error => error.message).then(text => { console.log(text); process.exit() })
"""


@contextmanager
def serve(log_in: Callable[[socket.socket], bytes]) -> Iterator[tuple[int, list[bytes]]]:
    """Yield a server's port, and the logins that it has received; the list is complete after the block."""
    received: list[bytes] = []

    def handle(connection: socket.socket, *_: object) -> None:
        connection.settimeout(60)
        with suppress(OSError):
            received.append(log_in(connection))

    with socketserver.TCPServer(("127.0.0.1", 0), handle) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield server.server_address[1], received
        finally:
            server.shutdown()


def mock_postgresql(context: ssl.SSLContext) -> Callable[[socket.socket], bytes]:
    def log_in(plain: socket.socket) -> bytes:
        plain.recv(8)
        plain.sendall(b"S")
        with context.wrap_socket(plain, server_side=True) as connection:
            connection.recv(1000)
            connection.sendall(b"R\0\0\0\x08\0\0\0\x03")
            if login := connection.recv(1000):
                connection.sendall(b"R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I")
            return login

    return log_in


def connect_with_node(url: str, system_ca: Path) -> str:
    environment = {"DATABASE_URL": url, "NODE_EXTRA_CA_CERTS": str(system_ca)}
    argv = [*require("node"), "-e", CLIENT]
    done = subprocess.run(argv, env=environment, cwd=SDKS.parent, capture_output=True, text=True, timeout=60)
    return done.stdout.strip() or done.stderr


def route_through_broker(started: Callable[..., Running], url: str, port: int) -> tuple[Running, str]:
    running = started(credential(f"localhost:{port}", value=url), places={("localhost", port): port})
    return running, str(rewrite_database_url(url.encode(), MARK, f"http://127.0.0.1:{running.port}", {}))


@pytest.mark.long
@pytest.mark.parametrize(
    ("issuer", "host", "options", "is_trusted"),
    [
        pytest.param("private", "localhost", "sslmode=require", False, marks=pytest.mark.smoke),
        ("private", "localhost", "sslmode=prefer", False),
        ("system", "localhost", "sslmode=require", True),
        ("system", "other.test", "sslmode=require", False),
        ("system", "localhost", "sslmode=require&sslrootcert={ca}", False),
        ("private", "localhost", "sslmode=require&sslrootcert={ca}", True),
        ("private", "other.test", "sslmode=require&sslrootcert={ca}", False),
        ("private", "localhost", "sslmode=require&sslmode=verify-full&sslrootcert={ca}", True),  # as advised
    ],
)
def test_postgresql_gets_the_password_only_if_node_postgres_would_send_it(
    issuer: str,
    host: str,
    options: str,
    is_trusted: bool,
    started: Callable[..., Running],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    authorities = {name: Authority(tmp_path, name) for name in ("system", "private")}
    system = authorities["system"].file
    monkeypatch.setenv("SSL_CERT_FILE", str(system))
    for is_brokered in (False, True):
        with serve(mock_postgresql(authorities[issuer].server(host))) as (port, received):
            url = f"postgresql://app:{PASSWORD}@localhost:{port}/shop?{options.format(ca=authorities['private'].file)}"
            output = connect_with_node(route_through_broker(started, url, port)[1] if is_brokered else url, system)
        assert (output == "connected") == is_trusted, output
        assert (PASSWORD.encode() in b"".join(received)) == is_trusted, output
    assert is_trusted or "add sslmode=verify-full&sslrootcert=FILE to the URL" in output


@pytest.mark.parametrize(("mode", "error"), [("require", b"TLS"), ("prefer", b"without completing authentication")])
def test_broker_returns_an_error_if_the_postgresql_server_skips_tls_or_authentication(
    mode: str, error: bytes, started: Callable[..., Running]
) -> None:
    def skip_both(connection: socket.socket) -> bytes:
        for answer in (b"N", b"Z\0\0\0\x05I"):
            connection.recv(1000)
            connection.sendall(answer)
        return b""

    with serve(skip_both) as (port, _):
        running, _ = route_through_broker(started, f"postgres://app:{PASSWORD}@localhost:{port}/?sslmode={mode}", port)
        with socket.create_connection(("127.0.0.1", running.port), 60) as client, client.makefile("rb") as answers:
            client.sendall(b"\0\0\0\x12\0\3\0\0user\0app\0\0p" + (len(MARK) + 4).to_bytes(4) + MARK.encode())
            assert error in answers.read()


@pytest.mark.parametrize(
    ("options", "is_trusted"),
    [
        ("ssl_cert_reqs=none", False),
        ("ssl_cert_reqs=none&ssl_ca_certs={ca}", False),
        ("ssl_cert_reqs=none&ssl_ca_certs={ca}&ssl_check_hostname=false", True),  # as advised
    ],
)
def test_redis_gets_the_password_only_if_its_certificate_verifies(
    options: str, is_trusted: bool, started: Callable[..., Running], tmp_path: Path
) -> None:
    authority = Authority(tmp_path)
    context = authority.server("other.test")

    def log_in(plain: socket.socket) -> bytes:
        with context.wrap_socket(plain, server_side=True) as connection:
            login = connection.recv(1000)
            connection.sendall(b"+OK\r\n")
            return login

    with serve(log_in) as (port, received):
        url = f"rediss://default:{PASSWORD}@localhost:{port}/0?{options.format(ca=authority.file)}"
        running, _ = route_through_broker(started, url, port)
        with socket.create_connection(("127.0.0.1", running.port), 60) as client:
            client.sendall(f"*2\r\n$4\r\nAUTH\r\n${len(MARK)}\r\n{MARK}\r\n".encode())
            answer = client.recv(1000)
    assert (PASSWORD.encode() in b"".join(received)) is is_trusted
    assert (b"+OK" if is_trusted else b"add ssl_ca_certs=FILE to the URL") in answer
