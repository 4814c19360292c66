"""Each place outside the team file where an exposed value may be in use. test_stray_values.py has the journeys."""

from unittest.mock import patch

import pytest

from factorywager.errors import PlatformError
from factorywager.stores.vault.store import VaultStore
from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import IN_TEAM, NEW, OTHER, PRODUCTION, load_team, remove_bob

pytestmark = pytest.mark.external

PAY = "pay8Kd2Wq5Zr7Tn"
TOKEN = "production/pay-token"


def deploy_token(team) -> None:
    team.declare("[secrets.PAY_TOKEN]\nrequired = false")
    team.alice.share(PAY, name="PAY_TOKEN")
    team.alice.push()


def deploy_token_on_branch(team) -> None:
    with team.on_branch():
        deploy_token(team)
    remove_bob(team)


def abandon_branch(team) -> None:
    team.alice.fw("team trust --yes")


def replace_copy(team) -> None:
    team.alice.fw(f"set pay-token {PRODUCTION}", stdin=NEW)


def forget_host(team) -> None:
    team.alice.fw(f"push command --forget --only PAY_TOKEN {PRODUCTION}")


def replace_in_team(team) -> None:
    team.carol.fw(f"set API_KEY {IN_TEAM}", stdin=NEW)


@pytest.fixture
def load(tmp_path_factory):
    return lambda *steps: load_team(tmp_path_factory, *steps)


@pytest.mark.long
@pytest.mark.smoke
def test_checklist_lists_an_exposed_value_on_another_git_branch_until_it_is_revoked(load):
    alice = load(deploy_token_on_branch, replace_copy, forget_host).alice
    assert alice.read_checklist()[0][TOKEN] == "replace"
    alice.fw(f"secret revoke pay-token {PRODUCTION} --done")
    assert TOKEN not in alice.read_checklist()[0]


def test_checklist_lists_an_exposed_value_that_is_left_in_the_personal_store(load):
    alice = load(deploy_token_on_branch, abandon_branch).alice
    assert alice.read_checklist()[0][TOKEN] == alice.read_checklist("--store team")[0][TOKEN] == "replace"
    assert b"pay-token" in alice.fw("status").out


def test_checklist_lists_exposed_local_copies_after_the_team_file_entries_are_deleted(load):
    alice = load(remove_bob).alice
    for options in ("--store team", IN_TEAM):
        alice.fw(f"delete API_KEY {options} --yes")
    assert alice.read_checklist()[0] == {"api-key": "replace", "production/api-key": "replace"}


def test_checklist_finds_an_exposed_value_in_a_store_that_cannot_list_its_services(load):
    alice = load(deploy_token_on_branch, abandon_branch, forget_host).alice
    list_entries = VaultStore.list

    def list_one_service(store, service, terms):
        if service is None:
            raise PlatformError("specify a service")
        return list_entries(store, service, terms)

    with patch.object(VaultStore, "list", list_one_service):
        assert TOKEN in alice.read_checklist()[0]


def test_checklist_lists_an_exposed_previous_version_that_is_still_deployed(load):
    alice = load(deploy_token_on_branch, abandon_branch, replace_copy).alice
    assert alice.read_checklist()[0][TOKEN] == "deploy"
    assert b"is deployed" in alice.fw("status").out


def test_checklist_reports_a_deployed_value_that_it_cannot_check(load):
    alice = load(deploy_token_on_branch, abandon_branch).alice
    alice.fw(f"delete pay-token {PRODUCTION} --yes")
    assert "PAY_TOKEN" in alice.read_checklist(PRODUCTION)[1]


def test_secret_deleted_by_the_team_is_listed_while_deployed(load):
    team = load()
    team.declare('[secrets.PAY_TOKEN]\nname = "payments"\nrequired = false')
    team.alice.fw(f"set PAY_TOKEN {IN_TEAM}", stdin=PAY)
    team.carol.push()
    team.alice.fw(f"delete PAY_TOKEN {IN_TEAM} --yes")
    remove_bob(team)
    assert team.carol.read_checklist()[0]["production/payments"] == "deploy"


def test_checklist_omits_a_deployed_value_that_was_never_in_the_team_file(load):
    team = load(remove_bob)
    team.declare("[secrets.PAY_TOKEN]")
    team.alice.fw(f"set PAY_TOKEN {PRODUCTION}", stdin=PAY)
    team.alice.push()
    replace_copy(team)
    assert team.alice.read_checklist() == ({"api-key": "replace", "production/api-key": "replace"}, "")


@pytest.mark.parametrize("is_outdated", [True, False])
def test_checklist_lists_an_exposed_local_copy_only_if_it_overrides_the_team_value(load, is_outdated):
    alice = load(remove_bob, replace_in_team).alice
    alice.forget_copies()
    if not is_outdated:
        alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    assert ("production/api-key" in alice.read_checklist()[0]) != is_outdated


def test_checklist_lists_a_local_copy_of_an_undeclared_secret_only_if_the_user_set_it(load):
    team = load()
    team.alice.share(PAY, name="pay-token")
    remove_bob(team)
    team.carol.fw(f"set pay-token {IN_TEAM}", stdin=OTHER)
    assert TOKEN not in team.alice.read_checklist()[0]
    team.alice.fw(f"set pay-token {PRODUCTION}", stdin=PAY)
    assert TOKEN in team.alice.read_checklist()[0]


def test_restricting_a_profile_marks_a_copy_of_its_old_value_as_exposed(load):
    team = load()
    team.alice.fw("team restrict production carol")
    replace_in_team(team)
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=LIVE)
    steps, problems = team.alice.read_checklist()
    assert steps == {"production/api-key": "replace"}
    assert "tee" in problems


def test_checklist_lists_an_exposed_local_copy_whose_profile_was_on_an_abandoned_branch(load):
    team = load()
    with team.on_branch():
        team.declare("[profiles.staging]")
        team.alice.share(PAY, "--profile staging")
    remove_bob(team)
    abandon_branch(team)
    assert "staging/api-key" in team.alice.read_checklist()[0]


@pytest.mark.parametrize(("store", "value"), [("vault", LIVE), ("team", LIVE), ("vault", OTHER)])
def test_storing_an_exposed_value_warns(load, store, value):
    alice = load(remove_bob, replace_in_team).alice
    alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    said = alice.fw(f"set API_KEY {PRODUCTION} --store {store}", stdin=value).err
    assert ("--exposed" in said) == (value == LIVE)
    assert ("`fw push" in said) == (value != LIVE)


def test_sharing_an_exposed_value_warns(load):
    alice = load(remove_bob, replace_in_team).alice
    assert "--exposed" in alice.fw(f"team push API_KEY {PRODUCTION} --force --dry-run").err


def test_deploying_an_exposed_value_warns(load):
    team = load(remove_bob)
    (team.root / "second").mkdir()
    assert "--exposed" in team.alice.push(host="second").err
    assert "--exposed" in team.carol.push().err
    replace_in_team(team)
    assert "--exposed" not in team.carol.push().err


@pytest.mark.long
@pytest.mark.smoke
def test_checklist_lists_a_deployed_restricted_profile_value_that_equals_a_development_value(load):
    """Every member may know a development value, so it is exposed only as the value of a restricted profile."""
    team = load()
    team.alice.fw("team restrict production")
    team.declare("[secrets.PAY_TOKEN]\n[secrets.MAIL_TOKEN]")
    for entry in (f"PAY_TOKEN {PRODUCTION}", "MAIL_TOKEN"):
        team.alice.fw(f"set {entry}", stdin=DEVELOPMENT)
    team.alice.push(f"{PRODUCTION} --only PAY_TOKEN --only MAIL_TOKEN")
    replace_copy(team)
    assert team.alice.read_checklist()[0][TOKEN] == "deploy"
