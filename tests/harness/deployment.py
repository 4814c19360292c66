"""`Deployment`: an isolated machine with a project, and the real CLI of one host, logged in to a mock of that host.

    with Deployment(tmp_path, "vercel") as machine:
        machine.create_project({"API_KEY": "example"})
        assert machine.push("--yes").status == 0
        assert machine.host.values == {"API_KEY": "example"}

Start these CLIs only here: they check for updates and send telemetry, and this machine has no network but loopback.
"""

from __future__ import annotations

import contextlib
import json
import shlex
from collections.abc import Iterable, Mapping
from pathlib import Path

import pytest

from .command_line import Done
from .conda import install_programs
from .isolated import Isolated
from .mocks.hosts import TOKEN, Cloudflare, GitHub, MockHost, Vercel

HOSTS = ("github", "vercel", "cloudflare")

_PROGRAMS = Path(__file__).parent / "peers/hosts/node_modules/.bin"
_PUSH = ("fw", "push", "--timeout", "300")  # on a busy machine, one call of a Node CLI can take longer than the default
_MANIFEST = '[project]\nname = "shop"\n\n[profiles]\nproduction = {}\n\n'
# One process for all values. `fw set` would start one for each.
_STORE_VALUES = """
import json, sys
from factorywager.blocking import Secrets

with Secrets(service="shop/production") as secrets:
    for name, value in json.load(sys.stdin).items():
        secrets.set(name.lower().replace("_", "-"), value)
"""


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

    def declare_secrets(self, names: Iterable[str], more: str = "") -> None:
        """Write and allow a manifest with these secrets, and the tables in ``more``."""
        self.write_file("shop/factorywager.toml", _MANIFEST + "".join(f"[secrets.{name}]\n" for name in names) + more)
        self.check("fw", "allow")

    def create_project(self, values: Mapping[str, str], more: str = "") -> None:
        """Declare the secrets, and store their values in the profile `production`."""
        self.declare_secrets(values, more)
        self.check("python", "-c", _STORE_VALUES, stdin=json.dumps(values).encode())

    def build_push_command(self, *options: str) -> list[str]:
        """Return the command that pushes the profile `production` to the host."""
        return [*_PUSH, self.name, "--profile", "production", *options]

    def push(self, *options: str, env: Mapping[str, str] | None = None) -> Done:
        return self.run(*self.build_push_command(*options), env=env, timeout=600)

    def push_again(self, *options: str) -> Done:
        """Run `fw push` without a host or profile, for the targets that it has recorded."""
        return self.run(*_PUSH, *options, timeout=600)

    def read_command_lines(self) -> list[bytes]:
        """Return the arguments of each process that is running inside, separated by NUL."""
        return list(_read_files(Path(f"/proc/{self._holder.pid}/root/proc").glob("[0-9]*/cmdline")).values())

    def read_user_files(self) -> dict[Path, bytes]:
        """Return the files in the user's home, temporary and runtime directories."""
        roots = (Path(self.env[name]) for name in ("HOME", "TMPDIR", "XDG_RUNTIME_DIR"))
        return _read_files(path for root in roots for path in root.rglob("*") if not path.is_symlink())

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


def _read_files(paths: Iterable[Path]) -> dict[Path, bytes]:
    contents = {}
    for path in paths:
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it is gone by now
            if path.is_file():
                contents[path] = path.read_bytes()
    return contents
