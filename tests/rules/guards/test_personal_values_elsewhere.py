"""A personal value stays personal after a rename, a restore on another computer, and a rotation."""

import shutil
from pathlib import Path

import pytest

from harness.backups import KEY, PUBLIC
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import NEEDS_ATTENTION, NEW, OTHER, PRODUCTION, declare_drivers, load_team

pytestmark = pytest.mark.external


@pytest.fixture
def team(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.alice.fw("allow")
    return team


def read_checkout(team):
    return {path: path.read_bytes() for path in team.directory.glob("factorywager*")}


def switch_to(checkout):
    for path, contents in checkout.items():
        path.write_bytes(contents)


@pytest.mark.parametrize(("options", "values"), [("", [OTHER, LIVE]), (PRODUCTION, [DEVELOPMENT, OTHER])])
def test_a_checkout_from_before_a_rename_still_gets_the_personal_value(team, options, values):
    team.alice.fw(f"delete api-key --store vault --yes {PRODUCTION}")  # her copy
    team.alice.answer(f"set API_KEY {options}", OTHER, "mine")
    before = read_checkout(team)
    team.alice.answer("rename API_KEY SHOP_KEY", "y")
    team.alice.answer("rename SHOP_KEY STORE_KEY", "y")
    switch_to(before)
    assert [team.alice.read(profile, "API_KEY") for profile in ("", PRODUCTION)] == values
    assert team.carol.read("", "API_KEY") == DEVELOPMENT


def test_a_host_does_not_get_a_renamed_personal_value_from_an_older_checkout(team):
    team.alice.answer(f"set API_KEY {PRODUCTION}", OTHER, "mine")
    before = read_checkout(team)
    team.alice.answer("rename API_KEY SHOP_KEY", "y")
    switch_to(before)
    team.alice.fw("team trust --yes")  # or a push skips the secret, because this checkout is the older one
    team.alice.fw("push")
    assert [path.read_text() for path in (team.root / "host").iterdir()] == [LIVE]


def test_an_older_checkout_gets_the_team_s_value_once_the_renamed_one_is_no_longer_personal(team):
    team.alice.answer("set API_KEY", OTHER, "mine")
    before = read_checkout(team)
    team.alice.answer("rename API_KEY SHOP_KEY", "y")
    team.alice.fw("team push SHOP_KEY --force")
    switch_to(before)
    assert team.alice.read("", "API_KEY") == DEVELOPMENT


def test_a_new_secret_with_the_old_name_does_not_get_the_renamed_personal_value(team):
    team.alice.answer("set API_KEY", OTHER, "mine")
    team.alice.answer("rename API_KEY SHOP_KEY", "y")
    team.manifest.write_text(team.manifest.read_text() + "\n[secrets.API_KEY]\n")
    team.carol.fw("set API_KEY --store team", stdin=NEW)
    assert team.alice.read("", "API_KEY") == NEW


def test_a_personal_value_that_is_set_aside_gives_way_to_the_team_s(team):
    team.alice.answer("set API_KEY", OTHER, "mine")
    team.alice.fw("rename API_KEY spare")
    assert team.alice.read("", "API_KEY") == DEVELOPMENT


@pytest.mark.parametrize("is_value_lost", [True, False], ids=["missing", "same"])
def test_team_push_skips_a_personal_value_after_a_restore(team, is_value_lost):
    backup, key = team.root / "saved.age", team.root / "key"
    key.write_text(f"{KEY}\n")
    team.alice.answer("set API_KEY", OTHER, "mine")
    team.alice.fw(f"store backup --to {PUBLIC}", backup)
    if is_value_lost:
        team.alice.fw("delete api-key --store vault --yes")
    shutil.rmtree(Path(team.alice.home, "fw", "team-copies"))

    team.alice.fw("store restore", backup, "--key", key)
    assert "personal" in team.alice.fw("team push --yes", status=NEEDS_ATTENTION).output
    assert team.carol.read("", "API_KEY") == DEVELOPMENT


def test_a_restore_does_not_make_a_newer_value_personal(team):
    backup, key = team.root / "saved.age", team.root / "key"
    key.write_text(f"{KEY}\n")
    team.alice.answer("set API_KEY", OTHER, "mine")
    team.alice.fw(f"store backup --to {PUBLIC}", backup)
    team.alice.fw("set API_KEY", stdin=NEW)

    team.alice.fw("store restore", backup, "--key", key)
    team.alice.fw("team push --yes")
    assert team.carol.read("", "API_KEY") == NEW


@pytest.mark.parametrize(
    "lines", [["rotate API_KEY"], ["rotate API_KEY", "rotate API_KEY --undo"]], ids=["new", "undone"]
)
def test_a_personal_value_stays_personal_after_a_rotation(team, lines):
    declare_drivers(team)
    team.alice.fw("allow")
    team.alice.answer("set API_KEY", OTHER, "mine")
    for line in lines:
        assert "team push" not in team.alice.fw(line).unwrapped
    assert "personal" in team.alice.fw("team push --yes", status=NEEDS_ATTENTION).output
    assert team.carol.read("", "API_KEY") == DEVELOPMENT
