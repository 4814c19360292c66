"""Random weeks of a team with branches and hosts, in which the manual's promises must hold.

`team_scenarios/promises.py` lists them.
`team_scenarios/__main__.py` runs chosen scenarios, and counts the situations that they reach.
Only `.ci/full` runs these scenarios, so the guard behind each promise needs a test of its own too.
"""

import functools
import random

import pytest

from harness.plugin.repeats import rarely

from .team_scenarios import scenario

pytestmark = pytest.mark.long

# What the short scenario must reach. If a change of the steps loses one of these, choose another seed.
SEED = 3
DANGERS = (
    "conflict",
    "deploy on an older branch",
    "foreign file",
    "push killed after a write",
    "push last list failed",
    "push written and failed",
    "relink",
    "removal by an outsider",
    "rollback after an interrupted push",
    "run production as an outsider",
    "second profile",
    "undo of an exposed value",
    "write on a branch with older members",
    "write unaware of new members or a removal",
)


def check_scenario(folder, variant, seed, tour=None):
    plan = functools.partial(scenario.list_tour, name=tour) if tour else scenario.draw_steps
    release = scenario.extract_release(folder, variant)
    week = scenario.run_scenario(folder, seed, plan, variant=variant, release=release)
    if week.findings:
        option = f" --tour {tour}" if tour else ""
        repeat = f"To repeat it: PYTHONPATH=tests python -m rules.team_scenarios {variant} {seed}{option}"
        pytest.fail(f"{scenario.format_transcript(week)}\n\n{scenario.format_findings(week)}\n{repeat}", pytrace=False)
    return week


@pytest.mark.parametrize(
    ("tour", "seed", "situation"),
    [("revert", 1, "revert of an earlier change"), ("pick", 2, "cherry-pick"), ("stale", 3, "stale change")],
)
def test_team_invariants_hold_in_a_short_sequence_if_clocks_differ_by_hours(tour, seed, situation, tmp_path):
    assert check_scenario(tmp_path, "clocks", seed, tour).reached[situation]


@pytest.mark.release
def test_team_invariants_hold_through_risky_membership_changes(tmp_path):
    week = check_scenario(tmp_path, "vault", SEED, "members")
    assert [each for each in DANGERS if not week.reached[each]] == []


@pytest.mark.release
def test_team_invariants_hold_through_git_reverts_and_squash_merges(tmp_path):
    week = check_scenario(tmp_path, "vault", SEED, "git")
    reached = ("dropped pull request", "squash merge", "revert", "old tag", "restore", "reverted addition")
    assert [each for each in reached if not week.reached[each]] == []
    assert week.reached["rename"] + week.reached["rename in the team file"]


@pytest.mark.release
@pytest.mark.timeout(1200)
@pytest.mark.parametrize(
    ("variant", "seed"), [("vault", 101), ("keyring", 11), ("1.5", 7), ("1.6", 5), ("clocks", 1), ("1.8", 2)]
)
def test_team_invariants_hold_in_a_long_sequence_on_each_store_and_release(variant, seed, tmp_path):
    check_scenario(tmp_path, variant, seed)


@pytest.mark.release
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("variant", scenario.VARIANTS)
def test_team_invariants_hold_in_many_random_sequences(variant, tmp_path_factory):
    for _ in range(rarely(30)):
        check_scenario(tmp_path_factory.mktemp("week"), variant, random.randrange(1_000_000))
