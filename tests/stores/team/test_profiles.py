"""A restricted profile has a file of its own, which only its members read and write."""

from collections.abc import Callable
from types import SimpleNamespace

import pytest

from factorywager import Secrets
from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    ConflictError,
    NotFoundError,
    UnavailableError,
)
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.stores.choice import FixedChoice
from factorywager.stores.team import storage
from factorywager.stores.team.advice import OLDER_CHECKOUT, REPLACED_VALUE
from factorywager.stores.team.profiles import OutsiderError, list_team_files
from factorywager.stores.team.store import TeamStore

from .conftest import MAIN_FILE, PROFILE_FILE, Member

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")

DEVELOPMENT = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")
NEW = Ref("com.example.shop/production", "new")
Clone = Callable[[str], Member]


@pytest.fixture
def shared(clone: Clone) -> SimpleNamespace:
    """Alice, Bob and Carol, who all read production in the commit ``first``."""
    alice, bob, carol = map(clone, ("alice", "bob", "carol"))
    alice.init("alice")
    alice.set(DEVELOPMENT, "made-up-dev")
    alice.set(LIVE, "made-up-live-1")
    alice.add("bob", bob.key)
    alice.add("carol", carol.key)
    for each in (bob, carol):
        each.check_out(alice.commit())
    return SimpleNamespace(alice=alice, bob=bob, carol=carol, first=alice.commit())


@pytest.fixture
def team(shared) -> SimpleNamespace:
    """The same team, in which Carol is an outsider of production."""
    assert shared.alice.restrict("production", "bob") == [LIVE]
    _share(shared, shared.alice)
    return shared


def _share(team: SimpleNamespace, author: Member) -> None:
    commit = author.commit()
    for each in (team.alice, team.bob, team.carol):
        each.check_out(commit)


def _list(person: Member) -> list[Ref]:
    return [Ref(info.service, info.name) for info in blocking.run(person.store.list(None, person.terms()))]


def test_team_member_outside_a_restricted_profile_can_read_only_unrestricted_secrets(team) -> None:
    assert team.bob.get(LIVE) == "made-up-live-1"
    assert team.carol.get(DEVELOPMENT) == "made-up-dev"
    for attempt in (lambda: team.carol.get(LIVE), lambda: team.carol.set(NEW, "made-up")):
        with pytest.raises(OutsiderError, match="not a member of the profile production") as caught:
            attempt()
        assert caught.value.profile == "production"
    assert team.carol.get(NEW) is None
    found = blocking.run(team.carol.store.get_many(LIVE.service, [LIVE.name, NEW.name], team.carol.terms()))
    assert (found, list(found.unreadable)) == ({}, [LIVE.name])
    assert (_list(team.bob), _list(team.carol)) == ([DEVELOPMENT, LIVE], [DEVELOPMENT])
    (profile,) = team.carol.team().profiles
    assert profile.name == "production"
    assert profile.members == ["alice", "bob"]
    assert profile.is_member is False
    assert f"{PROFILE_FILE} merge=union" in (team.alice.place / ".gitattributes").read_text()


def test_profile_values_that_outsiders_could_read_are_listed_as_exposed(team) -> None:
    assert (team.bob.team().exposed, team.carol.team().exposed) == ([LIVE], [])
    assert team.alice.find_older(LIVE) == {}
    assert team.alice.find_replaced(LIVE, "made-up-live-1") is None
    team.bob.set(LIVE, "made-up-live-2")
    assert team.bob.team().exposed == []
    team.bob.set(NEW, "made-up-dev")
    assert team.bob.team().exposed == [NEW]


def test_branch_from_before_a_restriction_is_read_only_for_the_profile(team) -> None:
    team.bob.get(DEVELOPMENT)
    team.bob.check_out(team.first)
    assert team.bob.get(LIVE) == "made-up-live-1"
    for attempt in (
        lambda: team.bob.set(NEW, "made-up"),
        lambda: team.bob.restrict("production"),
        lambda: team.bob.remove("alice"),
    ):
        with pytest.raises(ConflictError, match="before the profile production was restricted"):
            attempt()
    assert team.bob.find_older(LIVE, DEVELOPMENT).keys() == {LIVE}
    assert OLDER_CHECKOUT in team.bob.find_replaced(LIVE, "made-up-live-1")
    team.bob.set(DEVELOPMENT, "made-up-dev-2")


def test_member_outside_a_profile_detects_that_their_old_copy_of_its_secret_was_replaced(team) -> None:
    commit = team.carol.commit()
    team.carol.check_out(team.first)
    team.carol.get(LIVE)
    team.carol.check_out(commit)
    assert team.carol.find_replaced(LIVE, "made-up-live-1") is None
    team.bob.set(LIVE, "made-up-live-2")
    _share(team, team.bob)
    assert team.carol.find_replaced(LIVE, "made-up-live-1") == REPLACED_VALUE


@pytest.mark.parametrize("ref", [LIVE, NEW])
def test_restricted_secret_merged_into_the_main_team_file_raises_conflict_error_until_resolved(team, ref: Ref) -> None:
    team.carol.check_out(team.first)
    team.carol.set(ref, "made-up-stray")
    team.alice.check_out(team.alice.commit(), team.carol.commit())
    with pytest.raises(ConflictError, match="carol"):
        team.alice.get(ref)
    assert [each for each, _ in team.alice.team().conflicts] == [ref]
    value = blocking.run(team.alice.store.admin.read_value_by_member(ref, "carol", team.alice.terms()))
    team.alice.set(ref, value.reveal())
    _share(team, team.alice)
    assert team.bob.get(ref) == "made-up-stray"
    assert team.bob.team().conflicts == []
    assert ref in team.bob.team().exposed
    with pytest.raises(OutsiderError):
        team.carol.get(ref)


def test_team_remove_removes_the_member_from_the_main_team_file_and_the_profile_file(team) -> None:
    team.alice.set(LIVE, "made-up-live-2")
    assert team.alice.remove("bob") == (["", "production"], [])
    assert team.alice.team().exposed == [DEVELOPMENT, LIVE]
    team.alice.set(LIVE, "made-up-live-3")
    team.bob.check_out({MAIN_FILE: team.first[MAIN_FILE], PROFILE_FILE: team.alice.commit()[PROFILE_FILE]})
    with pytest.raises(OutsiderError):
        team.bob.get(LIVE)


def test_team_remove_by_a_member_outside_a_profile_blocks_its_writes_until_repeated_from_inside(team) -> None:
    team.alice.set(LIVE, "made-up-live-2")
    _share(team, team.alice)
    removal = team.carol.remove("bob")
    assert (removal.files, [each.name for each in removal.unfinished]) == ([""], ["production"])
    _share(team, team.carol)
    assert team.alice.team().profiles[0].leavers == ["bob"]
    assert LIVE in team.alice.team().exposed
    with pytest.raises(ConflictError, match="bob has left the team"):
        team.alice.set(LIVE, "made-up-live-3")
    assert team.alice.remove("bob") == (["production"], [])
    team.alice.set(LIVE, "made-up-live-3")
    assert team.alice.team().exposed == [DEVELOPMENT]


def test_reading_any_secret_records_a_profile_member_removal_and_blocks_writes_to_older_checkouts(team) -> None:
    team.alice.add("carol", None, "production")
    before = team.alice.commit()
    team.alice.remove("carol", "production")
    _share(team, team.alice)
    team.bob.get(DEVELOPMENT)
    team.bob.check_out(before)
    with pytest.raises(ConflictError, match="before a member was removed"):
        team.bob.set(LIVE, "made-up-live-2")
    assert team.carol.get(DEVELOPMENT) == "made-up-dev"


def test_team_add_to_a_profile_gives_a_new_user_only_that_profile(team, clone: Clone) -> None:
    deploy = clone("deploy")
    before = team.carol.commit()
    with pytest.raises(OutsiderError):
        team.carol.add("deploy", deploy.key, "production")
    assert team.carol.commit() == before
    with pytest.raises(ArgumentValueError, match="not a restricted profile"):
        team.alice.remove("bob", "prodcution")
    with pytest.raises(ConflictError, match="already a member"):
        team.alice.add("carol", deploy.key, "production")
    team.alice.add("deploy", deploy.key, "production")
    deploy.check_out(team.alice.commit())
    assert deploy.get(LIVE) == "made-up-live-1"
    with pytest.raises(OutsiderError, match="can only read production"):
        deploy.get(DEVELOPMENT)


def test_restrict_rejects_unknown_members_merge_conflicts_and_an_already_restricted_profile(shared) -> None:
    with pytest.raises(NotFoundError, match="dave is not a member"):
        shared.alice.restrict("production", "dave")
    shared.alice.set(LIVE, "made-up-live-2")
    shared.bob.set(LIVE, "made-up-live-3")
    shared.alice.check_out(shared.alice.commit(), shared.bob.commit())
    with pytest.raises(ConflictError, match="merge conflict"):
        shared.alice.restrict("production")
    assert list(shared.alice.commit()) == [MAIN_FILE]
    shared.alice.set(LIVE, "made-up-live-4")
    shared.alice.restrict("production")
    with pytest.raises(ConflictError, match="already restricted, to alice"):
        shared.alice.restrict("production", "bob")


@pytest.mark.parametrize("finish", ["restrict", "set"])
def test_interrupted_restriction_is_enforced_and_can_be_finished(
    shared, monkeypatch: pytest.MonkeyPatch, finish: str
) -> None:
    replace = storage.replace

    def stop_at_main_file(path: str, before: bytes | None, after: bytes) -> None:
        if path.endswith(MAIN_FILE):
            raise KeyboardInterrupt
        replace(path, before, after)

    with monkeypatch.context() as patch:
        patch.setattr(storage, "replace", stop_at_main_file)
        with pytest.raises(KeyboardInterrupt):
            shared.alice.restrict("production", "bob")
    _share(shared, shared.alice)
    assert shared.bob.get(LIVE) == "made-up-live-1"
    with pytest.raises(OutsiderError):
        shared.carol.set(LIVE, "made-up")
    if finish == "set":
        shared.bob.set(NEW, "made-up-new")
    else:
        assert shared.bob.restrict("production", "alice") == [LIVE]
    shared.carol.check_out({MAIN_FILE: shared.bob.commit()[MAIN_FILE]})
    with pytest.raises(UnavailableError, match=f"{PROFILE_FILE} not found"):
        shared.carol.get(LIVE)


def test_set_rejects_a_profile_file_created_by_a_non_member(shared, clone: Clone) -> None:
    stranger = clone("stranger")
    stranger.init("alice")
    stranger.add("bob", shared.bob.key)
    stranger.restrict("production", "bob")
    shared.bob.check_out({**shared.first, PROFILE_FILE: stranger.commit()[PROFILE_FILE]})
    with pytest.raises(AuthenticationError, match="no current member vouches"):
        shared.bob.set(LIVE, "made-up-live-2")


def test_set_rejects_a_profile_file_recreated_by_a_member_outside_the_profile(team) -> None:
    team.bob.get(DEVELOPMENT)
    team.carol.check_out(team.first)
    team.carol.restrict("production", "bob")
    team.bob.check_out(team.carol.commit())
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        team.bob.set(LIVE, "made-up-live-2")


def test_profile_restriction_merged_with_a_member_removal_is_unreadable_until_restricted_again(shared) -> None:
    shared.alice.restrict("production", "bob")
    shared.bob.remove("carol")
    merge = (shared.alice.commit(), shared.bob.commit())
    shared.bob.check_out(*merge)
    with pytest.raises(AuthenticationError, match="no current member vouches"):
        shared.bob.get(LIVE)
    shared.alice.check_out(*merge)
    shared.alice.restrict("production", "bob")
    shared.bob.check_out(shared.alice.commit())
    assert shared.bob.get(LIVE) == "made-up-live-1"


def test_other_teams_file_named_like_a_profile_file_is_not_used(shared) -> None:
    path = shared.alice.place / PROFILE_FILE
    other = TeamStore(str(path), key_store=lambda: FixedChoice(shared.alice.own))
    blocking.run(other.admin.init("alice", shared.alice.terms()))
    Secrets(other).set(*LIVE, "made-up-other")
    assert shared.alice.get(LIVE) == "made-up-live-1"
    assert list(list_team_files(str(shared.alice.place / MAIN_FILE))) == [""]
    with pytest.raises(ConflictError, match="already exists"):
        shared.alice.restrict("production")


def test_team_store_rejects_a_profile_file_given_as_the_main_team_file(team) -> None:
    direct = TeamStore(str(team.alice.place / PROFILE_FILE), key_store=lambda: FixedChoice(team.alice.own))
    with pytest.raises(ArgumentValueError, match="not the team's main file"):
        Secrets(direct).set(*LIVE, "made-up")


def test_set_in_a_restricted_profile_does_not_copy_stray_entries_from_the_main_team_file(team) -> None:
    team.carol.check_out(team.first)
    team.carol.set(LIVE, "made-up-stray")
    team.alice.check_out(team.alice.commit(), team.carol.commit())
    team.alice.set(NEW, "made-up-new")
    assert b'"by":"carol"' not in team.alice.commit()[PROFILE_FILE]


def test_set_in_a_profile_fails_on_a_branch_from_before_a_member_was_removed_from_the_team(team) -> None:
    before = team.alice.commit()
    team.carol.remove("bob")
    team.alice.check_out(team.carol.commit())
    team.alice.get(DEVELOPMENT)
    team.alice.check_out(before)
    with pytest.raises(ConflictError, match="before a member was removed"):
        team.alice.set(LIVE, "made-up-live-2")
    assert team.alice.commit() == before


def test_set_rejects_a_profile_file_created_by_a_removed_member_even_after_reading_it(shared) -> None:
    shared.alice.remove("carol")
    current = shared.alice.commit()
    shared.carol.restrict("production", "alice")
    shared.alice.check_out(shared.carol.commit())
    assert shared.alice.get(LIVE) == "made-up-live-1"
    shared.alice.check_out(current, shared.carol.commit())
    with pytest.raises(AuthenticationError, match="no current member vouches"):
        shared.alice.set(LIVE, "made-up-live-2")


@pytest.mark.parametrize(("staging", "exposed"), [(["bob"], []), (["carol"], [LIVE])])
def test_value_shared_by_two_profiles_is_listed_as_exposed_if_the_second_has_extra_members(
    team, staging: list[str], exposed: list[Ref]
) -> None:
    team.alice.restrict("staging", *staging)
    team.alice.set(Ref("com.example.shop/staging", "token"), "made-up-both")
    team.alice.set(LIVE, "made-up-both")
    assert [ref for ref in team.alice.team().exposed if ref == LIVE] == exposed


def test_main_team_file_gets_no_fingerprint_of_an_exposed_value_of_a_restricted_profile(team) -> None:
    team.alice.set(LIVE, "made-up-live-2")
    team.alice.remove("bob", "production")
    before = team.alice.commit()[MAIN_FILE].count(b"exposed/")
    team.alice.set(DEVELOPMENT, "made-up-dev-2")
    assert team.alice.commit()[MAIN_FILE].count(b"exposed/") == before


def test_a_write_that_waited_during_a_restriction_is_rejected(shared, monkeypatch: pytest.MonkeyPatch) -> None:
    shared.alice.restrict("production")
    acquire_lock = storage.acquire_lock

    def restrict_first(path: str, deadline: object) -> object:
        for name, raw in shared.alice.commit().items():
            (shared.bob.place / name).write_bytes(raw)
        return acquire_lock(path, deadline)

    monkeypatch.setattr(storage, "acquire_lock", restrict_first)
    with pytest.raises(ConflictError, match="restricted meanwhile"):
        shared.bob.set(LIVE, "made-up-live-2")


def test_documented_steps_recreate_a_restricted_profile_whose_last_member_was_removed(shared) -> None:
    shared.alice.restrict("production")
    _share(shared, shared.alice)
    shared.carol.get(DEVELOPMENT)
    shared.bob.remove("alice")
    rows = shared.bob.commit()[MAIN_FILE].splitlines(keepends=True)
    shared.bob.check_out({MAIN_FILE: b"".join(row for row in rows if b'"profile/production"' not in row)})
    shared.bob.trust()
    assert shared.bob.restrict("production", "carol") == []
    shared.bob.set(LIVE, "made-up-live-2")
    shared.carol.check_out(shared.bob.commit())
    shared.carol.trust()
    assert shared.carol.get(LIVE) == "made-up-live-2"
