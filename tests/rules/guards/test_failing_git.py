"""If git cannot read a repository, a command that may expose a secret warns and continues. Others stay silent."""

import os
import shutil
import sys
import warnings

import pytest

from factorywager.system.git import reject_tracked
from harness.colleagues import DEVELOPMENT
from harness.team import SOMEBODY
from rules.local_team import NEW, PRODUCTION, load_team

pytestmark = pytest.mark.external

WARNING = "warning: git cannot read this repository"
INJECT = "project inject template -o tracked"
EXPORT = "export --secrets -o tracked --force"
PUSH = f"push command {PRODUCTION} --yes -- tee ../host/{{name}}"


def commit_checkout(team):
    (team.directory / "template").write_text("key={{ API_KEY }}\n")
    (team.directory / "tracked").write_text("key=\n")
    for line in ("init", "add -A", "commit -m first"):
        team.alice.git(line)


@pytest.fixture
def team(tmp_path_factory):
    team = load_team(tmp_path_factory, commit_checkout)
    for member in (team.alice, team.carol):
        member.env["COLUMNS"] = "1000"
    return team


def change_owner(team):
    """Git's own switch for this needs no root. `fw` drops such variables, so a script sets it."""
    script = team.root / "bin/git"
    script.parent.mkdir()
    variables = "GIT_TEST_ASSUME_DIFFERENT_OWNER=1 GIT_CONFIG_NOSYSTEM=1"
    script.write_text(f'#!/bin/sh\n{variables} exec {shutil.which("git")} "$@"\n')
    script.chmod(0o755)
    for member in (team.alice, team.carol):
        member.env["PATH"] = f"{script.parent}:{os.environ['PATH']}"


def uninstall_git(team):
    team.alice.env["PATH"] = str(team.root / "nowhere")


def damage_index(team):
    (team.directory / ".git/index").write_text("damaged")


def lose_main_worktree(team):
    shutil.rmtree(team.directory / ".git")
    (team.directory / ".git").write_text("gitdir: ../not-mounted/.git/worktrees/shop\n")


@pytest.mark.parametrize("break_git", [change_owner, uninstall_git, damage_index, lose_main_worktree])
@pytest.mark.parametrize("line", [INJECT, EXPORT])
def test_inject_and_export_warn_if_git_fails(team, break_git, line):
    break_git(team)
    assert team.alice.fw(f"{line} --store team").err.count(WARNING) == 1
    assert DEVELOPMENT in (team.directory / "tracked").read_text()


@pytest.mark.parametrize("line", ["set API_KEY --store team", f"team add bob {SOMEBODY}", "team repair", PUSH])
def test_sharing_and_pushing_warn_until_git_works(team, line):
    team.alice.fw("team remove bob")
    change_owner(team)
    assert team.alice.fw(line, stdin=NEW).err.count(WARNING) == 1
    (team.alice.home / ".gitconfig").write_text(f"[safe]\ndirectory = {team.directory}\n")
    assert team.alice.fw("team remove bob" if "add" in line else line, stdin=NEW).err.count(WARNING) == 0


def test_team_init_warns_if_git_cannot_read_the_repository(team):
    change_owner(team)
    team.file.unlink()
    assert team.alice.fw("team init alice").err.count(WARNING) == 1


def test_a_push_that_finds_a_removed_variable_warns_without_a_team(team):
    team.manifest.write_text(team.manifest.read_text().partition("[sources.team]")[0] + "[secrets.OTHER]\n")
    team.alice.fw(f"set OTHER {PRODUCTION}", stdin=NEW)
    change_owner(team)
    done = team.alice.push(status=22)
    assert b"removed here" in done.out
    assert done.err.count(WARNING) == 1


def test_integrate_undo_warns_if_git_fails(team):
    credentials = team.directory / "credentials"
    credentials.write_text(f"[default]\naws_access_key_id = AKIAEXAMPLE\naws_secret_access_key = {NEW}\n")
    change_owner(team)
    team.alice.env["PATH"] = f"{team.root / 'bin'}:{os.path.dirname(sys.executable)}"
    team.alice.env["AWS_SHARED_CREDENTIALS_FILE"] = str(credentials)
    team.alice.fw("integrate aws")
    assert team.alice.fw("integrate aws --undo").err.count(WARNING) == 1


def test_read_only_commands_do_not_warn_if_git_fails(team):
    change_owner(team)
    done = team.carol.fw("run -- printenv API_KEY")
    assert (done.text.strip(), done.err) == (DEVELOPMENT, "")
    for line in ("get API_KEY", "export --secrets", "check", "team list", "push --check"):
        assert team.alice.fw(line).err.count(WARNING) == 0, line


def test_a_file_outside_of_a_repository_needs_no_git(team):
    uninstall_git(team)
    assert team.alice.fw("export --secrets -o ../outside").err.count("git") == 0


def test_git_failure_warning_names_the_repository_and_does_not_raise_under_w_error(team):
    damage_index(team)
    with warnings.catch_warnings(record=True, action="error") as shown:
        reject_tracked(str(team.directory / "tracked"))
    assert "shop (see `git status` there)" in str(shown[0].message)


@pytest.mark.parametrize("option", ["--staged", "--install-hook"])
def test_scan_reports_that_git_cannot_read_the_repository(team, option):
    change_owner(team)
    done = team.alice.fw(f"scan {option}", status=2)
    assert "git cannot read this repository" in done.err
