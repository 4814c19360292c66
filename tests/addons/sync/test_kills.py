"""Two machines and one server: whatever is changed where, and wherever a sync is killed, all end up the same."""

from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.addons.sync.merging import SyncConsent
from factorywager.addons.sync.side import SideState, SyncSide
from factorywager.errors import NotFoundError, UnavailableError
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.model import Secret
from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.vault.store import VaultStore
from harness.plugin.repeats import often
from harness.servers.openbao import Development

from .machines import SERVICE, Machine, fill, held, rounds

pytestmark = pytest.mark.external

_LAST = 18  # steps of this run
# one side has its mark, written down, one entry done, marked, changed and not remembered; the end
_SHOWN = (5, 9, 11, 12, 13, _LAST + 1)


@pytest.mark.parametrize(
    "step", [pytest.param(step, marks=[] if step in _SHOWN else pytest.mark.long) for step in range(1, _LAST + 2)]
)
def test_sync_killed_at_any_step_is_completed_by_the_next_sync(machine: Machine, other: VaultStore, step: int) -> None:
    fill(machine.store, {"a": "1", "b": "1", "c": "1"})
    machine.apply()
    fill(machine.store, {"a": "2"})
    fill(other, {"b": "2", "c": None})
    assert machine.apply_and_die(step) == (step <= _LAST)
    machine.apply()
    assert machine.entries() == held(other) == {"a": "2", "b": "2"}
    assert machine.actions() == {}


def test_undo_of_a_sync_killed_before_any_change_keeps_the_previous_sync(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"a": "1"})
    machine.apply()
    fill(machine.store, {"a": "2"})
    assert machine.apply_and_die(2)  # it has looked at both sides, and changed nothing
    for look in (machine.syncs.find_run_to_undo, machine.syncs.undo):
        with pytest.raises(NotFoundError, match="interrupted before it changed anything"):
            run(look())
    assert held(other) == {"a": "1"}
    assert machine.undo() == {"a": True}
    assert held(other) == {}


def test_sync_plan_reads_no_secret_value_if_neither_store_has_changed(
    tmp_path: Path, company: OpenBaoStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    machine = Machine(tmp_path / "home", company)
    fill(machine.store, {"a": "1", "b": "1"})
    machine.apply()
    read: list[str] = []
    for kind in (OpenBaoStore, VaultStore):
        for verb in ("get", "get_many"):
            before = getattr(kind, verb)
            monkeypatch.setattr(
                kind,
                verb,
                lambda self, first, *rest, to=before: (
                    read.append(getattr(first, "service", first)) or to(self, first, *rest)
                ),
            )
    assert machine.actions() == {}
    assert SERVICE not in read
    fill(company, {"b": "2"})
    read.clear()
    assert machine.actions() == {"b": "pull"}
    assert SERVICE in read


def test_entry_with_another_owner_is_changed_only_with_adopt(tmp_path: Path, company: OpenBaoStore) -> None:
    machine = Machine(tmp_path / "home", company)
    fill(company, {"theirs": "1", "gone": "1"})
    fill(machine.store, {"ours": "1"})
    machine.apply()
    fill(machine.store, {"theirs": "2", "gone": None, "ours": "2"})
    actions = machine.actions()
    assert actions.pop("ours") == "push"
    assert all("--adopt" in text for text in actions.values())
    machine.apply()
    assert held(company) == {"theirs": "1", "gone": "1", "ours": "2"}
    machine.apply(SyncConsent(prune=True, adopt=["theirs", "gone"]))
    assert held(company) == {"theirs": "2", "ours": "2"}
    fill(machine.store, {"theirs": "3"})
    assert machine.actions() == {"theirs": "push"}


def _forget(server: Development) -> Callable[[str], object]:
    """Deletes an entry with its metadata, after which its versions begin at 1 again."""
    return lambda name: server.api("DELETE", f"secret/metadata/{SERVICE}/{name}")


@pytest.mark.long
def test_two_machines_converge_through_a_server(tmp_path: Path, company: OpenBaoStore, server: Development) -> None:
    rounds(tmp_path, company, 3, _forget(server))


@pytest.mark.long
def test_two_machines_converge_through_a_server_in_a_long_run(
    tmp_path: Path, company: OpenBaoStore, server: Development
) -> None:
    count = often(400)
    assert rounds(tmp_path, company, count, _forget(server)) >= count * 150 // 400


def test_sync_resumes_after_the_store_becomes_unavailable_halfway(
    machine: Machine, other: VaultStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    entries = {f"k{at}": str(at) for at in range(40)}  # more than are brought at once
    fill(machine.store, entries)
    change, left = SyncSide.change, [35]

    def changed(self: SyncSide, name: str, value: Secret | None, state: SideState) -> Flow[SideState]:
        left[0] -= 1
        if left[0] < 0:
            raise UnavailableError("made up")
        return (yield from change(self, name, value, state))

    monkeypatch.setattr(SyncSide, "change", changed)
    outcome = machine.apply()
    assert isinstance(outcome.failure, UnavailableError)
    assert {each.name for each in outcome.done} == held(other).keys()
    assert len(outcome.done) == 35
    monkeypatch.undo()
    outcome = machine.apply()
    assert (outcome.failure, len(outcome.done)) == (None, 5)
    assert held(other) == entries
    assert machine.actions() == {}
