"""Passwords of a real RabbitMQ server are rotated.  It takes ten seconds to start, so all tests are long."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import signal
import struct
import subprocess
import tempfile
from base64 import b64encode
from collections.abc import Iterator, Sequence
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, rotations, store, stored
from factorywager.addons.databases.amqp_session import AmqpSession, _encode_frame
from factorywager.addons.rotation.record import RotationState
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login, parse_login
from factorywager.errors import AuthenticationError, ConflictError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.testing import DriverConformance
from harness.parts import require
from harness.process import WAIT_TIMEOUT, Process, eventually
from harness.servers.ports import free_ports

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("rabbitmq")]

ADMIN = Login("guest", "guest")


class Server:
    """RabbitMQ with three users.

    Args:
        remembers: milliseconds for which it does not ask for a login again.
        settings: further lines of its configuration.
    """

    def __init__(self, *, remembers: int = 0, settings: str = "") -> None:
        # the command of this name in /usr/sbin insists on a user of its own
        (program,) = require("/usr/lib/rabbitmq/bin/rabbitmq-server")
        self.folder = Path(tempfile.mkdtemp(prefix="rabbitmq-"))
        self.port, distribution, self.management, self._names = free_ports(4)
        cache = f"auth_backends.1 = cache\nauth_cache.cached_backend = internal\nauth_cache.cache_ttl = {remembers}\n"
        plugins = "rabbitmq_management,rabbitmq_auth_backend_cache" if remembers else "rabbitmq_management"
        (self.folder / "plugins").write_text(f"[{plugins}].\n")
        (self.folder / "rabbitmq.conf").write_text(
            f"{settings}management.tcp.port = {self.management}\nmanagement.tcp.ip = 127.0.0.1\n"
            "collect_statistics_interval = 500\n" + cache * bool(remembers)  # milliseconds until it lists a connection
        )
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "RABBITMQ_NODENAME": f"test{self.port}@localhost",
            "RABBITMQ_NODE_PORT": str(self.port),
            "RABBITMQ_NODE_IP_ADDRESS": "127.0.0.1",
            "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_MNESIA_BASE": f"{self.folder}/data",
            "RABBITMQ_LOG_BASE": f"{self.folder}/log",
            "RABBITMQ_CONF_ENV_FILE": "/dev/null",
            "RABBITMQ_CONFIG_FILE": f"{self.folder}/rabbitmq",
            "RABBITMQ_ENABLED_PLUGINS_FILE": f"{self.folder}/plugins",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
            "ERL_EPMD_PORT": str(self._names),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
        }
        self.process = Process([program], env=self._environment)
        try:
            eventually(lambda: "completed with" in "\n".join(self.process.lines), "RabbitMQ starts", within=180)
        except BaseException:
            self.stop()
            raise

    def api(self, method: str, path: str, body: object = None) -> Any:
        """What the management interface answers to the administrator."""
        secret = b64encode(":".join(ADMIN).encode()).decode()
        headers = {"Authorization": f"Basic {secret}", "Content-Type": "application/json"}
        connection = HTTPConnection("127.0.0.1", self.management, timeout=WAIT_TIMEOUT)
        connection.request(method, f"/api/{path}", json.dumps(body), headers)
        reply = connection.getresponse()
        text = reply.read()
        connection.close()
        assert reply.status < 300, text
        return json.loads(text) if text else None

    def stop(self) -> None:
        if self.process.running:
            self.process.send(signal.SIGTERM)
            self.process.wait(within=180)
        self.process.stop()
        # the node has started a server of names, which goes when no node is left
        subprocess.run(["epmd", "-port", str(self._names), "-kill"], env=self._environment, timeout=60, check=False)
        shutil.rmtree(self.folder)

    def url(self, login: Login) -> str:
        return f"amqp://{login.user}:{login.password}@127.0.0.1:{self.port}/"

    def session(self, login: Login) -> AmqpSession:
        return AmqpSession("127.0.0.1", self.port, login, TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT))


class User:
    """One user, or two that take turns, for `campaign`."""

    driver = "rabbitmq"

    def __init__(self, server: Server, users: Sequence[str] = ()) -> None:
        self.options: dict[str, Any] = {"admin": "admin", "management": f"http://127.0.0.1:{server.management}"}
        self.options |= {"users": users} if users else {}
        self.overlap = bool(users)
        self._server = server
        self._names = users or ["app"]

    def renew(self) -> str:
        login = Login(self._names[0], os.urandom(8).hex())
        for name in self._names:
            kept = {"password": login.password} if name == login.user else {"password_hash": ""}
            self._server.api("PUT", f"users/{name}", {**kept, "tags": "monitoring,policymaker"})
            self._server.api("PUT", f"permissions/%2F/{name}", dict.fromkeys(("configure", "write", "read"), ".*"))
        store("admin", self._server.url(ADMIN))
        return self._server.url(login)

    def accepts(self, value: str) -> bool:
        try:
            with self._server.session(parse_login(value)):
                return True
        except AuthenticationError:
            return False


class Connection(AmqpSession):
    """One that goes on where a login is enough for the library, so that the server lists it."""

    def open(self) -> None:
        self._stream.send(
            _encode_frame((10, 31), struct.pack(">HLH", 1, 1 << 17, 0)) + _encode_frame((10, 40), b"\x01/\x00\x00")
        )
        self._expect((10, 41))


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    server = Server()
    yield server
    server.stop()


class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def target(self, user: User) -> User:
        return user


@pytest.fixture(params=[(), ("app_a", "app_b")], ids=["one user", "two users"])
def user(server: Server, request: pytest.FixtureRequest) -> User:
    return User(server, request.param)


def test_rotate_keeps_the_users_tags_and_hashing_algorithm(server: Server) -> None:
    user = User(server)
    first, mine = user.renew(), rotations()
    for algorithm in ("sha512", "md5", "sha256"):
        kept = b64encode(b"salt" + hashlib.new(algorithm, b"salt" + parse_login(first).password.encode()).digest())
        said = {"hashing_algorithm": f"rabbit_password_hashing_{algorithm}", "tags": "monitoring,policymaker"}
        server.api("PUT", "users/app", {"password_hash": kept.decode(), **said})
        ref = store("login", first)
        run(mine.rotate(RotationTask(ref, "rabbitmq", user.options)))
        assert user.accepts(stored(ref))
        now = server.api("GET", "users/app")
        assert (now["tags"], now["hashing_algorithm"]) == (["monitoring", "policymaker"], said["hashing_algorithm"])


def test_rotate_fails_for_a_user_without_a_password(server: Server) -> None:
    user = User(server)
    ref = store("login", user.renew())
    server.api("PUT", "users/app", {"password_hash": "", "tags": ""})
    with pytest.raises(ConflictError, match="app has no password"):
        run(rotations().rotate(RotationTask(ref, "rabbitmq", user.options)))
    assert server.api("GET", "users/app")["password_hash"] == ""


def test_connections_end_after_a_leak(server: Server, user: User) -> None:
    ref = store("login", user.renew())
    name = parse_login(stored(ref)).user
    with Connection(
        "127.0.0.1", server.port, parse_login(stored(ref)), TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT)
    ) as connection:
        connection.open()
        eventually(lambda: f"'{name}'" in str(server.api("GET", "connections")), "the server lists it", within=60)
        run(rotations().rotate(RotationTask(ref, "rabbitmq", user.options, leaked=True)))
        with pytest.raises((PlatformError, UnavailableError)):  # the server says why it ends it, or just does
            connection._expect((0, 0))


@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(user: User, undo: bool) -> None:
    steps = drawn()
    assert campaign(user, undo=undo, steps=steps) == len(steps)


def test_old_alternating_user_stays_valid_while_it_is_connected(server: Server) -> None:
    user = User(server, ("app_a", "app_b"))
    first = user.renew()
    ref, mine = store("login", first), rotations()
    with Connection(
        "127.0.0.1", server.port, parse_login(first), TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT)
    ) as connection:
        connection.open()
        eventually(lambda: "'app_a'" in str(server.api("GET", "connections")), "the server lists it", within=60)
        journal = run(mine.rotate(RotationTask(ref, "rabbitmq", user.options, overlap=0)))
        assert (parse_login(stored(ref)).user, journal.items[0].state) == ("app_b", RotationState.DRAINING)
        assert user.accepts(first)
    eventually(lambda: "'app_a'" not in str(server.api("GET", "connections")), "the server forgets it", within=60)
    assert run(mine.resume(journal)).stage is Stage.DONE
    assert user.accepts(first) is False
    assert user.accepts(stored(ref)) is True


def test_rotate_works_for_a_user_at_the_connection_limit(server: Server) -> None:
    """The server counts connections after the login, and that is all that a rotation needs."""
    user = User(server)
    ref = store("login", user.renew())
    server.api("PUT", "user-limits/app/max-connections", {"value": 0})
    try:
        assert run(rotations().rotate(RotationTask(ref, "rabbitmq", user.options))).stage is Stage.DONE
    finally:
        server.api("DELETE", "user-limits/app/max-connections")
    assert user.accepts(stored(ref))


def test_administrator_can_rotate_its_own_password(server: Server) -> None:
    server.api("PUT", "users/boss", {"password": "made-up", "tags": "administrator"})
    first = server.url(Login("boss", "made-up"))
    ref, user, mine = store("login", first), User(server), rotations()
    journal = run(mine.rotate(RotationTask(ref, "rabbitmq", {"management": user.options["management"]}, leaked=True)))
    assert (journal.stage, user.accepts(first), user.accepts(stored(ref))) == (Stage.DONE, False, True)


@pytest.mark.release
def test_rotate_works_on_a_server_that_caches_logins() -> None:
    server = Server(remembers=2000)
    try:
        user = User(server)
        first = user.renew()
        ref = store("login", first)
        assert run(rotations().rotate(RotationTask(ref, "rabbitmq", user.options))).stage is Stage.DONE
        assert user.accepts(first) is False
        assert user.accepts(stored(ref)) is True
    finally:
        server.stop()


def test_rotate_fails_without_permission_or_for_an_unknown_user(server: Server) -> None:
    user = User(server)
    url = user.renew()
    mine = rotations()
    others = {key: value for key, value in user.options.items() if key != "admin"}
    with pytest.raises(ConflictError, match="nothing was changed: app is not allowed to change the password"):
        run(mine.rotate(RotationTask(store("a", url), "rabbitmq", others)))
    with pytest.raises(ConflictError, match="nothing was changed: user not found"):
        run(mine.rotate(RotationTask(store("b", url.replace("app", "nobody")), "rabbitmq", user.options)))
    assert user.accepts(url) is True
    assert run(mine.journals()) == []
