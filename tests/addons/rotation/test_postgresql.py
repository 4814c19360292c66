"""Passwords of a real PostgreSQL server are rotated, and no password reaches its log."""

import os
import socket
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import quote

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, full, held_off, operations, rotations, store, stored
from factorywager.addons.databases.postgresql.scram import verifier
from factorywager.addons.databases.postgresql.session import PostgreSQLSession
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.drivers.postgresql import PostgresDriver
from factorywager.addons.rotation.record import RotationState
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.api import database
from factorywager.detection.login import Login, parse_login
from factorywager.errors import (
    ArgumentValueError,
    ConflictError,
    DeadlineError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.records.journal import Stage
from factorywager.testing import DriverConformance
from factorywager.testing.conformance.drivers import changing
from harness.in_process import fw
from harness.parts import require
from harness.process import WAIT_TIMEOUT
from harness.servers.logins import can_log_in
from harness.servers.postgres import ADMIN, Postgres
from harness.servers.web_server import Authority

pytestmark = pytest.mark.xdist_group("postgres")

_PROBE_TIMEOUT = "factorywager.addons.rotation.drivers.server._PROBE_TIMEOUT"


@pytest.fixture(scope="module", params=["system", pytest.param("newest", marks=pytest.mark.long)])
def server(request: pytest.FixtureRequest) -> Iterator[Postgres]:
    server = Postgres(newest=request.param == "newest")
    server.query(*(f"create role {role} login" for role in ("app", "app_a", "app_b")))
    yield server
    server.stop()


class Role:
    """One role, or two that take turns, for `campaign`."""

    driver = "postgresql"

    def __init__(self, server: Postgres, options: Mapping[str, Any]) -> None:
        self.options = options
        self.overlap = "roles" in options
        self._server = server
        self._user, *self._others = options.get("roles", ["app"])

    def renew(self) -> str:
        login = Login(self._user, os.urandom(8).hex())
        others = [f"alter role {role} password null" for role in self._others]
        self._server.query(f"alter role {login.user} password '{verifier(login.password)}'", *others)
        if "admin" in self.options:
            store("admin", self._server.url(ADMIN))
        return self._server.url(login)

    def accepts(self, value: str) -> bool:
        return can_log_in(self._server.session, parse_login(value))


_WAYS: dict[str, dict[str, Any]] = {
    "by itself": {},
    "by another": {"admin": "admin"},
    "two roles": {"admin": "admin", "roles": ["app_a", "app_b"]},
}


@pytest.mark.long
class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture(params=["by itself", "two roles"])
    def target(self, server: Postgres, request: pytest.FixtureRequest) -> Role:
        return Role(server, _WAYS[request.param])


@pytest.mark.long
@pytest.mark.parametrize("way", [pytest.param("by another", marks=pytest.mark.smoke), "two roles"])
def test_rotate_fails_if_the_admin_is_for_another_server(server: Postgres, way: str, request) -> None:
    other = Postgres()
    request.addfinalizer(other.stop)
    other.query(*(f"create role {role} login" for role in ("app", "app_a", "app_b")))
    ref = store("login", Role(server, _WAYS[way]).renew())
    Role(other, _WAYS[way]).renew()  # stores the admin
    other.query("alter role app_b password 'made-up-7Qx2'")
    read_passwords = "select rolpassword from pg_authid order by rolname"

    with other.session() as session:
        passwords = session.query(read_passwords)
        with pytest.raises(ConflictError):
            run(rotations().rotate(RotationTask(ref, "postgresql", _WAYS[way])))
        assert session.query(read_passwords) == passwords


@pytest.mark.long
@pytest.mark.parametrize("way", [pytest.param(way, marks=[pytest.mark.smoke] * (way == "by itself")) for way in _WAYS])
def test_rotate_changes_the_password_and_undo_restores_it(server: Postgres, way: str) -> None:
    role = Role(server, _WAYS[way])
    first = role.renew()
    ref = store("login", first)
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "postgresql", role.options)))
    second = stored(ref)
    assert journal.stage == Stage.DONE
    assert not _psql(first)
    assert _psql(second)
    assert parse_login(second).password not in server.log
    assert "SCRAM-SHA-256$" in server.log
    run(mine.undo(journal))
    assert stored(ref) == first
    assert _psql(first)
    assert not _psql(second)


@pytest.mark.parametrize(
    "address",
    [
        "127.0.0.1:{closed}/postgres?port={port}",
        "127.0.0.1/postgres?port={closed}&port={port}",
        "127.0.0.2:{port}/postgres?host=127.0.0.1",
        "/postgres?host=127.0.0.1,127.0.0.1&port={closed},{port}",
        "/postgres?host={folder}&port={port}&sslmode=require",
        "127.0.0.2:{port}/postgres?host={folder}",
        "{quoted}:{port}/postgres",
    ],
)
@pytest.mark.parametrize("is_option", [False, True])
@pytest.mark.external
def test_rotate_changes_the_server_that_psql_would_connect_to(server, address, is_option):
    password = parse_login(Role(server, {}).renew()).password
    folder = str(server.socket_folder)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        place = address.format(
            closed=closed.getsockname()[1], port=server.port, folder=folder, quoted=quote(folder, "")
        )
        first = f"postgresql://app:{password}@{place}"
        ref = store("login", password if is_option else first)
        run(
            rotations().rotate(
                RotationTask(ref, "postgresql", {"url": f"postgresql://app@{place}"} if is_option else {})
            )
        )
        second = first.replace(password, stored(ref)) if is_option else stored(ref)
        assert _psql(first) is False
        assert _psql(second) is True


@pytest.mark.external
def test_rotate_falls_back_to_tcp_if_the_urls_socket_is_missing(server, tmp_path):
    ref = store("login", f"{Role(server, {}).renew()}?host={tmp_path}/project:region:name")
    run(rotations().rotate(RotationTask(ref, "postgresql", {})))
    assert _psql(stored(ref).partition("?")[0])


@pytest.mark.parametrize("port", ["x", "99999", "{0},{0}"])
@pytest.mark.external
def test_rotate_fails_and_keeps_the_password_if_the_url_has_an_invalid_port(server, port):
    url = Role(server, {}).renew()
    ref = store("login", f"{url}?port={port.format(server.port)}")
    assert subprocess.run([*require("psql"), "-wc", "", stored(ref)], capture_output=True, timeout=60).returncode == 2
    with pytest.raises(ArgumentValueError, match="server address"):
        run(rotations().rotate(RotationTask(ref, "postgresql", {})))
    assert _psql(url)


def _psql(url: str) -> bool:
    """Whether the server's own client can log in."""
    (psql,) = require("psql")
    done = subprocess.run([psql, "-Atwc", "select 1", url], capture_output=True, text=True, timeout=60)
    assert done.stdout == "1\n" or "password authentication failed" in done.stderr, done.stderr
    return done.returncode == 0


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_just_after_the_password_change(server: Postgres, undo: bool) -> None:
    assert campaign(Role(server, _WAYS["by another"]), undo=undo, steps=(7,)) == 1


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
@pytest.mark.parametrize("way", _WAYS)
def test_rotation_recovers_from_a_kill_at_any_step(server: Postgres, way: str, undo: bool) -> None:
    steps = drawn()
    assert campaign(Role(server, _WAYS[way]), undo=undo, steps=steps) == len(steps)


@pytest.mark.long
def test_rotate_updates_a_bare_password_and_the_url_that_contains_it(server: Postgres) -> None:
    url = Role(server, {}).renew()
    ref, other = store("password", parse_login(url).password), store("url", url)
    without = server.url(Login("app", "")).replace(":@", "@")
    run(rotations().rotate(RotationTask(ref, "postgresql", {"url": without}, also=("url",))))
    assert parse_login(stored(other)) == ("app", stored(ref))
    assert _psql(stored(other))


@pytest.mark.long
def test_sessions_outlive_a_password_unless_it_leaked(server: Postgres) -> None:
    role = Role(server, _WAYS["two roles"])
    ref = store("login", role.renew())
    mine = rotations()
    with server.session(parse_login(stored(ref))) as session:
        journal = run(mine.rotate(RotationTask(ref, "postgresql", role.options)))
        assert journal.items[0].state is RotationState.DRAINING  # the old role is still in use
        assert session.query("select 1") == [["1"]]
        run(mine.resume(journal, waits=False))
        assert session.query("select 1") == [["1"]]
    with server.session(parse_login(stored(ref))) as session:
        run(mine.rotate(RotationTask(ref, "postgresql", role.options, leaked=True)))
        with pytest.raises((PlatformError, UnavailableError)):
            session.query("select 1")


@pytest.mark.long
def test_connection_limit_is_not_treated_as_a_rejected_password(server: Postgres) -> None:
    query = "select pid from pg_stat_activity where backend_type = 'client backend'"
    held_off(Role(server, _WAYS["by another"]), partial(full, server.session, query))


@pytest.mark.long
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_resume_and_undo_need_force_after_a_concurrent_password_change(server: Postgres, undo: bool) -> None:
    role = Role(server, _WAYS["by another"])
    ref = store("login", role.renew())

    def lose() -> None:
        raise DeadlineError("the server did not answer")

    interrupted = rotations(changing(drivers.make, "install", before=lose))
    with pytest.raises(DeadlineError):
        run(interrupted.rotate(RotationTask(ref, "postgresql", role.options)))
    interrupted.close()
    mine = rotations()
    (journal,) = run(mine.journals())
    third = role.renew()
    go_on = mine.undo if undo else mine.resume
    with pytest.raises(ConflictError, match="the password of app was changed by someone else"):
        run(go_on(journal))
    assert role.accepts(third)
    run(go_on(journal, force=True))
    assert role.accepts(stored(ref)) is True
    assert role.accepts(third) is False


@pytest.mark.long
def test_rotate_works_on_a_url_with_a_host_name_and_port(server: Postgres) -> None:
    first = Role(server, {}).renew().replace("127.0.0.1", "localhost")
    ref = store("url", first)
    fw("--store vault rotate url --service", SERVICE)
    assert _psql(first) is False
    assert _psql(stored(ref)) is True


@pytest.mark.long
def test_rotate_verifies_the_certificate_if_the_url_has_verify_full(server: Postgres) -> None:
    role = Role(server, {})
    login = parse_login(role.renew())
    trusted = f"?sslmode=verify-full&sslrootcert={server.authority.file}"
    mine = rotations()
    ref = store("login", server.url(login) + trusted)
    run(mine.rotate(RotationTask(ref, "postgresql", {})))
    assert stored(ref).endswith(trusted)
    assert _psql(stored(ref))
    other = store("other", stored(ref).replace(trusted, "?sslmode=verify-full&sslrootcert=system"))
    with pytest.raises(PlatformError, match=r"the certificate of 127.0.0.1:\d+ is not trusted: "):
        run(mine.rotate(RotationTask(other, "postgresql", {})))


@pytest.mark.long
def test_rotate_infers_the_driver_from_stored_database_settings(
    server: Postgres, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The user and the database have characters that a URL has to encode."""
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    server.query("create role \"me@corp\" login password 'made-up'", 'create database "shop/eu"')
    place = f"127.0.0.1:{server.port}/shop%2Feu"
    for service, first in ((SERVICE, "db"), ("com.example.migrated", "database")):
        last = "database" if first == "db" else "name"
        values = {
            "host": "127.0.0.1",
            "port": str(server.port),
            "user": "me@corp",
            "password": "made-up",
            last: "shop/eu",
        }
        run(operations().set_many(service, {f"{first}-{name}": Secret(value) for name, value in values.items()}))
        fw("rotate", f"{first}-password", "--service", service)
        found = run(database.load(operations(), service))
        assert found.url_without_password() == f"postgresql://me%40corp@{place}"
        assert found.password != Secret("made-up")
        assert _psql(found.url().reveal())
        server.query("alter role \"me@corp\" password 'made-up'")


@pytest.mark.long
def test_admin_can_rotate_if_the_stored_password_is_outdated(server: Postgres) -> None:
    role = Role(server, _WAYS["by another"])
    ref = store("login", role.renew())
    third = role.renew()  # the server refuses what is stored, which is found out before anything is done
    run(rotations().rotate(RotationTask(ref, "postgresql", role.options)))
    assert role.accepts(stored(ref)) is True
    assert role.accepts(third) is False


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"roles": ["app_a"]}, "requires exactly two roles"),
        ({"url": "mysql://me@host"}, "does not contain a server address"),
        ({"admin": "nothing"}, "secret not found"),
    ],
)
def test_rotate_rejects_incomplete_options(options: dict[str, Any], message: str) -> None:
    ref = store("password", "made-up")
    with pytest.raises(Exception, match=message):
        run(rotations().rotate(RotationTask(ref, "postgresql", options)))
    assert stored(Ref(SERVICE, "password")) == "made-up"


@pytest.mark.long
def test_rotate_changes_nothing_if_the_admin_lacks_permission(server: Postgres) -> None:
    role = Role(server, {"admin": "other"})
    first = role.renew()
    store("other", Role(server, {"roles": ["app_a"]}).renew())
    mine = rotations()
    with pytest.raises(ConflictError, match=r"the server rejected the request, and nothing was changed: .* permission"):
        run(mine.rotate(RotationTask(store("login", first), "postgresql", role.options)))
    assert role.accepts(first) is True
    assert run(mine.journals()) == []


@pytest.mark.long
def test_rotate_changes_nothing_if_the_server_rejects_hashed_passwords(
    server: Postgres, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Neon's error is mocked, with the text that its users report."""
    role = Role(server, {})
    first = role.renew()
    query, sent = PostgreSQLSession.query, []

    def query_neon(session: PostgreSQLSession, text: str) -> Any:
        sent.append(text)
        if text == "commit":
            raise PlatformError('{"error":"Neon only supports being given plaintext passwords"}', native="XX000")
        return query(session, text)

    monkeypatch.setattr(PostgreSQLSession, "query", query_neon)
    mine = rotations()
    with pytest.raises(ConflictError, match="only accepts new passwords in plaintext") as caught:
        run(mine.rotate(RotationTask(ref := store("login", first), "postgresql", {})))
    assert "Neon console" in (caught.value.hint or "")
    assert ["SCRAM-SHA-256$" in text for text in sent if text.startswith("alter role")] == [True]
    assert stored(ref) == first
    assert role.accepts(first)
    assert run(mine.journals()) == []


@pytest.mark.external
def test_rotate_fails_if_the_server_rejects_all_known_credentials(server: Postgres) -> None:
    """No credentials are left that could change the password."""
    role = Role(server, {})
    ref = store("login", role.renew())
    role.renew()
    with pytest.raises(ConflictError, match="rejects all known credentials"):
        run(rotations().rotate(RotationTask(ref, "postgresql", {})))


@pytest.mark.long
@pytest.mark.parametrize(("demanded", "begins"), [("md5", "md5"), ("scram-sha-256", "SCRAM-SHA-256$4096:")])
def test_new_password_hash_follows_the_servers_password_encryption(
    server: Postgres, demanded: str, begins: str
) -> None:
    """As with psql's ``\\password``; unless a login by such a password would be refused (pg_hba.conf)."""
    server.allow(demanded)
    server.query("alter system set password_encryption = 'md5'", "select pg_reload_conf()")
    try:
        ref = store("login", Role(server, {}).renew())
        run(rotations().rotate(RotationTask(ref, "postgresql", {})))
        assert _psql(stored(ref))
        with server.session() as session:
            ((kept,),) = session.query("select rolpassword from pg_authid where rolname = 'app'")
        assert str(kept).startswith(begins)
    finally:
        server.query("alter system reset password_encryption", "select pg_reload_conf()")
        server.allow("scram-sha-256")


@pytest.mark.long
def test_rotate_fails_for_a_role_without_a_password(server: Postgres) -> None:
    role = Role(server, {"admin": "admin"})
    ref = store("login", role.renew())
    server.query("alter role app password null")
    with pytest.raises(ConflictError, match="app has no password"):
        run(rotations().rotate(RotationTask(ref, "postgresql", role.options)))
    assert not role.accepts(stored(ref))


@pytest.mark.long
@pytest.mark.parametrize("asks", [True, False], ids=["auth_query", "auth_file"])
def test_rotate_through_pgbouncer_works_with_auth_query_but_not_auth_file(server: Postgres, asks: bool) -> None:
    """PgBouncer rejects a password with its own error code; with `auth_file`, it knows only the old password."""
    login = parse_login(Role(server, {}).renew())
    with server.pooled(login, asks=asks) as url:
        ref = store("login", url)
        if asks:
            run(rotations().rotate(RotationTask(ref, "postgresql", {})))
            assert stored(ref) != url
            assert _psql(stored(ref))
        else:
            with pytest.raises(ConflictError, match="does not accept the new value; nothing was changed"):
                run(rotations().rotate(RotationTask(ref, "postgresql", {})))
            assert stored(ref) == url
            assert _psql(server.url(login))
            assert run(rotations().journals()) == []


@pytest.mark.long
def test_rotate_stores_the_new_password_even_if_the_connection_pooler_rejects_it(server: Postgres) -> None:
    """The stored one was outdated, so nothing can be taken back: only the entry has what the server accepts now."""
    role = Role(server, _WAYS["by another"])
    outdated = parse_login(role.renew())
    login = parse_login(role.renew())
    with server.pooled(login, asks=False) as url:
        ref = store("login", url.replace(login.password, outdated.password))
        with pytest.raises(ConflictError, match="was set on the target and stored"):
            run(rotations().rotate(RotationTask(ref, "postgresql", role.options)))
        assert role.accepts(server.url(parse_login(stored(ref))))


@pytest.mark.long
def test_rotate_fails_on_a_standby_before_changing_anything() -> None:
    standby = Postgres(standby=True)
    try:
        ref, mine = store("login", standby.url(ADMIN)), rotations()
        for look in (mine.check_writable, mine.rotate):
            with pytest.raises(ConflictError, match="the server is a read-only standby") as raised:
                run(look(RotationTask(ref, "postgresql", {})))
            assert "for the primary (options=admin=NAME)" in str(raised.value.hint)
        assert (stored(ref), run(mine.journals())) == (standby.url(ADMIN), [])
    finally:
        standby.stop()


@pytest.mark.external
def test_rotate_fails_and_keeps_a_password_that_someone_else_set_concurrently(server: Postgres) -> None:
    role = Role(server, _WAYS["by another"])
    ref = store("login", role.renew())
    theirs = []
    mine = rotations(changing(drivers.make, "install", before=lambda: theirs.append(role.renew())))
    with pytest.raises(ConflictError, match="changed by someone else"):
        run(mine.rotate(RotationTask(ref, "postgresql", role.options)))
    assert role.accepts(theirs[0])


@pytest.mark.external
def test_rotate_fails_and_keeps_the_password_of_an_expired_role(server: Postgres) -> None:
    role = Role(server, {"admin": "admin"})
    url = role.renew()
    ref = store("login", url)
    server.query("alter role app valid until '2020-01-01'")
    try:
        with pytest.raises(ConflictError, match="the password of app expired"):
            run(rotations().rotate(RotationTask(ref, "postgresql", role.options)))
    finally:
        server.query("alter role app valid until 'infinity'")
    assert stored(ref) == url
    assert role.accepts(url)


@pytest.mark.external
def test_a_rejected_certificate_does_not_lead_to_a_connection_without_tls(server: Postgres, tmp_path: Path) -> None:
    role = Role(server, {})
    url = f"{role.renew()}?sslmode=verify-full&sslrootcert={Authority(tmp_path).file}"
    ref = store("login", url)
    with pytest.raises(PlatformError, match="is not trusted"):
        run(rotations().rotate(RotationTask(ref, "postgresql", {})))
    assert stored(ref) == url
    assert role.accepts(url)


@pytest.mark.external
def test_rotate_fails_and_keeps_the_password_if_the_server_uses_trust_authentication(server: Postgres) -> None:
    role = Role(server, {})
    url = role.renew()
    ref = store("login", url)
    server.allow("trust")
    try:
        with pytest.raises(PlatformError, match="allows app to log in without a password"):
            run(rotations().rotate(RotationTask(ref, "postgresql", {})))
    finally:
        server.allow("scram-sha-256")
    assert stored(ref) == url
    assert role.accepts(url)


def _rotate_without_a_port(server: Postgres, monkeypatch: pytest.MonkeyPatch, pgport: int) -> None:
    """Rotate on a server that stands in for the one at the default port, while the shell exports ``PGPORT``."""
    monkeypatch.setattr(PostgresDriver, "port", server.port)
    monkeypatch.setenv("PGPORT", str(pgport))
    role = Role(server, {})
    first = role.renew()
    ref = store("login", first.replace(f":{server.port}/", "/"))

    with closing(rotations()) as mine:
        run(mine.rotate(RotationTask(ref, "postgresql", {})))

    assert role.accepts(stored(ref))
    assert not role.accepts(first)


@pytest.mark.external
def test_rotate_tries_a_silent_pgport_once_and_goes_on(server: Postgres, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_PROBE_TIMEOUT, 0.1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        _rotate_without_a_port(server, monkeypatch, silent.getsockname()[1])

        silent.setblocking(False)
        silent.accept()[0].close()
        with pytest.raises(BlockingIOError):
            silent.accept()


@pytest.mark.external
def test_rotate_fails_beside_a_trusting_server_at_pgport_only_if_that_has_the_role(
    server: Postgres, monkeypatch: pytest.MonkeyPatch, request: pytest.FixtureRequest
) -> None:
    monkeypatch.setattr(_PROBE_TIMEOUT, WAIT_TIMEOUT)
    local = Postgres()
    request.addfinalizer(local.stop)
    local.allow("trust")
    _rotate_without_a_port(server, monkeypatch, local.port)

    local.query("create role app login")
    with pytest.raises(ArgumentValueError, match="PGPORT"):
        _rotate_without_a_port(server, monkeypatch, local.port)
