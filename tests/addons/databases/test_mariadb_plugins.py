"""The authentication plugins of MariaDB and MySQL, tested against their servers' password hashes and a MySQL mock."""

import socket
import ssl
import sys
import threading
from hashlib import sha256
from pathlib import Path

import pytest

from factorywager.addons.databases.mariadb_plugins import PLUGINS
from factorywager.addons.databases.mariadb_session import MariaDbSession
from factorywager.detection.login import Login
from factorywager.errors import AuthenticationError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from harness.process import WAIT_TIMEOUT
from harness.servers.web_server import Authority

# As MariaDB 11.8.9 and MySQL 9.7.4 have made them.
KEPT = {
    "mysql_native_password": ("nat-old-pw", "*CF856B9AE9F56141616A176A24A324034AA25B32"),
    "ed25519": ("ed-old-pw", "AVWkMPuGMTb8DZaxQLCZjkOCxPq+ZndBMWNsEqIEg+8"),
    "parsec": ("pa-old-pw", "P0:78He5YpkbWAK6zxSTph02fDb:Fr8XXEbC9+yWrhQbW4VsiqGEsCCMsXiWtQPR1vGpMAU"),
    "caching_sha2_password": (
        "old-pw-one",
        '$A$00A$\x1b*LD"iKD\x1b`NU8\x17aV91\x13xN2tsvorXNpmBiNq72C6Yr1FQTIC4uU1jHUx2AXP6Hq6',
    ),
    "sha256_password": ("sha-pw", '$5$\x0f54vl<IC\x01So\x15,;"l?[V6$/307Mmv8dqbDbweA0c5MCFFhi7R8D4yPfKF5vY/taF7'),
}


@pytest.mark.external
@pytest.mark.parametrize("name", KEPT)
def test_plugin_verifies_a_password_against_the_servers_hash(name: str) -> None:
    password, kept = KEPT[name]
    assert PLUGINS[name].keeps(password, kept)
    assert not PLUGINS[name].keeps(f"{password}.", kept)
    assert not PLUGINS[name].keeps(password, "invalid")


@pytest.mark.external
@pytest.mark.parametrize("name", KEPT)
def test_new_password_hash_has_a_fresh_salt_and_the_same_cost(name: str) -> None:
    _, present = KEPT[name]
    plugin = PLUGINS[name]
    made = plugin.make("made-up", present)
    assert plugin.keeps("made-up", made)
    assert (len(made), made[: plugin.salt[0]]) == (len(present), present[: plugin.salt[0]])
    assert (made != plugin.make("made-up", present)) is bool(plugin.salt[1])
    assert plugin.keeps("made-up", plugin.make("made-up", ""))


def test_ed25519_without_pynacl_fails_and_suggests_the_mariadb_extra(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(sys.modules, "nacl", None)
    with pytest.raises(UnavailableError, match="requires the PyNaCl package") as raised:
        PLUGINS["ed25519"].make("made-up", "")
    assert "mariadb" in str(raised.value.hint)


class MySQL:
    """A double of MySQL for logins by `caching_sha2_password`, as its ``sha2_password.cc`` conducts it.

    Args:
        answer: to the right proof: 3 if the server has the password in its cache, 4 if the client must send it.
        context: for TLS; without it, the server offers none.

    Attributes:
        received: what the client sent last.
    """

    def __init__(self, password: str, answer: bytes, context: ssl.SSLContext | None = None, logins: int = 1) -> None:
        self.received = b""
        self._password = password
        self._answer = answer
        self._context = context
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self._thread = threading.Thread(target=lambda: [self._serve() for _ in range(logins)])
        self._thread.start()

    def stop(self) -> None:
        self._thread.join()
        self._listener.close()

    def _serve(self) -> None:
        connection, _ = self._listener.accept()
        abilities = 0x8201 | (0x800 if self._context else 0)
        head = b"\x0a9.7.4\0" + bytes(4) + b"A" * 8 + b"\0" + abilities.to_bytes(2, "little")
        connection.sendall(_packet(0, head + bytes(16) + b"A" * 12 + b"\0"))
        if self._context is not None:
            self._read(connection)
            try:
                connection = self._context.wrap_socket(connection, server_side=True)
            except OSError:  # the client has rejected the certificate
                return
        with connection:
            self._read(connection)
            challenge = b"made-up-challenge-20"
            connection.sendall(_packet(3, b"\xfecaching_sha2_password\0" + challenge + b"\0"))
            inner = sha256(self._password.encode()).digest()
            mask = sha256(sha256(inner).digest() + challenge).digest()
            if self._read(connection) != bytes(a ^ b for a, b in zip(inner, mask, strict=True)):
                connection.sendall(_packet(5, b"\xff\x15\x04#28000Access denied"))
                return
            connection.sendall(_packet(5, b"\1" + self._answer))
            if self._answer == b"\4" and not self._read(connection):
                return
            connection.sendall(_packet(7, bytes(7)))

    def _read(self, connection: socket.socket) -> bytes:
        size = int.from_bytes(connection.recv(4)[:3], "little")
        self.received = connection.recv(size) if size else b""
        return self.received


def _packet(number: int, body: bytes) -> bytes:
    return len(body).to_bytes(3, "little") + bytes([number]) + body


def log_in(server: MySQL, password: str = "made-up", mode: TlsMode = TlsMode.PREFER) -> None:
    try:
        with MariaDbSession("127.0.0.1", server.port, Login("app", password), TlsPolicy(mode), Deadline(WAIT_TIMEOUT)):
            pass
    finally:
        server.stop()


def test_a_password_that_mysql_has_in_its_cache_is_not_sent() -> None:
    server = MySQL("made-up", b"\3")
    log_in(server)
    assert b"made-up" not in server.received
    with pytest.raises(AuthenticationError, match="Access denied"):
        log_in(MySQL("another", b"\3"))


@pytest.mark.parametrize("mode", [TlsMode.PREFER, TlsMode.REQUIRE])
def test_mysql_gets_a_password_only_if_its_certificate_verifies(
    mode: TlsMode, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    authority = Authority(tmp_path)
    server = MySQL("made-up", b"\4", authority.server(), logins=2)
    with pytest.raises(PlatformError, match="is not trusted"):
        log_in(server, mode=mode)
    assert b"made-up" not in server.received
    monkeypatch.setenv("SSL_CERT_FILE", str(authority.file))
    server = MySQL("made-up", b"\4", authority.server(), logins=2)
    log_in(server, mode=mode)
    assert server.received == b"made-up\0"


def test_mysql_gets_no_password_without_tls() -> None:
    server = MySQL("made-up", b"\4")
    with pytest.raises(PlatformError, match="the connection has no TLS"):
        log_in(server)
    assert server.received == b""
