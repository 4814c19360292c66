"""`rotate --exposed` revokes an old value only when nothing uses it, and reports success only when nothing is left."""

import json
import shutil
from unittest.mock import patch

import pytest

from factorywager.addons.rotation.commands import exposed_hosts, revoking
from factorywager.errors import CanceledError, CorruptError, UnavailableError
from factorywager.operations import Operations, leaks
from harness.colleagues import DEVELOPMENT, LIVE
from harness.team import SOMEBODY
from rules.local_team import (
    CONFLICT,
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
KEY = "production/api-key"


def enter_value(team) -> None:
    team.alice.fw(f"{EXPOSED} API_KEY {PRODUCTION} --yes", stdin=NEW, status=NEEDS_ATTENTION)


def decline_push(team) -> None:
    team.alice.answer(EXPOSED, "r", "r", "n", "y")


def finish(team) -> None:
    team.alice.fw(FINISH)


def finish_as_carol(team) -> None:
    team.carol.fw(FINISH)


def deploy_built_value(team) -> None:
    """Production has since lost its own value of one part, and inherits that of development."""
    team.declare('[secrets.LOGIN]\n[secrets.API_URL]\ncompose = "https://${LOGIN}:${API_KEY}@example.test"')
    for options, value in (("", NEW), (PRODUCTION, OTHER)):
        team.alice.fw(f"set LOGIN {options}", stdin=value)
    team.alice.push()
    team.alice.fw(f"delete LOGIN {PRODUCTION}")


def edit_push_record(team, **fields) -> None:
    (path,) = team.alice.home.rglob("pushes/*/*.json")
    document = json.loads(path.read_text())
    document["targets"][0] |= fields
    path.write_text(json.dumps(document))


def lose_host_folder(team) -> None:
    edit_push_record(team, folder="gone")


@pytest.fixture
def load(tmp_path_factory):
    return lambda *steps: load_team(tmp_path_factory, remove_bob, declare_drivers, *steps)


# --- the question before revoking -------------------------------------------------------------------


def test_rotate_exposed_with_yes_flag_replaces_and_pushes_and_with_no_wait_flag_revokes(load):
    team = load(replace_values)
    assert team.valid == {LIVE, team.deployed} != {LIVE}
    assert team.alice.read_checklist() == ({KEY: "revoke"}, "")
    team.alice.fw(FINISH)
    assert team.valid == {team.deployed} == {team.alice.read_own()}


@pytest.mark.parametrize("answer", ["y", "n"])
def test_rotate_exposed_at_a_terminal_revokes_the_old_value_only_if_the_user_agrees(load, answer):
    team = load(replace_values)
    team.alice.answer(f"{EXPOSED} --yes", answer)
    assert (LIVE in team.valid) == (answer == "n")


def test_generated_value_stays_unfinished_until_the_user_confirms(load):
    alice = load().alice
    assert alice.answer(f"{EXPOSED} API_KEY", "r", "n").status == NEEDS_ATTENTION


def test_old_value_reused_during_the_prompt_is_not_revoked(load):
    team = load(replace_values)
    team.alice.answer(EXPOSED, lambda: team.carol.fw(f"set second {IN_TEAM}", stdin=LIVE), "y")
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_value_pushed_during_the_prompt_is_not_revoked(load):
    team = load(decline_push)
    team.alice.fw("set API_KEY --store team", stdin=DEVELOPMENT)
    team.alice.answer(EXPOSED, "r", "n", team.alice.push, "y")
    assert LIVE in team.valid


@pytest.mark.parametrize("answer", ["y", "n"], ids=["pushed", "not pushed"])
@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_does_not_push_or_revoke_secrets_of_an_unselected_profile(load, answer):
    team = load()
    team.alice.answer(f"{EXPOSED} {PRODUCTION}", "r", answer, *["n"] * (answer == "y"))
    deployed = team.deployed
    team.alice.fw(f"{FINISH} API_KEY")
    assert team.deployed == deployed
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_entered_value_is_finished_once_the_user_confirms_the_revocation(tmp_path_factory):
    alice = load_team(tmp_path_factory, remove_bob, enter_value).alice
    alice.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    with patch.object(revoking, "revoke_at_issuer", wraps=revoking.revoke_at_issuer) as revoke:
        assert alice.answer(f"{EXPOSED} {PRODUCTION}", "y", "n").status == NEEDS_ATTENTION
    assert revoke.call_args.kwargs == {"yes": False}
    assert alice.answer(f"{EXPOSED} {PRODUCTION}", "y", "y").status == 0


def test_secret_revoke_done_finishes_the_exposed_rotation(tmp_path_factory):
    alice = load_team(tmp_path_factory, remove_bob, enter_value).alice
    alice.fw(f"secret revoke API_KEY {PRODUCTION} --done")
    alice.fw(f"{FINISH} {PRODUCTION}")


# --- other holders of the old value -----------------------------------------------------------------


@pytest.mark.parametrize("store", ["vault", "team"])
def test_old_value_is_not_revoked_while_a_second_stored_secret_contains_it(load, store):
    team = load(replace_values)
    team.alice.fw(f"set second {PRODUCTION} --store {store}", stdin=f"https://app:{LIVE}@example.test")
    team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_old_value_is_not_revoked_while_it_is_deployed_for_a_second_profile(load):
    team = load(replace_values)
    team.alice.share(LIVE, "")
    (team.root / "second").mkdir()
    assert team.alice.push("--profile default", "second").status == 0
    shutil.rmtree(team.root / "second")
    team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert LIVE in team.valid


# --- the hosts --------------------------------------------------------------------------------------


def test_a_declined_push_keeps_the_old_value_valid(load):
    team = load(decline_push)
    steps, problems = team.alice.read_checklist()
    assert team.deployed == LIVE
    assert LIVE in team.valid
    assert steps == {KEY: "deploy"}
    assert "fw push" in problems


def test_deploy_step_remains_after_the_removed_member_is_added_again(load):
    alice = load(decline_push).alice
    alice.fw(f"team add bob {SOMEBODY}")
    assert alice.read_checklist()[0] == {KEY: "deploy"}


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_in_the_monorepo_root_pushes_to_the_hosts_of_member_apps(load):
    team = load()
    manifest = team.directory / "web/factorywager.toml"
    manifest.parent.mkdir()
    manifest.write_text(team.manifest.read_text().replace("shop", "web").replace("API_KEY", "WEB_KEY"))
    team.manifest.write_text(team.manifest.read_text().replace("[project]", '[project]\nmembers = ["web"]'))
    team.alice.directory = manifest.parent
    team.alice.share(DEVELOPMENT, "", "WEB_KEY")
    team.alice.push("--profile default --only WEB_KEY")
    team.alice.directory = team.directory
    team.alice.fw(f"{FINISH} --profile default")
    assert (team.root / "host/WEB_KEY").read_text() != DEVELOPMENT


def test_old_value_is_not_revoked_if_the_check_of_deployed_values_is_canceled(load):
    team = load(replace_values)
    with patch.object(exposed_hosts, "find_deployed_values", side_effect=CanceledError("canceled")):
        team.alice.fw(FINISH, status=CanceledError.exit_status)
        assert LIVE in team.valid


def lose_own_store():
    """Return a context in which `rotate` can open only the team file."""
    serve = Operations.serving

    def serve_team(operations, *arguments):
        if operations.name != "team" and operations.caller.command == "rotate":
            raise UnavailableError("unavailable")
        return serve(operations, *arguments)

    return patch.object(Operations, "serving", serve_team)


def test_old_value_is_not_revoked_if_the_store_that_was_pushed_from_is_unavailable(load):
    team = load(decline_push)
    with lose_own_store():
        team.alice.fw(FINISH, status=UnavailableError.exit_status)
        assert LIVE in team.valid


def test_a_job_without_a_store_of_its_own_can_read_the_checklist_from_the_team_file(load):
    team = load()
    with lose_own_store():
        done = team.alice.fw(f"{EXPOSED} --store team --json", status=NEEDS_ATTENTION)
    assert [item["step"] for item in done.json()["checklist"]] == ["replace", "replace"]


@pytest.mark.parametrize("force", [False, True])
def test_rotate_exposed_pushes_only_the_replaced_secrets_and_does_not_prune(load, force):
    alice = load(decline_push).alice
    with patch.object(exposed_hosts, "update_target") as update:
        alice.fw(f"{FINISH} {'--force' * force}", status=NEEDS_ATTENTION)
    request = update.call_args.args[3]
    assert list(request.only) == ["API_KEY"]
    assert request.force == force
    assert request.prune is False


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_does_not_push_to_a_host_that_lacks_the_exposed_secret(load):
    team = load(decline_push)
    (team.root / "second").mkdir()
    team.alice.push("--profile default", "second")
    team.alice.share(OTHER, "")
    team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert team.deployed != LIVE
    assert (team.root / "second/API_KEY").read_text() != OTHER


def test_a_failed_push_keeps_the_old_value_valid_and_is_reported(load):
    team = load(decline_push)
    shutil.rmtree(team.root / "host")
    done = team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert "error" in done.err
    assert LIVE in team.valid


def test_a_host_that_cannot_be_compared_keeps_the_old_value_valid(load):
    team = load(replace_values, lose_host_folder)
    team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert LIVE in team.valid


@pytest.mark.parametrize("options", ["", "--store team"])
def test_checklist_shows_a_pending_deploy_with_the_personal_or_the_team_store_selected(load, options):
    team = load(decline_push)
    assert team.alice.read_checklist(options)[0] == {KEY: "deploy"}


def test_rotate_exposed_updates_a_host_that_was_pushed_to_from_the_team_store(load):
    team = load()
    (team.root / "second").mkdir()
    team.carol.push(IN_TEAM, "second")
    team.carol.fw(f"{FINISH} {PRODUCTION}")
    assert team.valid == {(team.root / "second/API_KEY").read_text()} != {LIVE}


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_does_not_deploy_a_personal_override(load):
    team = load()
    team.alice.fw(f"set API_KEY {PRODUCTION}", stdin=NEW)
    done = team.alice.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert team.alice.read_own() == NEW
    assert team.deployed == LIVE
    assert LIVE in team.valid
    assert "your own value" in done.err


def test_rotate_exposed_suggests_force_flag_for_a_variable_that_the_last_push_skipped(load):
    team = load(decline_push)
    edit_push_record(team, skipped={"API_KEY": "profile"})
    with patch.object(exposed_hosts, "update_target"):
        done = team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert b"--force" in done.out
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_rotate_exposed_with_force_flag_does_not_push_a_skipped_url_with_a_development_value(load):
    team = load(deploy_built_value)
    edit_push_record(team, skipped={"API_URL": "profile"})
    team.alice.fw(f"{FINISH} {PRODUCTION} --force", status=NEEDS_ATTENTION)
    assert OTHER in (team.root / "host/API_URL").read_text()
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_old_value_is_not_revoked_while_a_second_variable_on_the_host_has_it(load):
    team = load(replace_values)
    team.declare("[secrets.SECOND_KEY]")
    team.alice.fw(f"set SECOND_KEY {PRODUCTION}", stdin=LIVE)
    team.alice.push()
    team.alice.fw(f"set SECOND_KEY {PRODUCTION}", stdin=OTHER)
    team.alice.fw(FINISH, status=NEEDS_ATTENTION)
    assert LIVE in team.valid


def test_rotate_exposed_does_not_push_a_production_url_composed_from_a_development_value(load):
    team = load(deploy_built_value)
    team.alice.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert OTHER in (team.root / "host/API_URL").read_text()
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_old_value_stays_valid_while_a_host_has_an_undeclared_variable_with_it(load):
    team = load()
    manifest = team.manifest.read_text()
    team.declare('[secrets.API_URL]\ncompose = "https://app:${API_KEY}@example.test"')
    team.alice.push()
    team.manifest.write_text(manifest)
    team.alice.fw(f"allow {PRODUCTION}")
    team.alice.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert team.valid == {LIVE, team.deployed} != {LIVE}


# --- what else keeps it from reporting success ------------------------------------------------------


def test_rotate_exposed_fails_on_a_branch_whose_team_file_lacks_the_member_removal(tmp_path_factory):
    team = load_team(tmp_path_factory)
    with team.on_branch():
        remove_bob(team)
    team.alice.fw(FINISH, status=CONFLICT)


@pytest.mark.parametrize("is_hidden", [False, True], ids=["outdated copy", "copy that counts as her own"])
def test_checklist_reports_a_host_that_lacks_a_teammates_rotation(load, is_hidden):
    team = load(finish_as_carol)
    if is_hidden:
        team.alice.forget_copies()
    assert "tee" in team.alice.read_checklist()[1]


def test_exposed_needs_attention_if_a_host_cannot_be_compared(load):
    load(finish, lose_host_folder).alice.fw(FINISH, status=NEEDS_ATTENTION)


@pytest.mark.parametrize("name", ["alice", "carol"], ids=["own store", "team file"])
def test_rotate_exposed_suggests_resume_if_a_normal_rotation_is_in_its_overlap_period(load, name):
    team = load()
    user = getattr(team, name)
    user.fw(f"rotate API_KEY {PRODUCTION} --overlap 12h")
    done = user.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert "--resume" in done.err
    assert LIVE in team.valid


def test_checklist_reports_a_merge_conflict_in_an_unexposed_entry(load):
    team = load(finish)
    team.make_conflict()
    assert "team resolve" in team.alice.read_checklist()[1]


@pytest.mark.parametrize("name", ["alice", "carol"], ids=["with a host", "without a host"])
def test_checklist_names_a_merge_conflict_as_what_stops_a_rotation_that_has_started(load, name):
    team = load()
    user = getattr(team, name)
    user.fw(f"{EXPOSED} --yes", status=NEEDS_ATTENTION)
    team.alice.fw(f"delete API_KEY {PRODUCTION}")
    team.make_conflict()
    resolve = f"team resolve API_KEY MEMBER {PRODUCTION}"
    assert user.read_checklist()[1] == f"a merge conflict (changed by alice and carol); run `fw {resolve}`"


def test_damaged_team_file_line_is_reported_with_a_profile_selected(load):
    team = load(finish)
    team.file.write_text(f"{team.file.read_text()}junk\n")
    done = team.alice.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    assert "team repair" in done.err


def test_exposed_needs_attention_if_the_user_cannot_read_a_profile(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.alice.fw("team restrict production")
    team.carol.fw(FINISH, status=NEEDS_ATTENTION)
    team.carol.fw(f"{FINISH} {PRODUCTION}", status=NEEDS_ATTENTION)
    (team.directory / "factorywager.production.team").write_text("junk\n")
    team.alice.fw(FINISH, status=CorruptError.exit_status)


def test_checklist_reports_a_profile_that_a_removed_member_can_still_read(tmp_path_factory):
    team = load_team(tmp_path_factory)
    team.alice.fw("team restrict production bob")
    team.carol.fw("team remove bob", status=NEEDS_ATTENTION)
    assert "team remove bob" in team.alice.read_checklist()[1]


@pytest.mark.long
@pytest.mark.smoke
def test_unfinished_rotation_is_reported_after_losing_access_to_its_profile(load):
    team = load()
    team.carol.fw(f"{EXPOSED} {PRODUCTION} --yes", status=NEEDS_ATTENTION)
    team.alice.fw("team restrict production")
    for line, status in (("status", 0), (FINISH, NEEDS_ATTENTION)):
        assert b"may still be valid" in team.carol.fw(line, status=status).out
    assert LIVE in team.valid


@pytest.mark.parametrize(("steps", "is_listed"), [((), True), ((replace_values,), True), ((finish,), False)])
def test_status_lists_a_secret_until_its_old_value_is_revoked(load, steps, is_listed):
    assert (b"--exposed" in load(*steps).alice.fw("status").out) == is_listed


@pytest.mark.parametrize("name", ["alice", "carol"], ids=["own store", "team file"])
def test_status_reports_a_rotation_that_waits_for_a_host(load, name):
    team = load()
    user = getattr(team, name)
    user.push()
    assert user.answer(f"rotate API_KEY {PRODUCTION}", "n").status == NEEDS_ATTENTION
    done = user.fw("status")
    assert "--resume" in done.err


def test_rotate_waits_for_a_host_that_was_pushed_to_from_the_team_store(load):
    team = load()
    (team.root / "second").mkdir()
    team.carol.push(IN_TEAM, "second")
    assert team.carol.answer(f"rotate API_KEY {PRODUCTION}", "n").status == NEEDS_ATTENTION
    assert LIVE in team.valid


@pytest.mark.long
@pytest.mark.smoke
def test_manual_revocation_is_recorded_in_the_team_store_and_the_personal_vault(tmp_path_factory):
    alice = load_team(tmp_path_factory, remove_bob, enter_value).alice
    with patch.object(leaks, "record_revocation", wraps=leaks.record_revocation) as record:
        alice.answer(f"{EXPOSED} {PRODUCTION}", "y", "y")
    assert {call.args[0].name for call in record.call_args_list} == {"team", "vault"}
    assert "no previous" in alice.fw(f"secret revoke API_KEY {PRODUCTION} --store vault --dry-run").err
