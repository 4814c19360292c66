"""What a member knows of additions and values that are on other branches, or only in git's history."""

import os
import shutil
import subprocess
import warnings
from types import SimpleNamespace

import pytest

from factorywager.errors import BestPracticeWarning, ConflictError, NotFoundError
from factorywager.flow import blocking
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.stores.team.advice import REPLACED_VALUE

from .conftest import MAIN_FILE

pytestmark = [pytest.mark.external, pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")]

TOKEN = Ref("com.example.shop", "token")
LIVE = Ref("com.example.shop/production", "token")
_IDENTITY = {f"GIT_{who}_{what}": "a@example.com" for who in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}


def run_script(member, script):
    """Run a shell script in a member's clone. The next use of the team is that of a new process."""
    subprocess.run(["sh", "-ec", script], cwd=member.place, env=os.environ | _IDENTITY, check=True, capture_output=True)
    member.store.close()


def commit(member):
    run_script(member, "git add -A; git commit -qm change")


def find_replaced(member, value, purpose):
    found = member.store.checkout.find_replaced_values({TOKEN: Secret(value)}, purpose, member.terms())
    return blocking.run(found).get(TOKEN)


def list_holders(member):
    return [text.split()[0] for text in member.team().key_holders]


@pytest.fixture
def team(clone):
    """Bob has cloned Alice's repository. Carol has a key, and is no member."""
    alice, bob, carol = map(clone, ("alice", "bob", "carol"))
    alice.init("alice")
    alice.set(TOKEN, "made-up-1")
    alice.add("bob", bob.key)
    run_script(alice, "git init -qb main; git add -A; git commit -qm first")
    run_script(bob, "git clone -q ../alice .")
    assert bob.get(TOKEN) == "made-up-1"
    return SimpleNamespace(alice=alice, bob=bob, carol=carol)


@pytest.fixture
def topic(team):
    """Alice has changed the value on a branch, and both are on main."""
    run_script(team.alice, "git switch -qc topic")
    team.alice.set(TOKEN, "made-up-2")
    run_script(team.alice, "git commit -qam change; git switch -q main")
    run_script(team.bob, "git fetch -q")
    return team


# --- who has the key ---


@pytest.mark.parametrize(
    "script",
    ["git commit -qam add; git revert --no-edit HEAD", "git switch -qc add; git commit -qam add; git switch -q main"],
    ids=["reverted", "declined"],
)
def test_member_added_only_in_git_history_is_listed_as_holding_the_team_key_until_removed(team, script):
    team.alice.add("carol", team.carol.key)
    given = team.alice.commit()
    run_script(team.alice, script)
    run_script(team.bob, "git pull -q")
    with pytest.warns(BestPracticeWarning, match="carol"):
        team.bob.set(TOKEN, "made-up-2")
    assert (list_holders(team.alice), list_holders(team.bob)) == (["carol"], ["carol"])
    team.bob.remove("carol")
    assert (list_holders(team.bob), team.bob.team().exposed) == ([], [TOKEN])
    assert team.bob.commit()[MAIN_FILE].split(b'"key":')[-1] != given[MAIN_FILE].split(b'"key":')[-1]


def test_team_trust_keeps_listing_a_member_whose_addition_was_discarded_as_holding_the_team_key(team):
    team.alice.add("carol", team.carol.key)
    run_script(team.alice, "git restore .")
    team.alice.trust()
    assert list_holders(team.alice) == ["carol"]


def test_wrong_key_once_added_for_a_member_is_listed_as_a_key_holder(team, clone):
    team.alice.add("carol", clone("stranger").key)
    run_script(team.alice, "git restore .")
    team.alice.add("carol", team.carol.key)
    assert list_holders(team.alice) == ["carol"]
    team.alice.remove("carol")
    team.alice.add("carol", team.carol.key)
    assert (list_holders(team.alice), team.alice.team().exposed) == ([], [TOKEN])


@pytest.mark.parametrize("profile", [None, "production"])
def test_team_remove_covers_a_profile_whose_addition_of_the_member_was_reverted_in_git(team, profile):
    team.alice.restrict("production")
    team.alice.set(LIVE, "made-up-live")
    commit(team.alice)
    team.alice.add("bob", None, "production")
    run_script(team.alice, "git restore .")
    assert list_holders(team.alice) == ["bob"]
    assert "production" in team.alice.remove("bob", profile).files
    assert LIVE in team.alice.team().exposed


def test_branch_behind_main_gives_no_warning_about_members_added_later(team):
    run_script(team.alice, "git branch behind")
    team.alice.add("carol", team.carol.key)
    run_script(team.alice, "git commit -qam add; git switch -q behind")
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        team.alice.set(TOKEN, "made-up-2")
    with pytest.raises(NotFoundError):
        team.alice.remove("carol")


def test_removed_or_forged_members_in_git_history_are_not_listed_as_holding_the_team_key(team):
    text = (team.alice.place / MAIN_FILE).read_text()
    (team.alice.place / MAIN_FILE).write_text(text.replace('"bob"', '"mallory"').replace(team.bob.key, team.carol.key))
    run_script(team.alice, "git commit -qam forge; git revert --no-edit HEAD")
    assert list_holders(team.alice) == []
    team.alice.remove("bob")
    commit(team.alice)
    assert list_holders(team.alice) == []


# --- removals ---


@pytest.mark.parametrize("script", ["git remote rename origin other", "git remote set-head origin live"])
def test_set_fails_if_a_member_removal_was_fetched_on_the_default_branch_of_any_remote(team, script):
    team.alice.add("carol", team.carol.key)
    run_script(team.alice, "git commit -qam add; git branch live")
    run_script(team.bob, f"git pull -q; {script}")
    run_script(team.alice, "git switch -q live" if "live" in script else "true")
    team.alice.remove("carol")
    commit(team.alice)
    run_script(team.bob, "git fetch -q --all")
    with pytest.raises(ConflictError):
        team.bob.set(TOKEN, "made-up-2")


def test_team_trust_preview_lists_a_member_whose_removal_is_fetched_but_not_merged(team):
    team.alice.add("carol", team.carol.key)
    commit(team.alice)
    run_script(team.bob, "git pull -q")
    team.alice.remove("carol")
    commit(team.alice)
    run_script(team.bob, "git fetch -q")
    assert blocking.run(team.bob.store.admin.compare_with_record(team.bob.terms())).new_readers == {"": ["carol"]}


# --- values ---


def test_reading_a_secret_on_a_teammates_branch_does_not_mark_mains_value_as_outdated(topic):
    run_script(topic.bob, "git switch -q topic")
    assert (topic.bob.get(TOKEN), find_replaced(topic.bob, "made-up-2", "deploy")) == ("made-up-2", None)
    run_script(topic.bob, "git switch -q main")
    assert (topic.bob.find_older(TOKEN), find_replaced(topic.bob, "made-up-1", "push")) == ({}, None)
    assert find_replaced(topic.bob, "made-up-2", "push") == REPLACED_VALUE


@pytest.mark.parametrize("use", ["push", "write", "merge"])
def test_mains_value_counts_as_replaced_once_a_branchs_newer_value_is_used_or_merged(topic, use):
    run_script(topic.bob, "git switch -q topic")
    topic.bob.get(TOKEN)
    if use == "push":
        find_replaced(topic.bob, "made-up-2", "push")
    elif use == "write":
        topic.bob.set(LIVE, "made-up-live")
    else:
        run_script(topic.alice, "git merge -q topic")
    run_script(topic.bob, "git checkout -qf main; git fetch -q")
    assert find_replaced(topic.bob, "made-up-1", "deploy")


@pytest.mark.parametrize(
    ("script", "is_run", "is_deployed"),
    [
        ("true", False, False),
        ("git branch -qD topic", False, False),
        ("git branch -qD topic; git reflog expire --expire=all --all", True, False),
        ("git merge topic; git switch -d HEAD~", True, True),
    ],
    ids=["unmerged", "dropped", "never committed", "on main"],
)
def test_newest_value_of_a_secret_may_be_deployed_only_if_it_is_on_the_main_branch(topic, script, is_run, is_deployed):
    run_script(topic.alice, script)
    found = [find_replaced(topic.alice, "made-up-2", purpose) is None for purpose in ("compare", "run", "deploy")]
    assert found == [True, is_run, is_deployed]


@pytest.mark.parametrize("ref", ["refs/remotes/fork/main", "refs/remotes/origin/develop"])
def test_newer_value_on_a_fork_or_develop_branch_does_not_mark_mains_value_as_replaced(topic, ref):
    run_script(topic.alice, "git switch -q topic")
    topic.alice.add("carol", topic.carol.key)
    commit(topic.alice)
    run_script(topic.bob, f"git fetch -q; git update-ref {ref} origin/topic")
    assert (find_replaced(topic.bob, "made-up-1", "push"), list_holders(topic.bob)) == (None, ["carol"])


def test_secret_that_exists_only_on_an_unmerged_branch_is_allowed_for_run_but_not_for_push(team):
    run_script(team.alice, "git switch -qc topic")
    team.alice.set(LIVE, "made-up-live")
    run_script(team.alice, "git commit -qam change; git switch -q main")
    team.alice.trust()
    check = team.alice.store.checkout.find_replaced_values
    found = [blocking.run(check({LIVE: Secret("made-up-live")}, each, team.alice.terms())) for each in ("run", "push")]
    assert [list(each) for each in found] == [[], [LIVE]]


def test_replaced_values_are_detected_from_git_history_without_local_records(topic):
    topic.alice.trust()
    topic.alice.set(TOKEN, "made-up-3")
    run_script(topic.alice, "git commit -qam change; git branch -qD topic")
    shutil.rmtree(records_directory("team-seen", ""))
    found = [find_replaced(topic.alice, f"made-up-{number}", "push") for number in (1, 2, 3, 4)]
    assert found == [REPLACED_VALUE, REPLACED_VALUE, None, None]
