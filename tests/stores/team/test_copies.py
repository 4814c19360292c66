"""A secret in both a member's own store and the team file: a change reaches both, or names the one that it missed."""

import re
import shlex
import shutil
import sys
from contextlib import closing
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.stores.vault.store import VaultStore
from harness import protection
from harness.backups import KEY
from harness.command_line import CommandLine
from harness.mocks.issuers import ISSUERS, Issuer
from harness.terminal import at_terminal

pytestmark = pytest.mark.long

OLD, NEW = "glpat-Rk3vQ9xLm2Rt7YwB4nHc", "glpat-Wk3vQ9xLm2Rt7YwB4nHd"
TEAM = ("--store", "team")


def _read_values(command: CommandLine) -> tuple[str, str]:
    """What a program gets on this machine, and what the team gets."""
    own = command.fw("run -- printenv API_TOKEN")
    return own.text.strip(), command.fw("get API_TOKEN", *TEAM).text.strip()


def _follow_advice(command: CommandLine, said: str) -> None:
    command.fw(*shlex.split(re.findall(r"run `fw ([^`]+)`", said)[0]))


def _update_copy(command: CommandLine) -> None:
    _follow_advice(command, command.fw("status").text.partition("to update")[2])
    assert b"is outdated" not in command.fw("status").out


@pytest.fixture
def shared(command: CommandLine) -> CommandLine:
    """Only the team file has the value."""
    (command.directory / ".env").write_text(f"API_TOKEN={OLD}\n")
    command.fw("team init alice")
    command.fw("import", *TEAM)
    return command


@pytest.fixture
def synced(command: CommandLine) -> CommandLine:
    """The member imported the value, and shared it later."""
    (command.directory / ".env").write_text(f"API_TOKEN={OLD}\n")
    for line in ("import", "team init alice", "allow", "sync apply --yes"):
        command.fw(line)
    return command


@pytest.mark.parametrize("project", ["shared", "synced"])
def test_fw_set_warns_that_the_team_file_has_a_different_value_and_gives_a_working_fix(
    project: str, request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue(project)
    said = command.fw("set API_TOKEN", stdin=NEW).err
    assert "still has a different value of API_TOKEN" in said
    assert _read_values(command) == (NEW, OLD)
    _follow_advice(command, said)
    assert _read_values(command) == (NEW, NEW)
    assert command.fw("run -- true").err == ""
    assert "warning" not in command.fw("set API_TOKEN", stdin=NEW).err


def _pull(command: CommandLine, value: str) -> None:
    """Change the team's value without any trace in the member's home, as `git pull` does."""
    home = Path(command.env["FACTORYWAGER_HOME"])
    other = shutil.copytree(home, home.with_name("colleague"))
    command.fw("set API_TOKEN", *TEAM, stdin=value, env={"FACTORYWAGER_HOME": str(other)})
    shutil.rmtree(other)


@pytest.mark.parametrize("origin", ["sync", "import", "copy", "rotate", "earlier release"])
def test_run_get_and_export_use_the_team_files_value_if_the_local_copy_is_outdated(
    origin: str, request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue("shared" if origin in ("import", "copy") else "synced")
    if origin == "import":
        (command.directory / ".env").write_text(f"API_TOKEN={OLD}\n")
        command.fw("import")
    elif origin == "copy":
        command.fw("copy API_TOKEN", *TEAM, "--to-store", "vault")
    elif origin == "rotate":
        command.fw("rotate API_TOKEN --driver generated")
    elif origin == "earlier release":
        shutil.rmtree(Path(command.env["FACTORYWAGER_HOME"], "team-copies"), ignore_errors=True)
        command.fw("run -- true")
    _pull(command, NEW)
    for line in ("run -- printenv API_TOKEN", "get API_TOKEN", "export --secrets"):
        done = command.fw(line)
        assert NEW in done.text
        assert "is outdated" not in done.err
    assert b"has an outdated copy" in command.fw("explain API_TOKEN").out
    assert NEW not in command.fw("get API_TOKEN --store vault").text
    _update_copy(command)
    assert command.fw("get API_TOKEN").err == ""


def test_older_team_file_does_not_override_a_newer_local_value(synced: CommandLine) -> None:
    file = synced.directory / "factorywager.team"
    older = file.read_bytes()
    synced.fw("rotate API_TOKEN --leaked", stdin=NEW)
    file.write_bytes(older)
    assert _read_values(synced) == (NEW, OLD)


def test_locally_set_value_is_used_with_a_warning_if_the_team_file_has_a_newer_one(synced: CommandLine) -> None:
    assert synced.fw("run -- true").err == ""
    synced.fw("set API_TOKEN", stdin="my-own-value")
    _pull(synced, NEW)
    differs = "differs from factorywager.team; the team's is newer"
    for line in ("run -- printenv API_TOKEN", "get API_TOKEN", "export --secrets"):
        done = synced.fw(line)
        assert b"my-own-value" in done.out
        assert differs in done.err
    checked = synced.fw("check").err
    assert differs in checked
    assert "1 warning" in checked
    assert synced.fw("check --json").json()["differs_from_team"] == ["API_TOKEN"]
    found = synced.fw("status --json").json()["found"][0]
    assert found["why"] == "differs"
    _follow_advice(synced, found["detail"])
    assert _read_values(synced) == (NEW, NEW)
    assert "no problems found" in synced.fw("check").err


def test_no_team_mismatch_warning_if_the_local_manifest_reads_a_secret_only_from_the_local_store(
    synced: CommandLine,
) -> None:
    (synced.directory / "factorywager.local.toml").write_text('[secrets.API_TOKEN]\nchain = ["store"]\n')
    assert "factorywager.team" not in synced.fw("set API_TOKEN", stdin=NEW).err
    assert synced.fw("run -- true").err == ""


@pytest.mark.parametrize(("project", "store"), [("shared", ()), ("synced", ()), ("synced", TEAM)])
def test_rotate_with_leaked_flag_replaces_the_value_in_the_local_store_and_the_team_file(
    project: str, store: tuple[str, ...], request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue(project)
    command.fw("rotate API_TOKEN --leaked", *store, stdin=NEW)
    assert _read_values(command) == (NEW, NEW)
    assert re.search(rb"fw secret revoke API_TOKEN( --store team)?`", command.fw("status").out)
    if not store:
        command.fw("revoke API_TOKEN --done")
        assert b"fw secret revoke" not in command.fw("status").out


def test_rotate_and_its_undo_update_both_the_local_store_and_the_team_file(synced: CommandLine) -> None:
    assert "Also updated API_TOKEN in factorywager.team" in synced.fw("rotate API_TOKEN --driver generated").err
    own, team = _read_values(synced)
    assert own == team != OLD
    assert synced.fw("sync plan --json").json()["changes"] == []
    synced.fw("rotate --undo")
    assert _read_values(synced) == (OLD, OLD)


def test_rotate_warns_and_keeps_the_team_files_value_if_it_differs_from_the_local_one(synced: CommandLine) -> None:
    synced.fw("set API_TOKEN", *TEAM, stdin=NEW)
    synced.fw("set API_TOKEN", stdin="my-own-value")
    assert "still has a different value" in synced.fw("rotate API_TOKEN --driver generated").err
    assert _read_values(synced)[1] == NEW


def test_revoke_exits_with_12_if_the_team_file_still_holds_the_old_token(synced: CommandLine) -> None:
    synced.fw("set API_TOKEN", stdin=NEW)
    gitlab = Issuer(ISSUERS["GitLab"][1], OLD)
    try:
        done = synced.fw("revoke API_TOKEN --yes --at", gitlab.url, status=12)
    finally:
        gitlab.stop()
    assert gitlab.valid == {OLD}
    assert re.search(r"still used by \S+ in factorywager\.team", done.err)


def test_restore_and_delete_warn_that_the_team_file_still_has_a_value(synced: CommandLine) -> None:
    _follow_advice(synced, synced.fw("set API_TOKEN", stdin=NEW).err)
    assert "factorywager.team still has a different value" in synced.fw("restore API_TOKEN").err
    said = synced.fw("delete API_TOKEN").err
    (warning,) = [line for line in said.splitlines() if "in the team file" in line]
    _follow_advice(synced, warning)
    synced.fw("get API_TOKEN", status=3)


@pytest.mark.parametrize(("project", "team"), [("shared", NEW), ("synced", OLD)])
def test_fw_edit_changes_the_local_copy_if_there_is_one_and_otherwise_the_team_file(
    project: str, team: str, request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue(project)
    script = (
        f"import pathlib, sys; p = pathlib.Path(sys.argv[1]); p.write_text(p.read_text().replace({OLD!r}, {NEW!r}))"
    )
    done = command.fw("edit API_TOKEN", env={"VISUAL": shlex.join([sys.executable, "-c", script])})
    assert _read_values(command) == (NEW, team)
    assert ("still has a different value" in done.err) is (team == OLD)


def test_rotate_with_due_flag_reports_skipping_secrets_stored_in_the_team_file(shared: CommandLine) -> None:
    file = shared.directory / "factorywager.toml"
    file.write_text(file.read_text().replace("API_TOKEN = {}", 'API_TOKEN = { rotate_after = "30d" }'))
    assert "skipped API_TOKEN (stored in the team file)" in shared.fw("rotate --due").err


def test_non_member_can_run_with_a_value_from_their_own_store(shared: CommandLine) -> None:
    env = {"FACTORYWAGER_HOME": str(shared.directory / "another home")}
    assert "factorywager.team may still have the old value" in shared.fw("set API_TOKEN", stdin=NEW, env=env).err
    done = shared.fw("run -- printenv API_TOKEN", env=env)
    assert (done.text.strip(), done.err) == (NEW, "")


def test_delete_from_the_team_file_warns_that_the_local_store_still_has_the_secret(synced: CommandLine) -> None:
    said = synced.fw("delete API_TOKEN", *TEAM).err
    assert "vault still has API_TOKEN, so `fw run` will still use it" in said
    _follow_advice(synced, said)
    synced.fw("get API_TOKEN", status=3)


def test_set_and_run_detect_a_differing_team_value_with_service_or_profile_option(synced: CommandLine) -> None:
    service = synced.fw("get API_TOKEN --json").json()["service"]
    with (synced.directory / "factorywager.toml").open("a") as file:
        file.write("\n[profiles.staging]\n")
    assert "still has a different value" in synced.fw("set --service", service, "api-token", stdin=NEW).err
    for store, value in (((), OLD), (TEAM, NEW)):
        synced.fw("set --service", f"{service}/staging", "api-token", *store, stdin=value)
    run = ("run", "--profile", "staging", "--", "printenv", "API_TOKEN")
    _follow_advice(synced, synced.fw(*run).err)
    done = synced.fw(*run)
    assert (done.text.strip(), done.err) == (NEW, "")


@pytest.mark.parametrize("own", [True, False], ids=["in both stores", "only in the team file"])
@pytest.mark.parametrize(
    ("variable", "words", "given"),
    [
        ("DB_PASSWORD", "store-db -", f"postgresql://app:{NEW}@db.example.com:5432/shop"),
        ("TIER_API_TOKEN", "store-token", NEW),
        ("JWT_SIGNING_KEY", "generate-jwt --force", ""),
    ],
)
def test_store_db_store_token_and_generate_jwt_warn_that_the_team_files_value_differs(
    command: CommandLine, variable: str, words: str, given: str, own: bool
) -> None:
    (command.directory / ".env").write_text(f"{variable}={OLD}\n")
    command.fw("team init alice")
    command.fw("import", *TEAM)
    if own:
        command.fw("copy", variable, *TEAM, "--to-store", "vault")
    said = command.fw(words, stdin=given).err
    assert f"factorywager.team still has a different value of {variable}" in said
    _follow_advice(command, said)
    assert OLD.encode() not in command.fw("get", variable, *TEAM).out


@pytest.mark.parametrize(
    "words",
    [
        "copy fresh API_TOKEN --yes",
        "rename fresh API_TOKEN --yes",
        "rename API_TOKEN retired",
        "purge API_TOKEN --yes",
        "delete {reference}",
        "migrate new.env --all --force",
    ],
)
def test_commands_that_change_a_local_secret_warn_once_about_its_copy_in_the_team_file(
    synced: CommandLine, words: str
) -> None:
    service = synced.fw("get API_TOKEN --json").json()["service"]
    (synced.directory / "new.env").write_text(f"API_TOKEN={NEW}\n")
    synced.fw("set fresh", stdin=NEW)
    said = synced.fw(words.format(reference=f"fw://{service}/api-token")).err
    assert len(re.findall(r"factorywager.team still has|a value in the team file|for you only", said)) == 1, said


def test_team_files_value_is_used_after_restoring_a_backup_with_the_pre_rotation_value(synced: CommandLine) -> None:
    (synced.directory / "key").write_text(f"{KEY}\n")
    synced.fw("vault backup old.age --to", str(KEY.public))
    synced.fw("rotate API_TOKEN --leaked", stdin=NEW)
    synced.fw("purge API_TOKEN --yes")
    assert "team" not in synced.fw("vault restore old.age --key key").err
    assert _read_values(synced) == (NEW, NEW)


def test_moving_a_secret_into_the_team_file_gives_no_warning(synced: CommandLine) -> None:
    assert "still has" not in synced.fw("rename API_TOKEN --to-store team").err


def test_commands_that_change_a_secret_suggest_fw_store_sync_for_the_manifests_remote(command: CommandLine) -> None:
    manifest = '[project]\nname = "shop"\n[secrets.API_TOKEN]\n[sync.backup]\nstore = "vault"\nservice = "copy"\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    for words in ("set API_TOKEN", "rotate API_TOKEN --driver generated", "restore API_TOKEN", "copy API_TOKEN other"):
        assert command.fw(words, stdin=OLD).err.count("`fw store sync backup` to update it") == 1
    assert "`fw store sync backup --dry-run` to see" in command.fw("delete API_TOKEN").err


def test_rotate_warns_if_a_url_in_the_team_file_contains_the_old_value(synced: CommandLine) -> None:
    synced.fw("set remote", *TEAM, stdin=f"https://oauth2:{OLD}@gitlab.example.com:8443/shop.git")
    said = synced.fw("rotate API_TOKEN --leaked", stdin=NEW).err
    assert "/remote in factorywager.team also contains the old value" in said


def _plan(command: CommandLine) -> list[str]:
    return [each["action"] for each in command.fw("sync plan --json").json()["changes"]]


@pytest.mark.parametrize("value", [NEW, OLD], ids=["a new value", "the value of the last sync"])
def test_sync_apply_pulls_the_team_value_if_status_reports_the_local_copy_as_outdated(
    synced: CommandLine, value: str
) -> None:
    synced.fw("rotate API_TOKEN --driver generated")
    _pull(synced, value)
    assert b"is outdated" in synced.fw("status").out
    synced.fw("sync apply")
    assert synced.fw("get API_TOKEN").err == ""
    assert _read_values(synced) == (value, value)
    synced.fw("sync undo")
    assert _plan(synced) in (["pull"], ["conflict"])  # the old value is not pushed


@pytest.mark.parametrize(
    ("changes", "action"),
    [
        (["set"], "push"),
        (["delete"], "delete-there"),
        (["delete --store team"], "delete-here"),
        (["set", ""], "conflict"),
    ],
)
def test_sync_treats_a_rotation_of_both_copies_as_the_last_synced_state(
    synced: CommandLine, changes: list[str], action: str
) -> None:
    synced.fw("rotate API_TOKEN --driver generated")
    for words in changes:
        if words:
            synced.fw(words, "API_TOKEN", stdin="my-own-value")
        else:
            _pull(synced, NEW)
    assert _plan(synced) == [action]


def test_run_uses_the_newer_team_value_after_sync_found_the_copies_equal(synced: CommandLine) -> None:
    synced.fw("set API_TOKEN", stdin=NEW)
    _pull(synced, NEW)
    assert "Already in sync" in synced.fw("sync apply").err
    _pull(synced, OLD)
    assert _read_values(synced) == (OLD, OLD)


@pytest.fixture
def protected(synced: CommandLine) -> CommandLine:
    """The member's copy is protected."""
    with closing(VaultStore()) as store:
        protection.create_key(store)
    synced.fw("protect API_TOKEN")
    return synced


def _unlock(command: CommandLine, *words: str) -> str:
    terminal = at_terminal(command, *words)
    terminal.expect("assphrase")
    terminal.expect(":")
    terminal.type(f"{protection.PASSPHRASE}\n")
    assert terminal.end() == 0, terminal.screen
    return terminal.screen


def test_run_and_get_use_the_team_files_value_if_the_protected_local_copy_is_outdated(protected: CommandLine) -> None:
    assert "no problems found" in protected.fw("check").err
    _pull(protected, NEW)
    for line in ("run -- printenv API_TOKEN", "get API_TOKEN"):
        done = protected.fw(line)
        assert NEW in done.text
        assert "is outdated" not in done.err
    assert "no problems found" in protected.fw("check").err
    assert b"is outdated" in protected.fw("status").out
    _update_copy(protected)
    assert "no problems found" in protected.fw("check").err
    protected.fw("get API_TOKEN", status=5)
    assert NEW in _unlock(protected, "get", "API_TOKEN")


def test_check_warns_that_a_protected_local_copy_may_differ_from_the_team_file_until_unlocked(
    protected: CommandLine,
) -> None:
    records = Path(protected.env["FACTORYWAGER_HOME"], "team-copies")
    shutil.rmtree(records)
    assert "is protected, and may differ" in protected.fw("check").err
    assert "differ" not in _unlock(protected, "run", "--", "true")
    assert "no problems found" in protected.fw("check").err
    shutil.rmtree(records)
    _pull(protected, NEW)
    assert NEW in _unlock(protected, "run", "--", "printenv", "API_TOKEN")


def test_rotating_a_protected_local_secret_also_updates_the_team_file(protected: CommandLine) -> None:
    assert "Also updated API_TOKEN" in _unlock(protected, "rotate", "API_TOKEN", "--driver", "generated")
    team = protected.fw("get API_TOKEN", *TEAM).text.strip()
    assert team != OLD
    assert "no problems found" in protected.fw("check").err
    assert team in _unlock(protected, "get", "API_TOKEN")


def test_commands_suggested_by_fw_set_copy_a_protected_value_to_the_team_file(protected: CommandLine) -> None:
    said = protected.fw("set API_TOKEN", stdin=NEW).err
    unprotect, share = map(shlex.split, re.findall(r"`fw ([^`]+)`", said))
    _unlock(protected, *unprotect)
    protected.fw(*share)
    assert _read_values(protected) == (NEW, NEW)


def test_fw_run_prefers_a_newer_team_value_to_a_local_copy_stored_under_the_variable_name(shared: CommandLine) -> None:
    service = shared.fw("get API_TOKEN --json").json()["service"]
    with Secrets("vault") as secrets:  # as a Bun program stores it
        secrets.set(service, "API_TOKEN", OLD)
    assert shared.fw("run -- true").err == ""
    _pull(shared, NEW)
    assert shared.fw("run -- printenv API_TOKEN").text.strip() == NEW
    _update_copy(shared)
    assert shared.fw("get API_TOKEN").err == ""
