"""Add the data that 1.4.0 introduced to a home; see `fill.py`."""

import subprocess

from harness.parts import require

from .checks import DATES, KEYRING, VALUES, Line
from .filling import Filling
from .place import MOUNT

_PASSPHRASE = "correct horse battery staple"
_PINENTRY = f"""#!/bin/sh
echo OK
while read -r command rest; do
  [ "$command" != GETPIN ] || echo 'D {_PASSPHRASE}'
  echo OK
done
"""
_DISPLAY = {"WAYLAND_DISPLAY": "mock"}  # with a display, the passphrase comes from the mock pinentry

_MONOREPO = {
    "package.json": '{"name": "acme", "private": true, "workspaces": ["apps/*"]}\n',
    ".env": "SENTRY_AUTH_TOKEN=made-up-sentry-3Wh8gT59\nREGION=north\n",
    "apps/web/package.json": '{"name": "web", "scripts": {"dev": "next dev"}, "dependencies": {"next": "15.0.0"}}\n',
    "apps/web/.env": "# of the site\nAUTH_SECRET=made-up-web-4Xi9hS60\nPORT=3000\n",
    "apps/web/.env.production": "AUTH_SECRET=made-up-web-live-5Yj0iR71\n",
    "apps/api/package.json": '{"name": "api", "dependencies": {"dotenv": "16.4.5"}}\n',
    "apps/api/.env": "AUTH_SECRET=made-up-api-6Zk1jQ82\n",
}


def fill(home: Filling) -> None:
    """All of it."""
    import_monorepo(home)
    copy_team_secret(home)
    integrate_tools(home)
    index_backups(home)
    start_checklist(home)
    run_sandboxes(home)
    protect_values(home)


def import_monorepo(home: Filling) -> None:
    """Two members that use the same variable. One has a loader that expands references, and a mode file."""
    at, web, api = "monorepo", "monorepo/apps/web", "monorepo/apps/api"
    for name, text in _MONOREPO.items():
        home.write(f"{at}/{name}", text)
    _create_repository(home, at)
    dotenv_files = [name for name in _MONOREPO if ".env" in name]
    home.do("import", *dotenv_files, at=at)
    assert "members" in (home.home / at / "factorywager.toml").read_text()
    assert "[dotenv]" in (home.home / web / "factorywager.toml").read_text()

    show = ["sh", "-c", "env | grep =made-up | sort"]  # includes the variables that the dotenv files refer to
    runs = [Line(["run", *show], folder) for folder in (at, web, api)]
    production = Line(["run", "--profile", "production", *show], web)
    home.check("monorepo, run", *runs, production, Line(["check", "--json"], at))
    home.check(
        "monorepo, new values",
        Line(["set", "AUTH_SECRET"], web, {"FACTORYWAGER_PROFILE": "production"}, "made-up-newer-live"),
        Line(["set", "SENTRY_AUTH_TOKEN"], api, stdin="made-up-newer-sentry"),
        Line(["get", "AUTH_SECRET"], web),
        runs[0],
        production,
    )
    undo = Line(["import", "--undo", "--all"], at, without=None)
    files = [at, web, api, *(f"{at}/{name}" for name in dotenv_files)]
    home.check("monorepo, undone", undo, files=files)
    forget = Line(["migrate", "--forget", "--force"], at, without=None)
    home.check("monorepo, undone without its journal", forget, undo, files=files)


def copy_team_secret(home: Filling) -> None:
    """A secret that is in the team file and in the user's own store, and is recorded as equal."""
    at, team = "team-copy", {"FACTORYWAGER_STORE": "team"}
    home.write(f"{at}/.env", "STRIPE_KEY=made-up-stripe-7Al2kP93\n")
    _create_repository(home, at)
    home.do("import", at=at)
    home.do("team", "init", "alice", at=at)
    home.do("allow", at=at)
    home.do("sync", "apply", at=at)
    home.do("run", "true", at=at)
    assert list(home.home.glob("home/.local/share/factorywager/team-copies/*"))

    get = Line(["get", "STRIPE_KEY"], at, {"FACTORYWAGER_STORE": ""})
    run = get._replace(words=["run", "printenv", "STRIPE_KEY"])
    change = Line(["set", "STRIPE_KEY"], at, team, "made-up-of-the-team")
    own = get._replace(words=["set", "STRIPE_KEY"], stdin="made-up-personal")
    home.check("team copy, outdated", change, get, run, Line(["get", "STRIPE_KEY", "--store", "vault"], at))
    home.check("team copy, overridden", own, change, get, run)


def integrate_tools(home: Filling) -> None:
    """Integrations that moved credentials out of a tool's file."""
    files = {
        "home/.npmrc": "fund=false\n//registry.example.com/:_authToken=made-up-npm-8Bm3lO04\n",
        "home/.aws/credentials": "[default]\naws_access_key_id = MADEUP\naws_secret_access_key = made-up-9Cn4mN15\n",
    }
    for name, text in files.items():
        home.write(name, text, 0o600)
    for tool in ("npm", "aws"):
        home.do("integrate", tool, env=home.path_variable)
    entries = Line([*VALUES, "--service", "com.factorywager.helpers"], without=DATES)
    undo = [Line(["integrate", tool, "--undo"], without=None) for tool in ("npm", "aws")]
    home.check("integrations with credentials", entries, *undo, entries, files=list(files))


def index_backups(home: Filling) -> None:
    """Two backups of a vault. They have the same size, so only the indexes show that the first has a lost entry."""
    env = {"FACTORYWAGER_HOME": f"{MOUNT}/indexed/vault"}
    home.write("indexed/backups/notes", "not a backup\n")
    backup = ["vault", "backup", "backups", "--to", _create_identity(home, "indexed/key"), "--json"]
    home.do("set", "lost", stdin="made-up-lost", env=env)
    home.do(*backup, at="indexed", env=env)
    home.do("rename", "lost", "kept", env=env)
    home.do(*backup, at="indexed", env=env)
    assert len(list(home.home.glob("indexed/vault/backups/indexes/*.index"))) == 2
    home.check("backup indexes", Line([*backup, "--keep", "1"], "indexed", env, without=["file", "size"]))


def start_checklist(home: Filling) -> None:
    """An incident with one secret at each step: to replace, to revoke, and done."""
    env = {"FACTORYWAGER_HOME": f"{MOUNT}/incident"}
    for name in ("open", "replaced", "revoked"):
        home.do("set", name, stdin=f"made-up-stolen-{name}", env=env)
    checklist = Line(["rotate", "--leaked", "--all", "--json"], env=env)
    home.do(*checklist.words, "--yes", env=env, status=22)
    for name in ("replaced", "revoked"):
        home.do("set", name, stdin=f"made-up-new-{name}", env=env)
    home.do("revoke", "revoked", "--done", env=env)
    home.do("set", "later", stdin="made-up-later", env=env)  # a new checklist would list it
    home.check(
        "incident checklist",
        checklist,
        Line(["set", "open"], env=env, stdin="made-up-new-open"),
        *(Line(["revoke", name, "--done"], env=env, without=None) for name in ("open", "replaced")),
        checklist,
    )


def run_sandboxes(home: Filling) -> None:
    """A project whose manifest was changed in a sandbox, so that it needs `fw allow` again."""
    at = "contained"
    home.write(f"{at}/factorywager.toml", '[project]\nname = "contained"\n[secrets.TOKEN]\n')
    home.do("set", "TOKEN", at=at, stdin="made-up-contained")
    home.do("run", "--broker", "--contain", "sh", "-c", "echo 'secret = false' >> factorywager.toml", at=at)
    assert list(home.home.glob("home/.local/state/factorywager/sandboxes/*/project/record.json"))
    run = Line(["run", "--broker", "printenv", "TOKEN"], at)
    home.check("sandbox record", run, Line(["allow"], at, without=None), run)


def protect_values(home: Filling) -> None:
    """In a vault, with a passphrase and a recovery sheet; in the keyring, with an identity file."""
    home.write("home/.local/bin/pinentry", _PINENTRY, 0o755)
    home.write("protected/passphrase", f"{_PASSPHRASE}\n", 0o600)
    home.write("protected/factorywager.toml", '[project]\nname = "protected"\n[secrets.LIVE_KEY]\n')
    _create_identity(home, "protected/identity")
    vault = {"FACTORYWAGER_HOME": f"{MOUNT}/protected/vault"}
    at = "protected"
    home.do("set", "LIVE_KEY", at=at, env=vault, stdin="made-up-live-in-the-vault")
    sheet = home.do("protect", "LIVE_KEY", "--passphrase-file", "passphrase", at=at, env=vault).err
    home.write(f"{at}/sheet", sheet, 0o600)
    get = Line(["get", "LIVE_KEY"], at, vault)
    home.check("protected value, vault, passphrase", get, get._replace(env=vault | _DISPLAY))
    add_key = Line(["protect", "--sheet", "sheet", "--add-key", "identity"], at, vault, without=None)
    home.check("protected value, vault, recovery sheet", add_key, get)

    home.do("set", "LIVE_KEY", at=at, env=KEYRING, stdin="made-up-live-in-the-keyring")
    home.do("protect", "LIVE_KEY", "--add-key", "identity", at=at, env=KEYRING)
    get = get._replace(env=KEYRING)
    home.check(
        "protected value, keyring, identity",
        get,
        get._replace(words=["set", "LIVE_KEY"], stdin="made-up-newer"),
        get._replace(words=["protect", "--json"]),
        get._replace(words=["run", "printenv", "LIVE_KEY"]),
        get._replace(words=["protect", "--undo", "LIVE_KEY"], without=None),
        get._replace(words=["get", "LIVE_KEY", "--no-input"]),
    )


def _create_identity(home: Filling, name: str) -> str:
    """Write an age identity file, and return its recipient."""
    made = subprocess.run(require("age-keygen"), capture_output=True, text=True, check=True, timeout=60)
    home.write(name, made.stdout, 0o600)
    return made.stderr.split()[-1]


def _create_repository(home: Filling, at: str) -> None:
    subprocess.run(["git", "init", "--quiet", "--template=", home.home / at], check=True, timeout=60)
