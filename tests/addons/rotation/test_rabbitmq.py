"""Passwords of a real RabbitMQ server are rotated.  It takes ten seconds to start, so all tests are long."""

import hashlib
import struct
from base64 import b64encode
from collections.abc import Iterator

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, rotations, store, stored
from addons.rotation.rabbitmq_server import HashHidingProxy, Server, User
from factorywager.addons.databases.amqp_session import AmqpSession, _encode_frame
from factorywager.addons.rotation.drivers.rabbitmq import RabbitMqDriver
from factorywager.addons.rotation.record import RotationState
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login, parse_login
from factorywager.errors import ConflictError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.testing import DriverConformance
from harness.process import WAIT_TIMEOUT, eventually

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("rabbitmq")]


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


def test_rotating_a_leaked_password_closes_open_connections(server: Server, user: User) -> None:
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


def test_rotate_keeps_the_alternating_users_of_another_server(server: Server, request) -> None:
    other = Server()
    request.addfinalizer(other.stop)
    ref = store("login", User(server, ("app_a", "app_b")).renew())
    theirs = User(other, ("app_b", "app_a"))
    their_login = theirs.renew()  # stores the admin

    with pytest.raises(ConflictError):
        run(rotations().rotate(RotationTask(ref, "rabbitmq", theirs.options)))

    assert theirs.accepts(their_login)


@pytest.fixture
def api_4_4(server: Server) -> Iterator[dict[str, str]]:
    """The option for a simulated management API of version 4.4."""
    proxy = HashHidingProxy(server)
    yield {"management": proxy.url}
    proxy.stop()


def test_rotate_and_undo_work_if_the_users_api_hides_the_hash(user: User, api_4_4: dict[str, str]) -> None:
    first, mine = user.renew(), rotations()
    ref = store("login", first)

    journal = run(mine.rotate(RotationTask(ref, "rabbitmq", user.options | api_4_4, overlap=0)))
    assert journal.stage is Stage.DONE
    assert user.accepts(stored(ref))
    assert not user.accepts(first)

    run(mine.undo(journal))
    assert stored(ref) == first
    assert user.accepts(first)


def test_rotate_keeps_the_password_on_another_server_if_the_users_api_hides_the_hash(
    server: Server, user: User, api_4_4: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The app's server is a mock, which accepts every login."""
    ours, theirs = user.renew(), user.renew()
    users = server.api("GET", "users")
    monkeypatch.setattr(RabbitMqDriver, "accepts", lambda *_: True)

    with pytest.raises(ConflictError):
        run(rotations().rotate(RotationTask(store("login", ours), "rabbitmq", user.options | api_4_4)))

    assert user.accepts(theirs)
    assert server.api("GET", "users") == users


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
    assert journal.stage == Stage.DONE
    assert not user.accepts(first)
    assert user.accepts(stored(ref))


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
