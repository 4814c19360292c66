"""The syncs of many services replace the team file once, and each still has its own outcome."""

from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager.addons.sync.batch import SyncBatch
from factorywager.addons.sync.remote import SyncRemote
from factorywager.addons.sync.syncer import Syncer
from factorywager.blocking import Secrets
from factorywager.errors import ConflictError, StorageFullError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.operations import Operations
from factorywager.records.reader import JournalReader
from factorywager.stores.team import storage
from factorywager.stores.team.store import TeamStore
from factorywager.stores.vault.store import VaultStore

from .conftest import Member

APPS = ("api", "web", "worker")
NOW = 1_800_000_000


@pytest.fixture
def team(member: Callable[..., Member], monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> TeamStore:
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "home"))
    alice = member()
    alice.init("alice")
    return alice.store


@pytest.fixture
def syncers(team: TeamStore, tmp_path: Path) -> Iterator[list[Syncer]]:
    """One for each app, whose token is only in the user's vault."""
    with closing(VaultStore(tmp_path / "home")) as vault:
        for app in APPS:
            Secrets(vault, service=app).set("token", f"{app}-7Qx2Lm9Rt4Kp")
        remotes = [SyncRemote("team", f"shop/{app}", "team", app, app) for app in APPS]
        yield [Syncer(Operations(vault), Operations(team), remote, NOW) for remote in remotes]


def push(syncers: list[Syncer], on_start: Callable[[int], None] = lambda _: None) -> list:
    chosen = {}
    for syncer in syncers:
        with closing(syncer):
            chosen[syncer] = {change.name: change for change in run(syncer.plan_for_saving()).changes}
    outcomes = run(SyncBatch(chosen, on_start).apply(NOW))
    return [outcomes[syncer] for syncer in syncers]


def read_shared(team: TeamStore) -> dict[str, str]:
    values = {app: run(Operations(team).get(Ref(app, "token"))) for app in APPS}
    return {app: value.reveal() for app, value in values.items() if value is not None}


def test_the_file_is_written_once_and_the_journals_are_read_once(team: TeamStore, syncers: list[Syncer]) -> None:
    with (
        patch.object(storage, "replace", wraps=storage.replace) as replace,
        patch.object(JournalReader, "journals", autospec=True, side_effect=JournalReader.journals) as journals,
    ):
        push(syncers)
    assert replace.call_count == 1
    assert [call.args[0].kind.name for call in journals.call_args_list].count("syncs") == 1
    assert read_shared(team) == {app: f"{app}-7Qx2Lm9Rt4Kp" for app in APPS}


def test_a_failed_write_fails_every_service_and_records_nothing_as_synced(syncers: list[Syncer]) -> None:
    with patch.object(storage, "replace", Mock(side_effect=StorageFullError("the disk is full"))):
        outcomes = push(syncers)
    assert [outcome.failure.service for outcome in outcomes] == [*APPS]
    assert [outcome.done for outcome in outcomes] == [[], [], []]
    assert [len(outcome.done) for outcome in push(syncers)] == [1, 1, 1]


def test_a_change_made_while_a_service_waits_is_kept(team: TeamStore, syncers: list[Syncer]) -> None:
    def change_first(started: int) -> None:
        if started == 2:
            run(Operations(team).set(Ref("api", "token"), Secret("bob5Nw8Hs3Jc6Vb")))

    api, *others = push(syncers, change_first)
    assert isinstance(api.failed["token"], ConflictError)
    assert [len(outcome.done) for outcome in others] == [1, 1]
    assert read_shared(team)["api"] == "bob5Nw8Hs3Jc6Vb"


@pytest.mark.parametrize("is_written", [False, True])
def test_the_next_push_completes_an_interrupted_one(team: TeamStore, syncers: list[Syncer], is_written: bool) -> None:
    replace = storage.replace

    def interrupt(*arguments) -> None:
        if is_written:
            replace(*arguments)
        raise KeyboardInterrupt

    with patch.object(storage, "replace", interrupt), pytest.raises(KeyboardInterrupt):
        push(syncers)
    push(syncers)
    assert read_shared(team).keys() == {*APPS}
    for syncer in syncers:
        with closing(syncer):
            assert run(syncer.count_in_sync()) == 1


def test_two_apps_with_one_service_do_not_conflict(syncers: list[Syncer]) -> None:
    api = syncers[0]
    twin = Syncer(api._operations, api._other, api.pairing, NOW)
    assert [outcome.failed for outcome in push([api, twin])] == [{}, {}]
