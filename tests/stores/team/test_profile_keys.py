"""A profile key reads its restricted profiles, and nothing else, from its addition to its removal."""

from types import SimpleNamespace

import pytest

from factorywager.errors import AccessDeniedError, AuthenticationError, ConflictError
from factorywager.flow import blocking
from factorywager.model import Ref
from factorywager.stores.team.profiles import OutsiderError, ProfileKeyError
from harness.team import SOMEBODY

from .conftest import MAIN_FILE, PROFILE_FILE

pytestmark = pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")

DEVELOPMENT = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")
STAGED = Ref("com.example.shop/staging", "token")


@pytest.fixture
def team(clone) -> SimpleNamespace:
    """Alice and Bob are in production, and Carol is not. The server has a key for production."""
    alice, bob, carol, server = map(clone, ("alice", "bob", "carol", "server"))
    alice.init("alice")
    alice.add("bob", bob.key)
    alice.add("carol", carol.key)
    alice.restrict("production", "bob")
    alice.set(DEVELOPMENT, "made-up-dev")
    alice.set(LIVE, "made-up-live")
    before = alice.commit()
    alice.add("server", server.key, "production")
    team = SimpleNamespace(alice=alice, bob=bob, carol=carol, server=server, before=before)
    share(team, alice)
    return team


def share(team, author) -> None:
    commit = author.commit()
    for each in (team.alice, team.bob, team.carol, team.server):
        each.check_out(commit)


def list_names(lines) -> list[str]:
    return [line.names[0] for line in lines]


def test_profile_key_reads_only_its_profile_and_changes_nothing(team) -> None:
    server, before = team.server, team.server.commit()
    assert server.get(LIVE) == "made-up-live"
    assert server.get(Ref(DEVELOPMENT.service, "absent")) is None
    for attempt in (
        lambda: server.get(DEVELOPMENT),
        lambda: server.set(DEVELOPMENT, "made-up"),
        lambda: server.set(LIVE, "made-up"),
        lambda: server.add("dave", SOMEBODY),
        lambda: server.add("dave", SOMEBODY, "production"),
        lambda: server.remove("bob", "production"),
        lambda: server.restrict("staging"),
    ):
        with pytest.raises(ProfileKeyError, match="can only read production"):
            attempt()
    assert server.commit() == before


def test_profile_key_is_listed_apart_from_the_members_and_needs_no_attention(team) -> None:
    for member in (team.alice, team.carol):
        status = member.team()
        assert (list_names(status.members), list_names(status.profile_keys)) == (["alice", "bob", "carol"], ["server"])
        assert (status.profiles[0].leavers, status.exposed, status.key_holders) == ([], [], [])
    own = team.server.team()
    assert (own.me, own.members, own.profiles[0].entries) == ("server", (), [LIVE])


@pytest.mark.parametrize("profile", [None, "production"])
def test_removing_a_profile_key_locks_it_out_and_marks_only_its_profiles_secrets(team, profile) -> None:
    assert team.alice.remove("server", profile) == (["production"], [])
    status = team.alice.team()
    assert (status.exposed, status.profile_keys, status.former) == ([LIVE], [], [])
    share(team, team.alice)
    with pytest.raises(AccessDeniedError, match="not a member of this team"):
        team.server.get(LIVE)
    team.alice.add("server", SOMEBODY, "production")  # the name is free for a new key


def test_outsiders_removal_of_a_profile_key_blocks_new_values_until_a_member_finishes_it(team) -> None:
    assert [profile.name for profile in team.carol.remove("server").unfinished] == ["production"]
    share(team, team.carol)
    with pytest.raises(ConflictError, match="server has left the team"):
        team.alice.set(LIVE, "made-up-new")
    team.alice.remove("server")
    team.alice.set(LIVE, "made-up-new")
    assert team.alice.team().exposed == []


def test_outsiders_removal_of_a_profile_key_survives_a_merge_with_a_members_removal(team) -> None:
    team.carol.remove("server")
    team.alice.remove("bob")
    team.alice.check_out(team.alice.commit(), team.carol.commit())
    assert team.alice.team().profiles[0].leavers == ["server"]
    assert team.alice.team().profiles[0].dropped == {}


def test_profile_key_keeps_working_after_a_members_removal(team) -> None:
    team.server.get(LIVE)
    team.alice.remove("bob")
    team.alice.set(LIVE, "made-up-new")
    share(team, team.alice)
    assert team.server.get(LIVE) == "made-up-new"


@pytest.mark.parametrize("is_named", [True, False])
def test_profile_key_in_two_profiles_leaves_one_or_both(team, is_named) -> None:
    alice = team.alice
    alice.restrict("staging", *["server"] * is_named)
    if not is_named:
        alice.add("server", None, "staging")
    alice.set(STAGED, "made-up-staged")
    share(team, alice)
    assert (team.server.get(STAGED), team.server.get(LIVE)) == ("made-up-staged", "made-up-live")

    alice.remove("server", "staging")
    alice.set(LIVE, "made-up-new")
    share(team, alice)
    assert team.server.get(LIVE) == "made-up-new"
    with pytest.raises(OutsiderError, match="not a member of the profile staging"):
        team.server.get(STAGED)
    alice.add("server", None, "staging")
    assert alice.remove("server") == (["production", "staging"], [])


def test_profile_key_that_joins_the_team_is_an_ordinary_member(team) -> None:
    team.server.get(LIVE)
    team.carol.add("server", team.server.key)
    share(team, team.carol)
    assert (team.server.get(DEVELOPMENT), team.server.get(LIVE)) == ("made-up-dev", "made-up-live")
    assert team.alice.team().profile_keys == []
    assert team.alice.remove("server") == (["", "production"], [])
    assert team.alice.team().exposed == [DEVELOPMENT, LIVE]


def test_team_add_rejects_a_second_name_for_a_key_and_a_second_key_for_a_name(team) -> None:
    alice, before = team.alice, team.alice.commit()
    for name, key, profile, message in (
        ("other", team.carol.key, "production", "already belongs to carol"),
        ("other", team.server.key, None, "already belongs to server"),
        ("server", SOMEBODY, None, "with another key"),
        ("carol", SOMEBODY, "production", "with another key"),
        ("server", team.server.key, "production", "already a member"),
    ):
        with pytest.raises(ConflictError, match=message):
            alice.add(name, key, profile)
    assert alice.commit() == before


def test_removed_members_name_can_become_a_profile_key_but_their_key_cannot(team) -> None:
    team.alice.remove("bob")
    with pytest.raises(ConflictError, match="this key was in the team"):
        team.alice.add("other", team.bob.key, "production")
    team.alice.add("bob", SOMEBODY, "production")
    team.alice.set(LIVE, "made-up-new")


def test_removed_member_does_not_pass_for_a_profile_key(team) -> None:
    team.carol.remove("bob")
    share(team, team.carol)
    with pytest.raises(AccessDeniedError, match="not a member of this team"):
        team.bob.get(LIVE)

    rows = team.carol.commit()[MAIN_FILE].splitlines(keepends=True)
    (team.alice.place / MAIN_FILE).write_bytes(b"".join(row for row in rows if b'"member":"bob"' not in row))
    with pytest.raises(ConflictError, match="bob has left the team"):
        team.alice.set(LIVE, "made-up-new")


def test_profile_keys_from_two_branches_merge(team, clone) -> None:
    worker = clone("worker")
    team.bob.check_out(team.before)
    team.bob.add("worker", worker.key, "production")
    team.alice.check_out(team.alice.commit(), team.bob.commit())
    team.alice.set(LIVE, "made-up-new")
    for each in (worker, team.server):
        each.check_out(team.alice.commit())
        assert each.get(LIVE) == "made-up-new"


@pytest.mark.parametrize("removed", ["carol", "bob"])
def test_profile_key_that_was_merged_with_a_members_removal_can_be_added_again(team, removed) -> None:
    added = team.alice.commit()
    team.alice.check_out(team.before)
    team.alice.remove(removed)
    team.alice.check_out(team.alice.commit(), added)
    team.alice.add("server", team.server.key, "production")
    team.alice.set(LIVE, "made-up-new")
    share(team, team.alice)
    assert team.server.get(LIVE) == "made-up-new"


def test_additions_that_a_merge_has_dropped_get_the_advice_to_repeat_them(team, clone) -> None:
    alice, dave, worker = team.alice, clone("dave"), clone("worker")
    alice.add("dave", dave.key)
    alice.add("dave", dave.key, "production")
    alice.add("worker", worker.key, "production")
    added = alice.commit()
    alice.check_out(team.before)
    alice.remove("carol")
    alice.check_out(alice.commit(), added)

    for name, key, profile in (("dave", dave.key, None), ("server", team.server.key, "production")):
        with pytest.raises(ConflictError, match=f"{name} was dropped") as caught:
            alice.set(LIVE, "made-up-new")
        assert f"`fw team add {name} KEY{' --profile production' if profile else ''}`" in caught.value.hint
        alice.add(name, key, profile)
    assert alice.team().profiles[0].dropped == {"worker": ["worker", "KEY", "--profile", "production"]}
    alice.remove("worker", "production")
    alice.set(LIVE, "made-up-new")


@pytest.mark.parametrize("name", ["bob", "server"])
def test_merged_removal_gets_no_advice_to_add_again(team, clone, name) -> None:
    team.carol.remove(name)
    team.alice.add("dave", clone("dave").key)
    team.alice.check_out(team.alice.commit(), team.carol.commit())
    profile = team.alice.team().profiles[0]
    assert (profile.leavers, profile.dropped) == ([name], {})


@pytest.mark.parametrize("name", ["server", "carol"])
def test_another_teams_profile_file_is_rejected_until_team_trust(team, clone, name) -> None:
    user, stranger = getattr(team, name), clone("stranger")
    user.team()
    stranger.init("stranger")
    stranger.restrict("production")
    stranger.set(LIVE, "made-up-forged")
    stranger.add(name, user.key, "production")
    user.check_out(stranger.commit())
    with pytest.raises(AuthenticationError, match="may have been replaced"):
        user.get(LIVE)
    assert blocking.run(user.store.admin.compare_with_record(user.terms())).foreign_files == ["production"]
    user.trust()
    assert user.get(LIVE) == "made-up-forged"


def test_profile_key_notices_an_older_file_until_team_trust(team) -> None:
    before = team.alice.commit()
    team.alice.remove("bob")
    share(team, team.alice)
    team.server.get(LIVE)
    team.server.check_out(before)
    assert team.server.team().older is not None
    team.server.trust()
    assert team.server.team().older is None


def test_main_file_has_a_newer_format_only_while_it_lists_a_profile_key(team) -> None:
    def read_versions() -> list[bytes]:
        return [team.alice.commit()[name].partition(b"}")[0][-1:] for name in (MAIN_FILE, PROFILE_FILE)]

    assert read_versions() == [b"2", b"1"]
    team.alice.remove("server")
    assert read_versions() == [b"1", b"1"]
