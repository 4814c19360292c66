"""A real OpenBao server replaces the password of a user of a real PostgreSQL server, and the entry follows."""

from collections.abc import Iterator
from typing import Any

import pytest

from addons.rotation.campaign import SERVICE, campaign, drawn, rotations, store, stored
from factorywager.addons.rotation import drivers
from factorywager.addons.rotation.driver import Driver, Means
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.detection.login import Login, parse_login
from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    ConflictError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.operations import Operations
from factorywager.records.journal import Stage
from factorywager.stores.memory import MemoryStore
from factorywager.testing import DriverConformance
from factorywager.testing.conformance.drivers import changing
from harness.servers.logins import can_log_in
from harness.servers.openbao import Development
from harness.servers.postgres import ADMIN, Postgres

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("postgres")]


class Role:
    """A static role of the server's database engine, for `campaign`."""

    driver = "openbao"
    overlap = False
    undoable = 3  # before the server is asked for a new password

    def __init__(self, bao: Development, postgres: Postgres) -> None:
        self.options = {"static": "app"}
        self.bao = bao
        self.postgres = postgres
        self.done("POST", "sys/mounts/database", {"type": "database"})
        place = f"postgresql://{{{{username}}}}:{{{{password}}}}@127.0.0.1:{postgres.port}/postgres"
        login = {"username": ADMIN.user, "password": ADMIN.password, "password_authentication": "scram-sha-256"}
        plugin = {"plugin_name": "postgresql-database-plugin", "allowed_roles": "*", "connection_url": place}
        self.done("POST", "database/config/shop", {**plugin, **login})
        postgres.query("create role app login")
        self.done("POST", "database/static-roles/app", {"db_name": "shop", "username": "app", "rotation_period": "24h"})

    def done(self, method: str, path: str, body: object = None) -> Any:
        status, said = self.bao.api(method, path, body, timeout=60)
        assert status in (200, 204), said
        return said.get("data")

    def renew(self) -> str:
        self.done("POST", "database/rotate-role/app", {})
        said = self.done("GET", "database/static-creds/app")
        return self.postgres.url(Login(said["username"], said["password"]))

    def accepts(self, value: str) -> bool:
        return can_log_in(self.postgres.session, parse_login(value))


@pytest.fixture(scope="module")
def role(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Role]:
    postgres = Postgres()
    try:
        bao = Development(tmp_path_factory.mktemp("openbao"))
        try:
            yield Role(bao, postgres)
        finally:
            bao.stop()
    finally:
        postgres.stop()


@pytest.fixture(autouse=True)
def address(role: Role, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("BAO_ADDR", role.bao.address)
    monkeypatch.setenv("BAO_TOKEN", role.bao.api.token)


class TestConformance(DriverConformance):
    service = SERVICE

    @pytest.fixture
    def target(self, role: Role) -> Role:
        return role


@pytest.mark.parametrize("undo", [False, True], ids=["resume", "undo"])
def test_rotation_recovers_from_a_kill_at_any_step(role: Role, undo: bool) -> None:
    steps = drawn()
    assert campaign(role, undo=undo, steps=steps) == len(steps)


def test_rotate_works_on_a_bare_password(role: Role) -> None:
    ref = store("password", parse_login(role.renew()).password)
    run(rotations().rotate(RotationTask(ref, "openbao", role.options)))
    assert role.accepts(role.postgres.url(Login("app", stored(ref))))


def test_rotate_adopts_a_password_that_openbao_already_rotated(role: Role) -> None:
    ref = store("login", role.renew())
    now = role.renew()
    run(rotations().rotate(RotationTask(ref, "openbao", role.options)))
    assert stored(ref) == now


def test_rotation_can_be_resumed_after_the_database_rejects_the_change(role: Role) -> None:
    """OpenBao retries by itself; the rotation waits, and stores the resulting password."""
    first = role.renew()
    ref = store("login", first)

    def hasty(name: str, means: Means) -> Flow[Driver]:
        """Not as patient with the server, which answers that it has failed."""
        return (yield from drivers.make(name, means._replace(operations=Operations(MemoryStore(), timeout=10))))

    try:
        mine = rotations(changing(hasty, "mint", before=lambda: role.postgres.query("alter role app rename to away")))
        with pytest.raises(StoreError) as raised:
            run(mine.rotate(RotationTask(ref, "openbao", role.options)))
        assert not isinstance(raised.value, ConflictError)
        mine.close()
    finally:
        role.postgres.query("alter role away rename to app")
    mine = rotations()
    (journal,) = run(mine.journals())
    assert run(mine.resume(journal)).stage is Stage.DONE
    assert role.accepts(first) is False
    assert role.accepts(stored(ref)) is True


def test_rotating_a_leaked_password_closes_open_database_sessions(role: Role) -> None:
    ref = store("login", role.renew())
    with role.postgres.session(parse_login(stored(ref))) as session:
        run(rotations().rotate(RotationTask(ref, "openbao", role.options, leaked=True)))
        with pytest.raises((PlatformError, UnavailableError)):
            session.query("select 1")


def test_rotate_fails_without_permission_or_with_invalid_role_options(
    role: Role, monkeypatch: pytest.MonkeyPatch
) -> None:
    first = role.renew()
    ref, mine = store("password", parse_login(first).password), rotations()
    for options, message in (
        ({"static": "nobody"}, "static role nobody not found"),
        ({"static": "a", "role": "b"}, "cannot be used together"),
    ):
        with pytest.raises(ArgumentValueError, match=message):
            run(mine.rotate(RotationTask(ref, "openbao", options)))
    role.done(
        "POST", "sys/policies/acl/reader", {"policy": 'path "database/static-creds/*" { capabilities = ["read"] }'}
    )
    _, made = role.bao.api("POST", "auth/token/create", {"policies": ["reader"]})
    monkeypatch.setenv("BAO_TOKEN", made["auth"]["client_token"])
    reader = rotations()
    mine.close()
    with pytest.raises(AccessDeniedError, match="permission denied by the token's policies"):
        run(reader.rotate(RotationTask(ref, "openbao", role.options)))
    assert role.accepts(first) is True
    assert run(reader.journals()) == []
