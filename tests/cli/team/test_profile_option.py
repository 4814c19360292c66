"""`fw team add` and `fw team remove` work on one profile only if the user has typed it."""

import pytest

from harness.colleagues import DEVELOPMENT
from rules.local_team import IN_TEAM, PRODUCTION, load_team

pytestmark = pytest.mark.external


def restrict_to_carol(team):
    team.alice.fw("team restrict production carol")


@pytest.mark.parametrize("is_typed", [True, False])
def test_team_remove_is_limited_to_a_profile_only_by_an_explicit_option(tmp_path_factory, is_typed):
    team = load_team(tmp_path_factory, restrict_to_carol)
    team.alice.fw(f"team remove carol {PRODUCTION * is_typed}", env={"FACTORYWAGER_PROFILE": "production"})
    team.carol.fw(f"get API_KEY {IN_TEAM}", status=4)
    assert (DEVELOPMENT.encode() in team.carol.fw("get API_KEY", status=0 if is_typed else 4).out) == is_typed


def test_team_remove_rejects_an_unknown_profile_and_warns_of_an_unrestricted_one(tmp_path_factory):
    team = load_team(tmp_path_factory)
    before = team.file.read_bytes()
    team.alice.fw("team remove bob --profile typo", status=2)
    assert team.file.read_bytes() == before
    assert "whole team" in team.alice.fw(f"team remove bob {PRODUCTION}").err
