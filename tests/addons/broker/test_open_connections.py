"""Connections that are open when their rule is removed, or when the network goes away."""

import socket
import ssl
import subprocess
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, call

import pytest

from factorywager.addons.broker import routes
from factorywager.addons.broker.certificates import CertificateAuthority
from factorywager.addons.broker.hosts import HostPolicy
from factorywager.addons.databases.postgresql import messages
from harness.behaviours import line
from harness.parts import require
from harness.process import WAIT_TIMEOUT

from .conftest import OTHER
from .running import API, MARK, Running, ask, credential
from .upstream import Upstream

pytestmark = pytest.mark.external

Start = Callable[..., Running]

_IP_MINTTL = 21  # linux/in.h; at 255, a socket silently drops every packet from loopback


class Hosts(HostPolicy):
    """A list of allowed hosts that a test changes."""

    def __init__(self, *names: str) -> None:
        self.names = set(names)

    def allows(self, host: str, port: int) -> bool:
        return host in self.names


def _switch_to_echo(connection: ssl.SSLSocket) -> None:
    connection.sendall(b"HTTP/1.1 101 Switching\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
    while data := connection.recv(100):
        connection.sendall(data)


def _open_websocket(running: Running, path: str) -> ssl.SSLSocket:
    client = running.raw()
    head = f"GET {path} HTTP/1.1\r\nHost: {API}\r\nX-Key: {MARK}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n"
    client.sendall(head.encode())
    assert client.recv(1000).startswith(b"HTTP/1.1 101")
    return client


def test_websocket_closes_if_its_rule_is_removed_but_not_if_its_value_is(started: Start, upstream: Upstream) -> None:
    upstream.scripts = dict.fromkeys(("/kept", "/removed"), _switch_to_echo)
    running = started(credential(f"{API}/kept", f"{API}/removed"))
    with _open_websocket(running, "/kept") as kept, _open_websocket(running, "/removed") as removed:
        running.known.credentials = [credential(f"{API}/kept", value=None)]
        assert removed.recv(1) == b""
        kept.sendall(b"ping")
        assert kept.recv(4) == b"ping"


def test_tunnel_closes_if_its_host_is_no_longer_allowed(started: Start) -> None:
    hosts = Hosts(API, OTHER)
    running = started(policy=hosts)
    with closing(running.client(API)) as kept, closing(running.client(OTHER)) as removed:
        kept.connect()
        # With the end of the handshake still unread, closing the tunnel would reset the connection.
        assert ask(removed, "GET", "/").status == 200
        hosts.names.remove(OTHER)
        assert removed.sock.recv(1) == b""
        assert ask(kept, "GET", "/").status == 200


def test_a_host_that_only_a_removed_rule_allowed_is_blocked(started: Start) -> None:
    running = started(credential(API), policy=Hosts())
    with closing(running.client()) as client:
        assert ask(client, "GET", "/").status == 200
        running.known.credentials = [credential()]
        assert b"is not an allowed host" in ask(client, "GET", "/").body


@pytest.fixture
def database() -> Iterator[socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(WAIT_TIMEOUT)
        yield listener


@pytest.mark.parametrize(
    ("url", "login", "welcome"),
    [
        ("redis://:made-up@db.test:99", f"*2\r\n$4\r\nAUTH\r\n${len(MARK)}\r\n{MARK}\r\n".encode(), b"+OK\r\n"),
        (
            "postgres://app:made-up@db.test:99/shop?sslmode=disable",
            messages.add_length(b"\0\3\0\0user\0app\0\0") + messages.message(b"p", f"{MARK}\0".encode()),
            messages.auth_request(0) + messages.message(messages.READY, b"I"),
        ),
    ],
    ids=["redis", "postgresql"],
)
def test_database_session_closes_if_its_rule_is_removed(
    started: Start, database: socket.socket, url: str, login: bytes, welcome: bytes
) -> None:
    running = started(credential("db.test:99", value=url), places={("db.test", 99): database.getsockname()[1]})
    with socket.create_connection(("127.0.0.1", running.port), 20) as client, client.makefile("rb") as replies:
        client.sendall(login)
        with database.accept()[0] as server:
            server.sendall(welcome)
            running.known.credentials = [credential(value=url)]
            assert replies.read().endswith(welcome)


@pytest.mark.linux("IP_MINTTL")
@pytest.mark.parametrize("host", [API, pytest.param(OTHER, marks=pytest.mark.long)], ids=["rule", "tunnel"])
def test_curl_fails_when_the_server_goes_silent(
    running: Running,
    upstream: Upstream,
    authority: CertificateAuthority,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    host: str,
) -> None:
    def stream(connection: ssl.SSLSocket) -> None:
        servers.append(connection)
        connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\none\n\r\n")
        with suppress(OSError):
            connection.recv(1)

    servers: list[ssl.SSLSocket] = []
    upstream.scripts["/stream"] = stream
    monkeypatch.setattr(routes, "_KEEPALIVE_OPTIONS", dict.fromkeys(routes._KEEPALIVE_OPTIONS, 1))
    (tmp_path / "ca.pem").write_text(authority.pem + running.broker.authority)
    proxy = f"http://fw:{running.broker.password}@127.0.0.1:{running.port}"
    argv = [*require("curl"), "-qsN", "-m50", "--cacert", "ca.pem", "--proxy", proxy, f"https://{host}/stream"]
    with subprocess.Popen(argv, env={}, cwd=tmp_path, stdout=subprocess.PIPE) as curl:
        assert line(curl) == b"one\n"
        servers[0].setsockopt(socket.IPPROTO_IP, _IP_MINTTL, 255)
        assert curl.wait(WAIT_TIMEOUT) in (18, 56)  # a partial or failed transfer; 28 would be its own time limit


@pytest.mark.parametrize("idle", ["TCP_KEEPIDLE", "TCP_KEEPALIVE"], ids=["Linux and Windows", "macOS"])
def test_keepalive_uses_the_platforms_socket_options(monkeypatch: pytest.MonkeyPatch, idle: str) -> None:
    names = ("SOL_SOCKET", "SO_KEEPALIVE", "IPPROTO_TCP", idle, "TCP_KEEPINTVL", "TCP_KEEPCNT")
    monkeypatch.setattr(routes, "socket", SimpleNamespace(**{name: name for name in names}))
    connection = Mock(**{"setsockopt.side_effect": OSError})  # an option that fails does not stop the others
    routes._enable_keepalive(connection)
    assert connection.setsockopt.call_args_list == [
        call("SOL_SOCKET", "SO_KEEPALIVE", 1),
        call("IPPROTO_TCP", idle, 30),
        call("IPPROTO_TCP", "TCP_KEEPINTVL", 30),
        call("IPPROTO_TCP", "TCP_KEEPCNT", 9),
    ]
