"""In a team, a bare `fw secret restore` gives the value that `fw get` gave before the change."""

import pytest

from harness.colleagues import DEVELOPMENT
from rules.local_team import NEW, OTHER, load_team

pytestmark = pytest.mark.external


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory)


@pytest.mark.parametrize("answer", ["y", "mine"])
@pytest.mark.parametrize("is_outdated", [True, False])
def test_restore_gives_the_team_s_value_that_was_in_use(team, answer, is_outdated):
    if is_outdated:
        team.carol.fw("set API_KEY --store team", stdin=NEW)
    before = team.alice.read("")
    assert before == (NEW if is_outdated else DEVELOPMENT)

    team.alice.answer("set API_KEY", OTHER, answer)
    assert team.alice.read("") == OTHER
    assert len(team.alice.fw("secret history API_KEY --json").json()) == (3 if is_outdated else 2)
    team.alice.fw("secret restore API_KEY")
    assert team.alice.read("") == before


def test_restore_gives_the_team_s_value_after_a_script_has_replaced_an_outdated_copy(team):
    team.carol.fw("set API_KEY --store team", stdin=NEW)
    team.alice.fw("set API_KEY", stdin=OTHER)
    assert team.alice.read("") == OTHER
    team.alice.fw("secret restore API_KEY")
    assert team.alice.read("") == NEW


def test_declined_change_leaves_an_outdated_copy_as_it_is(team):
    team.carol.fw("set API_KEY --store team", stdin=NEW)
    assert team.alice.answer("set API_KEY", OTHER, "n").status != 0
    assert team.alice.read_own("") == DEVELOPMENT


@pytest.mark.parametrize("verb", ["restore", "history", "diff"])
def test_member_without_a_copy_is_told_to_set_the_old_value_again(team, verb):
    error = team.carol.fw(f"secret {verb} API_KEY", status=3).err
    assert "`fw set API_KEY`" in error
    assert "--store team" not in error
    assert "team file" not in team.carol.fw(f"secret {verb} UNKNOWN", status=3).err
