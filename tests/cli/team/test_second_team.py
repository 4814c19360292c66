"""A colleague on a branch from before the team must not create a second one, which git would merge with the first."""

import re

import pytest

from harness.colleagues import DEVELOPMENT, Colleague, import_project

pytestmark = [pytest.mark.external, pytest.mark.long]


@pytest.fixture
def pair(tmp_path):
    """Alice has pushed a team on her own branch. Bob's clone is from before, and has not fetched it."""
    alice = import_project(tmp_path)
    bob = Colleague(tmp_path, "bob")
    bob.clone()
    alice.git("switch -qc adopt")
    alice.fw("team init alice")
    alice.fw("team push API_KEY")
    alice.fw(f"team add bob {bob.fw('team key').text}")
    alice.share()
    return alice, bob


def test_team_init_and_push_name_the_unmerged_git_branch_that_already_has_a_team_file(pair):
    _, bob = pair
    bob.git("fetch -q")
    before = bob.read_files()
    assert "until origin/adopt is merged" in bob.fw("team push", status=3).err
    done = bob.fw("team init bob", status=12)
    assert bob.read_files() == before
    assert "until origin/adopt is merged" in " ".join(done.err.split())
    bob.git("merge -q origin/adopt")
    assert bob.read_team()["me"] == "bob"


def test_init_in_a_subfolder_finds_the_team_of_a_local_branch(pair):
    alice, _ = pair
    alice.git("switch -q main")
    alice.git("remote remove origin")
    alice.directory /= "web"
    alice.directory.mkdir()
    assert "until adopt is merged" in alice.fw("team init alice", status=12).err


def test_team_init_works_after_the_team_file_was_deleted(pair):
    alice, _ = pair
    alice.git("rm -q factorywager.team")
    alice.git("commit -qm delete")  # origin/adopt has the file, but is merged
    alice.fw("team init alice")
    assert [member["name"] for member in alice.read_team()["members"]] == ["alice"]


def test_team_init_with_force_flag_succeeds_although_another_branch_has_a_team_file(pair):
    _, bob = pair
    bob.git("fetch -q")
    bob.fw("team init bob --force")


@pytest.mark.parametrize("is_in_both", [False, True])
def test_git_merge_of_two_unrelated_team_files_is_reported_and_team_repair_fixes_it(pair, is_in_both):
    alice, bob = pair
    bob.fw("team init bob")
    bob.fw("set API_KEY --store team", stdin="bobs4Rt5Yu6Io7P")
    if is_in_both:
        bob.fw(f"team add alice {alice.fw('team key').text}")
    bob.share()
    alice.git("pull -q --no-edit origin main")
    alice.git("push -q origin HEAD:main")
    bob.git("pull -q")
    for person in (alice, bob):
        for line in ("team list", "get API_KEY --store team"):
            assert re.search(r"two unrelated teams: bob ran.*\n.*`fw team repair`", person.fw(line, status=14).err)
    done = alice.fw("team repair", status=14)
    assert done.out == b"local.shop/api-key of the second team\n"
    alice.git("commit -qam repair")
    alice.git("push -q origin HEAD:main")
    assert alice.read_team()["damaged"] == []
    bob.git("pull -q")
    assert "`fw team trust`" in bob.fw("team list", status=7).err
    bob.fw("team trust --yes")
    assert bob.fw("get API_KEY --store team").text == f"{DEVELOPMENT}\n"


def test_team_repair_of_two_merged_team_files_requires_a_member_of_the_original_team(pair, tmp_path):
    alice, _ = pair
    carol = Colleague(tmp_path, "carol")
    carol.clone()
    carol.fw("team init carol --force")
    carol.git("add -A")
    carol.git("commit -qm team")
    carol.git("pull -q --no-edit origin adopt")
    before = carol.read_files()
    done = carol.fw("team repair", status=4)
    assert carol.read_files() == before
    assert f"ask one of its members ({alice.name}, bob)" in done.err
