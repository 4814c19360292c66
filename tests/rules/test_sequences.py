"""Random sequences of what users do, beside a copy of the project that keeps its plaintext files.

After each step, the app gets the same values in both, or `fw` has named the variable.
`differential/__main__.py` runs chosen scenarios, and counts the steps that needed a warning.
CI runs only one short scenario, so a guard that a scenario reaches needs a test of its own too.
"""

import random
from itertools import islice

import pytest

from harness.plugin.repeats import rarely

from .differential import adoption, apps, scenario

pytestmark = pytest.mark.long


def check_scenario(folder, app, seed, plan=scenario.draw_intentions):
    project = scenario.run_scenario(folder, app, seed, plan)
    if project.findings:
        option = {scenario.list_every_intention: " --tour", adoption.list_intentions: " --adoption"}.get(plan, "")
        repeat = f"To repeat it: PYTHONPATH=tests python -m rules.differential {app} {seed}{option}"
        pytest.fail(
            f"{scenario.format_script(project)}\n\n{scenario.format_findings(project)}\n{repeat}", pytrace=False
        )
    return project


@pytest.mark.release
def test_the_app_matches_its_plaintext_copy_through_every_user_action(tmp_path):
    project = check_scenario(tmp_path, "python", 1, scenario.list_every_intention)
    assert project.steps[-1] == "leave", scenario.format_script(project)


def test_the_app_matches_its_plaintext_copy_if_production_exists_from_the_start(tmp_path):
    project = check_scenario(tmp_path, "python", 3)
    assert "add production" not in project.steps
    assert apps.PRODUCTION in project.founder.environments


@pytest.mark.smoke
@pytest.mark.sampled(1)
@pytest.mark.parametrize("app", ["python-hook", "node-hook"])
def test_the_app_matches_its_plaintext_copy_under_each_start_hook(app, tmp_path):
    check_scenario(tmp_path, app, 3, lambda project: islice(scenario.draw_intentions(project), 3))


@pytest.mark.parametrize("app", apps.APPS)
def test_setup_alone_prepares_every_checkout_of_a_team(app, tmp_path):
    project = check_scenario(tmp_path, app, 1, adoption.list_intentions)
    assert (project.steps[-1], project.warned) == ("leave", []), scenario.format_script(project)


@pytest.mark.release
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("app", apps.APPS)
def test_the_app_matches_its_plaintext_copy_in_random_sequences_with_each_loader(app, tmp_path_factory):
    seeds = [random.randrange(1_000_000) for _ in range(rarely(40))]
    print(scenario.format_figures([check_scenario(tmp_path_factory.mktemp("run"), app, seed) for seed in seeds]))


def test_an_old_branch_may_miss_a_deleted_secret(tmp_path):
    assert "switch to an old branch" in check_scenario(tmp_path, "python", 345482).steps


def test_a_value_from_an_unmerged_branch_is_reported_on_the_main_branch(tmp_path):
    assert "switch to the main branch" in check_scenario(tmp_path, "node", 320563).steps


def test_pruning_a_profile_s_key_as_documented_leaves_no_warning(tmp_path):
    assert "remove a production key" in check_scenario(tmp_path, "python-modes", 357398).steps


def test_a_teammate_s_shell_variable_reaches_the_compose_container(tmp_path):
    assert "set a variable in the shell" in check_scenario(tmp_path, "compose", 425187).steps


def test_a_profile_s_key_stays_switched_off_after_leaving(tmp_path):
    assert "switch a line off" in check_scenario(tmp_path, "python-modes", 184579).steps


def test_a_blank_that_is_commented_out_gets_the_team_s_value(tmp_path):
    assert "switch a line off" in check_scenario(tmp_path, "python", 131081).steps


def test_removing_a_typed_line_and_running_setup_gives_compose_the_stored_value(tmp_path):
    assert "change a key (pipe)" in check_scenario(tmp_path, "compose", 712998).warned


def test_a_profile_s_line_that_is_off_is_named_once_development_gets_a_value(tmp_path):
    assert "fill a blank (argument)" in check_scenario(tmp_path, "python", 844494).warned
