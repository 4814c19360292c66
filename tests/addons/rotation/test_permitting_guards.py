"""Both sides of the conditions that let a rotation change a value, or use credentials. The targets are mocks."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from addons.rotation.campaign import rotations, store, stored
from addons.rotation.door import Door
from factorywager.addons.rotation.commands import due
from factorywager.addons.rotation.driver import Facts
from factorywager.addons.rotation.drivers.rabbitmq import RabbitMqDriver
from factorywager.addons.rotation.rotations import RotationTask
from factorywager.addons.rotation.schedule import ScheduledRotation
from factorywager.cli.session import Session
from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from harness.in_process import fw

pytestmark = pytest.mark.external


@pytest.mark.parametrize("is_protected", [False, True])
def test_rotate_due_skips_a_passphrase_protected_secret_and_rotates_an_unprotected_one(monkeypatch, is_protected):
    ref = store("session-key", "original")
    date = SimpleNamespace(at=datetime(2020, 1, 1, tzinfo=UTC))
    plan = ScheduledRotation("SESSION_KEY", ref, RotationTask(ref, "generated", {}), date, person=None, window=None)
    monkeypatch.setattr(due, "load_plans", lambda _: ([plan], 0))
    monkeypatch.setattr(due, "_is_protected", lambda *_: is_protected)
    fw("rotate --due --service", ref.service, status=22 if is_protected else 0)
    assert (stored(ref) == "original") is is_protected


@pytest.mark.parametrize(
    ("has_terminal", "person", "may_unlock"),
    [(True, None, True), (True, "it needs input", False), (False, None, False)],
)
def test_rotate_due_unlocks_a_protected_secret_only_at_a_terminal_and_if_it_can_rotate_it(
    monkeypatch, has_terminal, person, may_unlock
):
    ref = store("session-key", "original")
    date = SimpleNamespace(at=datetime(2020, 1, 1, tzinfo=UTC))
    plan = ScheduledRotation("SESSION_KEY", ref, RotationTask(ref, "generated", {}), date, person=person, window=None)
    allowed = []
    monkeypatch.setattr(due, "load_plans", lambda _: ([plan], 0))
    monkeypatch.setattr(due, "_is_protected", lambda *_: True)
    monkeypatch.setattr(Session, "can_prompt_at_terminal", has_terminal)
    monkeypatch.setattr(Session, "allow_protected", lambda _, refs=(): allowed.extend(refs))
    fw("rotate --due --service", ref.service, status=0 if may_unlock else 22)
    assert (ref in allowed) is may_unlock


def test_rotate_due_does_not_resume_the_rotation_of_a_passphrase_protected_secret(monkeypatch):
    plain = SimpleNamespace(items=[SimpleNamespace(refs=["plain"])])
    protected = SimpleNamespace(items=[SimpleNamespace(refs=["protected"])])
    monkeypatch.setattr(due, "_is_protected", lambda session, refs: "protected" in refs)
    work = due._postpone_protected(None, [], [plain, protected])
    assert (work.resumable, work.skipped) == ([plain], [protected])


def test_undo_restores_a_target_issued_value_only_until_it_is_revoked(tmp_path):
    door = Door(tmp_path / "door", Facts(overlap=True, mints=True))
    old = door.renew()
    task = RotationTask(store("login", old), "door", {}, overlap=3600)
    mine = rotations(door.make)
    run(mine.undo(run(mine.rotate(task))))
    assert stored(task.ref) == old

    finished = run(mine.rotate(task._replace(overlap=0)))
    with pytest.raises(ConflictError, match="cannot undo the rotation"):
        run(mine.undo(finished))
    assert stored(task.ref) != old


def test_undo_verifies_the_old_value_if_the_target_revokes_at_once(tmp_path):
    door = Door(tmp_path / "door", Facts(overlap=True, mints=True, at_once=True, lasts=3600))
    old = door.renew()
    task = RotationTask(store("login", old), "door", {})
    mine = rotations(door.make)
    run(mine.undo(run(mine.rotate(task))))
    assert stored(task.ref) == old

    waiting = run(mine.rotate(task))
    door.renew()  # the target now rejects the old value, which the record does not show
    with pytest.raises(ConflictError, match="cannot undo the rotation"):
        run(mine.undo(waiting))
    assert stored(task.ref) != old


@pytest.mark.parametrize(("sessions", "expected"), [(True, [("DELETE", "connections/first")]), (False, [])])
def test_rabbitmq_closes_connections_only_on_request(sessions, expected):
    requests = []
    driver = SimpleNamespace(
        users=(),
        login=lambda _: SimpleNamespace(user="app"),
        _connections=lambda *_: ["first"],
        _request=lambda method, path, _: requests.append((method, path)),
    )
    RabbitMqDriver._revoke(driver, "old", "new", sessions)
    assert requests == expected


@pytest.mark.parametrize(
    ("admin", "accepted", "expected"), [("admin", "new", "admin"), (None, "new", "new"), (None, "old", "old")]
)
def test_rabbitmq_driver_logs_in_as_admin_if_configured_or_else_with_the_accepted_password(admin, accepted, expected):
    driver = SimpleNamespace(_admin=admin, accepts=lambda value: value == accepted)
    assert RabbitMqDriver._choose_credentials(driver, "new", "old") == expected
