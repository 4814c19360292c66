"""`fw team push` asks for attention, --force or a commit only where one is needed."""

import shutil
from pathlib import Path

import pytest

from harness.backups import KEY, PUBLIC
from harness.colleagues import DEVELOPMENT

from .local_team import NEEDS_ATTENTION, NEW, OTHER, PRODUCTION, load_team
from .server_clone import clone, share_project
from .team_offer import commit

pytestmark = pytest.mark.external


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory)


def test_a_named_secret_that_only_the_team_has_is_nothing_to_push(team):
    for options in ("", PRODUCTION):
        assert "Nothing to push." in team.carol.fw(f"team push API_KEY {options}").err
    for option in ("--prune", "--force"):
        assert "not in your store" in team.carol.fw(f"team push API_KEY {option}", status=NEEDS_ATTENTION).err


def test_a_push_needs_attention_if_neither_side_has_the_profiles_own_value(team):
    team.declare("[secrets.TOKEN]")
    team.alice.share(NEW, "", "TOKEN")
    team.carol.fw(f"team push TOKEN {PRODUCTION}", status=NEEDS_ATTENTION)


def test_a_push_needs_attention_if_the_users_value_is_only_in_a_dotenv_file(tmp_path):
    mate = clone(share_project(tmp_path))
    mate.fw("setup")
    with (mate.directory / ".env").open("a") as file:
        file.write(f"API_KEY={OTHER}\n")
    assert "not in your store" in mate.fw("team push API_KEY", status=NEEDS_ATTENTION).err


def test_a_push_names_the_manifest_only_until_it_is_committed(tmp_path):
    alice = share_project(tmp_path)
    alice.fw("set API_KEY", stdin=NEW)
    assert "Commit factorywager.team and factorywager.toml." in alice.fw("team push API_KEY").unwrapped
    commit(alice)
    alice.fw("set API_KEY", stdin=OTHER)
    assert "Commit factorywager.team." in alice.fw("team push API_KEY").unwrapped


@pytest.mark.parametrize("has_team_changed", [False, True])
def test_a_restored_personal_value_conflicts_only_if_the_team_has_changed_its_own(team, has_team_changed):
    backup, key = team.root / "saved.age", team.root / "key"
    key.write_text(f"{KEY}\n")
    team.carol.fw("allow")
    team.carol.answer("set API_KEY", OTHER, "mine")
    team.carol.fw(f"store backup --to {PUBLIC}", backup)
    shutil.rmtree(Path(team.carol.home, "fw", "team-copies"))
    if has_team_changed:
        team.alice.share(NEW, "")

    team.carol.fw("store restore", backup, "--key", key)
    report = team.carol.fw("team push --yes", status=NEEDS_ATTENTION).err
    assert ("--force" in report) == has_team_changed
    assert team.alice.read("--store team") == (NEW if has_team_changed else DEVELOPMENT)

    team.carol.fw("team push API_KEY", status=NEEDS_ATTENTION if has_team_changed else 0)
    assert team.alice.read("--store team") == (NEW if has_team_changed else OTHER)
