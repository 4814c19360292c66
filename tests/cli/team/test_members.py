"""`team add`, `remove`, `list`, `resolve` and `repair` in a team with a restricted profile."""

import re

import pytest

from harness.colleagues import DEVELOPMENT, LIVE, Colleague
from harness.team import begin, turn_back
from harness.terminal import at_terminal

pytestmark = [pytest.mark.external, pytest.mark.long]

GET = "get API_KEY --profile production"
NEW = "new8Zx7Cv6Bn5Mq"
PROFILE_FILE = "factorywager.production.team"


def find_command(text, beginning):
    """The words of the first `fw` command in a message that begins like this."""
    return re.search(rf"`fw ({beginning}.*?)`", text)[1]


def list_members(person):
    """The members of the team, and of production."""
    team = person.read_team()
    return [member["name"] for member in team["members"]], team["profiles"][0]["members"]


def test_team_add_grants_access_to_a_restricted_profile_only_with_the_profile_option(restricted, tmp_path):
    alice, _, _ = restricted
    dave = Colleague(tmp_path, "dave")
    done = alice.fw(f"team add dave {dave.fw('team key').text}", env={"FACTORYWAGER_PROFILE": "production"})
    assert "dave cannot read production" in done.err
    alice.share()
    dave.clone()
    assert dave.fw("get API_KEY").text == f"{DEVELOPMENT}\n"
    dave.fw(GET, status=4)
    alice.fw("team add dave --profile production")
    alice.share()
    dave.git("pull -q")
    assert dave.fw(GET).text == f"{LIVE}\n"


def test_team_add_with_profile_option_adds_a_new_name_only_to_the_profile(restricted, tmp_path):
    alice, _, carol = restricted
    line = f"team add dave {Colleague(tmp_path, 'dave').fw('team key').text} --profile production"
    for person, words, status in (
        (carol, line, 4),
        (carol, "team add carol --profile production", 4),
        (alice, "team add dave --profile production", 3),
        (alice, "team add dave", 2),
        (alice, line.replace("dave", "carol"), 12),
        (alice, f"{line} --dry-run", 0),
    ):
        before = person.read_files()
        person.fw(words, status=status)
        assert person.read_files() == before, words
    alice.fw(line)
    assert list_members(alice) == (["alice", "bob", "carol"], ["alice", "bob", "dave"])


def test_team_remove_revokes_access_to_the_team_and_its_restricted_profiles(restricted):
    alice, bob, _ = restricted
    before = alice.read_files()
    assert "Would remove bob from the team and from production." in alice.fw("team remove bob --dry-run").err
    assert alice.read_files() == before
    assert alice.fw("team remove bob", env={"FACTORYWAGER_PROFILE": "production"}).err.splitlines() == [
        "Removed bob from the team and from production. Commit the change.",
        "Then run `fw rotate --exposed` to replace the 2 secrets that others know.",
    ]
    alice.push_value(NEW)
    alice.share()
    bob.git("pull -q")
    assert [bob.fw(line, status=4).out for line in (GET, "get API_KEY")] == [b"", b""]


def test_team_remove_with_profile_option_revokes_access_to_that_profile_only(restricted):
    alice, bob, _ = restricted
    assert "Removed bob from production. Commit" in alice.fw("team remove bob --profile production").err
    alice.push_value(NEW)
    alice.share()
    bob.git("pull -q")
    assert bob.fw("get API_KEY").text == f"{DEVELOPMENT}\n"
    bob.fw(GET, status=4)


@pytest.mark.parametrize("profile", ["default", "default,production", ""])
def test_team_remove_rejects_a_profile_that_has_no_member_list(restricted, profile):
    alice, _, _ = restricted
    before = alice.read_files()
    alice.fw("team remove bob --profile", profile, status=2)
    assert alice.read_files() == before


def test_team_remove_warns_that_the_profile_option_is_ignored_for_an_unrestricted_profile(team):
    alice, _, _ = team
    alice.fw("team remove bob --profile prodution", status=2)
    assert "--profile has no effect" in alice.fw("team remove bob --profile production").err
    assert [member["name"] for member in alice.read_team()["members"]] == ["alice", "carol"]


def test_team_remove_by_someone_outside_a_restricted_profile_names_who_must_finish_the_removal(restricted):
    alice, _, carol = restricted
    for _ in range(2):
        done = carol.fw("team remove bob", status=22)
        assert re.search(r"bob can still read production.*alice", done.err)
    carol.share()
    alice.git("pull -q")
    for person in (alice, carol):
        assert re.search(r"unfinished +production .*bob", person.fw("team list").text)
    alice.fw("set API_KEY --profile production --yes", stdin=NEW)
    alice.fw("team push API_KEY --profile production", status=12)
    assert "Removed bob from production." in alice.fw(find_command(done.err, "team remove")).err
    alice.fw("team push API_KEY --profile production")
    assert list_members(alice) == (["alice", "carol"], ["alice"])


def test_profile_conflict_is_resolved_by_the_command_that_list_prints(restricted):
    alice, bob, _ = restricted
    alice.push_value(NEW)
    alice.share()
    bob.push_value("bobs4Rt5Yu6Io7P")
    bob.git("commit -qam change")
    bob.git("pull -q --no-edit")
    command = find_command(bob.fw("team list").err, "team resolve")
    assert PROFILE_FILE in bob.fw(command.replace("MEMBER", "alice")).err
    assert bob.fw(f"{GET} --store team").text == f"{NEW}\n"
    assert bob.read_team()["conflicts"] == []


@pytest.mark.parametrize("damage", ["deleted", "empty", "line"])
def test_team_repair_restores_a_damaged_or_deleted_team_file_of_a_restricted_profile(restricted, damage):
    _, bob, carol = restricted
    for person in (bob, carol):
        file = person.directory / PROFILE_FILE
        whole = file.read_text()
        file.write_text(whole.replace('"api-key","by":"alice"', '"api-key","by":"bob"') if damage == "line" else "")
        if damage == "deleted":
            file.unlink()
    assert bob.fw(GET, status=10 if damage == "deleted" else 14).out == b""
    assert "fw team repair" in bob.fw("team list").text
    before = bob.read_files()
    bob.fw("team repair --dry-run")
    assert bob.read_files() == before
    assert PROFILE_FILE in bob.fw("team repair").err
    assert bob.fw(GET).text == f"{LIVE}\n"
    carol.fw("team repair")  # an outsider can still repair what she has


def test_team_repair_restores_a_profiles_team_file_that_a_git_commit_deleted(restricted):
    alice, _, _ = restricted
    alice.git(f"rm -q {PROFILE_FILE}")
    alice.git("commit -qm mistake")
    done = alice.fw("team remove bob", status=10)
    alice.fw(find_command(done.err, "team repair"))
    alice.fw("team remove bob")
    assert alice.fw(f"{GET} --store team").text == f"{LIVE}\n"


def test_team_repair_reports_a_profile_file_that_was_never_committed(team):
    alice, bob, _ = team
    alice.fw("team restrict production bob")
    alice.git("commit -qam incomplete")
    alice.git("push -q")
    bob.git("pull -q")
    done = bob.fw("team repair", status=10)
    assert f"{PROFILE_FILE} was never committed" in done.err
    done = bob.fw("team remove carol", status=22)
    assert "The removal is not finished" in done.err


def test_last_member_of_a_restricted_profile_can_be_readded_to_the_team_to_grant_access(restricted):
    alice, _, carol = restricted
    alice.fw("team remove bob --profile production")
    assert "did you mean" not in alice.fw("team remove bob --profile production", status=3).err
    alice.share()
    carol.git("pull -q")
    assert "add alice again" in carol.fw("team remove alice", status=22).err
    carol.fw(f"team add alice {alice.fw('team key').text}")
    carol.share()
    alice.git("pull -q")
    alice.fw("team add carol --profile production")


def test_team_trust_asks_for_confirmation_at_a_terminal(command):
    begin(command)
    turn_back(command)
    for answer, status in (("n", 6), ("y", 0)):
        terminal = at_terminal(command, "team", "trust", "--quiet")
        terminal.expect("bob can read what you store")
        terminal.expect("[y/N]: ")
        terminal.type(f"{answer}\n")
        assert terminal.end() == status
        command.fw("set token --store team", stdin="other", status=12 if status else 0)


def test_team_file_older_than_another_branchs_blocks_team_push_until_team_trust(restricted):
    alice, _, _ = restricted
    assert "nothing to reset" in alice.fw("team trust").err
    alice.git("switch -qc abandoned")
    alice.fw("team remove bob")
    alice.git("commit -qam remove")
    alice.git("switch -q main")
    assert "lacks a change on the branch abandoned" in alice.fw("team list").text
    alice.fw("set API_KEY --yes", stdin=NEW)
    for line, status in (("team trust --dry-run", 0), ("team trust", 2)):
        done = alice.fw(line, status=status)
        assert "bob" in done.output
        alice.fw("team push API_KEY", status=22)
    alice.fw("team trust --yes")
    alice.fw("team push API_KEY")
    alice.push_value(NEW)
    assert alice.read_team()["older"] is None


def test_team_file_replaced_by_an_unrelated_one_is_rejected_until_team_trust(team, tmp_path):
    alice, _, _ = team
    stranger = Colleague(tmp_path, "mallory")
    stranger.fw("team init mallory")
    stranger.fw(f"team add alice {alice.fw('team key').text}")
    (alice.directory / "factorywager.team").write_bytes((stranger.directory / "factorywager.team").read_bytes())
    assert "`fw team trust`" in alice.fw("team list", status=7).err
    done = alice.fw("team trust --yes")
    assert "mallory" in done.output
    assert alice.read_team()["me"] == "alice"
