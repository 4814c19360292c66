"""A sync writes only what was planned and allowed, and reports what it could not write."""

from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager import errors
from factorywager.addons.sync import history, merging, older_checkout, spellings, syncer
from factorywager.addons.sync.merging import SyncConsent, SyncedState
from factorywager.addons.sync.one_way import Transfer
from factorywager.addons.sync.side import ABSENT, ProtectedState, SideNames, SideState, SyncSide
from factorywager.blocking import Secrets, Sync
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.stores.memory import MemoryStore
from factorywager.system.terminal.prompts import Prompts
from harness.in_process import fw

from .machines import SERVICE, Machine, fill, held

OLD, OURS, THEIRS = (SideState(text, text) for text in ("old", "ours", "theirs"))
REMOTE = '[sync.company]\nstore = "vault"\nservice = "remote"\n'


class UnversionedStore(MemoryStore):
    revise = revisions = None


def compare(here, there):
    return merging.merge({"a": here}, {"a": there}, {"a": SyncedState("old", "old", "old")})[0]


def declare(text=REMOTE):
    Path("factorywager.toml").write_text(f'[project]\nname = "shop"\n[secrets.OURS]\n{text}')
    fw("allow")


@pytest.fixture
def secrets(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    declare()
    with Secrets("vault") as secrets:
        secrets.set("shop", "ours", "example")
        secrets.set("remote", "theirs", "example")
        yield secrets


@pytest.mark.parametrize(
    ("source", "target", "verdicts"),
    [
        (OURS, THEIRS, "conflict overwrite conflict overwrite"),
        (OLD, THEIRS, "behind overwrite behind overwrite"),
        (OLD, ABSENT, "behind add behind add"),
        (ABSENT, OLD, "deleted deleted delete delete"),
        (ABSENT, THEIRS, "conflict conflict conflict delete"),
    ],
)
def test_a_transfer_discards_a_value_only_with_force_or_prune(source, target, verdicts):
    for is_push, change in ((True, compare(source, target)), (False, compare(target, source))):
        transfers = [Transfer(is_push, is_push, force, prune) for prune in (False, True) for force in (False, True)]
        assert [transfer.judge_change(change) for transfer in transfers] == verdicts.split()
        assert [transfer.is_held_when_older("update") for transfer in transfers] == [True, False, True, False]


def test_sync_skips_secrets_that_are_unreadable_or_being_rotated(machine):
    assert not compare(SideState(unreadable=True), OLD).will_apply
    assert compare(OLD, ProtectedState(unreadable=True)).held == merging.PROTECTED
    assert merging.hold_back([compare(OLD, THEIRS)], machine.pairing, SyncConsent(), (), ["a"], 1)[0].held


def test_resolve_conflict_affects_only_conflicts_and_propagates_deletions():
    assert merging.resolve_conflict(compare(OLD, THEIRS), SyncConsent(here=["a"])).action == "pull"
    assert merging.resolve_conflict(compare(ABSENT, THEIRS), SyncConsent(here=["a"])).action == "delete-there"
    assert merging.resolve_conflict(compare(OURS, ABSENT), SyncConsent(there=["a"])).action == "delete-here"
    assert merging.resolve_conflict(compare(OURS, THEIRS), SyncConsent(newer=["a"]), {"a": 1}, {"a": 1}).held


def test_sync_skips_a_variable_that_is_stored_under_two_spellings_of_its_name():
    project = spellings.ProjectNames({"a": "A"}, {"a": "A"})
    duplicates = spellings.pair_spellings(project, SideNames(["a", "A"]), SideNames([]), {}).duplicates
    assert spellings.withhold_duplicates(merging.merge({"a": OURS}, {}, {}), duplicates)[0].held


@pytest.mark.parametrize("changed", ["source", "target", "nothing is written"])
def test_sync_detects_concurrent_changes_and_lost_writes_in_a_store_without_revisions(tmp_path, changed):
    other = UnversionedStore()
    machine = Machine(tmp_path / "home", other)
    fill(machine.store, {"a": "planned"})

    def interfere(_):
        if changed == "nothing is written":
            other._write = Mock()
        else:
            fill(other if changed == "target" else machine.store, {"a": "meanwhile"})

    assert isinstance(machine.apply(agree=interfere).failed["a"], errors.ConflictError)
    assert held(other) == ({"a": "meanwhile"} if changed == "target" else {})


def test_sync_fails_until_an_interrupted_sync_undo_is_finished(machine, other):
    for value in ("1", "2"):
        fill(machine.store, {"a": value})
        machine.apply()
    with patch.object(SyncSide, "change", side_effect=KeyboardInterrupt), pytest.raises(KeyboardInterrupt):
        machine.undo()
    with pytest.raises(errors.ConflictError, match="was interrupted"):
        machine.apply()
    with pytest.raises(errors.NotFoundError):
        Machine(machine.home, other, identity="shop/another").undo()
    assert (machine.undo(), held(other), machine.undo(), held(other)) == ({"a": True}, {"a": "1"}, {"a": True}, {})


def test_sync_records_equal_values_and_deletions_so_later_edits_are_not_conflicts(machine, other):
    for store in (machine.store, other):
        fill(store, {"a": "1", "b": "1"})
    machine.apply()
    fill(other, {"a": None})
    machine.apply()
    fill(machine.store, {"a": "1", "b": "2"})
    assert machine.actions() == {"a": "push", "b": "push"}


@pytest.mark.parametrize(
    ("manifest", "options", "status"),
    [
        (REMOTE, "--dry-run", 0),
        (REMOTE, "--check", 20),
        (REMOTE, "--push", 2),
        (REMOTE, "--undo --prune", 2),
        (REMOTE + 'direction = "pull"', "", 22),
        (REMOTE.replace("remote", "shop"), "", 2),
        (REMOTE + REMOTE.replace("company", "same"), "company", 2),
        (REMOTE + '[sync.second]\nstore = "memory"', "", 2),
    ],
)
def test_sync_pushes_nothing_in_a_dry_run_or_if_options_or_manifest_forbid_it(secrets, manifest, options, status):
    declare(manifest)
    fw(f"store sync {options}", status=status)
    assert secrets.get("remote", "ours") is None


def test_nothing_is_pulled_or_deleted_unless_the_manifest_allows_it(secrets):
    declare(REMOTE + 'direction = "push"')
    secrets.set("shop", "second", "example")
    fw("store sync", status=EXIT_NEEDS_ATTENTION)
    secrets.delete("shop", "ours")
    fw("store sync", status=EXIT_NEEDS_ATTENTION)
    assert (secrets.get("shop", "theirs"), secrets.get("remote", "ours")) == (None, "example")
    secrets.set("remote", "second", "newer")
    fw("store sync --undo", status=EXIT_NEEDS_ATTENTION)


def test_a_sync_needs_trust_and_consent(secrets):
    with patch.object(Session, "can_prompt_at_terminal", True), patch.object(Prompts, "confirm", return_value=False):
        assert "canceled" in fw("store sync", status=6).err
    fw("deny")
    fw("store sync", status=4)
    assert secrets.get("remote", "ours") is None


@pytest.mark.external
@pytest.mark.parametrize("error", [errors.TooLongError("example"), errors.UnavailableError("example")])
@pytest.mark.parametrize("line", ["store sync", "team push OURS", "team push OURS --dry-run"])
def test_sync_and_team_push_exit_with_the_stores_error_if_a_write_is_rejected(secrets, line, error):
    if "team" in line:
        declare("")
        fw("team init alice")
    with patch.object(SyncSide, "check_limits", side_effect=error):
        done = fw(line, status=error.exit_status)
    assert "1 change" not in done.err


def test_the_library_raises_the_failure_of_a_store(secrets):
    failure = errors.UnavailableError("example")
    with patch.object(SyncSide, "change", side_effect=failure), pytest.raises(errors.UnavailableError):
        Sync(Secrets("vault", service="shop"), other=Secrets("memory")).apply()


def test_sync_defers_deletions_declared_on_a_branch_and_rotating_secrets(machine, other, monkeypatch):
    fill(machine.store, {"a": "1", "b": "1", "c": "1"})
    machine.apply()
    fill(machine.store, {"a": None, "b": None, "c": "2"})
    fill(other, {"b": "2"})
    machine.syncs._checkout = Mock()
    monkeypatch.setattr(older_checkout, "find_newer_declarations", lambda _, names: dict.fromkeys(names, "merge"))
    monkeypatch.setattr(older_checkout, "warn_of_unchecked_branches", lambda *_: ())
    assert machine.actions() == {"a": "merge", "b": "merge", "c": "push"}
    rotation = Mock(is_unfinished=True, items=[Mock(service=SERVICE, names=["c"])])

    def list_journals(_):
        yield from ()
        return [rotation]

    monkeypatch.setattr("factorywager.records.reader.JournalReader.journals", list_journals)
    assert machine.actions()["c"] == "a rotation is in progress"


def test_an_entry_outside_the_prefix_is_not_pulled(tmp_path):
    fill(other := UnversionedStore(), {"app-a": "1", "app-": "2", "b": "3"})
    assert Machine(tmp_path / "home", other, prefix="app-").actions() == {"a": "pull"}


@pytest.mark.external
def test_team_push_rejects_ambiguous_options_and_names(secrets):
    declare("")
    fw("team init alice")
    fw("team push OURS --service other", status=2)
    fw("team push OURS --store team", status=2)
    fw("set OURS --store team", stdin="shared")
    secrets.delete("shop", "ours")
    fw("team push OURS --prune", status=EXIT_NEEDS_ATTENTION)
    assert fw("get OURS --store team").out == b"shared\n"
    secrets.set_many("shop", {"ours": "one", "OURS": "another"})
    assert "more than one name" in fw("team push OURS --force", status=EXIT_NEEDS_ATTENTION).err


def test_find_common_state_ignores_a_value_that_was_synced_more_than_once():
    first, second = ({"a": SyncedState(text, text, text)} for text in ("old", "ours"))
    assert history.find_common_state([first, second], first, {"a": OLD}, {"a": THEIRS}, history.RunsSeen(None, 2)) == {}


def test_pull_restores_a_locally_deleted_secret_only_if_the_secret_is_named():
    assert Transfer(is_push=False, is_named=True).judge_change(compare(ABSENT, OLD)) == "add"
    assert Transfer(is_push=False).judge_change(compare(ABSENT, OLD)) == "behind"
    assert Transfer(is_push=False, is_named=True).judge_change(compare(OURS, OLD)) == "behind"


@pytest.mark.parametrize(
    ("is_override", "is_outdated", "push", "pull"),
    [(False, False, "conflict", "conflict"), (True, False, "update", "behind"), (False, True, "behind", "update")],
)
def test_judge_change_uses_is_override_and_is_outdated_only_to_resolve_conflicts(is_override, is_outdated, push, pull):
    known = {"is_override": is_override, "is_outdated": is_outdated}
    assert Transfer(is_push=True).judge_change(compare(OURS, THEIRS), **known) == push
    assert Transfer(is_push=False).judge_change(compare(OURS, THEIRS), **known) == pull
    assert Transfer(is_push=True).judge_change(compare(OLD, THEIRS), **known) == "behind"


@pytest.mark.parametrize(("adopt", "is_written"), [([], False), (["a"], True)])
def test_an_entry_that_others_maintain_is_overwritten_only_with_adopt(machine, adopt, is_written):
    (change,) = merging.hold_back([compare(OURS, OLD)], machine.pairing, SyncConsent(adopt=adopt), ["a"], (), 1)
    assert change.will_apply is is_written


def test_sync_pulls_back_an_entry_removed_by_import_undo_instead_of_deleting_the_remote_copy(machine, monkeypatch):
    fill(machine.store, {"released": "1", "deleted": "1", "set-again": "1"})
    machine.apply()
    fill(machine.store, {"released": None, "deleted": None, "set-again": "2"})
    monkeypatch.setattr(syncer, "was_released", lambda _, ref: ref.name != "deleted")
    assert machine.actions() == {"released": "pull", "deleted": "delete-there", "set-again": "push"}
