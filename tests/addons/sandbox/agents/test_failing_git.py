"""A git command that fails does not open the sandbox wider."""

import pytest

from factorywager.addons.sandbox.git.config import GitRunner
from factorywager.addons.sandbox.git.user_config import read_settings
from factorywager.addons.sandbox.mounts import Mounts
from factorywager.addons.sandbox.project import Workspace
from harness.parts import require
from harness.runner import git

pytestmark = [pytest.mark.external, pytest.mark.linux("the sandbox")]


@pytest.fixture
def top(tmp_path):
    git(tmp_path, "init -q shop")
    return tmp_path / "shop"


def test_other_projects_dotenv_files_are_hidden_if_git_cannot_list_them(top):
    for name in ("web/.env", "api/.env", "api/.env.example", ".git/index"):
        (top / name).parent.mkdir(exist_ok=True)
        (top / name).write_text("KEY=example\n")
    workspace = Workspace(Mounts(), str(top / "web"), [])
    workspace.protect()
    workspace.finish()
    assert workspace.hidden == [str(top / "api/.env")]


def test_read_settings_finds_core_hookspath_on_git_2_25_without_show_scope_option(top, tmp_path):
    (top / ".git/config").write_text("[core]\nhooksPath = hooks\n")
    (git,) = require("git")
    old_git = tmp_path / "git"
    old_git.write_text(f'#!/bin/sh\ncase "$*" in *--show-scope*) exit 129 ;; esac\nexec {git} "$@"\n')
    old_git.chmod(0o755)
    settings = read_settings(GitRunner(str(old_git)), str(top))
    assert ("unknown", str(top / ".git/config"), "core.hookspath\nhooks") in settings
