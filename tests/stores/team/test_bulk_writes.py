"""A command that changes many secrets reads and replaces the team file as often as one that changes two."""

from collections import Counter
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

import pytest

from addons.backup.workshop import Computer
from addons.sync.machines import SERVICE, Machine, fill, held
from factorywager.addons.sync.merging import SyncConsent
from factorywager.blocking import Secrets
from factorywager.errors import ConflictError, CorruptError, UnavailableError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.stores.store import Options
from factorywager.stores.team import storage
from factorywager.stores.team.store import TeamStore
from factorywager.stores.team.unlocked_file import UnlockedTeamFile
from migration.workshop import Workshop

from .conftest import Member

Count = Callable[[Callable[[], object]], Counter[str]]


@pytest.fixture
def team(member: Callable[..., Member], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> TeamStore:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    alice = member()
    alice.init("alice")
    return alice.store


@pytest.fixture
def machine(team: TeamStore, tmp_path: Path) -> Machine:
    return Machine(tmp_path / "home", team)


@pytest.fixture
def count(monkeypatch: pytest.MonkeyPatch) -> Count:
    """Counts the steps of an action that take longer in a larger file."""
    calls: Counter[str] = Counter()

    def wrap(name, real):
        return lambda *args, **options: calls.update([name]) or real(*args, **options)

    for owner, name in ((storage, "read"), (storage, "replace"), (UnlockedTeamFile, "list_damage")):
        monkeypatch.setattr(owner, name, wrap(name, getattr(owner, name)))

    def count_steps(action: Callable[[], object]) -> Counter[str]:
        calls.clear()
        action()
        return calls.copy()

    return count_steps


def _make_values(size: int, text: str) -> dict[str, str]:
    return {f"k{at}": f"{text}-{at}" for at in range(size)}


def _assert_constant(steps: Counter[str], writes: int) -> None:
    assert steps["replace"] == writes
    assert steps["read"] + steps["list_damage"] < 25, steps


@pytest.mark.long
def test_sync_pushes_updates_and_deletes_in_one_write_each(machine: Machine, team: TeamStore, count: Count) -> None:
    first, second = _make_values(70, "first"), _make_values(70, "second")
    machine.secrets.set_many(SERVICE, first)
    _assert_constant(count(machine.apply), 1)
    assert (held(team), machine.actions()) == (first, {})
    machine.secrets.set_many(SERVICE, second)
    _assert_constant(count(machine.apply), 1)
    assert held(team) == second
    run(Operations(machine.store).delete_many(SERVICE, list(second)))
    _assert_constant(count(lambda: machine.apply(SyncConsent(prune=True, deletions=70))), 1)
    assert held(team) == {}
    machine.secrets.set_many(SERVICE, first)  # because an undo does not delete the last copy of a value
    for expected in (second, first, {}):
        _assert_constant(count(machine.undo), 1)
        assert held(team) == expected


@pytest.mark.long
def test_sync_pulls_70_secrets_with_a_constant_number_of_team_file_reads(
    machine: Machine, team: TeamStore, count: Count
) -> None:
    values = _make_values(70, "theirs")
    Secrets(team).set_many(SERVICE, values)
    _assert_constant(count(lambda: run(machine.syncs.check_writable(machine.plan()))), 0)
    _assert_constant(count(machine.apply), 0)
    assert (machine.entries(), machine.actions()) == (values, {})


def test_sync_fails_only_for_the_secrets_that_changed_after_planning(machine: Machine, team: TeamStore) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1", "d": "1"})

    def interfere(plan: object) -> None:
        fill(team, {"b": "theirs"})
        fill(machine.store, {"c": "2"})

    outcome = machine.apply(agree=interfere)
    assert {name: type(error) for name, error in outcome.failed.items()} == dict.fromkeys("bc", ConflictError)
    assert [each.name for each in outcome.done] == ["a", "d"]
    assert held(team) == {"a": "1", "b": "theirs", "d": "1"}
    assert machine.undo() == {"a": True, "b": False, "c": True, "d": True}
    assert held(team) == {"b": "theirs"}


@pytest.mark.parametrize("kind", [ConflictError, UnavailableError])
def test_sync_reports_no_secret_as_synced_if_writing_the_team_file_fails(
    machine: Machine, team: TeamStore, monkeypatch: pytest.MonkeyPatch, kind: type[Exception]
) -> None:
    def fail(*args: object) -> None:
        raise kind("made up")

    fill(machine.store, {"a": "1", "b": "1"})
    with monkeypatch.context() as broken:
        broken.setattr(storage, "replace", fail)
        outcome = machine.apply()
    assert (outcome.done, held(team)) == ([], {})
    assert outcome.failed.keys() == {"a", "b"} if kind is ConflictError else isinstance(outcome.failure, kind)
    assert len(machine.apply().done) == 2
    assert held(team) == {"a": "1", "b": "1"}


@pytest.mark.long
@pytest.mark.parametrize("step", range(1, 22))
def test_rerunning_sync_completes_a_sync_that_was_killed_at_any_step(
    machine: Machine, team: TeamStore, step: int
) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1", "d": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "d": None, "e": "1"})
    fill(team, {"b": "2"})
    machine.apply_and_die(step)
    machine.apply()
    assert machine.entries() == held(team) == {"a": "2", "b": "2", "c": "1", "e": "1"}
    assert machine.actions() == {}


def test_get_many_scans_the_team_file_for_damage_once_for_many_missing_names(
    team: TeamStore, count: Count, tmp_path: Path
) -> None:
    fill(team, {"k0": "1", "other": "2"})
    names, operations = list(_make_values(30, "")), Operations(team)
    assert count(lambda: run(operations.get_many(SERVICE, names)))["list_damage"] == 1
    file = tmp_path / "factorywager.team"
    file.write_text(file.read_text().replace('"other"', '"moved"'))
    with pytest.raises(CorruptError):
        run(operations.get(Ref(SERVICE, "other")))


def test_sync_keeps_the_local_secret_if_its_line_in_the_team_file_is_damaged(machine: Machine, tmp_path: Path) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1"})
    machine.apply()
    file = tmp_path / "factorywager.team"
    file.write_text(file.read_text().replace('shop","name":"a"', 'shoe","name":"a"'))
    assert isinstance(machine.apply().failed["a"], CorruptError)
    assert machine.entries() == {"a": "1", "b": "1", "c": "1"}


def test_sync_of_several_secrets_keeps_each_ones_expiry_date_in_the_team_file(
    team: TeamStore, machine: Machine
) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    expires = datetime(2099, 1, 1, tzinfo=UTC)
    run(Operations(team).set(Ref(SERVICE, "a"), Secret("1"), Options(expires)))
    machine.apply()
    fill(machine.store, {"a": "2", "b": "2"})
    assert len(machine.apply().done) == 2
    assert [each.expires for each in run(Operations(team).list(SERVICE))] == [expires, None]


@pytest.mark.long
def test_migrate_overwrites_and_undoes_in_one_write(team: TeamStore, count: Count, tmp_path: Path) -> None:
    workshop = Workshop(lambda: team, tmp_path / ".env", SERVICE)
    values = _make_values(260, "new")  # more than one batch of the vault
    workshop.file.write_text("".join(f"{name.upper()}={value}\n" for name, value in values.items()))
    for before in ({}, _make_values(260, "old")):
        run(Operations(team).set_many(SERVICE, {name: Secret(value) for name, value in before.items()}))
        _assert_constant(count(lambda: workshop.migrate(FileTreatment.KEEP, force=True)), 1)
        assert held(team) == values
        _assert_constant(count(workshop.undo), 1)
        assert held(team) == before


@pytest.mark.long
def test_restoring_a_backup_of_210_secrets_writes_the_team_file_once(
    team: TeamStore, count: Count, tmp_path: Path
) -> None:
    old, backup, values = Computer(tmp_path / "old"), tmp_path / "backup", _make_values(210, "saved")
    run(old.operations.set_many(SERVICE, {name: Secret(value) for name, value in values.items()}))
    old.back_up(backup)
    new = Computer(tmp_path / "new", team)
    _assert_constant(count(lambda: new.restore(backup, dry_run=True)), 0)
    _assert_constant(count(lambda: new.restore(backup)), 1)
    assert held(team) == values
