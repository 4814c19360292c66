"""The changes that a sync makes, and the entries that it leaves alone."""

from pathlib import Path

import pytest

from factorywager.addons.sync.merging import SyncConsent
from factorywager.addons.sync.side import SideState, SyncSide
from factorywager.cli.secrets.purging import purge
from factorywager.errors import AccessDeniedError, ArgumentValueError, ConflictError, NotFoundError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.stores.vault.store import VaultStore

from .machines import ALL, SERVICE, Machine, fill, held


def test_first_sync_copies_missing_entries_and_reports_differing_values_as_conflicts(
    machine: Machine, other: VaultStore
) -> None:
    fill(machine.store, {"same": "1", "here": "2", "both": "ours"})
    fill(other, {"same": "1", "there": "3", "both": "theirs"})
    assert machine.actions() == {"here": "push", "there": "pull", "both": "conflict"}
    machine.apply()
    assert machine.entries() == {"same": "1", "here": "2", "there": "3", "both": "ours"}
    assert held(other) == {"same": "1", "here": "2", "there": "3", "both": "theirs"}
    assert machine.actions() == {"both": "conflict"}


@pytest.mark.parametrize("wins", ["here", "there"])
def test_here_and_there_options_resolve_only_the_named_conflict(machine: Machine, other: VaultStore, wins: str) -> None:
    fill(machine.store, {"one": "ours", "two": "ours"})
    fill(other, {"one": "theirs", "two": "theirs"})
    machine.apply(SyncConsent(**{wins: ["one"]}))  # type: ignore[arg-type]
    value = "ours" if wins == "here" else "theirs"
    assert (machine.entries(), held(other)) == ({"one": value, "two": "ours"}, {"one": value, "two": "theirs"})


def test_conflict_options_reject_unknown_or_repeated_names(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"one": "ours"})
    fill(other, {"one": "theirs"})
    with pytest.raises(ArgumentValueError, match="no secret named 'on' in either store") as caught:
        machine.apply(SyncConsent(here=["on"]))
    assert caught.value.hint == "did you mean `one`?"
    with pytest.raises(ArgumentValueError, match="'one' was passed to more than one"):
        machine.apply(SyncConsent(here=["one"], there=["one"]))
    assert (machine.entries(), held(other)) == ({"one": "ours"}, {"one": "theirs"})


def test_sync_applies_updates_and_deletions_in_both_directions(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1", "d": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "c": None})
    fill(other, {"b": "2", "d": None})
    assert machine.actions() == {"a": "push", "b": "pull", "c": "delete-there", "d": "delete-here"}
    machine.apply()
    assert machine.entries() == held(other) == {"a": "2", "b": "2"}
    assert machine.actions() == {}


def test_sync_deletes_only_with_prune_and_bulk_deletes_only_if_the_count_is_confirmed(
    machine: Machine, other: VaultStore
) -> None:
    fill(machine.store, {f"n{at}": "1" for at in range(6)})
    machine.apply()
    fill(other, {f"n{at}": None for at in range(4)})
    assert all("--prune" in text for text in machine.actions(SyncConsent()).values())
    assert all("--deletions 4" in text for text in machine.actions().values())
    machine.apply()
    assert len(machine.entries()) == 6
    machine.apply(SyncConsent(deletions=4))
    assert machine.entries() == held(other) == {"n4": "1", "n5": "1"}


def test_sync_deletes_nothing_locally_without_the_deletions_option_if_the_remote_was_emptied(
    machine: Machine, other: VaultStore
) -> None:
    fill(machine.store, {"a": "1"})
    machine.apply()
    fill(other, {"a": None})
    assert "--deletions 1" in machine.actions()["a"]
    machine.apply()
    assert machine.entries() == {"a": "1"}


@pytest.mark.parametrize(("said", "kept"), [({"pushes": False}, "push"), ({"pulls": False}, "pull")])
def test_one_way_remote_syncs_only_in_its_direction(
    tmp_path: Path, other: VaultStore, said: dict[str, bool], kept: str
) -> None:
    machine = Machine(tmp_path / "home", other, **said)
    fill(machine.store, {"here": "1"})
    fill(other, {"there": "1"})
    allowed = "pull" if kept == "push" else "push"
    assert machine.actions()["here" if kept == "push" else "there"] == f"this remote is {allowed}-only"
    assert sum("-only" in text for text in machine.actions().values()) == 1
    machine.apply()
    assert sorted(machine.entries()) == (["here", "there"] if kept == "push" else ["here"])
    assert sorted(held(other)) == (["there"] if kept == "push" else ["here", "there"])


def test_remote_prefix_selects_and_maps_the_synced_names(tmp_path: Path, other: VaultStore) -> None:
    machine = Machine(tmp_path / "home", other, prefix="shop-")
    fill(machine.store, {"a": "1"})
    fill(other, {"shop-b": "1", "others": "1"})
    machine.apply()
    assert machine.entries() == {"a": "1", "b": "1"}
    assert held(other) == {"shop-a": "1", "shop-b": "1", "others": "1"}


def test_a_plan_that_is_out_of_date_is_refused(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"a": "1"})
    machine._here()
    from factorywager.flow.blocking import run

    seal = run(machine.syncs.plan_for_saving()).seal
    fill(other, {"b": "1"})
    with pytest.raises(ConflictError, match="out of date"):
        machine.apply(seal=seal)
    assert "a" not in held(other)
    machine.apply(seal=machine.plan().seal)
    assert held(other) == {"a": "1", "b": "1"}


class Server(VaultStore):
    """One that says where it is, as stores on servers do."""

    def where(self) -> str:
        return self.home


def test_changed_server_for_a_remote_is_treated_as_a_first_sync(tmp_path: Path) -> None:
    """The manifest specifies a different server than before."""
    before, after = Server(tmp_path / "before"), Server(tmp_path / "after")
    machine = Machine(tmp_path / "home", before)
    fill(machine.store, {"a": "1", "b": "1", "c": "1"})
    machine.apply()
    fill(after, {"a": "theirs"})
    moved = Machine(tmp_path / "home", after)
    assert moved.actions() == {"a": "conflict", "b": "push", "c": "push"}
    moved.apply()
    assert moved.entries() == {"a": "1", "b": "1", "c": "1"}
    assert held(after) == {"a": "theirs", "b": "1", "c": "1"}
    fill(after, {"b": None})
    assert moved.actions() == {"a": "conflict", "b": "delete-here"}


def test_sync_undo_reverts_the_last_sync_except_for_entries_changed_since(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "new": "1"})
    fill(other, {"b": "2", "c": "2"})
    machine.apply()
    fill(machine.store, {"c": "3"})
    assert machine.undo() == {"a": True, "new": True, "b": True, "c": False}
    assert machine.entries() == {"a": "2", "b": "1", "c": "3", "new": "1"}
    assert held(other) == {"a": "1", "b": "2", "c": "2"}
    assert machine.actions() == {"a": "push", "b": "pull", "c": "push", "new": "push"}
    machine.undo()
    with pytest.raises(NotFoundError):
        machine.undo()


def test_failed_undo_does_not_block_later_syncs(
    machine: Machine, other: VaultStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "b": "2"})
    machine.apply()
    change = SyncSide.change

    def refusing(self: SyncSide, name: str, value: Secret | None, state: SideState) -> Flow[SideState]:
        if name == "b":
            raise AccessDeniedError("you may not write it any more")
        return (yield from change(self, name, value, state))

    with monkeypatch.context() as meanwhile:
        meanwhile.setattr(SyncSide, "change", refusing)
        with pytest.raises(AccessDeniedError):
            machine.undo()
        fill(machine.store, {"new": "1"})
        assert "new" in [change.name for change in machine.apply().done]
    assert held(other) == {"a": "2", "b": "2", "new": "1"}


def test_purge_removes_the_entry_from_sync_undo_data(machine: Machine, other: VaultStore) -> None:
    for name in ("a", "b"):
        fill(machine.store, {name: f"made-up-{name}"})
        machine.apply()
        fill(other, {name: f"newer-{name}"})
        machine.apply()
    operations = Operations(machine.store)
    assert run(purge(operations, Ref(SERVICE, "a"))).runs == {"syncs": 2}
    assert [item.name for journal in run(machine.syncs.runs()) for item in journal.items] == ["b", "b"]


def test_remote_change_between_plan_and_apply_is_not_overwritten(
    machine: Machine, other: VaultStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill(machine.store, {"a": "1", "b": "1"})

    def meanwhile(plan: object) -> None:
        fill(other, {"a": "theirs"})

    outcome = machine.apply(ALL, agree=meanwhile)
    assert list(outcome.failed) == ["a"]
    assert held(other) == {"a": "theirs", "b": "1"}
    assert machine.actions() == {"a": "conflict"}
