"""A member's own ``.env.local`` gets a warning, which does not stop a program under ``-W error``."""

import subprocess
import sys

import pytest

from rules.local_team import OTHER, load_team

from .next_project import import_next_project

pytestmark = pytest.mark.external

_APP = """
import dotenv, factorywager, os
factorywager.load()
dotenv.load_dotenv(".env.local", override=True)
print(os.environ["API_KEY"])
"""


def import_with_reference(team):
    (team.directory / ".env.test").write_text("API_KEY=test\n")
    import_next_project(team)


def test_load_warns_without_raising_if_env_local_overrides_the_teams_value(tmp_path_factory):
    member = load_team(tmp_path_factory, import_with_reference).carol
    (member.directory / ".env.local").write_text(f"API_KEY={OTHER}\n")
    argv = [sys.executable, "-W", "error", "-c", _APP]
    done = subprocess.run(argv, cwd=member.directory, env=member.env, capture_output=True, text=True, check=False)
    assert done.stdout.strip() == OTHER, done.stderr
    assert "does not follow the team's value" in done.stderr
