"""Passwords of real servers of MariaDB and MySQL are rotated: both are valid for a while, and no log shows them."""

from collections.abc import Iterator
from functools import partial

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, full, held_off, rotations, store, stored
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import parse_login
from factorywager.errors import ConflictError, DeadlineError, PlatformError, UnavailableError
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.testing import DriverConformance
from factorywager.testing.conformance.drivers import changing
from harness.servers.databases import PLUGINS, Database

pytestmark = pytest.mark.xdist_group("mariadb")

# MariaDB 11.8 is unpacked before a release, and each MySQL server takes 20 seconds to start.
EVERY = [pytest.param(each, marks=[pytest.mark.release] * bool(PLUGINS[each])) for each in PLUGINS]
# The same, with one short test of MySQL in every CI run.  The order decides which tests share a server.
_SMOKE = [
    pytest.param(*each.values, marks=pytest.mark.smoke) if each.values == ("caching_sha2_password",) else each
    for each in EVERY
]


@pytest.fixture(scope="module")
def server(request: pytest.FixtureRequest) -> Iterator[Database]:
    server = Database(getattr(request, "param", "mysql_native_password"))
    yield server
    server.stop()


@pytest.mark.long
@pytest.mark.parametrize("server", EVERY, indirect=True)
class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def target(self, server: Database) -> Database:
        return server


@pytest.mark.long
@pytest.mark.parametrize("server", _SMOKE, indirect=True)
def test_rotate_fails_and_keeps_a_password_that_someone_else_set_concurrently(server: Database) -> None:
    ref = store("login", server.renew())
    theirs = []
    mine = rotations(changing(drivers.make, "install", before=lambda: theirs.append(server.renew())))
    with pytest.raises(ConflictError, match="changed by someone else"):
        run(mine.rotate(RotationTask(ref, "mariadb", server.options)))
    assert server.accepts(theirs[0])


@pytest.mark.long
@pytest.mark.parametrize("server", _SMOKE, indirect=True)
def test_rotate_fails_before_changing_the_password_if_the_mysql_certificate_is_unverified(server: Database) -> None:
    """The server's cache lets the old password in without the plaintext, but it would not let the new one in."""
    url = server.renew().partition("?")[0]
    assert server.accepts(url)
    ref = store("login", url)
    task = RotationTask(ref, "mariadb", server.options, overlap=0)
    if server.is_mysql:
        with pytest.raises(PlatformError, match=r"not trusted.* add ssl-mode=VERIFY_IDENTITY&ssl-ca=FILE"):
            run(rotations().rotate(task))
        assert stored(ref) == url
        assert server.client(url)
    else:
        assert run(rotations().rotate(task)).stage is Stage.DONE


@pytest.mark.long
@pytest.mark.parametrize("server", _SMOKE, indirect=True)
def test_rotate_changes_the_password_and_undo_restores_it(server: Database) -> None:
    first = server.renew()
    ref = store("login", first)
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "mariadb", server.options, overlap=3600 if server.overlap else 0)))
    second = stored(ref)
    assert server.client(first) is server.overlap
    assert server.client(second)
    if journal.stage is not Stage.DONE:
        journal = run(mine.resume(journal, waits=False))
    assert journal.stage == Stage.DONE
    assert not server.client(first)
    assert server.client(second)
    log = (server.folder / "general").read_text()
    assert f"alter user 'app'@'localhost' identified {'with' if server.is_mysql else 'via'} {server.plugin}" in log
    assert parse_login(second).password not in log
    run(mine.undo(journal))
    assert stored(ref) == first
    assert server.client(first)
    assert not server.client(second)


@pytest.mark.long
@pytest.mark.parametrize("server", EVERY, indirect=True)
@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(server: Database, undo: bool) -> None:
    steps = drawn()
    assert campaign(server, undo=undo, steps=steps) == len(steps)


@pytest.mark.long
@pytest.mark.parametrize("server", EVERY, indirect=True)
def test_rotating_a_leaked_password_closes_open_database_sessions(server: Database) -> None:
    ref = store("login", server.renew())
    with server.session(parse_login(stored(ref))) as session:
        run(rotations().rotate(RotationTask(ref, "mariadb", server.options, leaked=True)))
        with pytest.raises((PlatformError, UnavailableError)):
            session.query("select 1")
    assert server.accepts(stored(ref))


@pytest.mark.long
def test_connection_limit_is_not_treated_as_a_rejected_password(server: Database) -> None:
    query = "select id from information_schema.processlist where user = 'root'"
    held_off(server, partial(full, server.session, query))


@pytest.mark.long
@pytest.mark.parametrize("server", EVERY, indirect=True)
def test_expired_password_can_be_rotated(server: Database) -> None:
    """MySQL rejects an expired password with a separate error."""
    ref = store("login", server.renew())
    with server.session() as session:
        session.query("alter user app@localhost password expire")
    assert run(rotations().rotate(RotationTask(ref, "mariadb", server.options))).stage is Stage.DONE
    assert server.client(stored(ref))


@pytest.mark.long
@pytest.mark.parametrize("server", EVERY, indirect=True)
def test_password_set_by_someone_else_stays_valid_during_the_overlap(server: Database) -> None:
    """The entry is outdated, as on a machine that was off for a while."""
    first, third = server.renew(), server.renew()
    ref = store("login", first)
    mine = rotations()
    journal = run(mine.rotate(RotationTask(ref, "mariadb", server.options, overlap=3600 if server.overlap else 0)))
    assert server.accepts(third) == server.overlap
    assert server.accepts(stored(ref))
    if server.overlap:
        run(mine.resume(journal, waits=False))
    assert server.accepts(first) is False
    assert server.accepts(third) is False
    assert server.accepts(stored(ref)) is True


@pytest.mark.long
def test_undo_keeps_a_password_set_by_someone_else(server: Database) -> None:
    first, third = server.renew(), server.renew()
    ref = store("login", first)

    def lose() -> None:
        raise DeadlineError("the server did not answer")

    interrupted = rotations(changing(drivers.make, "install", after=lose))
    with pytest.raises(DeadlineError):
        run(interrupted.rotate(RotationTask(ref, "mariadb", server.options)))
    interrupted.close()
    mine = rotations()
    (journal,) = run(mine.journals())
    run(mine.undo(journal))
    assert server.accepts(third) is True
    assert stored(ref) == first


@pytest.mark.long
def test_rotate_changes_every_host_account_that_has_the_same_password(server: Database) -> None:
    """Accounts with another password or plugin stay unchanged."""
    url = server.renew()
    ref = store("login", url)
    with server.session() as session:
        session.query(f"create user app@'%' identified by '{parse_login(url).password}'")
        session.query("create user app@'10.%' identified by 'another one'")
        session.query("create user app@'11.%' identified via unix_socket")
        try:
            run(rotations().rotate(RotationTask(ref, "mariadb", server.options)))
            assert server.accepts(stored(ref))
            session.query("drop user app@localhost")
            assert server.accepts(url) is False
            assert server.accepts(stored(ref)) is True
            ((other,),) = session.query(
                "select authentication_string = password('another one') from mysql.user "
                "where user = 'app' and host = '10.%'"
            )
            assert other == "1"
        finally:
            session.query("drop user app@'%', app@'10.%', app@'11.%'")
            session.query("create user if not exists app@localhost")


@pytest.mark.long
def test_rotate_changes_nothing_if_the_server_rejects_hashed_passwords(server: Database) -> None:
    """simple_password_check needs each new password in plaintext, which the driver never sends."""
    url = server.renew()
    with server.session() as session:
        session.query("install soname 'simple_password_check'")
        try:
            mine = rotations()
            with pytest.raises(
                ConflictError, match=r"rejected the request, and nothing was changed: .*ALTER USER failed"
            ):
                run(mine.rotate(RotationTask(store("login", url), "mariadb", server.options)))
            assert server.accepts(url) is True
            assert run(mine.journals()) == []
        finally:
            session.query("uninstall soname 'simple_password_check'")


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_fails_without_permission_or_for_an_unknown_user_or_plugin(server: Database) -> None:
    url = server.renew()
    mine = rotations()
    with pytest.raises(ConflictError, match=r"the server rejected the request, and nothing was changed: .* denied"):
        run(mine.rotate(RotationTask(store("a", url), "mariadb", {})))
    with pytest.raises(ConflictError, match="user nobody not found"):
        run(mine.rotate(RotationTask(store("b", url.replace("app", "nobody")), "mariadb", server.options)))
    with server.session() as session:
        ways = f"unix_socket or mysql_native_password using password('{parse_login(url).password}')"
        session.query(f"alter user app@localhost identified via {ways}")
    with pytest.raises(ConflictError, match="a different authentication plugin"):
        run(mine.rotate(RotationTask(store("c", url), "mariadb", server.options)))
    assert server.accepts(url) is True
    assert run(mine.journals()) == []


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_fails_on_a_read_only_server_or_a_passwordless_account(server: Database) -> None:
    url = server.renew()
    ref = store("login", url)
    mine, task = rotations(), RotationTask(ref, "mariadb", server.options)
    with server.session() as session:
        session.query("set global read_only = 1")
        try:
            with pytest.raises(ConflictError, match="the server is read-only; it may be a replica"):
                run(mine.rotate(task))
        finally:
            session.query("set global read_only = 0")
        assert stored(ref) == url
        assert server.accepts(url)
        session.query("alter user app@localhost identified by ''")
    with pytest.raises(ConflictError, match="'app'@'localhost' has no password"):
        run(mine.rotate(task))
    assert run(mine.journals()) == []


@pytest.mark.external
@pytest.mark.parametrize("server", ["mysql_native_password"], indirect=True)
def test_rotate_fails_only_if_the_socket_belongs_to_another_server(server: Database) -> None:
    url, mine = server.renew(), rotations()
    other = store("other", f"{url}?unix_socket={server.folder}/other")
    with pytest.raises(ConflictError, match="names a socket"):
        run(mine.rotate(RotationTask(other, "mariadb", server.options, overlap=0)))
    assert server.accepts(url)

    own = store("own", f"{url}?unix_socket={server.folder}/s")
    assert run(mine.rotate(RotationTask(own, "mariadb", server.options, overlap=0))).stage is Stage.DONE
