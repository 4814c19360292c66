"""The first step of `rotate --exposed`: which values it replaces, and which new values it accepts."""

from __future__ import annotations

from unittest.mock import patch

import pytest

from factorywager.addons.rotation.commands.team_mirror import TeamMirror
from factorywager.addons.rotation.driver import Facts
from factorywager.errors import UnavailableError
from factorywager.stores.team.store import TeamStore
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import (
    FINISH,
    IN_TEAM,
    NEEDS_ATTENTION,
    NEW,
    OTHER,
    PRODUCTION,
    declare_drivers,
    load_team,
    remove_bob,
    replace_values,
)

pytestmark = pytest.mark.external

EXPOSED = "rotate --exposed"
REPLACE = f"{EXPOSED} API_KEY {PRODUCTION} --yes"
TOKEN = "SK" + "3f9a1c7e5b2d8046" * 2  # of an issuer that fw never contacts


def make_url(password: str, host: str = "db.test") -> str:
    return f"postgresql://app:{password}@{host}/shop"


def share_token(team) -> None:
    team.alice.share(TOKEN)


def share_urls(team) -> None:
    """All have the production password."""
    for name, host in (("main-url", "db.test"), ("second-url", "db.test"), ("far-url", "far.test")):
        team.alice.do(f"set {name} {IN_TEAM}", make_url(LIVE, host))


@pytest.fixture
def manual(tmp_path_factory):
    return load_team(tmp_path_factory, remove_bob)


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, remove_bob, declare_drivers)


@pytest.fixture
def urls(tmp_path_factory):
    return load_team(tmp_path_factory, share_urls, remove_bob)


@pytest.mark.parametrize(("options", "status"), [("--no-wait", NEEDS_ATTENTION), ("--dry-run --yes --no-wait", 0)])
def test_a_script_without_yes_and_a_dry_run_only_list(team, options, status):
    before = team.file.read_bytes()
    done = team.alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} {options}")
    assert done.status == status
    assert done.err.count("error") == 0
    assert team.file.read_bytes() == before
    assert team.valid == {LIVE}


@pytest.mark.parametrize(
    ("options", "left"),
    [
        ("API_KEY", ["production/api-key"]),
        ("--service local.shop", ["production/api-key"]),
        (PRODUCTION, ["api-key"]),
    ],
)
@pytest.mark.long
@pytest.mark.smoke
def test_only_the_selected_secrets_are_replaced(team, options, left):
    assert team.alice.fw(f"{FINISH} {options}").status == 0
    assert list(team.alice.read_checklist()[0]) == left


def test_a_profile_in_the_environment_hides_no_secret(team):
    assert team.alice.fw(f"{EXPOSED} --dry-run", FACTORYWAGER_PROFILE="production").out.count(b"API_KEY") == 2


def test_exposed_fails_for_an_unknown_secret_name(team):
    assert team.alice.fw(f"{FINISH} API_KYE").status == 3


def test_standard_input_is_only_for_a_named_secret(manual):
    before = manual.file.read_bytes()
    assert manual.alice.fw(FINISH, NEW).status == NEEDS_ATTENTION
    assert manual.file.read_bytes() == before
    manual.alice.fw(REPLACE, NEW)
    assert manual.alice.read() == manual.deployed == NEW


@pytest.mark.parametrize("answers", [("s", ""), ("q",)])
def test_skipping_and_quitting_replace_nothing(team, answers):
    before = team.file.read_bytes()
    assert team.alice.answer(EXPOSED, *answers).status == NEEDS_ATTENTION
    assert team.file.read_bytes() == before


def test_an_entered_value_does_not_go_to_the_declared_target(team):
    team.alice.answer(f"{EXPOSED} {PRODUCTION}", "e", NEW, "n")
    assert (team.alice.read(), team.valid, team.deployed) == (NEW, {LIVE}, LIVE)


def test_a_value_is_generated_only_if_it_has_no_issuer(manual):
    assert "provider" in manual.alice.answer(f"{EXPOSED} API_KEY --yes", "g", "n", "s").err
    assert manual.alice.read("--store team") == DEVELOPMENT
    manual.alice.answer(f"{EXPOSED} API_KEY --yes", "g", "y")
    assert manual.alice.read("--store team") != DEVELOPMENT


@pytest.mark.long
@pytest.mark.smoke
def test_an_issuer_s_token_is_replaced_only_by_another_token(tmp_path_factory):
    alice = load_team(tmp_path_factory, share_token, remove_bob).alice
    alice.answer(REPLACE, "g", "s")  # the first is no valid answer
    alice.fw(REPLACE, NEW)
    assert alice.read() == TOKEN
    alice.fw(REPLACE, TOKEN.replace("3f9a", "70c4"))
    assert alice.read() != TOKEN


@pytest.mark.parametrize("value", [make_url(DEVELOPMENT), "null"], ids=["part is exposed", "short"])
def test_an_unfit_value_is_rejected_in_a_script(manual, value):
    done = manual.alice.fw(REPLACE, value)
    assert done.status == NEEDS_ATTENTION
    assert "not replaced" in done.err
    assert manual.alice.read() == LIVE


def test_an_exposed_value_that_no_entry_has_any_more_is_rejected(manual):
    manual.alice.share(OTHER, "")
    manual.alice.fw(REPLACE, DEVELOPMENT)
    assert manual.alice.read() == LIVE


@pytest.mark.long
@pytest.mark.smoke
def test_a_value_that_contains_an_unrevoked_one_is_rejected(manual):
    manual.alice.fw(REPLACE, NEW)
    manual.alice.fw(f"{EXPOSED} API_KEY --yes", make_url(LIVE))
    assert manual.alice.read("--store team") == DEVELOPMENT


def test_a_value_that_an_outsider_can_read_is_rejected(manual):
    manual.alice.do("team restrict production")
    manual.alice.do("set API_KEY --store team", NEW)
    manual.alice.fw(REPLACE, NEW)
    assert manual.alice.read() == LIVE


def test_the_user_can_insist_on_a_short_value_but_no_exposed_one(manual):
    done = manual.alice.answer(REPLACE, "e", DEVELOPMENT, "y", "n", "4821", "y", "n")  # the first "y" is a value
    assert manual.alice.read() == "4821"
    assert "exposed too" in done.err


@pytest.mark.parametrize("facts", [Facts(overlap=False), Facts(overlap=True, at_once=True)], ids=["single", "at once"])
def test_yes_does_not_accept_downtime(team, facts):
    team.facts = facts
    team.alice.fw(REPLACE)
    assert "downtime" in team.alice.answer(REPLACE, "n").err
    assert (team.alice.read(), team.valid) == (LIVE, {LIVE})


def test_accepted_downtime_is_followed_by_the_push(team):
    team.facts = Facts(overlap=False)
    team.alice.answer(f"{REPLACE} --no-wait", "y")
    assert team.alice.read() == team.deployed != LIVE


def test_downtime_warning_lists_the_other_secrets_that_would_break(urls):
    urls.facts = Facts(overlap=False)
    said = urls.alice.fw(f"{EXPOSED} main-url {PRODUCTION} --yes").err
    assert "far-url" in said
    assert "second-url" not in said
    assert "API_KEY" not in said


def test_urls_of_the_same_server_get_the_new_password(urls):
    alice = urls.alice
    alice.fw(f"{EXPOSED} main-url {PRODUCTION} --yes --also API_KEY")
    (password,) = urls.valid - {LIVE}
    values = [alice.read(name=name) for name in ("API_KEY", "main-url", "second-url", "far-url")]
    assert values == [password, make_url(password), make_url(password), make_url(LIVE, "far.test")]


def test_other_drivers_change_only_their_own_entry(urls):
    urls.alice.fw(f"{REPLACE} --driver generated")
    assert urls.alice.read() != LIVE
    assert urls.alice.read(name="main-url") == make_url(LIVE)


@pytest.mark.parametrize(("driver", "option"), [("postgresql", "roles"), ("rabbitmq", "users")])
def test_alternating_accounts_are_not_shared_with_another_secret(urls, driver, option):
    urls.alice.fw(f"{EXPOSED} main-url {PRODUCTION} --yes --driver {driver} --with {option}=a --with {option}=b")
    assert (urls.alice.read(name="main-url"), urls.valid) == (make_url(LIVE), {LIVE})


def test_entries_of_one_rotation_are_asked_about_once(urls):
    urls.alice.answer(f"{EXPOSED} {PRODUCTION}", "s", "s", "r", "n")
    assert urls.alice.read(name="second-url") == urls.alice.read(name="main-url") != make_url(LIVE)


def test_options_are_added_to_those_of_the_manifest(team):
    team.alice.fw(f"{REPLACE} --with user=app")
    assert team.options == {"command": "mock", "user": "app"}


def test_a_named_driver_replaces_the_declared_one_without_a_menu(team):
    team.alice.answer(f"{EXPOSED} API_KEY {PRODUCTION} --driver generated", "n")
    assert team.alice.read() != LIVE
    assert team.valid == {LIVE}


def test_an_untrusted_manifest_chooses_no_target(team):
    team.alice.do("deny")
    assert team.alice.fw(f"{REPLACE} --no-wait", NEW).status == NEEDS_ATTENTION
    assert (team.alice.read(), team.valid) == (LIVE, {LIVE})


def test_interrupted_replacement_resumes_and_keeps_the_old_value_valid(team):
    team.is_target_down = True
    assert "target is down" in team.alice.fw(f"{REPLACE} --no-wait").err
    assert team.alice.read_checklist(PRODUCTION)[0] == {"production/api-key": "replace"}
    team.is_target_down = False
    team.alice.fw(REPLACE)
    assert team.valid == {LIVE, team.deployed} != {LIVE}


def test_secret_stays_in_the_replace_step_if_its_copy_was_not_updated(team):
    with patch.object(TeamMirror, "update", side_effect=UnavailableError("locked")):
        team.alice.fw(REPLACE)
    assert team.alice.read_checklist(PRODUCTION)[0] == {"production/api-key": "replace"}


def test_secret_returns_to_the_replace_step_after_an_interrupted_undo(tmp_path_factory):
    team = load_team(tmp_path_factory, remove_bob, declare_drivers, replace_values)
    with patch.object(TeamStore, "set_many", side_effect=UnavailableError("locked")):
        assert team.alice.fw(f"rotate --undo --yes {PRODUCTION}").status != 0
    assert team.alice.read_checklist()[0] == {"production/api-key": "replace"}


def test_a_value_that_was_set_back_is_not_revoked(tmp_path_factory):
    team = load_team(tmp_path_factory, remove_bob, declare_drivers, replace_values)
    team.alice.share(LIVE)
    team.alice.push()
    assert team.alice.read_checklist()[0] == {"production/api-key": "replace"}


def test_a_merge_conflict_is_not_replaced(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.make_conflict()
    remove_bob(team)
    done = team.alice.answer(f"{EXPOSED} {PRODUCTION}")
    assert done.status == NEEDS_ATTENTION
    assert b"team resolve" in done.out
    assert "error" not in done.err
