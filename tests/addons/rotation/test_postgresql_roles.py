"""Rotation of PostgreSQL roles with their own settings and limits, and with poolers and standbys."""

from collections.abc import Iterator
from functools import partial
from typing import Any

import pytest

from addons.rotation.campaign import rotations, store, stored
from factorywager.addons.databases.postgresql.scram import verifier
from factorywager.addons.databases.postgresql.session import PostgreSQLSession
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login, parse_login
from factorywager.errors import (
    AuthenticationError,
    BestPracticeWarning,
    ConflictError,
    PlatformError,
    UnavailableError,
)
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.records.journal import Stage
from factorywager.system.database_tls.policy import TlsMode, TlsPolicy
from harness.process import WAIT_TIMEOUT, eventually
from harness.servers.postgres import ADMIN, Postgres

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("postgres")]

FIRST = Login("app", "made-up")


@pytest.fixture(scope="module")
def shared() -> Iterator[Postgres]:
    server = Postgres()
    yield server
    server.stop()


@pytest.fixture
def server(shared: Postgres) -> Iterator[Postgres]:
    """With a new role, and its owner."""
    shared.query("create role owner", f"create role app login password '{verifier(FIRST.password)}' in role owner")
    yield shared
    shared.query("drop role app", "drop role owner")


def accepts(server: Postgres, login: Login, port: int | None = None) -> bool:
    try:
        with PostgreSQLSession(
            "127.0.0.1", port or server.port, login, "postgres", TlsPolicy(TlsMode.PREFER), Deadline(WAIT_TIMEOUT)
        ):
            return True
    except AuthenticationError:
        return False


@pytest.mark.parametrize("setting", ["default_transaction_read_only = on", "role = owner"])
@pytest.mark.parametrize("leaked", [False, True])
def test_rotate_works_for_a_role_with_read_only_or_set_role_defaults(
    server: Postgres, setting: str, leaked: bool
) -> None:
    """Read-only roles have such settings, as do roles whose tables belong to another role."""
    server.query(f"alter role app set {setting}")
    ref = store("login", server.url(FIRST))
    assert run(rotations().rotate(RotationTask(ref, "postgresql", {}, leaked=leaked))).stage is Stage.DONE
    assert accepts(server, FIRST) is False
    assert accepts(server, parse_login(stored(ref))) is True


@pytest.mark.parametrize("options", [{}, {"admin": "admin"}])
def test_rotate_works_for_a_role_at_its_connection_limit(server: Postgres, options: dict[str, Any]) -> None:
    """The server checks the limit after it has accepted the password."""
    server.query("alter role app connection limit 1")
    store("admin", server.url(ADMIN))
    ref = store("login", server.url(FIRST))
    mine = rotations()
    if options:
        with server.session(FIRST) as session:
            assert run(mine.rotate(RotationTask(ref, "postgresql", options))).stage is Stage.DONE
            assert session.query("select 1") == [["1"]]
    else:
        assert run(mine.rotate(RotationTask(ref, "postgresql", options))).stage is Stage.DONE
    server.query("alter role app connection limit -1")
    assert accepts(server, parse_login(stored(ref)))


def test_rotate_fails_with_a_hint_if_the_role_has_expired(server: Postgres) -> None:
    """The server rejects every password of an expired role, so a new one would not help."""
    server.query("alter role app valid until '2020-01-01'")
    store("admin", server.url(ADMIN))
    ref, mine = store("login", server.url(FIRST)), rotations()
    with pytest.raises(ConflictError, match="the password of app expired at 2020-01-01") as raised:
        run(mine.rotate(RotationTask(ref, "postgresql", {"admin": "admin"})))
    server.query(str(raised.value.hint).split("`")[1])
    assert run(mine.journals()) == []
    assert accepts(server, FIRST)


def test_ending_sessions_needs_pg_signal_backend_only_with_alternating_roles(server: Postgres) -> None:
    """A single role ends its own sessions; the retired one of two alternating roles has no password left to do so."""
    boss = Login("boss", "made-up-boss")
    server.query(f"create role boss login createrole password '{verifier(boss.password)}'")
    server.query("create role other login in role owner")
    store("admin", server.url(boss))
    ref, mine = store("login", server.url(FIRST)), rotations()
    try:
        with server.session(FIRST) as session:
            assert (
                run(mine.rotate(RotationTask(ref, "postgresql", {"admin": "admin"}, leaked=True))).stage is Stage.DONE
            )
            with pytest.raises((PlatformError, UnavailableError)):
                session.query("select 1")
        options = {"admin": "admin", "roles": ["app", "other"]}
        with server.session(parse_login(stored(ref))) as session:
            with pytest.raises(PlatformError, match="pg_signal_backend") as raised:
                run(mine.rotate(RotationTask(ref, "postgresql", options, leaked=True)))
            server.query(str(raised.value.hint).split("`")[1])
            (journal,) = [each for each in run(mine.journals()) if each.is_unfinished]
            assert run(mine.resume(journal)).stage is Stage.DONE
            with pytest.raises((PlatformError, UnavailableError)):
                session.query("select 1")
    finally:
        server.query("drop role boss", "drop role other")


def test_leak_rotation_warns_that_a_pooler_may_keep_sessions(server: Postgres) -> None:
    with server.pooled(FIRST, asks=True, mode="transaction") as url:
        ref = store("login", url)
        with pytest.warns(BestPracticeWarning, match=r"127.0.0.1:\d+ is a connection pooler and may keep sessions"):
            run(rotations().rotate(RotationTask(ref, "postgresql", {}, leaked=True)))


def test_rotate_works_with_a_lagging_standby(server: Postgres) -> None:
    with server.followed(delay=1) as port:
        first = f"postgresql://app:{FIRST.password}@127.0.0.1:{port}/postgres"
        both = f"postgresql://app:{FIRST.password}@127.0.0.1:{port},127.0.0.1:{server.port}/postgres"
        store("admin", server.url(ADMIN))
        for url, options in ((first, {"admin": "admin"}), (both, {})):
            server.query(f"alter role app password '{verifier(FIRST.password)}'")
            eventually(partial(accepts, server, FIRST, port), "the standby knows the first password", within=60)
            ref, mine = store("login", url), rotations()
            assert run(mine.rotate(RotationTask(ref, "postgresql", options))).stage is Stage.DONE
            assert accepts(server, FIRST) is False
            assert accepts(server, parse_login(stored(ref))) is True
            mine.close()


def test_rotation_can_be_resumed_if_login_fails_after_the_password_change(server: Postgres) -> None:
    """The next of two roles has its new password already when it turns out that it may not log in."""
    server.query(f"create role other login password '{verifier(FIRST.password)}'", "alter role app nologin")
    server.query("alter system set password_encryption = 'md5'")
    server.allow("md5")
    store("admin", server.url(ADMIN))
    ref, mine = store("login", server.url(Login("other", FIRST.password))), rotations()
    try:
        with pytest.raises(PlatformError, match="not permitted to log in"):
            run(mine.rotate(RotationTask(ref, "postgresql", {"admin": "admin", "roles": ["app", "other"]})))
        server.query("alter role app login")
        (journal,) = run(mine.journals())
        assert run(mine.resume(journal)).stage is Stage.DONE
        assert accepts(server, parse_login(stored(ref)))
    finally:
        server.query("alter system reset password_encryption", "drop role other")
        server.allow("scram-sha-256")
