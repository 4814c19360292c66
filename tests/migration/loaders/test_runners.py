"""Task runners that filter the environment: Turborepo in strict mode, and tox."""

import json
import re
import sys

import pytest

from harness.command_line import CommandLine
from harness.imported import Project, make_secret
from harness.loader_apps import APPS, write_package
from harness.loaders import MODULES, PROBES, Values, find_node
from harness.parts import require_package

pytestmark = pytest.mark.long

NAMES = ("API_TOKEN", "DOLLAR_SECRET", "PORT")
NO_NETWORK = {"TURBO_TELEMETRY_DISABLED": "1", "TURBO_NO_UPDATE_NOTIFIER": "1", "npm_config_update_notifier": "false"}


@pytest.mark.sampled(1)
@pytest.mark.parametrize("second", ["vite", "dotenv"])
def test_turborepo_tasks_get_their_own_apps_values(second: str, command: CommandLine) -> None:
    loaders = {"web": "next", "api": second}
    probes = {"next": "next", "vite": "vite-7", "dotenv": "dotenv-16"}  # no word of the script names another program
    workspaces = {f"apps/{app}": {"name": app} for app in loaders}
    links = {f"node_modules/{app}": {"resolved": f"apps/{app}", "link": True} for app in loaders}
    files = {
        "package.json": write_package("turbo run dev", "turbo", workspaces=["apps/*"], packageManager="npm@11.0.0"),
        "package-lock.json": json.dumps({"lockfileVersion": 3, "packages": {"": {}, **workspaces, **links}}),
        "turbo.json": json.dumps({"envMode": "strict", "tasks": {"probe": {"cache": False}}}),
    }
    moved = {f"{app} {key}": make_secret(app + key) for app in loaders for key in NAMES[:2]}
    for port, (app, loader) in enumerate(loaders.items()):
        package = json.loads(APPS[loader].files["package.json"])
        package["scripts"]["probe"] = " ".join(PROBES[probes[loader]].build_command(command.directory, NAMES))
        dollar = "$" if loader == "dotenv" else "\\$"
        files |= {
            f"apps/{app}/package.json": json.dumps({**package, "name": app}),
            f"apps/{app}/index.js": APPS[loader].files["index.js"],
            f"apps/{app}/.env": f"API_TOKEN={moved[f'{app} API_TOKEN']}\nPORT=300{port}\n"
            f"DOLLAR_SECRET='pa{dollar}word # {moved[f'{app} DOLLAR_SECRET']}'\n",
        }
    project = Project(command, files, NAMES)
    env = _link_npm(command)

    def run_tasks(*, through_fw: bool) -> dict[str, Values]:
        words = [str(find_node()), str(MODULES / "turbo/bin/turbo"), "run", "probe"]
        output = project.start(words, env, through_fw=through_fw).decode()
        return {app: json.loads(text) for app, text in re.findall(r"(?m)^(\w+):probe: PROBE:(.*)", output)}

    before = run_tasks(through_fw=False)
    assert {app: before[app]["API_TOKEN"] for app in before} == {app: moved[f"{app} API_TOKEN"] for app in loaders}
    project.run_import(moved=moved)
    assert run_tasks(through_fw=True) == before
    assert project.has_preload() == (second == "dotenv")

    command.directory = project.root / "apps/web"
    assert project.read(PROBES["next"], through_fw=True) == before["web"]
    assert project.read(PROBES["next"], through_fw=False) == {"API_TOKEN": "", "DOLLAR_SECRET": "", "PORT": "3000"}


_INPUTS = {"inputs": ["$TURBO_DEFAULT$", ".env*"]}
_SITE = {"env": ["SITE_URL"]}
_OBJECT = {"inputs": [{"mode": "startup", "withDefaults": True, "globs": [".env*"]}]}


@pytest.mark.parametrize(
    ("root", "base", "own"),
    [(_INPUTS | _SITE, {}, {}), ({}, _INPUTS | _SITE, {}), ({}, _SITE, _INPUTS), (_OBJECT | _SITE, {}, {})],
    ids=["root", "inherited inputs", "inherited env", "object"],
)
def test_turborepo_runs_a_build_again_after_a_secret_has_changed(command: CommandLine, root, base, own) -> None:
    old, new = make_secret("old"), make_secret("new")
    scripts = {"build": "node --env-file=.env -p process.env.API_TOKEN+process.env.SITE_URL"}
    packages = {"": {}}
    for name in ("web", "base"):
        packages |= {f"apps/{name}": {"name": name}, f"node_modules/{name}": {"resolved": f"apps/{name}", "link": True}}
    files = {
        ".gitignore": ".env*\nnode_modules\n.turbo\n",
        "package.json": write_package("turbo run build", "turbo", workspaces=["apps/*"], packageManager="npm@11.0.0"),
        "package-lock.json": json.dumps({"lockfileVersion": 3, "packages": packages}),
        "turbo.json": json.dumps({"tasks": {"build": root}}),
        "apps/base/package.json": '{"name": "base"}',
        "apps/base/turbo.json": json.dumps({"extends": ["//"], "tasks": {"build": base}}),
        "apps/web/turbo.json": json.dumps({"extends": ["//", "base"], "tasks": {"build": own}}),
        "apps/web/package.json": json.dumps({"name": "web", "scripts": scripts}),
        "apps/web/.env": f"API_TOKEN={old}\n",
    }
    project = Project(command, files, NAMES)
    env = _link_npm(command) | {"SITE_URL": "@site"}

    def build() -> str:
        command.directory = project.root
        words = [str(find_node()), str(MODULES / "turbo/bin/turbo"), "run", "build"]
        return project.start(words, env, through_fw=True).decode()

    command.fw("import")
    assert old in build()
    assert "cache hit" in build()

    command.directory = project.root / "apps/web"
    command.fw("set API_TOKEN", stdin=new)
    assert f"{new}@site" in build()


def _link_npm(command: CommandLine) -> dict[str, str]:
    """Return Turborepo's environment. It starts tasks through npm, whose launcher in the wheel is not on the path."""
    npm = command.directory / "node_modules/.bin/npm"
    npm.parent.mkdir(parents=True)
    npm.symlink_to(find_node().parents[1] / "lib/node_modules/npm/bin/npm-cli.js")
    return {**NO_NETWORK, "PATH": f"{npm.parent}:{find_node().parent}:/usr/bin:/bin"}


_TOML = """\
[{0}env_run_base]
skip_install = true
pass_env = ["PORT"]
allowlist_externals = ["*"]
commands = [{1}]

[{0}env.plain]
description = "inherits pass_env"

[{0}env.own]
pass_env = ["LANG"]
"""
_INI = """\
[testenv]
skip_install = true
pass_env = PORT
allowlist_externals = *
commands = {0}

[testenv:plain]
description = inherits pass_env

[testenv:own]
pass_env = LANG
"""


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    ("file", "loader"),
    [("tox.ini", "python-dotenv"), ("tox.toml", "django-environ"), ("pyproject.toml", "python-dotenv")],
)
def test_tox_environments_get_the_same_values(file: str, loader: str, command: CommandLine) -> None:
    words = PROBES[loader].build_command(command.directory, NAMES)
    require_package("tox")
    table = "tool.tox." if file == "pyproject.toml" else ""
    config = _INI.format(" ".join(words)) if file == "tox.ini" else _TOML.format(table, json.dumps(words))
    moved = {key: make_secret(key) for key in NAMES[:2]}
    text = f"API_TOKEN={moved['API_TOKEN']}\nDOLLAR_SECRET='pa$word # {moved['DOLLAR_SECRET']}'\nPORT=3000\n"
    project = Project(command, {**APPS[loader].files, file: config, ".env": text}, NAMES)

    def run_tox(*, through_fw: bool) -> list[Values]:
        words = [sys.executable, "-m", "tox", "run", "-q", "-e", "plain,own"]
        output = project.start(words, {"PORT": "1", "VIRTUALENV_NO_SEED": "1"}, through_fw=through_fw).decode()
        return [json.loads(text) for text in re.findall(r"(?m)^PROBE:(.*)", output)]

    before = run_tox(through_fw=False)
    assert [(each["API_TOKEN"], each["PORT"]) for each in before] == [(moved["API_TOKEN"], n) for n in ("1", "3000")]
    project.run_import(moved=moved)
    assert run_tox(through_fw=True) == before
    assert not project.has_preload()
