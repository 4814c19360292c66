"""In a team, a command does not replace or share a value that the user has not chosen."""

import pytest

from harness.colleagues import DEVELOPMENT, LIVE
from rules.guards.next_project import import_next_project
from rules.local_team import CONFLICT, OTHER, PRODUCTION, declare_drivers, load_team

pytestmark = pytest.mark.external


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, declare_drivers)


def test_team_pull_with_force_flag_requires_secret_names_and_keeps_the_personal_value(team):
    team.alice.fw("set API_KEY", stdin=OTHER)
    assert "require the names" in team.alice.fw("team pull --force --yes", status=2).err
    assert team.alice.read_own("") == OTHER


def test_a_profile_does_not_rotate_a_value_that_it_inherits(team):
    team.declare('[secrets.SALT]\nrotate = { driver = "generated" }')
    team.alice.fw("set SALT", stdin=OTHER)
    assert "SALT was not rotated" in team.alice.fw(f"rotate SALT {PRODUCTION} --yes", status=3).err
    assert team.alice.read("", "SALT") == OTHER


def test_rotate_leaked_changes_nothing_if_the_machine_is_not_clean(team):
    assert "clean this machine" in team.alice.answer("rotate --leaked --all", "n").err
    assert (team.alice.read(""), team.valid) == (DEVELOPMENT, {LIVE})


def test_setup_does_not_write_a_personal_value_to_the_team_file_if_the_chain_lacks_the_store(tmp_path_factory):
    team = load_team(tmp_path_factory, import_next_project)
    team.manifest.write_text(team.manifest.read_text().replace('"store", ', ""))
    dotenv = team.directory / ".env"
    dotenv.write_text(f"API_KEY={OTHER}\n")
    assert "not read from your own store" in team.carol.answer("setup", "mine").err
    assert team.alice.read("--store team") == DEVELOPMENT
    assert OTHER in dotenv.read_text()


def test_team_init_fails_if_another_git_branch_already_has_a_team_file(ada):
    ada.directory = ada.home / "shop"
    ada.shell("git init -qb main && git commit -qm first --allow-empty && git switch -qc adopt")
    ada.fw("team init ada")
    ada.shell("git add . && git commit -qm team && git switch -q main")
    ada.sit_at_terminal("yes")
    ada.fw("team init ada", status=CONFLICT)
    assert not (ada.directory / "factorywager.team").exists()
