"""A colleague on a branch from before the team must not create a second one, which git would merge with the first."""

from __future__ import annotations

import re

import pytest

from harness.colleagues import Colleague, import_project

pytestmark = [pytest.mark.external, pytest.mark.long]


@pytest.fixture
def pair(tmp_path):
    """Alice has pushed a team on her own branch. Bob's clone is from before, and has not fetched it."""
    alice = import_project(tmp_path)
    bob = Colleague(tmp_path, "bob")
    bob.clone()
    alice.git("switch -qc adopt")
    alice.do("team init alice")
    alice.do("team push API_KEY")
    alice.do(f"team add bob {bob.do('team key')}")
    alice.share()
    return alice, bob


def test_init_and_push_name_the_branch_that_has_the_team(pair):
    _, bob = pair
    bob.git("fetch -q")
    before = bob.read_files()
    assert "`git merge origin/adopt`" in bob.fw("team push").err
    for line in ("team init bob", "team init bob --dry-run"):
        done = bob.fw(line)
        assert (done.status, bob.read_files()) == (12, before)
    bob.git(re.search(r"`git (.*?)`", done.err)[1])
    assert bob.read_team()["me"] == "bob"


def test_init_in_a_subfolder_finds_the_team_of_a_local_branch(pair):
    alice, _ = pair
    alice.git("switch -q main", "remote remove origin")
    alice.directory /= "web"
    alice.directory.mkdir()
    assert "`git merge adopt`" in alice.fw("team init alice").err


def test_a_team_can_start_over(pair):
    _, bob = pair
    bob.git("fetch -q", "merge -q origin/adopt", "rm -q factorywager.team", "commit -qm delete")
    bob.do("team init bob")
    assert [member["name"] for member in bob.read_team()["members"]] == ["bob"]


def test_force_ignores_an_abandoned_branch(pair):
    _, bob = pair
    bob.git("fetch -q")
    bob.do("team init bob --force")
