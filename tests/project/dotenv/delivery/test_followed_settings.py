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
}
FILES = {".env": "URL=one\nKEY=dev # comment", "package.json": json.dumps({"scripts": SCRIPTS})}


@pytest.mark.parametrize(
    ("command", "files", "is_followed"),
    [
        *((command, {}, True) for command in ("node --watch app.js", "npm run dev", "npx tsx watch app.ts", "vite")),
        *((f"npm run {script}", {}, False) for script in ("up", "made", "own", "lint")),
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


@pytest.mark.parametrize(
    ("command", "loaders", "profiles", "is_set"),
    [
        ("uvicorn app:app --reload", PYTHON, "", False),
        ("uv run uvicorn app:app --reload", PYTHON, "", False),
        ("uvicorn app:app", PYTHON, "", True),
        ("uvicorn app:app --reload", NODE, "", True),
        ("uvicorn app:app --reload", PYTHON, "production", True),
    ],
)
def test_a_reloading_server_s_settings_are_left_to_its_loader(shop: Checkout, command, loaders, profiles, is_set):
    shop.add({".env": "URL=one", ".env.production": "OTHER=1"}, loaders, toml=PRODUCTION)
    assert ("URL" in shop.deliver(command, profiles=profiles).variables) == is_set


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
    printed = subprocess.check_output([node, *options, "-p", "process.env.URL"], env=environment, text=True)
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
