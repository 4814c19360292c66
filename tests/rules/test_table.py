"""In every situation, every command agrees with `fw run` about each variable (docs/rules.md).

A new command adds a check here, and a new situation a class in `situations.py`. CI draws only two situations, so a
guard that a situation reaches needs a test of its own too.
"""

import itertools
import random

import pytest

from harness.plugin.repeats import rarely

from .situations import (
    EXCLUSIVE,
    SITUATIONS,
    FarSide,
    TeamFounder,
)
from .table import (
    check_table,
)

pytestmark = pytest.mark.long


@pytest.mark.sampled(2)
@pytest.mark.parametrize("situation", [None, *SITUATIONS], ids=lambda each: each.__name__ if each else "Imported")
@pytest.mark.parametrize("store", [pytest.param("secret-service", marks=pytest.mark.smoke), "vault"], indirect=True)
def test_every_command_agrees_with_run(situation, user, store, tmp_path):
    check_table([situation] if situation else [], user, store, tmp_path)


PAIRS = [pair for pair in itertools.combinations(SITUATIONS, 2) if set(pair) not in EXCLUSIVE]


@pytest.mark.parametrize("draw", range(rarely(len(PAIRS))))
def test_every_command_agrees_with_run_in_pairs_of_situations(draw, user, store, tmp_path, pytestconfig):
    """The run's seed draws the pairs; ``--share 100`` takes them all."""
    pairs = random.Random(f"{pytestconfig.option.seed} {store}").sample(PAIRS, len(PAIRS))
    check_table(pairs[draw % len(pairs)], user, store, tmp_path)


def test_every_command_agrees_with_run_on_a_forwarded_team_value(user, store, tmp_path):
    check_table([TeamFounder, FarSide], user, store, tmp_path)
