"""The first step of `rotate --exposed`: which values it replaces, and which new values it accepts."""

from unittest.mock import patch

import pytest

from factorywager.addons.rotation.commands.team_mirror import TeamMirror
from factorywager.addons.rotation.driver import Facts
from factorywager.errors import UnavailableError
from factorywager.stores.team.store import TeamStore
from harness.colleagues import DEVELOPMENT, LIVE
from harness.team import SOMEBODY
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
        team.alice.fw(f"set {name} {IN_TEAM}", stdin=make_url(LIVE, host))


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
def test_rotate_exposed_changes_nothing_in_a_dry_run_or_in_a_script_without_yes_flag(team, options, status):
    before = team.file.read_bytes()
    done = team.alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} {options}", status=status)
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
def test_rotate_exposed_replaces_only_secrets_selected_by_name_service_or_profile(team, options, left):
    team.alice.fw(f"{FINISH} {options}")
    assert list(team.alice.read_checklist()[0]) == left


def test_rotate_exposed_lists_all_profiles_even_if_the_profile_variable_is_set(team):
    assert team.alice.fw(f"{EXPOSED} --dry-run", env={"FACTORYWAGER_PROFILE": "production"}).out.count(b"API_KEY") == 2


def test_exposed_fails_for_an_unknown_secret_name(team):
    team.alice.fw(f"{FINISH} API_KYE", status=3)


def test_rotate_exposed_reads_the_new_value_from_stdin_only_if_a_secret_name_is_given(manual):
    before = manual.file.read_bytes()
    manual.alice.fw(FINISH, stdin=NEW, status=NEEDS_ATTENTION)
    assert manual.file.read_bytes() == before
    manual.alice.fw(REPLACE, stdin=NEW, status=NEEDS_ATTENTION)
    assert manual.alice.read() == manual.deployed == NEW


@pytest.mark.parametrize("answers", [("s", ""), ("q",)])
def test_answering_skip_or_quit_in_rotate_exposed_keeps_the_team_file_unchanged(team, answers):
    before = team.file.read_bytes()
    assert team.alice.answer(EXPOSED, *answers).status == NEEDS_ATTENTION
    assert team.file.read_bytes() == before


def test_rotate_exposed_stores_a_typed_value_without_running_the_declared_driver(team):
    team.alice.answer(f"{EXPOSED} {PRODUCTION}", "e", NEW, "n")
    assert (team.alice.read(), team.valid, team.deployed) == (NEW, {LIVE}, LIVE)


@pytest.mark.parametrize(("length", "is_stored"), [(11, False), (12, True)])
def test_rotate_exposed_rejects_a_much_shorter_value_only_below_twelve_characters(manual, length, is_stored):
    manual.alice.share(LIVE * 2)
    manual.alice.fw(f"team add bob {SOMEBODY}")
    manual.alice.fw("team remove bob")
    done = manual.alice.fw(REPLACE, stdin=NEW[:length], status=NEEDS_ATTENTION)
    assert ("much shorter than the old one" in done.err) != is_stored
    assert manual.alice.read() == (NEW[:length] if is_stored else LIVE * 2)


def test_rotate_exposed_generates_a_value_only_if_the_user_confirms_that_no_provider_issues_it(manual):
    assert "provider" in manual.alice.answer(f"{EXPOSED} API_KEY --yes", "g", "n", "s").err
    assert manual.alice.read("--store team") == DEVELOPMENT
    manual.alice.answer(f"{EXPOSED} API_KEY --yes", "g", "y")
    assert manual.alice.read("--store team") != DEVELOPMENT


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_replaces_a_provider_token_only_with_a_token_of_the_same_format(tmp_path_factory):
    alice = load_team(tmp_path_factory, share_token, remove_bob).alice
    alice.answer(REPLACE, "g", "s")  # the first is no valid answer
    alice.fw(REPLACE, stdin=NEW, status=NEEDS_ATTENTION)
    assert alice.read() == TOKEN
    alice.fw(REPLACE, stdin=TOKEN.replace("3f9a", "70c4"), status=NEEDS_ATTENTION)
    assert alice.read() != TOKEN


@pytest.mark.parametrize("value", [make_url(DEVELOPMENT), "null"], ids=["part is exposed", "short"])
def test_noninteractive_rotate_exposed_rejects_a_short_or_partly_exposed_new_value(manual, value):
    done = manual.alice.fw(REPLACE, stdin=value, status=NEEDS_ATTENTION)
    assert "not replaced" in done.err
    assert manual.alice.read() == LIVE


def test_rotate_exposed_rejects_an_exposed_previous_version_as_the_new_value(manual):
    manual.alice.share(OTHER, "")
    manual.alice.fw(REPLACE, stdin=DEVELOPMENT, status=NEEDS_ATTENTION)
    assert manual.alice.read() == LIVE


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_rejects_a_new_value_that_contains_an_unrevoked_exposed_value(manual):
    manual.alice.fw(REPLACE, stdin=NEW, status=NEEDS_ATTENTION)
    manual.alice.fw(f"{EXPOSED} API_KEY --yes", stdin=make_url(LIVE), status=NEEDS_ATTENTION)
    assert manual.alice.read("--store team") == DEVELOPMENT


def test_rotate_exposed_rejects_a_development_value_as_the_new_value_of_a_restricted_profile(manual):
    manual.alice.fw("team restrict production")
    manual.alice.fw("set API_KEY --store team", stdin=NEW)
    manual.alice.fw(REPLACE, stdin=NEW, status=NEEDS_ATTENTION)
    assert manual.alice.read() == LIVE


def test_rotate_exposed_lets_the_user_confirm_a_short_value_but_never_an_exposed_value(manual):
    done = manual.alice.answer(REPLACE, "e", DEVELOPMENT, "y", "n", "4821", "y", "n")  # the first "y" is a value
    assert manual.alice.read() == "4821"
    assert "exposed too" in done.err


@pytest.mark.parametrize("facts", [Facts(overlap=False), Facts(overlap=True, at_once=True)], ids=["single", "at once"])
def test_rotate_exposed_with_yes_flag_still_needs_confirmation_for_downtime(team, facts):
    team.facts = facts
    team.alice.fw(REPLACE, status=NEEDS_ATTENTION)
    assert "downtime" in team.alice.answer(REPLACE, "n").err
    assert (team.alice.read(), team.valid) == (LIVE, {LIVE})


def test_rotate_exposed_pushes_the_new_value_after_the_user_accepts_downtime(team):
    team.facts = Facts(overlap=False)
    team.alice.answer(f"{REPLACE} --no-wait", "y")
    assert team.alice.read() == team.deployed != LIVE


def test_downtime_warning_lists_the_other_secrets_that_would_break(urls):
    urls.facts = Facts(overlap=False)
    said = urls.alice.fw(f"{EXPOSED} main-url {PRODUCTION} --yes", status=NEEDS_ATTENTION).err
    assert "far-url" in said
    assert "second-url" not in said
    assert "API_KEY" not in said


def test_rotate_exposed_writes_the_new_password_only_to_urls_of_the_same_server(urls):
    alice = urls.alice
    alice.fw(f"{EXPOSED} main-url {PRODUCTION} --yes --also API_KEY", status=NEEDS_ATTENTION)
    (password,) = urls.valid - {LIVE}
    values = [alice.read(name=name) for name in ("API_KEY", "main-url", "second-url", "far-url")]
    assert values == [password, make_url(password), make_url(password), make_url(LIVE, "far.test")]


def test_rotate_exposed_with_generated_driver_does_not_update_urls_with_the_old_password(urls):
    urls.alice.fw(f"{REPLACE} --driver generated")
    assert urls.alice.read() != LIVE
    assert urls.alice.read(name="main-url") == make_url(LIVE)


@pytest.mark.parametrize(("driver", "option"), [("postgresql", "roles"), ("rabbitmq", "users")])
def test_rotate_exposed_does_not_alternate_accounts_if_a_second_secret_has_the_password(urls, driver, option):
    urls.alice.fw(
        f"{EXPOSED} main-url {PRODUCTION} --yes --driver {driver} --with {option}=a --with {option}=b",
        status=NEEDS_ATTENTION,
    )
    assert (urls.alice.read(name="main-url"), urls.valid) == (make_url(LIVE), {LIVE})


def test_rotate_exposed_asks_once_for_secrets_that_share_a_database_password(urls):
    urls.alice.answer(f"{EXPOSED} {PRODUCTION}", "s", "s", "r", "n")
    assert urls.alice.read(name="second-url") == urls.alice.read(name="main-url") != make_url(LIVE)


def test_rotate_exposed_merges_command_line_driver_options_with_those_in_the_manifest(team):
    team.alice.fw(f"{REPLACE} --with user=app", status=NEEDS_ATTENTION)
    assert team.options == {"command": "mock", "user": "app"}


def test_rotate_exposed_with_driver_option_overrides_the_manifest_and_shows_no_menu(team):
    team.alice.answer(f"{EXPOSED} API_KEY {PRODUCTION} --driver generated", "n")
    assert team.alice.read() != LIVE
    assert team.valid == {LIVE}


def test_rotate_exposed_does_not_run_the_driver_of_an_untrusted_manifest(team):
    team.alice.fw("deny")
    team.alice.fw(f"{REPLACE} --no-wait", stdin=NEW, status=NEEDS_ATTENTION)
    assert (team.alice.read(), team.valid) == (LIVE, {LIVE})


def test_interrupted_replacement_resumes_and_keeps_the_old_value_valid(team):
    team.is_target_down = True
    assert "target is down" in team.alice.fw(f"{REPLACE} --no-wait", status=NEEDS_ATTENTION).err
    assert team.alice.read_checklist(PRODUCTION)[0] == {"production/api-key": "replace"}
    team.is_target_down = False
    assert "Commit the team file." in team.alice.fw(REPLACE, status=NEEDS_ATTENTION).output
    assert team.valid == {LIVE, team.deployed} != {LIVE}


def test_checklist_still_asks_to_replace_a_secret_if_the_team_file_was_not_updated(team):
    with patch.object(TeamMirror, "update", side_effect=UnavailableError("locked")):
        team.alice.fw(REPLACE, status=NEEDS_ATTENTION)
    assert team.alice.read_checklist(PRODUCTION)[0] == {"production/api-key": "replace"}


def test_secret_returns_to_the_replace_step_after_an_interrupted_undo(tmp_path_factory):
    team = load_team(tmp_path_factory, remove_bob, declare_drivers, replace_values)
    with patch.object(TeamStore, "set_many", side_effect=UnavailableError("locked")):
        team.alice.fw(f"rotate --undo --yes {PRODUCTION}", status=UnavailableError.exit_status)
    assert team.alice.read_checklist()[0] == {"production/api-key": "replace"}


def test_checklist_asks_to_replace_again_if_a_secret_is_set_back_to_its_exposed_value(tmp_path_factory):
    team = load_team(tmp_path_factory, remove_bob, declare_drivers, replace_values)
    team.alice.share(LIVE)
    team.alice.push()
    assert team.alice.read_checklist()[0] == {"production/api-key": "replace"}


def test_rotate_exposed_suggests_team_resolve_for_a_secret_with_a_merge_conflict(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.make_conflict()
    remove_bob(team)
    done = team.alice.answer(f"{EXPOSED} {PRODUCTION}")
    assert done.status == NEEDS_ATTENTION
    assert b"team resolve" in done.out
    assert "error" not in done.err
