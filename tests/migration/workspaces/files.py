"""The workspace of the table: a root with one secret, and two apps that load their own files and then the root's."""

import json
from collections.abc import Mapping
from pathlib import Path

from harness.imported import make_secret

ROOT, API, WEB = ".", "apps/api", "apps/web"
SENTRY, PASSWORD, MAIL, SIGNING = "SENTRY_TOKEN", "DB_PASSWORD", "MAIL_TOKEN", "SIGNING_SECRET"
SETTING = "APP_NAME"
PRODUCTION = "production"

_PATTERNS = ["apps/*", "services/*"]

_APP = """
const production = process.argv[2] === "production" ? [".env.production", "../../.env.production"] : [];
require("dotenv").config({ path: [...production, ".env", "../../.env"], quiet: true });
const shown = Object.entries(process.env).filter(([name]) => /^[A-Z]+_(NAME|PASSWORD|SECRET|TOKEN)$/.test(name));
console.log("got " + JSON.stringify({ [require("path").relative("../..", ".")]: Object.fromEntries(shown) }));
"""
_PYTHON_APP = """
import json, os, re, sys
from dotenv import load_dotenv

if sys.argv[1:] == ["production"]:
    load_dotenv(".env.production")
    load_dotenv("../../.env.production")
load_dotenv(".env")
load_dotenv("../../.env")
shown = {name: os.environ[name] for name in os.environ if re.fullmatch("[A-Z]+_(NAME|PASSWORD|SECRET|TOKEN)", name)}
print("got " + json.dumps({os.path.relpath(".", "../.."): shown}))
"""


def make_values(owner: str, *names: str) -> dict[str, str]:
    """Return a secret for each name. A failure shows whose value an app got."""
    return {name: f"{owner}-{make_secret(name[:3])}" for name in names}


def format_lines(values: Mapping[str, str]) -> str:
    return "".join(f"{name}={value}\n" for name, value in values.items())


def write_workspace(root: Path, *, has_turbo: bool) -> None:
    package = {"name": "acme", "private": True, "workspaces": _PATTERNS, "packageManager": "pnpm@12.29.0"}
    (root / "package.json").write_text(json.dumps(package))
    # pnpm would otherwise install the packages, or another version of itself.
    (root / "pnpm-workspace.yaml").write_text(f"packages: {_PATTERNS}\nverifyDepsBeforeRun: false\npmOnFail: ignore\n")
    (root / ".gitignore").write_text(".env*\n!.env.example\n.turbo\nnode_modules\n")
    if has_turbo:
        (root / "turbo.json").write_text(json.dumps({"tasks": {"dev": {"cache": False}, "start": {"cache": False}}}))

    _write_dotenv(root, {}, make_values("root", SENTRY))
    write_app(root / API, make_values("api", PASSWORD, SIGNING) | make_values("both", MAIL))
    write_app(root / WEB, make_values("web", PASSWORD) | make_values("both", MAIL))


def write_app(folder: Path, secrets: Mapping[str, str]) -> None:
    folder.mkdir(parents=True)
    (folder / "app.js").write_text(_APP)
    write_package(folder)
    _write_dotenv(folder, {SETTING: folder.name}, secrets)


def write_python_app(folder: Path, secrets: Mapping[str, str]) -> None:
    """Its package only lets the workspace's tools start it."""
    folder.mkdir(parents=True)
    (folder / "app.py").write_text(_PYTHON_APP)
    (folder / "requirements.txt").write_text("python-dotenv\n")
    scripts = {"dev": "python app.py", "start": "python app.py production"}
    (folder / "package.json").write_text(json.dumps({"name": folder.name, "scripts": scripts}))
    _write_dotenv(folder, {SETTING: folder.name}, secrets)


def write_package(folder: Path) -> None:
    scripts = {"dev": "node app.js", "start": "node app.js production"}
    package = {"name": folder.name, "scripts": scripts, "dependencies": {"dotenv": "18"}}
    (folder / "package.json").write_text(json.dumps(package))


def list_apps(root: Path) -> list[str]:
    return sorted(path.parent.relative_to(root).as_posix() for path in root.glob("*/*/package.json"))


def _write_dotenv(folder: Path, settings: Mapping[str, str], secrets: Mapping[str, str]) -> None:
    (folder / ".env").write_text(format_lines({**settings, **secrets}))
    (folder / ".env.example").write_text(format_lines({**settings, **dict.fromkeys(secrets, "")}))
