"""Passwords of real Redis and Valkey servers are rotated: both are valid for a while, and no listener sees one."""

import hashlib
import os
import subprocess
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, held_off, rotations, store, stored
from factorywager.addons.databases.redis_session import RedisSession
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login, parse_login
from factorywager.errors import ConflictError, PlatformError, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from factorywager.testing import DriverConformance
from factorywager.testing.conformance.drivers import changing
from harness.conda import install_programs
from harness.in_process import fw
from harness.parts import require
from harness.process import WAIT_TIMEOUT, Process, eventually
from harness.servers.logins import can_log_in
from harness.servers.ports import free_ports

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("redis")]

ADMIN = Login("default", "made-up-admin-password")


class Server:
    """Redis with one user, for `campaign`."""

    driver = "redis"
    overlap = True

    def __init__(self, program: str, folder: Path) -> None:
        self._program = program
        self.folder = folder
        (self.port,) = free_ports(1)
        self.options: dict[str, Any] = {"admin": "admin"}
        (folder / "users.acl").write_text(f"user default on >{ADMIN.password} ~* &* +@all\n")
        self.start()

    def start(self) -> None:
        words = [f"--port {self.port}", "--bind 127.0.0.1", "--appendonly no", f"--aclfile {self.folder}/users.acl"]
        argv = [self._program, *" ".join(words).split(), "--save", "", "--dir", str(self.folder)]
        self.process = Process(argv, env={"PATH": os.environ["PATH"]})
        self.process.wait_for_line("Ready to accept connections", within=60)

    def url(self, login: Login) -> str:
        return f"redis://{login.user}:{login.password}@127.0.0.1:{self.port}/0"

    def session(self, login: Login = ADMIN) -> RedisSession:
        return RedisSession("127.0.0.1", self.port, login, TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT))

    def renew(self) -> str:
        login = Login("app", os.urandom(8).hex())
        with self.session() as session:
            session.command("ACL", "SETUSER", "app", "reset", "on", f">{login.password}", "~*", "+@all", "-@admin")
        store("admin", self.url(ADMIN))
        return self.url(login)

    def accepts(self, value: str) -> bool:
        return can_log_in(self.session, parse_login(value))


@pytest.fixture(scope="module", params=["redis", pytest.param("valkey", marks=pytest.mark.long)])
def program(request: pytest.FixtureRequest) -> str:
    if request.param == "valkey":
        return str(install_programs("valkey") / "valkey-server")
    return require("redis-server")[0]


@pytest.fixture(scope="module")
def server(program: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    server = Server(program, tmp_path_factory.mktemp("redis"))
    yield server
    server.process.stop()


def test_unknown_command_error_does_not_contain_the_commands_arguments(server: Server) -> None:
    """As for AUTH on a server that has renamed it."""
    with server.session() as session, pytest.raises(PlatformError, match="unknown command 'HIDDEN'") as caught:
        session.command("HIDDEN", "app", "made-up")
    assert "made-up" not in f"{caught.value} {caught.value.native}"


def _client(url: str) -> bool:
    """Whether Redis's own client can log in."""
    (program,) = require("redis-cli")
    done = subprocess.run([program, "--no-auth-warning", "-u", url, "PING"], capture_output=True, text=True, timeout=60)
    return done.stdout == "PONG\n"


class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def target(self, server: Server) -> Server:
        return server


def test_rotation_revokes_a_password_that_is_not_utf_8(server: Server) -> None:
    server.renew()
    with server.session() as session:
        session.command("ACL", "SETUSER", "app", "resetpass", "#" + hashlib.sha256(b"made-up\xb7").hexdigest())
    first = server.url(Login("app", "made-up%b7"))
    assert _client(first)
    ref = store("login", first)
    run(rotations().rotate(RotationTask(ref, "redis", server.options)))
    assert _client(stored(ref))
    assert not _client(first)


@pytest.mark.smoke
def test_rotated_password_survives_a_restart_and_can_be_undone(server: Server) -> None:
    first = server.renew()
    ref = store("login", first)
    mine = rotations()
    with server.session() as listener:
        listener.command("MONITOR")
        journal = run(mine.rotate(RotationTask(ref, "redis", server.options)))
        heard = str(listener._stream._reader.peek())
    second = stored(ref)
    assert "(redacted)" in heard
    assert parse_login(second).password not in heard
    server.process.stop()
    server.start()
    assert journal.stage == Stage.DONE
    assert not _client(first)
    assert _client(second)
    run(mine.undo(journal))
    assert stored(ref) == first
    assert _client(first)
    assert not _client(second)


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(server: Server, undo: bool) -> None:
    steps = drawn()
    assert campaign(server, undo=undo, steps=steps) == len(steps)


def test_both_passwords_work_during_the_overlap_and_a_leak_ends_sessions(server: Server) -> None:
    first = server.renew()
    ref = store("login", first)
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "redis", server.options, overlap=3600)))
    assert server.accepts(first)
    assert server.accepts(stored(ref))
    run(mine.resume(journal, waits=False))
    with server.session(parse_login(stored(ref))) as session:
        run(mine.rotate(RotationTask(ref, "redis", server.options, leaked=True)))
        with pytest.raises((UnavailableError, PlatformError)):
            session.command("PING")


def test_connection_limit_is_not_treated_as_a_rejected_password(server: Server) -> None:
    @contextmanager
    def busy() -> Iterator[None]:
        with server.session() as session:
            session.command("CONFIG", "SET", "maxclients", "1")
            try:
                yield
            finally:
                session.command("CONFIG", "SET", "maxclients", "1000")

    held_off(server, busy)


@pytest.fixture
def other(program: str, tmp_path: Path) -> Iterator[Callable[..., str]]:
    """Starts a server with these options; returns the URL of its user, whose password is the second word of them."""
    started = []

    def start(*words: str) -> str:
        (port,) = free_ports(1)
        common = f"--port {port} --bind 127.0.0.1 --repl-diskless-sync-delay 0 --dir {tmp_path}"
        argv = [program, *words, *common.split(), "--save", ""]
        started.append(Process(argv, env={"PATH": os.environ["PATH"]}))
        started[-1].wait_for_line("Ready to accept connections", within=60)
        return f"redis://default:{FIRST}@127.0.0.1:{port}/0"

    yield start
    for process in started:
        process.stop()


FIRST = "made-up-4711"


def test_rotate_fails_if_the_server_would_lose_the_password_on_restart(other: Callable[..., str]) -> None:
    """Most compose files start the server this way."""
    url = other("--requirepass", FIRST)
    ref = store("cache", url)
    for more in (["--dry-run"], [], ["--leaked"]):
        said = fw("--store vault rotate cache --service", SERVICE, *more, status=ConflictError.exit_status).err
        assert "would lose the new password on restart" in said
        assert "fw rotate NAME --driver by-hand" in said
    assert stored(ref) == url
    assert _client(url)
    assert run(rotations().journals()) == []


@pytest.mark.parametrize("where", ["file", "command line"])
def test_rotate_saves_the_new_password_in_the_config_file(
    other: Callable[..., str], tmp_path: Path, where: str
) -> None:
    config = tmp_path / "redis.conf"
    config.write_text(f"requirepass {FIRST}\n" if where == "file" else "maxclients 100\n")
    url = other(str(config), *(["--requirepass", FIRST] if where == "command line" else []))
    ref = store("cache", url)
    run(rotations().rotate(RotationTask(ref, "redis", {})))
    again = other(str(config), *(["--requirepass", FIRST] if where == "command line" else []))
    new = parse_login(stored(ref)).password
    assert _client(again) is False
    assert _client(again.replace(FIRST, new)) is True


WORKER = "user worker on >made-up ~* +@all"


@pytest.mark.parametrize(
    ("main_line", "included", "words"),
    [
        ("include {}/users.conf", WORKER, []),
        ("include {}/user*.conf", WORKER, []),
        ("include {}/users.conf", f"user default on >{FIRST} ~* &* +@all", []),
        ("", "", ["--user", "worker", "on", ">made-up"]),
    ],
    ids=["include", "wildcard", "default user", "command line"],
)
def test_rotate_fails_if_config_rewrite_would_break_a_restart(
    other: Callable[..., str], tmp_path: Path, main_line: str, included: str, words: list[str]
) -> None:
    config, text = tmp_path / "redis.conf", f"requirepass {FIRST}\n{main_line.format(tmp_path)}\n"
    config.write_text(text)
    (tmp_path / "users.conf").write_text(f"{included}\n")
    url = other(str(config), *words)
    ref = store("cache", url)
    with pytest.raises(ConflictError, match="could prevent the server from restarting"):
        run(rotations().rotate(RotationTask(ref, "redis", {})))
    assert stored(ref) == url
    assert config.read_text() == text
    assert _client(url)
    assert _client(other(str(config), *words))


def test_config_with_includes_is_rewritten_only_on_a_local_server(
    other: Callable[..., str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    config = tmp_path / "redis.conf"
    config.write_text(f"include {tmp_path}/limits.conf\nrequirepass {FIRST}\n{WORKER}\n")
    (tmp_path / "limits.conf").write_text("maxclients 100\n")
    ref = store("cache", other(str(config)))
    mine = rotations()
    for _ in range(2):
        run(mine.rotate(RotationTask(ref, "redis", {})))
    assert _client(other(str(config)).replace(FIRST, parse_login(stored(ref)).password))
    monkeypatch.setattr("factorywager.addons.rotation.drivers.redis_config.is_localhost", lambda host: False)
    with pytest.raises(ConflictError, match="users may be defined in an included file"):
        run(mine.rotate(RotationTask(ref, "redis", {})))


def test_rotate_fails_if_the_config_file_is_not_writable(other: Callable[..., str], tmp_path: Path) -> None:
    config = tmp_path / "redis.conf"
    config.write_text(f"requirepass {FIRST}\n")
    url = other(str(config))
    config.unlink()
    config.mkdir()  # nobody can write it now, not even root
    ref = store("cache", url)
    with pytest.raises(ConflictError, match="cannot save its configuration, so it would lose the new password"):
        run(rotations().rotate(RotationTask(ref, "redis", {})))
    assert stored(ref) == url
    assert _client(url)


def test_rotate_fails_for_a_user_without_a_password(other: Callable[..., str], tmp_path: Path) -> None:
    mine = rotations()
    (tmp_path / "redis.conf").write_text("")
    url = other(str(tmp_path / "redis.conf"))
    with pytest.raises(ConflictError, match="default has no password"):
        run(mine.rotate(RotationTask(store("open", url), "redis", {})))


def test_rotate_fails_with_replication_or_cluster(other: Callable[..., str]) -> None:
    """Redis replicates keys but not users: after a failover, the replica would reject the new password."""
    mine = rotations()
    first = other("--requirepass", FIRST)
    port = first.rpartition(":")[2].partition("/")[0]
    login = ("--masteruser", "copier", "--masterauth", "made-up")

    def session(url: str) -> RedisSession:
        port = int(url.rpartition(":")[2].partition("/")[0])
        return RedisSession(
            "127.0.0.1", port, Login("default", FIRST), TlsPolicy(TlsMode.DISABLE), Deadline(WAIT_TIMEOUT)
        )

    def is_followed() -> bool:
        with session(first) as connection:
            return b"state=online" in bytes(connection.command("INFO", "replication"))  # type: ignore[arg-type]

    with session(first) as connection:
        connection.command("ACL", "SETUSER", "copier", "on", ">made-up", "+psync", "+replconf", "+ping")
    second = other("--requirepass", FIRST, *login, "--replicaof", "127.0.0.1", port)
    eventually(is_followed, "the replica follows", within=60)
    with session(first) as connection:
        connection.command("ACL", "SETUSER", "app", "on", ">made-up")
        connection.command("WAIT", "1", "60000")
    with session(second) as connection:
        assert connection.command("ACL", "GETUSER", "app") is None
    (bus,) = free_ports(1)  # usually the server's own port and 10,000, which another program may have
    alone = other("--requirepass", FIRST, "--cluster-enabled", "yes", "--cluster-port", str(bus))
    for name, url in {"first": first, "second": second, "alone": alone}.items():
        with pytest.raises(ConflictError, match="the server uses replication or Redis Cluster"):
            run(mine.rotate(RotationTask(store(name, url), "redis", {})))


def test_rotate_fails_without_permission_or_for_an_unknown_user(server: Server) -> None:
    url = server.renew()
    mine = rotations()
    with pytest.raises(ConflictError, match="user nobody not found"):
        run(mine.rotate(RotationTask(store("a", url.replace("app", "nobody")), "redis", server.options)))
    with pytest.raises(
        ConflictError, match=r"the server rejected the request, and nothing was changed: .* no permission"
    ):
        run(mine.rotate(RotationTask(store("b", url), "redis", {})))
    assert server.accepts(url) is True
    assert run(mine.journals()) == []


def test_rotation_stays_unfinished_if_redis_cannot_save_the_revocation_to_disk(
    other: Callable[..., str], tmp_path: Path
) -> None:
    """A restart would bring the old password back."""
    config = tmp_path / "redis.conf"
    config.write_text(f"requirepass {FIRST}\n")
    ref = store("cache", other(str(config)))

    def make_unwritable() -> None:
        config.unlink()
        config.mkdir()

    mine = rotations(changing(drivers.make, "revoke", before=make_unwritable))
    with pytest.raises(PlatformError, match="could not save the change to disk"):
        run(mine.rotate(RotationTask(ref, "redis", {}, overlap=0)))
    (journal,) = run(mine.journals())
    assert journal.stage is not Stage.DONE
    assert _client(stored(ref))
