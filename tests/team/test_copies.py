"""A secret in both a member's own store and the team file: a change reaches both, or names the one that it missed."""

from __future__ import annotations

import json
import re
import shlex
import sys

import pytest

from harness.command_line import CommandLine, Done
from harness.issuers import ISSUERS, Issuer

pytestmark = pytest.mark.long

OLD, NEW = "glpat-Rk3vQ9xLm2Rt7YwB4nHc", "glpat-Wk3vQ9xLm2Rt7YwB4nHd"
TEAM = ("--store", "team")


def _succeed(command: CommandLine, *words: str, stdin: str = "") -> Done:
    done = command(*words, stdin=stdin.encode())
    assert done.status == 0, done.err
    return done


def _read_values(command: CommandLine) -> tuple[str, str]:
    """What a program gets on this machine, and what the team gets."""
    own = _succeed(command, "run", "--", "printenv", "API_TOKEN")
    return own.out.decode().strip(), _succeed(command, "get", "API_TOKEN", *TEAM).out.decode().strip()


def _follow_advice(command: CommandLine, said: str) -> None:
    _succeed(command, *shlex.split(re.findall(r"run `fw ([^`]+)`", said)[0]))


@pytest.fixture
def shared(command: CommandLine) -> CommandLine:
    """Only the team file has the value."""
    (command.directory / ".env").write_text(f"API_TOKEN={OLD}\n")
    _succeed(command, "team", "init", "alice")
    _succeed(command, "import", *TEAM)
    return command


@pytest.fixture
def synced(command: CommandLine) -> CommandLine:
    """The member imported the value, and shared it later."""
    (command.directory / ".env").write_text(f"API_TOKEN={OLD}\n")
    for words in (("import",), ("team", "init", "alice"), ("allow",), ("sync", "apply", "--yes")):
        _succeed(command, *words)
    return command


@pytest.mark.parametrize(("project", "store"), [("shared", ()), ("synced", ()), ("synced", TEAM)])
def test_set_names_the_command_for_the_other_copy(
    project: str, store: tuple[str, ...], request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue(project)
    said = _succeed(command, "set", "API_TOKEN", *store, stdin=NEW).err
    assert "still has another value of API_TOKEN" in said
    assert _read_values(command) == ((OLD, NEW) if store else (NEW, OLD))
    _follow_advice(command, said)
    assert _read_values(command) == (NEW, NEW)
    assert "warning" not in _succeed(command, "set", "API_TOKEN", stdin=NEW).err


def test_a_member_hears_that_the_team_has_a_newer_value(synced: CommandLine) -> None:
    assert _succeed(synced, "run", "--", "true").err == ""
    _succeed(synced, "set", "API_TOKEN", *TEAM, stdin=NEW)  # as after `git pull`
    differs = "differs from factorywager.team (the team's is newer)"
    for words in (("run", "--", "true"), ("get", "API_TOKEN"), ("export",)):
        assert differs in _succeed(synced, *words).err
    checked = _succeed(synced, "check").err
    assert differs in checked
    assert "1 warning" in checked
    assert json.loads(_succeed(synced, "check", "--json").out)["differs_from_team"] == ["API_TOKEN"]
    found = json.loads(_succeed(synced, "status", "--json").out)["found"][0]
    assert found["why"] == "differs"
    _follow_advice(synced, found["detail"])
    assert _read_values(synced) == (NEW, NEW)
    assert "no problems found" in _succeed(synced, "check").err


def test_a_value_for_one_machine_gets_no_warning(synced: CommandLine) -> None:
    (synced.directory / "factorywager.local.toml").write_text('[secrets.API_TOKEN]\nchain = ["store"]\n')
    assert "factorywager.team" not in _succeed(synced, "set", "API_TOKEN", stdin=NEW).err
    assert _succeed(synced, "run", "--", "true").err == ""


@pytest.mark.parametrize(("project", "store"), [("shared", ()), ("synced", ()), ("synced", TEAM)])
def test_a_leaked_value_is_replaced_everywhere(
    project: str, store: tuple[str, ...], request: pytest.FixtureRequest
) -> None:
    command = request.getfixturevalue(project)
    _succeed(command, "rotate", "API_TOKEN", "--leaked", *store, stdin=NEW)
    assert _read_values(command) == (NEW, NEW)
    assert b"revoke api-token" in _succeed(command, "status").out
    if not store:
        _succeed(command, "revoke", "API_TOKEN", "--done")
        assert b"revoke api-token" not in _succeed(command, "status").out


def test_a_rotation_and_its_undo_reach_the_team_and_leave_nothing_to_sync(synced: CommandLine) -> None:
    assert "in factorywager.team too" in _succeed(synced, "rotate", "API_TOKEN", "--driver", "generated").err
    own, team = _read_values(synced)
    assert own == team != OLD
    assert json.loads(_succeed(synced, "sync", "plan", "--json").out)["changes"] == []
    _succeed(synced, "rotate", "--undo")
    assert _read_values(synced) == (OLD, OLD)


def test_a_rotation_does_not_overwrite_a_different_value_of_the_team(synced: CommandLine) -> None:
    _succeed(synced, "set", "API_TOKEN", *TEAM, stdin=NEW)
    assert "still has another value" in _succeed(synced, "rotate", "API_TOKEN", "--driver", "generated").err
    assert _read_values(synced)[1] == NEW


def test_a_token_that_the_team_still_uses_is_not_revoked(synced: CommandLine) -> None:
    _succeed(synced, "set", "API_TOKEN", stdin=NEW)
    gitlab = Issuer(ISSUERS["GitLab"][1], OLD)
    try:
        done = synced("revoke", "API_TOKEN", "--yes", "--at", gitlab.url)
    finally:
        gitlab.stop()
    assert (done.status, gitlab.valid) == (12, {OLD})
    assert "in factorywager.team has the old value now" in done.err


def test_restore_and_delete_name_the_team_file(synced: CommandLine) -> None:
    _follow_advice(synced, _succeed(synced, "set", "API_TOKEN", stdin=NEW).err)
    assert "factorywager.team still has another value" in _succeed(synced, "restore", "API_TOKEN").err
    said = _succeed(synced, "delete", "API_TOKEN").err
    assert "(store: team)" in said
    _follow_advice(synced, said)
    assert synced("get", "API_TOKEN").status != 0


@pytest.mark.parametrize(("project", "team"), [("shared", NEW), ("synced", OLD)])
def test_edit_changes_the_value_that_the_project_reads(project: str, team: str, request: pytest.FixtureRequest) -> None:
    command = request.getfixturevalue(project)
    script = (
        f"import pathlib, sys; p = pathlib.Path(sys.argv[1]); p.write_text(p.read_text().replace({OLD!r}, {NEW!r}))"
    )
    done = command("edit", "API_TOKEN", env={"VISUAL": shlex.join([sys.executable, "-c", script])})
    assert done.status == 0, done.err
    assert _read_values(command) == (NEW, team)
    assert ("still has another value" in done.err) is (team == OLD)


def test_due_names_the_secrets_that_it_skips(shared: CommandLine) -> None:
    file = shared.directory / "factorywager.toml"
    file.write_text(file.read_text().replace("API_TOKEN = {}", 'API_TOKEN = { rotate_after = "30d" }'))
    assert "skipped API_TOKEN in the team file" in _succeed(shared, "rotate", "--due").err


def test_somebody_who_is_no_member_runs_with_a_value_of_their_own(shared: CommandLine) -> None:
    env = {"FACTORYWAGER_HOME": str(shared.directory / "another home")}
    assert "factorywager.team may keep the old value" in shared("set", "API_TOKEN", stdin=NEW.encode(), env=env).err
    done = shared("run", "--", "printenv", "API_TOKEN", env=env)
    assert (done.out.decode().strip(), done.err) == (NEW, "")


def test_deleting_the_team_s_copy_names_the_member_s_own(synced: CommandLine) -> None:
    said = _succeed(synced, "delete", "API_TOKEN", *TEAM).err
    assert "store still has API_TOKEN, so `fw run` gets it" in said
    _follow_advice(synced, said)
    assert synced("get", "API_TOKEN").status != 0


def test_a_named_service_and_a_profile_are_compared_too(synced: CommandLine) -> None:
    service = json.loads(_succeed(synced, "get", "API_TOKEN", "--json").out)["service"]
    with (synced.directory / "factorywager.toml").open("a") as file:
        file.write("\n[profiles.staging]\n")
    assert "still has another value" in _succeed(synced, "set", "--service", service, "api-token", stdin=NEW).err
    for store, value in (((), OLD), (TEAM, NEW)):
        _succeed(synced, "set", "--service", f"{service}/staging", "api-token", *store, stdin=value)
    run = ("run", "--profile", "staging", "--", "printenv", "API_TOKEN")
    _follow_advice(synced, _succeed(synced, *run).err)
    done = _succeed(synced, *run)
    assert (done.out.decode().strip(), done.err) == (NEW, "")


def test_a_change_names_the_sync_remotes(command: CommandLine) -> None:
    manifest = '[project]\nname = "shop"\n[secrets.API_TOKEN]\n[sync.backup]\nstore = "vault"\nservice = "copy"\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    for words in (("set", "API_TOKEN"), ("rotate", "API_TOKEN", "--driver", "generated"), ("restore", "API_TOKEN")):
        assert "`fw sync apply backup` updates it" in _succeed(command, *words, stdin=OLD).err


def test_a_rotation_names_a_url_of_the_team_that_contains_the_value(synced: CommandLine) -> None:
    _succeed(synced, "set", "remote", *TEAM, stdin=f"https://oauth2:{OLD}@gitlab.example.com:8443/shop.git")
    said = _succeed(synced, "rotate", "API_TOKEN", "--leaked", stdin=NEW).err
    assert "/remote in factorywager.team also holds the old value" in said
