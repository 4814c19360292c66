"""A teammate with the last release shares a team file with one who has this version."""

import pytest

from harness.colleagues import LIVE, found_team
from rules.team_scenarios.scenario import extract_release
from rules.user import start_machine

pytestmark = [pytest.mark.long, pytest.mark.release]  # it needs the repository's history

CONFLICT = 12


@pytest.fixture
def team(tmp_path):
    """Alice has this version, and Bob has 1.8.5. They share `a`, `b` and `c`."""
    alice, bob, _ = found_team(tmp_path)
    bob._machine, _ = start_machine(extract_release(tmp_path, "1.8"))
    assert "1.8.5" in bob.fw("--version").text
    for name in "abc":
        change(alice, name, "old")
    exchange(alice, bob)
    return alice, bob


def change(person, name, value):
    person.fw(f"set {name} --service com.example.shop --store team", stdin=value)
    person.git("commit -qam change")


def exchange(first, second):
    for person in (first, second, first):
        person.git("pull -q --no-edit")
        person.git("push -q")


def read(person, names):
    return [person.fw(f"get {name} --service com.example.shop --store team").text.strip() for name in names]


def test_both_versions_read_and_merge_each_others_changes(team):
    alice, bob = team
    change(alice, "a", "alice")
    change(alice, "d", "alice")
    change(bob, "b", "bob")
    change(bob, "e", "bob")
    exchange(alice, bob)
    for person in team:
        assert read(person, "abcde") == ["alice", "bob", "old", "alice", "bob"]

    change(alice, "b", "alice")
    change(bob, "b", "bob-again")
    exchange(bob, alice)
    for person in team:
        person.fw("get b --service com.example.shop --store team", status=CONFLICT)

    bob.fw("team resolve b alice --service com.example.shop")
    bob.fw("delete c --service com.example.shop --store team --yes")
    bob.fw("team remove carol")
    bob.git("commit -qam change")
    exchange(bob, alice)
    for person in team:
        listed = person.fw("list --service com.example.shop --store team --json").json()
        assert [entry["name"] for entry in listed] == [*"abde"]
        assert read(person, "b") == ["alice"]
        assert person.fw("get API_KEY --profile production").text == f"{LIVE}\n"
    assert alice.read_team()["exposed"] == bob.read_team()["exposed"]


@pytest.mark.parametrize("is_release_first", [True, False])
def test_revert_works_if_each_version_has_changed_one_of_two_neighbors(team, is_release_first):
    first, second = reversed(team) if is_release_first else team
    change(first, "a", "wrong")
    exchange(first, second)
    change(second, "b", "new")
    second.git("revert --no-edit HEAD~")
    exchange(second, first)
    for person in team:
        assert read(person, "ab") == ["old", "new"]
