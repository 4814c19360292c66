"""A scan below a repository's top folder, and with other versions and settings of git."""

import os
import shutil

import pytest

from harness.parts import require
from rules.guards.local_user import LocalUser

from .hooked_repository import VALUE

pytestmark = pytest.mark.external

NOTE = "The git history was not searched. For that, run `fw scan ..`."


@pytest.fixture
def ada(monkeypatch):
    """She works in ``backend``, where only the history has her secret."""
    require("git")
    user = LocalUser(monkeypatch)
    user.fw("set entry", stdin=VALUE)
    user.directory = user.home / "shop/backend"
    user.shell(f"git init ..; echo {VALUE} > config; git add .; git commit -m add; echo > config; git commit -am drop")
    return user


def wrap_git(user, script):
    """Return a ``PATH`` whose git runs this script first."""
    program = user.home / "bin/git"
    program.parent.mkdir()
    program.write_text(f'#!/bin/sh\n{script}\nexec {shutil.which("git")} "$@"\n')
    program.chmod(0o755)
    return f"{program.parent}:{os.environ['PATH']}"


def test_subfolder_scan_notes_that_the_history_was_not_searched(ada):
    for line in ("scan .", "scan config", "scan . --json", "scan . --sarif", "audit prove ."):
        done = ada.fw(line)
        assert NOTE in done.err, done
    ada.fw("scan ..", status=20)
    ada.shell("git rm --cached config; git commit -m untrack")
    assert NOTE in ada.fw("scan .").err
    assert NOTE in ada.fw("scan .", env={"PATH": wrap_git(ada, "exit 128")}).err


def test_scan_omits_the_history_not_searched_note_if_no_git_history_was_missed(ada):
    ada.shell("mkdir dist; echo built > dist/app")
    statuses = {"..": 20, ". ..": 20, ". ../.git": 20, "dist": 0, ". --places archive": 0, "--staged": 0, "-": 0}
    for arguments, status in statuses.items():
        assert "history was not" not in ada.fw(f"scan {arguments}", status=status).err, arguments


def test_history_not_searched_note_does_not_reveal_a_secret_in_a_folder_name(ada):
    ada.directory = ada.home
    (ada.home / "shop").rename(ada.home / VALUE)
    done = ada.fw(f"scan {VALUE}/backend")
    assert "history was not searched" in done.err
    assert VALUE not in done.err


def test_hooks_need_no_option_that_git_2_25_lacks(ada):
    path = wrap_git(ada, 'case "$*" in *--path-format* | *--no-relative*) exit 129 ;; esac')
    ada.fw("scan --install-hook", env={"PATH": path})
    assert (ada.home / "shop/.git/hooks/pre-commit").exists()
    ada.shell(f"echo {VALUE} > ../notes; git add ..; git config diff.relative true")
    ada.fw("scan --staged", env={"PATH": path}, status=20)


@pytest.mark.parametrize("comment", ["//", "§"])
def test_commit_msg_hook_ignores_the_diff_below_the_scissors_line(ada, comment):
    scissors = f"{comment} {'-' * 24} >8 {'-' * 24}"
    for text, status in ((f"Remove it\n{scissors}\n-{VALUE}\n", 0), (f"{VALUE}\n{scissors}\n", 20)):
        (ada.directory / "message").write_text(text, encoding="utf-8")
        ada.fw("scan --hook commit-msg message", status=status)


def test_scan_runs_git_in_english_whatever_the_users_language(ada):
    ada.directory = ada.home
    path = wrap_git(ada, 'test -z "$LANGUAGE" || { echo Unbekannte Option >&2; exit 129; }')  # it may lack translations
    assert "inside a git repository" in ada.fw("scan --staged", env={"LANGUAGE": "de", "PATH": path}, status=2).err
