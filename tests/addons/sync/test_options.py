"""Sync features beyond merging: preferring the newer value, showing renames, and reporting missing permissions."""

import re
import time
from collections.abc import Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.sync.merging import SyncConsent
from factorywager.addons.sync.side import SideState, SyncSide
from factorywager.errors import AccessDeniedError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.openbao.store import OpenBaoStore
from factorywager.stores.vault.store import VaultStore
from harness import team
from harness.command_line import CommandLine
from harness.servers.openbao import Development

from .machines import ALL, SERVICE, Machine, fill, held


def test_newer_option_resolves_only_the_listed_conflicts(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"ours": "old", "theirs": "old", "left": "old"})
    fill(other, {"ours": "older", "theirs": "new", "left": "new"})
    fill(machine.store, {"ours": "new"})
    machine.apply(SyncConsent(newer=["ours", "theirs"]))
    assert machine.entries() == {"ours": "new", "theirs": "new", "left": "old"}
    assert machine.actions() == {"left": "conflict"}


def test_newer_option_does_not_prefer_a_value_that_is_dated_in_the_future(machine: Machine, other: VaultStore) -> None:
    with patch("time.time_ns", return_value=time.time_ns() + 7200 * 10**9):
        fill(other, {"a": "earlier"})
    fill(machine.store, {"a": "later"})
    assert "dated in the future" in machine.actions(SyncConsent(newer=["a"]))["a"]


def test_newer_option_cannot_resolve_a_conflict_with_a_deletion(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"a": "1"})
    machine.apply()
    fill(machine.store, {"a": None})
    fill(other, {"a": "2"})
    assert "cannot tell which side is newer" in machine.actions(SyncConsent(newer=["a"]))["a"]


def test_plan_shows_a_delete_and_add_of_one_value_as_a_rename(machine: Machine, other: VaultStore) -> None:
    fill(machine.store, {"old": "1", "gone": "2", "there": "3"})
    machine.apply()
    fill(machine.store, {"old": None, "new": "1", "gone": None})
    fill(other, {"there": None, "moved": "3"})
    renamed = {change.name: change.renamed for change in machine.plan().changes if change.renamed}
    assert renamed == {"old": "new", "there": "moved"}
    assert "renamed to new; use --prune" in machine.actions(SyncConsent())["old"]
    machine.apply()
    assert machine.entries() == held(other) == {"new": "1", "moved": "3"}


def test_sync_of_a_rename_keeps_the_old_remote_entry_if_writing_the_new_name_fails(
    machine: Machine, other: VaultStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill(machine.store, {"old": "1"})
    machine.apply()
    fill(machine.store, {"old": None, "new": "1"})
    change = SyncSide.change

    def refusing(self: SyncSide, name: str, value: Secret | None, state: SideState) -> Flow[SideState]:
        if name == "new":
            raise AccessDeniedError("made up")
        return (yield from change(self, name, value, state))

    monkeypatch.setattr(SyncSide, "change", refusing)
    assert machine.apply().failed.keys() == {"old", "new"}
    assert held(other) == {"old": "1"}


@pytest.fixture
def reader(server: Development, company: OpenBaoStore, monkeypatch: pytest.MonkeyPatch) -> Iterator[OpenBaoStore]:
    """The company's store, for a user who may write one entry and delete none."""
    rules = f"""
        path "secret/*" {{ capabilities = ["read", "list"] }}
        path "secret/data/{SERVICE}/mine" {{ capabilities = ["read", "create", "update"] }}
        path "secret/metadata/{SERVICE}/mine" {{ capabilities = ["read", "create", "update"] }}
    """
    assert server.api("PUT", "sys/policies/acl/reader", {"policy": rules})[0] == 204
    _, made = server.api("POST", "auth/token/create", {"policies": ["reader"]})
    monkeypatch.setenv("BAO_TOKEN", made["auth"]["client_token"])
    store = OpenBaoStore()
    yield store
    store.close()


@pytest.mark.smoke
@pytest.mark.long
def test_plan_reports_changes_that_the_token_lacks_permission_for(
    tmp_path: Path, reader: OpenBaoStore, company: OpenBaoStore
) -> None:
    fill(company, {"a": "1", "b": "1"})
    machine = Machine(tmp_path / "home", reader)
    machine.apply()
    fill(machine.store, {"a": "2", "b": None, "mine": "1", "new": "1"})
    adopted = ALL._replace(adopt=["a", "b"])
    assert machine.actions(adopted) == {
        "a": "no permission to write it on the remote",
        "b": "no permission to delete it on the remote",
        "mine": "push",
        "new": "no permission to write it on the remote",
    }
    assert machine.apply(adopted).failed == {}
    assert held(company) == {"a": "1", "b": "1", "mine": "1"}


@pytest.mark.external
def test_empty_remote_value_does_not_delete_the_local_secret(
    machine: Machine, server: Development, company: OpenBaoStore
) -> None:
    """No store of ours has one, and to set one is to delete; a server's own page may make one."""
    ours = Machine(machine.home, company)
    fill(ours.store, {"a": "1", "b": "1"})
    ours.apply()
    server.api("POST", f"secret/data/{SERVICE}/a", {"data": {"value": ""}})
    assert ours.actions() == {"a": "the value is empty or unreadable"}
    ours.apply()
    assert ours.entries() == {"a": "1", "b": "1"}


@pytest.mark.smoke
@pytest.mark.long
def test_saved_plan_is_applied_only_with_its_original_options(command: CommandLine) -> None:
    team.pair(command)
    for line in ("allow", "set --service p old", "sync apply", "delete --service p old"):
        command.fw(line, stdin="made-up")
    command.fw("sync plan --deletions 1 --save plan")
    command.fw("sync apply --plan plan --prune", status=2)
    file = command.directory / "plan"
    file.write_text(file.read_text().replace('"deletions": 1', '"deletions": null'))
    assert "the plan is out of date" in command.fw("sync apply --plan plan", status=12).err
    file.write_text(file.read_text().replace('"deletions": null', '"deletions": 1'))
    command.fw("sync apply --plan plan")
    command.fw("get --service p --store team old", status=3)


@pytest.mark.smoke
@pytest.mark.long
def test_sync_plan_prints_a_rename_and_the_here_option_resolves_a_later_conflict(command: CommandLine) -> None:
    team.pair(command)
    command.fw("allow")
    command.fw("set --service p old", stdin="made-up")
    command.fw("sync apply")
    command.fw("delete --service p old")
    command.fw("set --service p new", stdin="made-up")
    shown = command.fw("sync plan --prune").text
    assert re.search(r"^old +rename to new$", shown, re.M), shown
    command.fw("sync apply --prune")
    command.fw("set --service p new --store team", stdin="theirs")
    command.fw("set --service p new", stdin="ours")
    command.fw("sync apply", status=22)
    command.fw("sync apply --here new")
    assert command.fw("get --service p new --store team").text == "ours\n"


@pytest.mark.long
def test_sync_with_the_newer_option_keeps_the_later_value(command: CommandLine) -> None:
    team.pair(command)
    command.fw("allow")
    command.fw("set --service p token", stdin="earlier")
    command.fw("set --service p token --store team", stdin="later")
    command.fw("store sync", status=22)
    command.fw("store sync --newer token")
    assert command.fw("get --service p token").text == "later\n"
