"""The same sync tests for every kind of shared store. Hosted services are mocks."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from factorywager.addons.sync.merging import SyncConsent
from factorywager.flow import Deadline, blocking
from factorywager.model import Secret
from factorywager.stores.abilities import ReadsMany, Revises
from factorywager.stores.aws.parameters import ParameterStore
from factorywager.stores.aws.store import AwsStore
from factorywager.stores.azure.store import AzureStore
from factorywager.stores.choice import FixedChoice
from factorywager.stores.doppler.store import DopplerStore
from factorywager.stores.google.store import GoogleStore
from factorywager.stores.infisical.store import InfisicalStore
from factorywager.stores.kubernetes.store import KubernetesStore
from factorywager.stores.onepassword.store import OnePasswordStore
from factorywager.stores.store import Store, Terms
from factorywager.stores.team.store import TeamStore
from factorywager.stores.vault.store import VaultStore
from harness.mocks import azure, doppler, google, infisical, onepassword
from harness.mocks.aws import Moto
from harness.plugin.repeats import often
from harness.servers.kube_apiserver import ApiServer, Namespace

from .machines import SERVICE, Machine, fill, held, rounds

pytestmark = [pytest.mark.external, pytest.mark.xdist_group("the stores of sync")]


class Place(NamedTuple):
    """Where a store is.

    Attributes:
        server: with a method ``stop``; ``None`` if there is none.
        environment: how the store finds it.
    """

    server: Any
    environment: Mapping[str, str]
    open: Callable[[], Store]


def _aws(home: Path) -> Place:
    server = Moto(home)
    return Place(server, {name: text for name, text in server.environment.items() if "AWS_" in name}, AwsStore)


def _parameters(home: Path) -> Place:
    return _aws(home)._replace(open=ParameterStore)


def _azure(home: Path) -> Place:
    server = azure.KeyVault()
    login = {"TENANT_ID": azure.TENANT, "CLIENT_ID": azure.CLIENT, "CLIENT_SECRET": azure.PASSWORD}
    places = {"KEYVAULT_URL": server.url, "AUTHORITY_HOST": server.url}
    return Place(server, {f"AZURE_{name}": text for name, text in (places | login).items()}, AzureStore)


def _google(home: Path) -> Place:
    server = google.SecretManager()
    environment = {
        "CLOUDSDK_AUTH_ACCESS_TOKEN": google.TOKEN,
        "CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER": server.url,
        "GOOGLE_CLOUD_PROJECT": "made-up",
    }
    return Place(server, environment, GoogleStore)


def _onepassword(home: Path) -> Place:
    server = onepassword.Connect()
    return Place(server, {"OP_CONNECT_HOST": server.url, "OP_CONNECT_TOKEN": onepassword.TOKEN}, OnePasswordStore)


def _doppler(home: Path) -> Place:
    server = doppler.DopplerApi()
    return Place(server, {"DOPPLER_API_HOST": server.url, "DOPPLER_TOKEN": doppler.TOKEN}, DopplerStore)


def _infisical(home: Path) -> Place:
    server = infisical.InfisicalApi()
    environment = {"DOMAIN": server.url, "TOKEN": infisical.TOKEN, "PROJECT_ID": infisical.PROJECT}
    return Place(server, {f"INFISICAL_{name}": text for name, text in environment.items()}, InfisicalStore)


def _kubernetes(home: Path) -> Place:
    server = ApiServer(home)
    return Place(server, Namespace(server, home).environment, KubernetesStore)


def _team(home: Path) -> Place:
    keys = VaultStore(home / "keys")

    def open_() -> TeamStore:
        return TeamStore(str(home), key_store=lambda: FixedChoice(keys))

    blocking.run(open_().admin.init("alice", Terms(Deadline(60), False)))
    return Place(None, {}, open_)


_LONG = (_aws, _parameters, _onepassword, _doppler, _infisical)
_MOST = [_azure, _google, _team, *(pytest.param(each, marks=pytest.mark.long) for each in _LONG)]
_SLOW = pytest.param(_kubernetes, marks=pytest.mark.long)  # which starts one for each request


@pytest.fixture(scope="module", params=[*_MOST, _SLOW], ids=lambda make: make.__name__[1:])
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


def test_changes_go_both_ways_and_conflicts_stay(machine: Machine, shared: Store) -> None:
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


def test_nothing_is_read_if_nothing_has_changed(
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


not_slow = pytest.mark.parametrize("place", _MOST, indirect=True, ids=lambda make: make.__name__[1:])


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
def test_a_run_is_undone(machine: Machine, shared: Store) -> None:
    fill(machine.store, {"a": "1", "b": "1"})
    machine.apply()
    fill(machine.store, {"a": "2", "b": None})
    machine.apply()
    assert held(shared) == {"a": "2"}
    assert machine.undo() == {"a": True, "b": True}
    assert held(shared) == {"a": "1", "b": "1"}


@not_slow
def test_a_killed_run_is_continued(machine: Machine, shared: Store) -> None:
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
