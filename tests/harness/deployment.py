"""`Deployment`: an isolated machine with a project, and the real CLI of one host, logged in to a mock of that host.

    with Deployment(tmp_path, "vercel") as machine:
        machine.check("vercel", "env", "add", "API_KEY", "production", "--yes", stdin=b"example")
        assert machine.host.values == {"API_KEY": "example"}

Start these CLIs only here: they check for updates and send telemetry, and this machine has no network but loopback.
"""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest

from .conda import install_programs
from .isolated import Isolated
from .mocks.hosts import TOKEN, Cloudflare, GitHub, MockHost, Vercel

HOSTS = ("github", "vercel", "cloudflare")

_PROGRAMS = Path(__file__).parent / "peers/hosts/node_modules/.bin"


class Deployment(Isolated):
    """See the module. The project is in ~/shop.

    Attributes:
        name: one of `HOSTS`.
        host: its mock.
        login: the file in which the CLI keeps its login.
    """

    host: MockHost
    login: Path

    def __init__(self, directory: Path, name: str) -> None:
        if not (_PROGRAMS / "vercel").exists():
            pytest.skip("needs vercel and wrangler from npm: run .ci/prepare")
        programs = install_programs("gh" if name == "github" else "node24")
        super().__init__(directory)
        self.name = name
        self.directory = self.home / "shop"
        self.directory.mkdir()
        self.env["PATH"] = f"{self.home}/.local/bin:{programs}:{self.env['PATH']}"
        {"github": self._set_up_gh, "vercel": self._set_up_vercel, "cloudflare": self._set_up_wrangler}[name]()

    def write_file(self, path: str, text: str) -> Path:
        """Write a file below the home directory."""
        file = self.home / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)
        return file

    def _set_up_gh(self) -> None:
        self.host = GitHub(self)
        self.env |= {"GH_NO_UPDATE_NOTIFIER": "1", "DO_NOT_TRACK": "1"}
        self.write_file(".config/gh/config.yml", 'version: "1"\n')
        self.login = self.write_file(".config/gh/hosts.yml", f"{GitHub.domain}:\n  user: ada\n  oauth_token: {TOKEN}\n")
        self.check("sh", "-ec", f"git init -q; git remote add origin {self.host.server.url}/acme/shop.git")

    def _set_up_vercel(self) -> None:
        self.host = Vercel(self)
        self.env |= {"NO_UPDATE_NOTIFIER": "1", "VERCEL_TELEMETRY_DISABLED": "1"}
        # Only an option can change the address of the API.
        command = shlex.join([str(_PROGRAMS / "vercel"), "--api", self.host.server.url])
        self.write_file(".local/bin/vercel", f'#!/bin/sh\nexec {command} "$@"\n').chmod(0o755)
        self.login = self.write_file(".local/share/com.vercel.cli/auth.json", json.dumps({"token": TOKEN}))
        link = {"orgId": Vercel.TEAM, "projectId": Vercel.PROJECT, "projectName": "shop"}
        self.write_file("shop/.vercel/project.json", json.dumps(link))

    def _set_up_wrangler(self) -> None:
        """As a dependency of the project, which Cloudflare recommends, so it is not on PATH."""
        self.host = Cloudflare(self)
        self.env |= {"CLOUDFLARE_API_BASE_URL": self.host.server.url, "WRANGLER_SEND_METRICS": "false"}
        self.env["WRANGLER_SEND_ERROR_REPORTS"] = "false"
        (self.directory / "node_modules/.bin").mkdir(parents=True)
        (self.directory / "node_modules/.bin/wrangler").symlink_to(_PROGRAMS / "wrangler")
        login = f'oauth_token = "{TOKEN}"\nexpiration_time = "2999-01-01T00:00:00.000Z"\n'
        self.login = self.write_file(".config/.wrangler/config/default.toml", login)
        self.write_file("shop/wrangler.toml", f'name = "shop"\naccount_id = "{Cloudflare.ACCOUNT}"\n')
