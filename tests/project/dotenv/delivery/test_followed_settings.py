"""An app that a watcher restarts under `fw run` sees an edited setting, as it does in plaintext."""

import json
import os
import shutil
import subprocess

import pytest

from addons.integrations.start_hooks.node_user import PEERS, TOKEN, NodeUser, link_starters, write_files
from factorywager.project.dotenv.preload import FOLLOWED_VARIABLE
from harness.parts import require

from ..checkout import NODE, PRODUCTION, PYTHON, Checkout

SCRIPTS = {
    "dev": "nodemon app.js",
    "up": "npm run stack",
    "stack": "docker compose up",
    "made": "make dev",
    "own": "NODE_OPTIONS=--inspect node app.js",
    "lint": "eslint .",
    "wrapped": "dotenv -- node --watch app.js",
    "required": "node --watch -r dotenv/config app.js",
}
FILES = {".env": "URL=one\nKEY=dev # comment", "package.json": json.dumps({"scripts": SCRIPTS})}


@pytest.mark.parametrize(
    ("command", "files", "is_followed"),
    [
        *((command, {}, True) for command in ("node --watch app.js", "npm run dev", "npx tsx watch app.ts", "vite")),
        *((f"npm run {script}", {}, False) for script in ("up", "made", "own", "lint", "wrapped")),
        ("npm run required", {}, True),
        *((command, {}, False) for command in ("make dev", "docker compose up", "python app.py", "jest")),
        ("node --permission -p 1", {}, False),
        ("NODE_OPTIONS=--require=./trace.js vite", {}, False),
        ("vite", {".env": "URL=one\nNODE_OPTIONS=--inspect"}, False),
    ],
)
def test_only_a_command_that_starts_nothing_but_node_gets_the_preload(shop: Checkout, command, files, is_followed):
    shop.add(FILES | files, NODE)
    variables = shop.deliver(command).variables
    assert (FOLLOWED_VARIABLE in variables) == ("NODE_OPTIONS" in variables) == is_followed


def test_a_setting_of_the_profile_does_not_follow_dotenv(shop: Checkout) -> None:
    shop.add({".env": "URL=one", ".env.production": "URL=live"}, NODE, toml=PRODUCTION)
    assert FOLLOWED_VARIABLE not in shop.deliver("vite", profiles="production").variables


LOAD = "from dotenv import load_dotenv\nload_dotenv()"
RELOAD = "uvicorn app:app --reload"


@pytest.mark.parametrize(
    ("command", "files", "profiles", "is_set"),
    [
        (RELOAD, {"app.py": LOAD}, "", False),
        (f"uv run {RELOAD}", {"app.py": "import config", "config.py": LOAD}, "", False),
        (RELOAD, {"app/__init__.py": "from .core import config", "app/core/config.py": LOAD}, "", False),
        ("uvicorn app.main:api --reload", {"src/app/main.py": "from . import a", "src/app/a.py": LOAD}, "", False),
        ("gunicorn --reload shop.wsgi", {"shop/wsgi.py": "'shop.settings'", "shop/settings.py": LOAD}, "", False),
        ("uvicorn app:app", {"app.py": LOAD}, "", True),
        (RELOAD, {"app.py": LOAD}, "production", True),
        (RELOAD, {"app.py": "import os", "scripts/seed.py": f"import app\n{LOAD}"}, "", True),
        (RELOAD, {"app.py": "import (", "Makefile": f"dev:\n\t{RELOAD} --env-file .env"}, "", True),
    ],
)
def test_a_reloading_server_s_settings_are_left_to_its_app_s_loader(shop: Checkout, command, files, profiles, is_set):
    shop.add({".env": "URL=one", ".env.production": "OTHER=1", **files}, PYTHON, toml=PRODUCTION)
    assert ("URL" in shop.deliver(command, profiles=profiles).variables) == is_set


_READ = "require('fs').readFileSync('.env');"


@pytest.mark.external
@pytest.mark.parametrize(
    ("edit", "own", "options", "expected"),
    [
        ({}, {}, [], "one"),
        ({".env": "URL=two"}, {}, [], "two"),
        ({".env": "URL=two"}, {}, ["--env-file=.env"], "two"),
        ({".env": "URL=two"}, {"URL": "a script's"}, [], "a script's"),
        ({".env": "# URL=one"}, {}, [], "undefined"),
        ({".env": "URL=${HOST}/two"}, {}, [], "undefined"),
        ({".env.local": "URL=mine"}, {}, [], "undefined"),
    ],
)
def test_a_new_node_process_follows_an_edit_or_leaves_it_to_its_loader(shop: Checkout, edit, own, options, expected):
    (node,) = require("node")
    shop.add(FILES, NODE)
    environment = {**os.environ, **shop.deliver("nodemon app.js").environment, **own}
    shop.write(edit)
    for name in edit:
        os.utime(name, (1, 1))
    printed = subprocess.check_output([node, *options, "-p", f"{_READ} process.env.URL"], env=environment, text=True)
    assert printed.strip() == expected


@pytest.mark.external
@pytest.mark.parametrize(("code", "expected"), [("", "one"), ("process.loadEnvFile();", "${HOST}/two")])
def test_a_node_process_keeps_a_built_setting_unless_it_loads_the_file(shop: Checkout, code, expected):
    (node,) = require("node")
    shop.add(FILES, NODE)
    environment = {**os.environ, **shop.deliver("nodemon app.js").environment}
    shop.write({".env": "URL=${HOST}/two"})
    os.utime(".env", (1, 1))
    printed = subprocess.check_output([node, "-p", f"{code} process.env.URL"], env=environment, text=True)
    assert printed.strip() == expected


# Starts a watcher, and edits .env until the app has printed something new.
_VISITOR = """const fs = require("fs");
const [program, ...words] = process.argv.slice(2);
const options = { stdio: ["ignore", "pipe", "inherit"], detached: true };
const watcher = require("child_process").spawn(program, words, options);
function edit() {
  fs.writeFileSync(".env", fs.readFileSync(".env", "utf8").replace("=one", "=two"));
  fs.appendFileSync("plain.js", " "); // Node 20 does not watch its --env-file
}
(async () => {
  let editing;
  for await (const line of require("readline").createInterface(watcher.stdout)) {
    if (!line.includes("seen ")) continue;
    fs.appendFileSync(`${process.env.HOME}/report`, `${line.split("seen ")[1]}\\n`);
    if (editing) break;
    editing = setInterval(edit, 500);
  }
  clearInterval(editing);
})().finally(() => process.kill(-watcher.pid, "SIGKILL"));
"""
_REPORT = "console.log('seen', process.env.API_URL, process.env.API_TOKEN);"


@pytest.mark.external
@pytest.mark.long
@pytest.mark.parametrize(
    "script",
    [pytest.param("node --watch --env-file=.env plain.js", marks=pytest.mark.smoke), "nodemon -w .env app.js", "vite"],
)
def test_the_real_watcher_restarts_the_app_with_the_edited_setting(tmp_path, script: str) -> None:
    require("ip")
    user = NodeUser(tmp_path)
    dependency = "vite" if script == "vite" else "dotenv"
    vite = "import { loadEnv } from 'vite'; const env = loadEnv('development', '.', '');"
    files = {
        ".env": f"API_TOKEN={TOKEN}\nAPI_URL=one\n",
        "plain.js": _REPORT,
        "app.js": f"require('dotenv').config({{ quiet: true }}); {_REPORT}",
        "vite.config.mjs": f"{vite} {_REPORT.replace('process.', '')} export default {{}};",
        "package.json": json.dumps({"scripts": {"dev": script}, "dependencies": {dependency: "*"}}),
    }
    user.import_project("shop", files)
    if script.startswith("node "):
        shutil.copytree(PEERS / "node_modules/dotenv", user.directory / "node_modules/dotenv")
    else:
        link_starters(user.directory, "dev-servers")
    write_files(user.home, {"visitor.cjs": _VISITOR})

    report = user.collect("PATH=$PATH:/usr/sbin ip link set lo up", "node ~/visitor.cjs fw run -- npm run dev")
    assert report.splitlines() == [f"one {TOKEN}", f"two {TOKEN}"]
