"""A server is asked for the lines of its profile's secrets, and for no others."""

from __future__ import annotations

import pytest

from .situations import write_project
from .team_offer import commit
from .user import User

pytestmark = pytest.mark.external

_FILES = {
    ".gitignore": ".env\n.env.production\n",
    ".env": "API_KEY=dev-5Hd1cV82nPq6Tz\nSESSION_SECRET=dev-Xk29fLq7Bn4Rw8\n",
    ".env.production": "API_KEY=live-9Sd4cX15kLm4Wq\n",
    "turbo.json": '{"tasks": {"dev": {}}}',
    "package.json": '{"workspaces": ["apps/*"], "devDependencies": {"turbo": "2.11.0"}}',
    "apps/web/package.json": '{"name": "web", "scripts": {"dev": "dotenv -e ../../.env -- node app.js"}}',
}


def test_a_server_is_not_told_to_link_a_secret_that_only_development_has(tmp_path):
    alice, server = User(tmp_path / "alice"), User(tmp_path / "server")
    write_project(alice, alice.home / "shop", _FILES)
    alice.fw("import .env .env.production")
    for line in ("team init alice", "team push API_KEY SESSION_SECRET", "team push API_KEY --profile production"):
        alice.fw(line)
    alice.fw("team add server", server.fw("team key").text.strip())
    commit(alice)
    server.shell(f"git clone -q {alice.directory} shop")
    server.directory = server.home / "shop"

    assert "warning" not in server.fw("setup --profile production").err
    assert server.fw("run --profile production -- true").err == ""

    # Where the profile may have the value, it does need a line.
    assert "Turborepo does not get SESSION_SECRET" in server.fw("run --profile default,production -- true").err
