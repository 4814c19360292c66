"""A restricted profile's committed dotenv file does not stop the rest of the team."""

import json
import os
import shutil

import pytest

from harness.colleagues import DEVELOPMENT, LIVE
from rules.local_team import PRODUCTION, load_team

from .next_project import import_next_project, read_key

pytestmark = pytest.mark.external


def restrict_production(team):
    import_next_project(team)
    (team.directory / ".env.production").write_text(f"API_KEY={LIVE}\n")
    team.alice.fw("import .env.production --yes")
    team.alice.fw("team restrict production")


@pytest.fixture
def team(tmp_path_factory):
    return load_team(tmp_path_factory, restrict_production)


@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("next build", 4),
        ("next start", 4),
        ("npm run release", 4),
        ("npm run build", 4),
        ("next dev", 0),
        ("next build/server.js", 0),
        ("npm run dev", 0),
        ("npm run stage", 0),
    ],
)
def test_a_non_member_cannot_build_without_production_s_secrets(team, tmp_path, command, status):
    scripts = {
        "build": "next build",
        "release": "npm run build && ./upload",
        "dev": "npm run build:css && next dev",
        "stage": "vite build --mode staging",
    }
    (team.directory / "package.json").write_text(json.dumps({"dependencies": {"next": "15"}, "scripts": scripts}))
    (tmp_path / command.split()[0]).symlink_to(shutil.which("echo"))
    env = {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}"}
    done = team.carol.fw(f"run -- {command}", env=env, status=status)
    assert bool(done.out) == (status == 0), done.err


def test_only_production_fails_for_a_non_member(team):
    for _ in range(2):
        value, messages = read_key(team.carol)
        assert value == DEVELOPMENT
        assert "loads .env.production lacks its secrets" in messages
    team.carol.fw("check")
    export = "export --secrets --format sh"
    assert DEVELOPMENT in team.carol.fw(export).text
    team.carol.fw(f"{export} {PRODUCTION}", status=4)
    team.carol.fw(export, env={"NODE_ENV": "production"}, status=4)
