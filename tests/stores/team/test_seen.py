"""A checkout that is older than one the user has opened reads, but does not turn the team back."""

import json
import os
from collections.abc import Callable
from datetime import datetime, timedelta
from pathlib import Path
from types import SimpleNamespace

import pytest

from factorywager import Secrets
from factorywager.errors import (
    AuthenticationError,
    BestPracticeWarning,
    ConflictError,
    CorruptError,
    UnavailableError,
    UnreadableWarning,
)
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.model.home import records_directory
from factorywager.stores.choice import FixedChoice
from factorywager.stores.team import seen_files, unlocked_file
from factorywager.stores.team.advice import OLDER_CHECKOUT, REPLACED_VALUE
from factorywager.stores.team.store import TeamStore
from harness.modes import has_mode
from harness.runner import git

from .conftest import Member

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")

TOKEN = Ref("com.example.shop", "token")
OTHER = Ref("com.example.shop", "other")
LIVE = Ref("com.example.shop/production", "token")
Clone = Callable[[str], Member]


@pytest.fixture
def team(clone: Clone) -> SimpleNamespace:
    """Alice, Bob and Carol, each with a clone of the commit ``first``."""
    alice, bob, carol = map(clone, ("alice", "bob", "carol"))
    alice.init("alice")
    alice.set(TOKEN, "made-up-1")
    alice.add("bob", bob.key)
    alice.add("carol", carol.key)
    for each in (bob, carol):
        each.check_out(alice.commit())
    return SimpleNamespace(alice=alice, bob=bob, carol=carol, first=alice.commit())


def _enter(person: Member, place: Path) -> None:
    place.mkdir(exist_ok=True)
    person.store.close()
    person.place = place
    person.store = TeamStore(str(place), key_store=lambda: FixedChoice(person.own))


def _list_records() -> list[Path]:
    return [file for file in Path(records_directory("team-seen", "")).glob("*/*") if len(file.name) == 32]


def _commit_all(person: Member) -> None:
    git(person.place, "add -A")
    git(person.place, "commit -qm change")


def test_member_who_has_seen_a_removal_cannot_write_to_an_older_checkout(team, tmp_path: Path) -> None:
    team.alice.remove("carol")
    team.bob.check_out(team.alice.commit())
    team.bob.get(TOKEN)
    _enter(team.bob, tmp_path / "worktree")
    team.bob.check_out(team.first)
    with pytest.warns(BestPracticeWarning, match="before a member was removed"):
        assert team.bob.get(TOKEN) == "made-up-1"
    with pytest.raises(ConflictError, match="could read anything"):
        team.bob.set(OTHER, "made-up-2")
    assert team.bob.commit() == team.first
    assert team.bob.team().exposed == [TOKEN]
    assert OLDER_CHECKOUT in team.bob.team().older


@pytest.mark.parametrize("is_back", [False, True])
def test_member_removed_from_a_profile_cannot_write_with_its_old_key(team, is_back: bool) -> None:
    team.alice.restrict("production", "bob", "carol")
    before = team.alice.commit()
    for name in ("carol", "bob"):
        team.alice.remove(name, "production")
    team.carol.check_out(team.alice.commit())
    team.carol.get(TOKEN)
    team.carol.check_out(before)
    with pytest.raises(ConflictError, match="could read anything"):
        team.carol.set(LIVE, "made-up-2")  # which Bob could read
    assert team.carol.commit() == before
    assert team.carol.find_older(TOKEN, LIVE).keys() == {LIVE}
    team.carol.set(TOKEN, "made-up-3")
    if is_back:
        team.alice.add("carol", None, "production")
        team.carol.check_out(team.alice.commit())
    else:
        team.carol.trust()
    team.carol.set(LIVE, "made-up-2")


def test_open_store_rejects_writes_once_another_process_has_seen_a_member_removal(team, tmp_path: Path) -> None:
    running = TeamStore(str(team.bob.place), key_store=lambda: FixedChoice(team.bob.own))
    Secrets(running).set(*OTHER, "made-up-2")
    team.alice.remove("carol")
    _enter(team.bob, tmp_path / "worktree")
    team.bob.check_out(team.alice.commit())
    team.bob.get(TOKEN)
    with pytest.raises(ConflictError):
        Secrets(running).set(*OTHER, "made-up-3")


def test_replaced_team_file_is_rejected_by_a_member_who_has_only_read_it(team, clone: Clone) -> None:
    team.bob.get(TOKEN)
    stranger = clone("stranger")
    stranger.init("alice")
    stranger.add("bob", team.bob.key)
    team.bob.check_out(stranger.commit())
    for attempt in (lambda: team.bob.get(TOKEN), lambda: team.bob.set(TOKEN, "made-up-2")):
        with pytest.raises(AuthenticationError, match="may have been replaced"):
            attempt()


def test_get_rejects_a_team_file_rekeyed_by_a_removed_member(team) -> None:
    team.alice.remove("carol")
    team.carol.remove("bob")
    team.alice.check_out(team.carol.commit())
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        team.alice.get(TOKEN)


def test_entries_of_an_older_checkout_are_reported_as_outdated_after_seeing_newer_ones(team) -> None:
    team.alice.set(TOKEN, "made-up-2")
    team.alice.set(OTHER, "made-up-3")
    team.bob.check_out(team.alice.commit())
    assert team.bob.find_older(TOKEN, OTHER) == {}
    assert team.bob.find_replaced(TOKEN, "made-up-2") is None
    team.bob.check_out(team.first)
    assert team.bob.find_older(TOKEN, OTHER, Ref(TOKEN.service, "unknown")).keys() == {TOKEN, OTHER}
    assert OLDER_CHECKOUT in team.bob.find_replaced(TOKEN, "made-up-1")
    assert OLDER_CHECKOUT in team.bob.find_replaced(OTHER, None)
    assert team.bob.find_replaced(TOKEN, "made-up-2") is None
    assert team.bob.find_replaced(TOKEN, "made-up-personal") is None


def test_old_value_is_reported_as_replaced_until_it_is_set_again(team) -> None:
    team.alice.set(TOKEN, "made-up-2")
    assert team.alice.find_replaced(TOKEN, "made-up-1") == REPLACED_VALUE
    team.alice.set(TOKEN, "made-up-1")
    assert team.alice.find_replaced(TOKEN, "made-up-1") is None
    assert team.alice.find_replaced(TOKEN, "made-up-2") == REPLACED_VALUE


def test_last_value_of_a_secret_deleted_from_the_team_file_is_not_reported_as_replaced(team) -> None:
    team.alice.set(TOKEN, "made-up-2")
    Secrets(team.alice.store).delete(*TOKEN)
    assert team.alice.find_replaced(TOKEN, "made-up-2") is None
    assert team.alice.find_replaced(TOKEN, "made-up-1") == REPLACED_VALUE


def test_older_checkout_is_detected_after_more_changes_than_the_team_file_keeps_history_for(team) -> None:
    team.bob.get(TOKEN)
    for number in range(15):
        team.alice.set(TOKEN, f"made-up-later-{number}")
    team.bob.check_out(team.alice.commit())
    assert team.bob.find_older(TOKEN) == {}
    team.bob.check_out(team.first)
    assert TOKEN in team.bob.find_older(TOKEN)


def test_value_known_to_a_removed_member_is_listed_as_exposed_if_restored_or_copied(team, clone: Clone) -> None:
    team.alice.remove("carol")
    team.alice.set(TOKEN, "made-up-2")
    assert team.alice.team().exposed == []
    team.bob.check_out(team.alice.commit())  # his first look at the team
    team.bob.set(TOKEN, "made-up-1")
    team.bob.set(OTHER, "made-up-1")
    newcomer = clone("newcomer")
    team.bob.add("newcomer", newcomer.key)
    newcomer.check_out(team.bob.commit())
    assert team.bob.team().exposed == newcomer.team().exposed == [OTHER, TOKEN]


def test_teammate_sees_a_restored_value_as_exposed_without_having_read_it_before_the_removal(team) -> None:
    team.alice.remove("carol")
    team.bob.check_out(team.alice.commit())
    team.bob.set(TOKEN, "made-up-2")
    team.bob.set(TOKEN, "made-up-1")
    assert team.bob.team().exposed == [TOKEN]


def test_restored_value_is_listed_as_exposed_if_the_member_was_removed_by_release_1_5(
    team, monkeypatch: pytest.MonkeyPatch
) -> None:
    """1.5.0 writes none, and Bob has never seen the value under the old key."""
    monkeypatch.setattr("factorywager.stores.team.membership.note_exposed_values", lambda opened, _: opened.contents)
    team.alice.remove("carol")
    team.bob.check_out(team.alice.commit())
    team.bob.set(TOKEN, "made-up-2")
    assert team.bob.team().exposed == []
    team.bob.set(TOKEN, "made-up-1")
    team.bob.set(OTHER, "made-up-2")
    assert team.bob.team().exposed == [TOKEN]
    assert b'"exposed/' in team.bob.commit()["factorywager.team"]


def test_set_rewrites_merged_exposed_value_markers_under_the_current_team_key(team, clone: Clone) -> None:
    """1.5.0 cannot list a file that has one."""
    team.bob.set(OTHER, "made-up-2")
    team.alice.remove("carol")
    team.bob.check_out(team.alice.commit())
    team.alice.add("dave", clone("dave").key)
    team.alice.remove("dave")
    team.bob.set(TOKEN, "made-up-3")  # which notes the value that only he has seen
    team.alice.check_out(team.alice.commit(), team.bob.commit())
    team.alice.set(TOKEN, "made-up-2")
    rows = [json.loads(row) for row in team.alice.commit()["factorywager.team"].splitlines()]
    assert len({row["key"] for row in rows if row.get("name", "").startswith(("exposed/", "token"))}) == 1
    assert team.alice.team().exposed == [TOKEN]


def test_value_from_a_branch_predating_a_member_removal_is_listed_as_exposed_for_new_members(
    team, clone: Clone
) -> None:
    team.bob.set(OTHER, "made-up-2")
    team.alice.remove("carol")
    team.alice.set(TOKEN, "made-up-3")
    team.alice.check_out(team.alice.commit(), team.bob.commit())
    team.alice.set(OTHER, "made-up-2")  # as `team resolve` does
    newcomer = clone("newcomer")
    team.alice.add("newcomer", newcomer.key)
    newcomer.check_out(team.alice.commit())
    assert newcomer.team().exposed == [OTHER]


def test_team_status_reports_a_value_on_an_unmerged_branch_as_exposed_after_a_member_removal(team) -> None:
    team.alice.set(OTHER, "made-up-2")
    branch = team.alice.commit()
    team.alice.check_out(team.first)
    assert team.alice.team().exposed_elsewhere == {}
    team.alice.remove("carol")
    assert (team.alice.team().exposed, list(team.alice.team().exposed_elsewhere)) == ([TOKEN], [OTHER])
    team.alice.check_out(team.alice.commit(), branch)
    assert (team.alice.team().exposed, team.alice.team().exposed_elsewhere) == ([OTHER, TOKEN], {})


def test_list_works_after_merging_a_deletion_from_a_branch_that_predates_a_member_removal(team) -> None:
    team.bob.set(OTHER, "made-up-2")
    Secrets(team.bob.store).delete(*OTHER)
    team.alice.remove("carol")
    team.alice.check_out(team.alice.commit(), team.bob.commit())
    assert [info.name for info in blocking.run(team.alice.store.list(None, team.alice.terms()))] == ["token"]


def test_team_trust_on_an_older_checkout_lists_members_regaining_access_and_allows_writes(team) -> None:
    team.alice.set(TOKEN, "made-up-2")
    team.alice.remove("carol")
    assert blocking.run(team.alice.store.admin.compare_with_record(team.alice.terms())).is_empty
    team.alice.check_out(team.first)
    differences = blocking.run(team.alice.store.admin.compare_with_record(team.alice.terms()))
    assert (differences.older_files, differences.older_entries) == ([""], [TOKEN])
    assert differences.new_readers == {"": ["carol"]}
    team.alice.trust()
    assert team.alice.find_older(TOKEN) == {}
    team.alice.set(OTHER, "made-up-3")


def test_local_record_of_seen_team_files_is_private_and_contains_no_secret_value(team) -> None:
    (record,) = _list_records()
    assert json.loads(record.read_bytes())["format"] == 1
    assert b"made-up" not in record.read_bytes()
    assert has_mode(record, 0o600)


@pytest.mark.parametrize("name", ["record", "paths"])
@pytest.mark.parametrize(
    ("text", "error"), [("", CorruptError), ("[]", CorruptError), ('{"format": 2}', UnavailableError)]
)
def test_unreadable_record_of_seen_team_files_blocks_writes_but_only_warns_on_reads(
    team, name: str, text: str, error: type[Exception]
) -> None:
    (record,) = _list_records()
    file = record if name == "record" else record.with_name("paths")
    file.write_text(text)
    team.alice.store.close()
    with pytest.warns(UnreadableWarning, match="record of seen team files"):
        assert team.alice.get(TOKEN) == "made-up-1"
    for attempt in (lambda: team.alice.set(TOKEN, "made-up-2"), lambda: team.alice.find_replaced(TOKEN, "made-up-1")):
        with pytest.raises(error):
            attempt()
    assert file.read_text() == text
    if error is CorruptError:
        team.alice.trust()
        team.alice.set(TOKEN, "made-up-2")


def test_oversized_record_of_seen_team_files_is_reported_as_damaged_without_being_read(
    team, monkeypatch: pytest.MonkeyPatch
) -> None:
    (record,) = _list_records()
    os.truncate(record, 3 << 30)
    team.alice.store.close()
    read, opened = seen_files.read_regular_file, []
    monkeypatch.setattr(seen_files, "read_regular_file", lambda *given: opened.append(given[0]) or read(*given))
    with pytest.warns(UnreadableWarning, match="is damaged"), pytest.raises(CorruptError):
        team.alice.set(TOKEN, "made-up-2")
    assert bool(opened)
    assert str(record) not in opened


def test_value_set_after_a_member_removal_is_not_exposed_if_the_removers_clock_was_ahead(
    team, monkeypatch: pytest.MonkeyPatch
) -> None:
    class NextYear(datetime):
        @classmethod
        def now(cls, zone):
            return datetime.now(zone) + timedelta(days=365)

    team.alice.set(OTHER, "made-up-other")
    with monkeypatch.context() as patch:
        patch.setattr(unlocked_file, "datetime", NextYear)
        team.alice.remove("bob")
    team.carol.check_out(team.alice.commit())
    team.carol.set(TOKEN, "made-up-2")
    team.alice.check_out(team.carol.commit())
    assert [list(each.team().exposed) for each in (team.alice, team.carol)] == [[OTHER]] * 2
    team.alice.remove("carol")
    assert list(team.alice.team().exposed) == [OTHER, TOKEN]


def test_team_file_is_readable_if_the_factorywager_home_is_not_writable(
    team, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "file" / "home"))
    assert team.bob.get(TOKEN) == "made-up-1"
    assert team.bob.team().exposed == []


@pytest.mark.external
def test_set_fails_until_a_fetched_member_removal_is_merged(team, tmp_path: Path) -> None:
    git(team.alice.place, "init -qb main")
    _commit_all(team.alice)
    _enter(team.bob, tmp_path / "clone")
    git(team.bob.place, "clone -q", team.alice.place, ".")
    team.alice.remove("carol")
    _commit_all(team.alice)
    git(team.bob.place, "fetch -q")
    with pytest.raises(ConflictError) as caught:
        team.bob.set(OTHER, "made-up-2")
    assert caught.value.hint == f"{OLDER_CHECKOUT}; run `git merge origin/main`"
    git(team.bob.place, "merge -q origin/main")
    team.bob.set(OTHER, "made-up-2")


@pytest.mark.external
@pytest.mark.parametrize("profile", [None, "production"])
def test_set_fails_for_a_member_who_has_fetched_their_own_removal(team, tmp_path: Path, profile: str | None) -> None:
    team.alice.restrict("production", "bob")
    git(team.alice.place, "init -qb main")
    _commit_all(team.alice)
    _enter(team.bob, tmp_path / "clone")
    git(team.bob.place, "clone -q", team.alice.place, ".")
    team.alice.remove("bob", profile)
    _commit_all(team.alice)
    git(team.bob.place, "fetch -q")
    if profile:  # trusting the checkout that has the removal does not forget it
        git(team.bob.place, "switch -q --detach origin/main")
        team.bob.trust()
        git(team.bob.place, "switch -q main")
    with pytest.raises(ConflictError) as caught:
        team.bob.set(LIVE if profile else TOKEN, "made-up-2")
    assert caught.value.hint == f"{OLDER_CHECKOUT}; run `git merge origin/main`"


@pytest.mark.external
def test_outdated_entry_hint_names_the_branch_with_the_newer_value_and_suggests_team_trust(team) -> None:
    git(team.alice.place, "init -qb main")
    _commit_all(team.alice)
    git(team.alice.place, "switch -qc new-key")
    team.alice.set(TOKEN, "made-up-2")
    _commit_all(team.alice)
    git(team.alice.place, "switch -q main")
    advice = team.alice.find_older(TOKEN)[TOKEN]
    assert "branch new-key" in advice
    assert "`fw team trust`" in advice
    assert "git merge" not in advice
    git(team.alice.place, "merge -q --strategy=ours -m merge new-key")
    assert "`fw team trust`" in team.alice.find_older(TOKEN)[TOKEN]


@pytest.mark.external
def test_outdated_profile_entry_hint_suggests_merging_a_branch_from_before_the_restriction(team) -> None:
    team.alice.set(LIVE, "made-up-2")
    team.bob.check_out(team.alice.commit())
    team.bob.set(LIVE, "made-up-3")
    git(team.alice.place, "init -qb main")
    _commit_all(team.alice)
    git(team.alice.place, "switch -qc restricted")
    team.alice.restrict("production")
    _commit_all(team.alice)
    git(team.alice.place, "switch -q main")
    team.alice.check_out(team.bob.commit())
    _commit_all(team.alice)
    team.alice.get(LIVE)
    git(team.alice.place, "switch -q restricted")
    assert team.alice.find_older(LIVE) == {LIVE: f"{OLDER_CHECKOUT}; run `git merge main`"}


@pytest.mark.external
def test_set_rejects_an_unrelated_teams_file_in_a_new_git_worktree(team, clone: Clone, tmp_path: Path) -> None:
    stranger = clone("stranger")
    stranger.init("stranger")
    stranger.add("bob", team.bob.key)
    git(team.bob.place, "init -qb main")
    _commit_all(team.bob)
    team.bob.get(TOKEN)
    git(team.bob.place, "worktree add -q", tmp_path / "review")
    _enter(team.bob, tmp_path / "review")
    team.bob.check_out(stranger.commit())
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        team.bob.set(TOKEN, "made-up-2")


def test_team_trust_preview_lists_a_current_member_whose_revoked_key_would_regain_access(team, clone: Clone) -> None:
    kept, lost = clone("laptop").key, clone("desktop").key
    team.alice.add("dave", f"{kept}\n{lost}")
    before = team.alice.commit()
    team.alice.remove("dave")
    team.alice.add("dave", kept)
    team.alice.check_out(before)
    assert blocking.run(team.alice.store.admin.compare_with_record(team.alice.terms())).new_readers == {"": ["dave"]}
