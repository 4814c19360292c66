"""The root and the apps of a monorepo share a name; Node's dotenv reads the apps' files, as in a plaintext copy."""

import json
import re
from pathlib import Path

import pytest

from harness.loaders import HOME, find_node
from rules.user import User

from ..importing.workshop import OTHER, SECRET, read, write

pytestmark = pytest.mark.long

APPS = "npm run dev --workspaces --silent"
SCRIPT = """require("dotenv").config({ quiet: true });
console.log(JSON.stringify(["DB_PASSWORD", "SENTRY_TOKEN"].map((name) => process.env[name])));
"""
OWN = [[f"{SECRET}api", ""], [f"{SECRET}web", "changeme"]]


@pytest.fixture
def user(tmp_path):
    made = User(tmp_path)
    made.directory = tmp_path / "mono"
    made.env["PATH"] += f":{Path(find_node()).parent}"
    made.env |= {"NODE_PATH": f"{HOME}/node_modules", "NPM_CONFIG_UPDATE_NOTIFIER": "false"}
    scripts = {"apps": APPS, "both": f"printenv DB_PASSWORD && {APPS}"}
    write(made, {"package.json": json.dumps({"workspaces": ["apps/*"], "scripts": scripts})})
    for app, (password, sample) in zip(("api", "web"), OWN, strict=True):
        package = {"name": app, "scripts": {"dev": "node app.js"}, "dependencies": {"dotenv": "*"}}
        write(made, {f"apps/{app}/package.json": json.dumps(package), f"apps/{app}/app.js": SCRIPT})
        write(made, {f"apps/{app}/.env": f"DB_PASSWORD={password}\nSENTRY_TOKEN={sample}\n"})
    return made


def _import(user, *, has_root_file=True):
    if has_root_file:
        write(user, {".env": f"ROOT_TOKEN={SECRET}root\n"})
    user.fw("import")


def _parse(output):
    return [json.loads(line) for line in output.splitlines()]


def _run_in(user, app):
    return _parse(user.shell(f"cd apps/{app}; fw run -- node app.js"))[0]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("has_root_file", [True, False])
def test_apps_keep_their_own_values_if_the_root_sets_the_same_secret(user, has_root_file):
    plaintext = _parse(user.shell(APPS))
    _import(user, has_root_file=has_root_file)
    user.fw("set DB_PASSWORD", stdin=OTHER)
    for command in (APPS, "npm run apps --silent"):
        done = user.fw(f"run -- {command}")
        assert (_parse(done.out), done.err) == (plaintext, "")
    for command in ("printenv DB_PASSWORD", "npm run both --silent"):
        done = user.fw(f"run -- {command}")
        assert done.text.splitlines()[0] == OTHER
        assert "shared DB_PASSWORD; run `fw run` in apps/api or apps/web" in done.err
    assert _run_in(user, "web") == plaintext[1]


def test_monorepo_package_without_its_own_value_gets_the_roots_secret(user):
    _import(user)
    write(user, {"apps/db/package.json": '{"name": "db", "scripts": {"dev": "printenv DB_PASSWORD"}}'})
    user.fw("set DB_PASSWORD", stdin=OTHER)
    done = user.fw("run -- npm run dev -w db --silent")
    assert done.text.strip() == OTHER
    assert done.err == ""  # no app with a value of its own starts


def test_apps_own_dotenv_value_overrides_the_roots_secret_unless_it_is_a_sample(user):
    _import(user)
    assert "warning" not in user.fw("set SENTRY_TOKEN", stdin=OTHER).err
    assert _run_in(user, "web")[1] == OTHER
    write(user, {"apps/web/.env": re.sub("SENTRY_TOKEN=.*", f"SENTRY_TOKEN={SECRET}", read(user, "apps/web/.env"))})
    assert "SENTRY_TOKEN is set in apps/web/.env" in user.fw("set SENTRY_TOKEN --yes", stdin=f"{OTHER}2").err
    assert (_run_in(user, "api")[1], _run_in(user, "web")[1]) == (f"{OTHER}2", SECRET)
    assert [token for _, token in _parse(user.fw(f"run -- {APPS}").text)] == [f"{OTHER}2", SECRET]
    assert "overrides that" not in user.shell("cd apps/web; fw check 2>&1")
    user.fw("import --undo --all")
    assert [token for _, token in _parse(user.shell(APPS))] == [f"{OTHER}2", SECRET]


def test_undo_all_writes_a_shared_secret_to_the_apps_or_reports_it(user):
    _import(user)
    user.fw("set SENTRY_TOKEN", stdin=OTHER)
    user.fw("set MAIL_TOKEN", stdin=f"{OTHER}2")
    delivered = _parse(user.fw(f"run -- {APPS}").text)
    said = " ".join(user.shell("fw import --undo --all 2>&1").split())
    assert _parse(user.shell(APPS)) == delivered == [[password, OTHER] for password, _ in OWN]
    assert "MAIL_TOKEN is not passed to apps/api, apps/web" in said
    assert said.count("is not passed") == 1


def test_the_advice_for_an_app_s_profile_names_its_folder(user):
    _import(user)
    write(user, {"apps/api/.env.production": f"DB_PASSWORD={OTHER}\n"})
    said = user.fw("import apps/api/.env.production").text
    start = said.partition("Start your app:")[2].splitlines()[0].partition(" -- ")[0].strip()
    assert start == "cd apps/api && fw run --profile default,production"
    assert _parse(user.shell(f"{start} -- node app.js")) == [[OTHER, ""]]
