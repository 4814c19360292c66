"""Configurations, and the Worker that wrangler uses for each. test_real_cloudflare.py checks them against wrangler."""

import shlex
from collections.abc import Mapping
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

import pytest

from factorywager.addons.push.hosts.cloudflare import Cloudflare
from factorywager.records.pushes import PushTarget

TOML = """name = "shop"
account_id = "top"
[env.staging]
[env.eu]
name = "europe"
account_id = "own"
"""
_PLAIN = {"wrangler.toml": 'name = "shop"\n[env.staging]\n[env.eu]\n'}
_JSONC = '\ufeff// "name": "old"\r\n{"$schema": "https://x.test/*", /* c */ "name": "json", "account_id": "top",}'
_OTHER = 'name = "other"\naccount_id = "top"\n'


class Case(NamedTuple):
    """Wrangler runs in the folder ``app``, to which the files are relative."""

    expected: str  # account/Worker
    arguments: str = ""
    files: Mapping[str, str] = {}
    variables: Mapping[str, str] = {}

    @property
    def words(self) -> list[str]:
        return shlex.split(self.arguments)

    def write_files(self, top: Path) -> Path:
        """Return the folder."""
        (top / "app").mkdir(parents=True)
        for name, text in {"wrangler.toml": TOML, **self.files}.items():
            if text:
                path = top / "app" / name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_bytes(text.encode())
        return top / "app"


def find_destination(case: Case, folder: Path, profile: str, profiles=("production", "staging"), *, is_old=False):
    """Return the host, pinned to its destination, and that destination's address."""
    host = Cloudflare(PushTarget("cloudflare", ".", ("default", profile), "", tuple(case.words)))
    client = SimpleNamespace(directory=str(folder), environment=case.variables, is_old=is_old)
    with pytest.raises(StopIteration) as finished:
        next(host.find_destination(client, SimpleNamespace(profiles=profiles)))
    return host, finished.value.value.address


_STAGING = {"CLOUDFLARE_ENV": "staging"}
_ACCOUNT = {"CLOUDFLARE_ACCOUNT_ID": "shell"}
CASES = {
    "the file's account wins": Case("top/shop", variables=_ACCOUNT),
    "environment": Case("top/shop-staging", "--env=staging"),
    "own name and account": Case("own/europe", "-e eu", variables=_STAGING),
    "variable": Case("top/shop-staging", variables=_STAGING),
    "empty option": Case("top/shop", "--env=", {".env": "CLOUDFLARE_ENV=eu"}, _STAGING),
    "name and option": Case("own/api-eu", "--name api --env eu"),
    "name and variable": Case("own/api", "--name api", variables={"CLOUDFLARE_ENV": "eu"}),
    "name alone": Case("shell/api", "--name=api", {"wrangler.toml": ""}, _ACCOUNT),
    "later dotenv file": Case(
        "own/europe", files={".env": "CLOUDFLARE_ENV=staging", ".env.local": "?\nexport CLOUDFLARE_ENV = 'eu' # c\r\n"}
    ),
    "shell before dotenv": Case("top/shop-staging", files={".env": "CLOUDFLARE_ENV=eu"}, variables=_STAGING),
    "empty variable": Case("own/europe", files={".env": "CLOUDFLARE_ENV=eu"}, variables={"CLOUDFLARE_ENV": ""}),
    "the option's dotenv file": Case("file/shop-eu", "--env eu", _PLAIN | {".env.eu": "CLOUDFLARE_ACCOUNT_ID=file"}),
    "no dotenv file for the variable": Case(
        "old/shop-staging", "", _PLAIN | {".env": "CF_ACCOUNT_ID=old", ".env.staging": "CF_ACCOUNT_ID=file"}, _STAGING
    ),
    "named dotenv files": Case(
        "own/europe", "--env-file a b", {"a": "A=1", "b": "CLOUDFLARE_ENV=eu", ".env": "CLOUDFLARE_ENV=staging"}
    ),
    "JSON above before TOML": Case("top/json", files={"../wrangler.jsonc": _JSONC}),
    "TOML above": Case("top/other", files={"wrangler.toml": "", "../wrangler.toml": f"\ufeff{_OTHER}"}),
    "folder": Case("own/europe", "--cwd api -c x.toml", {"api/x.toml": TOML, "api/.env": "CLOUDFLARE_ENV=eu"}),
    "redirect": Case(
        "top/shop",
        files={".wrangler/deploy/config.json": '{"configPath": "../../built.toml"}', "built.toml": _OTHER},
    ),
}
