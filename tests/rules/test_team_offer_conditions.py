"""Each condition under which `fw set` and `fw secret edit` change the team's value. See also test_team_offer.py."""

from datetime import datetime
from unittest.mock import Mock, patch

import pytest

from factorywager.cli.secrets import team_offer
from harness.colleagues import DEVELOPMENT, LIVE

from .local_team import CONFLICT, NEW, OTHER, PRODUCTION, load_team

pytestmark = pytest.mark.external

SET = "set API_KEY"
EDIT = "secret edit API_KEY"
IN_TEAM = "--store team"
DIFFERS = "API_KEY in your vault differs"


def read_start_messages(member):
    return member.fw("run -- true").err


def change_in_team(team):
    team.carol.fw(f"{SET} {IN_TEAM}", stdin=OTHER)


def change_copy(team):
    team.alice.fw(SET, stdin=LIVE)


def add_line_in_team(team):
    team.carol.fw(f"{SET} {IN_TEAM}", stdin=f"{OTHER}\nlogin: shop")


def change_on_branch(team):
    with team.on_branch():
        team.alice.fw(f"{SET} {IN_TEAM}", stdin=OTHER)


def delete_in_team(team):
    team.carol.fw(f"delete API_KEY {IN_TEAM}")


def keep_personal(team):
    team.declare('chain = ["store"]')


def use_one_service(team):
    team.manifest.write_text(team.manifest.read_text().replace('"team"\n', '"team"\nservice = "local.shop"\n'))
    team.alice.fw(f"{SET} {PRODUCTION}", stdin=DEVELOPMENT)


def protect_copy(team):
    team.alice.protect()
    team.carol.fw(f"{SET} {PRODUCTION} {IN_TEAM}", stdin=OTHER)


def forget_copies(team):
    team.alice.forget_copies()


def forget_overrides(team):
    next(team.alice.home.rglob("*.override")).unlink()


def keep_new_variables_personal(team):
    (team.directory / "factorywager.local.toml").write_text('[defaults]\nchain = ["store"]\n')


def act_as_agent(team):
    team.alice.env["FACTORYWAGER_BROKER_ENV"] = ""


@pytest.fixture
def load(tmp_path_factory, tmp_path):
    editor = tmp_path / "editor"
    editor.write_text(f'#!/bin/sh\nfor file; do :; done; printf {NEW} > "$file"\n')
    editor.chmod(0o755)

    def load(*steps):
        team = load_team(tmp_path_factory)
        for step in steps:
            step(team)
        for member in (team.alice, team.carol):
            member.env["EDITOR"] = str(editor)
        return team

    return load


@pytest.mark.parametrize(
    ("answer", "own", "shared"),
    [("y", NEW, NEW), ("mine", NEW, DEVELOPMENT), ("n", DEVELOPMENT, DEVELOPMENT)],
)
def test_set_updates_both_values_for_yes_the_personal_one_for_mine_and_neither_for_no(load, answer, own, shared):
    alice = load().alice
    alice.answer(SET, NEW, answer)
    assert (alice.read_own(""), alice.read(IN_TEAM)) == (own, shared)


@pytest.mark.parametrize(("answer", "is_shared"), [("y", True), ("mine", False)])
def test_a_new_variable_is_shared_only_after_a_yes(load, answer, is_shared):
    alice = load().alice
    alice.answer("set NEW_KEY", NEW, answer)
    assert alice.read("", "NEW_KEY") == NEW
    alice.fw(f"get NEW_KEY {IN_TEAM}", status=0 if is_shared else 3)


@pytest.mark.parametrize(("answer", "shared"), [("y", NEW), ("mine", DEVELOPMENT)])
def test_secret_edit_without_a_personal_copy_changes_the_teams_value_only_after_yes(load, answer, shared):
    carol = load().carol
    assert carol.answer(EDIT, answer).status == 0
    assert (carol.read(""), carol.read(IN_TEAM)) == (NEW, shared)


@pytest.mark.parametrize(
    "steps",
    [(change_copy, forget_overrides), (forget_copies, change_copy), (change_in_team,), (add_line_in_team,)],
    ids=["copy", "override", "team", "team's lines"],
)
def test_set_offers_to_share_if_only_the_copy_or_the_team_s_value_changed(load, steps):
    alice = load(*steps).alice
    alice.answer(SET, NEW, "y")
    assert alice.read(IN_TEAM) == NEW


@pytest.mark.parametrize(
    ("steps", "line", "answers"),
    [
        pytest.param((change_copy, change_in_team), SET, (NEW,), id="both have changed"),
        pytest.param((change_in_team,), EDIT, (), id="edit of an outdated copy"),
        pytest.param((add_line_in_team,), f"{SET} --generate", (), id="the team's other lines"),
        pytest.param((change_on_branch,), SET, (NEW,), id="older checkout"),
        pytest.param((delete_in_team,), SET, (NEW,), id="kept to oneself so far"),
        pytest.param((keep_personal,), SET, (NEW,), id="personal variable"),
        pytest.param((keep_new_variables_personal,), "set NEW_KEY", (NEW,), id="new personal variable"),
        pytest.param((use_one_service,), f"{SET} {PRODUCTION}", (NEW,), id="one entry for all profiles"),
        pytest.param((protect_copy,), f"{SET} {PRODUCTION}", (NEW,), id="protected"),
        pytest.param((act_as_agent,), SET, (NEW,), id="agent"),
        pytest.param((), "set fw://local.shop/scratch", (NEW,), id="undeclared"),
        pytest.param((), SET, (DEVELOPMENT,), id="same value"),
        pytest.param((), f"{SET} --yes", (NEW,), id="yes"),
        pytest.param((), f"{SET} --dry-run", (NEW,), id="dry run"),
        pytest.param((), f"{SET} --json", (NEW,), id="json"),
        pytest.param((), f"{SET} --quiet", (NEW,), id="quiet"),
    ],
)
def test_set_and_edit_do_not_offer_to_replace_a_team_value_in_unsafe_cases(load, steps, line, answers):
    team = load(*steps)
    before = team.file.read_bytes()
    assert team.alice.answer(line, *answers).status == 0
    assert team.file.read_bytes() == before


def test_set_generate_without_a_personal_copy_keeps_a_multiline_team_value(load):
    team = load(add_line_in_team)
    before = team.file.read_bytes()
    assert team.carol.answer(f"{SET} --generate").status == 0
    assert team.file.read_bytes() == before


def test_non_interactive_secret_edit_changes_the_personal_copy_but_not_the_teams_value(load):
    alice = load().alice
    alice.fw(EDIT)
    assert (alice.read_own(""), alice.read(IN_TEAM)) == (NEW, DEVELOPMENT)


def test_set_does_not_offer_to_share_a_value_for_another_store(load):
    alice = load().alice
    assert alice.answer(f"{SET} --store memory", NEW).status == 0
    assert alice.read(IN_TEAM) == DEVELOPMENT


def test_set_prompt_to_share_names_the_profile_selected_by_environment_variable(load):
    alice = load().alice
    alice.env["FACTORYWAGER_PROFILE"] = "production"
    assert "profile production" in alice.answer(SET, NEW, "n").err


@pytest.mark.parametrize(
    ("line", "shared"), [(f"{SET} {IN_TEAM}", OTHER), ("team remove bob", DEVELOPMENT)], ids=["value", "readers"]
)
def test_set_fails_if_the_teams_value_or_members_change_during_the_prompt(load, line, shared):
    team = load()
    done = team.alice.answer(SET, NEW, lambda: team.carol.fw(line, stdin=OTHER), "y")
    assert done.status == CONFLICT
    assert team.alice.read(IN_TEAM) == shared


def test_the_team_s_value_gets_an_expiry_date_and_keeps_it(load):
    alice = load().alice

    def read_expiry():
        return alice.fw(f"list api-key --json {IN_TEAM}").json()[0]["expires"]

    alice.answer(f"{SET} --expires 90d", NEW, "y")
    expires = read_expiry()
    alice.answer(SET, OTHER, "y")
    assert read_expiry() == expires is not None
    alice.answer(f"{SET} --expires 30d", NEW, "y")
    assert read_expiry() < expires


@pytest.mark.parametrize(("line", "answers"), [(EDIT, ("y",)), (SET, (NEW, "y"))], ids=["edit", "set"])
def test_secret_edit_keeps_an_expired_team_values_expiry_date_but_set_clears_it(load, line, answers):
    alice = load().alice
    alice.fw(f"{SET} {IN_TEAM} --expires 30d", stdin=DEVELOPMENT)
    with patch.object(team_offer, "datetime", Mock(now=lambda zone: datetime.max.replace(tzinfo=zone))):
        alice.answer(line, *answers)
    (entry,) = alice.fw(f"list api-key --json {IN_TEAM}").json()
    assert alice.read(IN_TEAM) == NEW
    assert bool(entry["expires"]) == (line == EDIT)


@pytest.mark.parametrize("line", [SET, "set NEW_KEY"])
def test_an_empty_answer_repeats_the_question(load, line):
    assert load().alice.answer(line, NEW, "", "n").status != 0


def test_run_does_not_warn_of_a_chosen_personal_value(load):
    team = load()
    alice = team.alice
    assert "warning" not in alice.answer(SET, NEW, "mine").err
    assert read_start_messages(alice) == ""
    for line in ("check", "export --format json --secrets"):
        assert DIFFERS in alice.fw(line).err
    assert alice.fw("check --json").json()["differs_from_team"] == ["API_KEY"]
    change_in_team(team)
    assert read_start_messages(alice) == ""
    alice.answer(SET, NEW)
    assert (read_start_messages(alice), alice.read(""), alice.read(IN_TEAM)) == ("", NEW, OTHER)


def test_a_value_set_by_a_script_warns_that_it_differs_from_the_team_s(load):
    alice = load().alice
    alice.answer(SET, NEW, "mine")
    assert "still has a different value" in alice.fw(SET, stdin=OTHER).err
    assert DIFFERS in read_start_messages(alice)


def test_run_silently_uses_the_team_s_value_over_an_outdated_copy(load):
    alice = load(change_in_team).alice
    assert (read_start_messages(alice), alice.read("")) == ("", OTHER)
    assert "is outdated" in alice.fw("status").text
