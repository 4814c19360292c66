"""The same sync tests for every kind of shared store. Hosted services are mocks."""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from factorywager.addons.sync.merging import SyncConsent
from factorywager.flow import Deadline, blocking
from factorywager.model import Secret
from factorywager.stores.abilities import ReadsMany, Revises
from factorywager.stores.choice import FixedChoice
from factorywager.stores.kubernetes.store import KubernetesStore
from factorywager.stores.onepassword.store import OnePasswordStore
from factorywager.stores.store import Store, Terms
from factorywager.stores.team.store import TeamStore
from factorywager.stores.vault.store import VaultStore
from harness.mocks import onepassword
from harness.plugin.repeats import often
from harness.servers.kube_apiserver import ApiServer, Namespace

from .machines import SERVICE, Machine, fill, held, rounds
from .places import Place, start_aws, start_azure, start_doppler, start_google, start_infisical, start_parameters

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("the stores of sync")]


def start_onepassword(home: Path) -> Place:
    server = onepassword.Connect()
    return Place(server, {"OP_CONNECT_HOST": server.url, "OP_CONNECT_TOKEN": onepassword.TOKEN}, OnePasswordStore)


def start_kubernetes(home: Path) -> Place:
    server = ApiServer(home)
    return Place(server, Namespace(server, home).environment, KubernetesStore)


def start_team(home: Path) -> Place:
    keys = VaultStore(home / "keys")

    def open_() -> TeamStore:
        return TeamStore(str(home), key_store=lambda: FixedChoice(keys))

    blocking.run(open_().admin.init("alice", Terms(Deadline(60), False)))
    return Place(None, {}, open_)


_LONG = (start_aws, start_parameters, start_onepassword, start_doppler, start_infisical)
_MOST = [start_azure, start_google, start_team, *(pytest.param(each, marks=pytest.mark.long) for each in _LONG)]
_SLOW = pytest.param(start_kubernetes, marks=pytest.mark.long)  # which starts one for each request


@pytest.fixture(scope="module", params=[*_MOST, _SLOW], ids=lambda make: make.__name__.removeprefix("start_"))
def place(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Place]:
    place: Place = request.param(tmp_path_factory.mktemp("place"))
    yield place
    if place.server is not None:
        place.server.stop()


@pytest.fixture
def shared(place: Place, monkeypatch: pytest.MonkeyPatch) -> Iterator[Store]:
    for name, text in place.environment.items():
        monkeypatch.setenv(name, text)
    store = place.open()
    fill(store, dict.fromkeys(held(store)))
    yield store
    store.close()


@pytest.fixture
def machine(tmp_path: Path, shared: Store) -> Machine:
    return Machine(tmp_path / "home", shared)


def test_sync_applies_changes_in_both_directions_and_leaves_conflicts_until_resolved(
    machine: Machine, shared: Store
) -> None:
    fill(machine.store, {"same": "1", "ours": "1", "gone/here": "1", "gone there": "1", "both": "1"})
    fill(shared, {"same": "1", "theirs": "1"})
    assert machine.apply().failed == {}
    assert machine.actions() == {}
    fill(machine.store, {"ours": "2", "gone/here": None, "both": "ours", "new_here": "1"})
    fill(shared, {"theirs": "2", "gone there": None, "both": "theirs", "new.there": "1"})
    deletions = {"gone/here": "delete-there", "gone there": "delete-here"}
    others = {"ours": "push", "new_here": "push", "theirs": "pull", "new.there": "pull"}
    assert machine.actions() == {"both": "conflict", **others, **deletions}
    machine.apply(SyncConsent())
    assert machine.actions() == {"both": "conflict", **deletions}
    assert machine.apply().failed == {}
    assert machine.actions() == {"both": "conflict"}
    expected = {"same": "1", "ours": "2", "theirs": "2", "new_here": "1", "new.there": "1"}
    assert machine.entries() == {"both": "ours", **expected}
    assert held(shared) == {"both": "theirs", **expected}
    machine.apply(SyncConsent(here=["both"]))
    assert (held(shared)["both"], machine.actions()) == ("ours", {})


def test_sync_plan_reads_no_unchanged_remote_value_if_the_store_has_revisions(
    machine: Machine, shared: Store, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill(machine.store, {"one": "1", "two": "1"})
    machine.apply()
    read: list[str] = []

    def noted(verb: Callable[..., Any]) -> Callable[..., Any]:
        return lambda first, *rest: read.append(str(first)) or verb(first, *rest)

    monkeypatch.setattr(shared, "get", noted(shared.get))
    if isinstance(shared, ReadsMany):
        monkeypatch.setattr(shared, "get_many", noted(shared.get_many))
    assert machine.actions() == {}
    assert (read == []) is isinstance(shared, Revises)


def test_stale_remote_listing_deletes_nothing(machine: Machine, shared: Store, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each store lists what there was before the first push, as AWS may for minutes, and Google for hours."""
    fill(shared, {"changed": "1"})
    machine.apply()
    terms = Terms(Deadline(60), False)

    def frozen(verb: Callable[..., Any], *given: Any) -> Callable[..., Any]:
        before = blocking.run(verb(*given, terms))
        if verb.__name__ == "get_many":
            before = {name: value.reveal() for name, value in before.items()}

        def call(*arguments: Any) -> Any:
            if arguments[: len(given)] != given:
                return (yield from verb(*arguments))
            return {name: Secret(text) for name, text in before.items()} if len(given) > 1 else before

        return call

    given = {"list": (SERVICE,), "get_many": (SERVICE, None), "revisions": (SERVICE,)}
    for name in [name for name in given if hasattr(shared, name)]:
        monkeypatch.setattr(shared, name, frozen(getattr(shared, name), *given[name]))
    fill(machine.store, {"changed": "2", "pushed": "1"})
    for _ in range(3):
        assert machine.apply().failed == {}
    assert machine.entries() == {"changed": "2", "pushed": "1"}
    assert machine.actions() == {}


not_slow = pytest.mark.parametrize("place", _MOST, indirect=True, ids=lambda make: make.__name__.removeprefix("start_"))


@not_slow
def test_remote_change_between_plan_and_apply_is_not_overwritten(machine: Machine, shared: Store) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "b": "2", "c": "2"})
    outcome = machine.apply(agree=lambda plan: fill(shared, {"a": "theirs", "c": "theirs"}))
    assert sorted(outcome.failed) == ["a", "c"]
    assert held(shared) == {"a": "theirs", "b": "2", "c": "theirs"}
    assert machine.actions() == {"a": "conflict", "c": "conflict"}


@not_slow
def test_sync_undo_restores_updated_and_deleted_remote_entries(machine: Machine, shared: Store) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "b": None})
    machine.apply()
    assert held(shared) == {"a": "2"}
    assert machine.undo() == {"a": True, "b": True}
    assert held(shared) == {"a": "1", "b": "1"}


@not_slow
def test_next_sync_completes_a_sync_that_was_killed(machine: Machine, shared: Store) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    fill(shared, {"c": "1"})
    assert machine.apply_and_die(12)
    machine.apply()
    assert machine.entries() == held(shared) == {"a": "1", "b": "1", "c": "1"}
    assert machine.actions() == {}


@pytest.mark.long
@not_slow
def test_two_machines_converge_through_a_shared_store(tmp_path: Path, shared: Store) -> None:
    """As with a real OpenBao in test_kills.py."""
    rounds(tmp_path, shared, often(400) // 8)
