"""A pnpm workspace that Alice has imported, and a team that shares its secrets."""

import json
from collections.abc import Mapping
from pathlib import Path

from .colleagues import Colleague


def import_workspace(alice: Colleague, dotenvs: Mapping[str, str]) -> Colleague:
    """Write and import these dotenv files, by their paths. Each folder gets a package that reads them."""
    alice.git("init -q --bare -b main ../../origin")
    alice.git("init -q -b main")
    alice.git("remote add origin ../../origin")
    (alice.directory / ".gitignore").write_text(".env*\nnode_modules\n")
    (alice.directory / "package.json").write_text('{"name": "shop", "private": true}')
    (alice.directory / "pnpm-workspace.yaml").write_text("packages: ['apps/*']\n")
    add_apps(alice, dotenvs)
    alice.share()
    return alice


def add_apps(user: Colleague, dotenvs: Mapping[str, str]) -> str:
    """Write and import more dotenv files, and return the import's messages."""
    for name, text in dotenvs.items():
        path = user.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        package = path.with_name("package.json")
        if not package.exists():
            package.write_text(json.dumps({"name": path.parent.name, "dependencies": {"dotenv": "17"}}))
    return user.fw("import --yes", *dotenvs).unwrapped


def invite_bob(alice: Colleague) -> Colleague:
    """Add Bob to Alice's team. He has a clone, and no copies of his own."""
    bob = Colleague(alice.home.parent, "bob")
    alice.fw(f"team add bob {bob.fw('team key').text}")
    alice.share()
    bob.clone()
    return bob


def enter(user: Colleague, app: str) -> Colleague:
    """Return the same user in the folder of an app."""
    inside = Colleague(user.home.parent, user.name)
    inside.env = user.env
    inside.directory = Path(user.directory, "apps", app)
    return inside


def read_app(user: Colleague, app: str, name: str, options: str = "") -> str:
    """Return the value that an app gets."""
    return enter(user, app).fw(f"run {options} -- printenv {name}").text.strip()
