"""What a write does to a team's files and to the user's record, in a program that keeps running."""

import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager import Secrets
from factorywager.errors import BestPracticeWarning, ConflictError, StorageFullError, StoreError, UnavailableError
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.model.home import records_directory
from factorywager.stores.team import seen_files
from factorywager.stores.team.file import decode_team_file
from harness.runner import git
from harness.team import SOMEBODY

from .conftest import MAIN_FILE, PROFILE_FILE, Member

TOKEN = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")


@pytest.fixture
def alice(clone: Callable[[str], Member]) -> Member:
    alice = clone("alice")
    alice.init("alice")
    return alice


def test_an_entry_keeps_its_creation_date_until_it_is_deleted(alice) -> None:
    def store() -> object:
        alice.set(TOKEN, "made-up")
        (info,) = blocking.run(alice.store.list(None, alice.terms()))
        return info.created

    created = store()
    assert store() == created
    Secrets(alice.store).delete(*TOKEN)
    assert store() > created


def test_set_in_a_restricted_profile_does_not_rewrite_the_main_team_file(alice) -> None:
    alice.set(LIVE, "made-up")
    alice.restrict("production")
    main = alice.place / MAIN_FILE
    untouched = alice.place / "untouched"
    untouched.hardlink_to(main)
    assert not Secrets(alice.store).delete(*TOKEN)
    alice.set(LIVE, "made-up-2")
    assert main.samefile(untouched)


def test_restrict_removes_only_that_profiles_secrets_from_the_main_team_file(alice) -> None:
    staging = Ref("com.example.shop/staging", "token")
    for ref in (TOKEN, LIVE, staging):
        alice.set(ref, "made-up")
    alice.restrict("production")
    lines = decode_team_file(alice.commit()[MAIN_FILE]).lines
    assert {names for names, each in lines.items() if not all(line.gone for line in each)} == {
        ("alice",),
        TOKEN,
        staging,
    }


def test_open_store_detects_a_conflicting_profile_value_merged_into_the_main_team_file(alice, clone) -> None:
    bob = clone("bob")
    alice.add("bob", bob.key)
    bob.check_out(alice.commit())
    bob.set(LIVE, "made-up-stray")
    alice.restrict("production")
    alice.set(LIVE, "made-up")
    assert alice.get(LIVE) == "made-up"
    (alice.place / MAIN_FILE).write_bytes(alice.commit()[MAIN_FILE] + bob.commit()[MAIN_FILE])
    with pytest.raises(ConflictError, match="alice and bob"):
        alice.get(LIVE)
    alice.set(Ref(LIVE.service, "other"), "made-up")  # which must not delete Bob's value
    assert alice.team().conflicts == [(LIVE, ["alice", "bob"])]


def test_open_store_records_a_profile_member_removal_and_rejects_writes_to_older_checkouts(alice, clone) -> None:
    bob = clone("bob")
    alice.add("bob", bob.key)
    alice.add("carol", SOMEBODY)
    alice.restrict("production", "bob", "carol")
    before = alice.commit()
    bob.check_out(before)
    bob.get(LIVE)
    alice.remove("carol", "production")
    alice.set(TOKEN, "made-up")
    for name, raw in alice.commit().items():
        (bob.place / name).write_bytes(raw)
    bob.get(TOKEN)
    bob.check_out(before)
    with pytest.raises(ConflictError, match="before a member was removed"):
        bob.set(LIVE, "made-up")


def test_values_of_an_untrusted_profile_file_do_not_mark_the_real_one_as_outdated(alice, clone) -> None:
    bob = clone("bob")
    alice.add("bob", bob.key)
    bob.check_out(alice.commit())
    for person in (alice, bob):
        person.restrict("production", "alice")
    bob.set(LIVE, "made-up")
    own = alice.commit()
    alice.check_out({**own, PROFILE_FILE: bob.commit()[PROFILE_FILE]})
    alice.get(TOKEN)
    alice.check_out(own)
    assert alice.find_older(LIVE) == {}


def test_get_warns_only_once_about_team_files_from_before_a_member_removal(alice) -> None:
    alice.add("bob", SOMEBODY)
    versions = [alice.commit()]
    alice.set(TOKEN, "made-up")
    versions.append(alice.commit())
    with pytest.warns(BestPracticeWarning, match="before a member was removed") as warnings:  # noqa: PT031
        alice.remove("bob")
        for files in versions:
            alice.check_out(files)
            alice.get(TOKEN)
    assert [str(each.message).count("before a member") for each in warnings].count(1) == 1


@pytest.mark.parametrize("ref", [TOKEN, LIVE])
def test_set_fails_but_get_works_if_the_record_of_seen_team_files_cannot_be_written(
    alice, clone, monkeypatch, ref: Ref
) -> None:
    def fail(*arguments: object) -> None:
        raise StorageFullError("the disk is full")

    bob = clone("bob")
    alice.add("bob", bob.key)
    alice.restrict("production", "bob")
    bob.check_out(alice.commit())
    bob.get(LIVE)
    alice.set(ref, "made-up")
    bob.check_out(alice.commit())
    with monkeypatch.context() as patch:
        patch.setattr(seen_files, "write_atomically", fail)
        assert bob.get(ref) == "made-up"
        with pytest.raises(StorageFullError):
            bob.set(ref, "made-up-2")
    assert bob.commit() == alice.commit()
    bob.set(ref, "made-up-2")


def test_a_lock_that_could_not_be_taken_blocks_no_later_write(alice, monkeypatch, tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    with monkeypatch.context() as patch:
        patch.setenv("FACTORYWAGER_HOME", str(tmp_path / "file" / "home"))
        with pytest.raises(StoreError):
            alice.set(TOKEN, "made-up")
    Secrets(alice.store, timeout=60).set(*TOKEN, "made-up")


def test_new_clone_can_read_a_restricted_profile_after_a_member_removal_changed_the_team_key(alice) -> None:
    alice.add("bob", SOMEBODY)
    alice.restrict("production")
    alice.set(LIVE, "made-up")
    alice.remove("bob")
    alice.store.close()
    shutil.rmtree(records_directory("team-seen", ""))
    assert blocking.run(alice.store.admin.compare_with_record(alice.terms())).is_empty
    assert alice.get(LIVE) == "made-up"


def test_set_fails_on_an_older_checkout_after_seeing_a_half_finished_profile_restriction(alice, clone) -> None:
    bob = clone("bob")
    alice.add("bob", bob.key)
    before = alice.commit()
    alice.restrict("production", "bob")
    bob.check_out({**alice.commit(), **before})
    bob.get(LIVE)
    bob.check_out(before)
    with pytest.raises(ConflictError, match="before the profile production was restricted"):
        bob.set(LIVE, "made-up")


@pytest.mark.external
def test_set_fails_if_the_profile_file_exists_only_on_another_branch(alice) -> None:
    alice.set(LIVE, "made-up")
    alice.restrict("production")
    for line in ("init -qb main", f"add {MAIN_FILE}", "commit -qm a", "switch -qc other", "add -A", "commit -qm b"):
        git(alice.place, line)
    git(alice.place, "switch -q main")
    assert alice.get(LIVE) == "made-up"
    with pytest.raises(UnavailableError, match=f"{PROFILE_FILE} not found"):
        alice.set(LIVE, "made-up-2")
    assert list(alice.commit()) == [MAIN_FILE]
