"""What the two hook scripts let a child inherit: an installer no secret, and any program a changed value."""

from __future__ import annotations

import pytest

from factorywager.project.dotenv.values import CLEARED
from factorywager.project.start_hooks.sealing import compute_tag, list_sealed, unseal_variables
from factorywager.project.start_hooks.switches import MARK, OFF
from rules.user import parse_environment

from .node_user import TOKEN

pytestmark = pytest.mark.external

_PASSWORD = "example-pa$$word"
_ESCAPED = _PASSWORD.replace("$", "\\$")
_REFERENCE = "FW_DB_PASSWORD_0123ABCD"
_BASE_REFERENCE = "TURBO_FW_API_KEY__BASE_89ABCDEF"
_EMPTY_REFERENCE = "FW_OPTIONAL_0123ABCD"
_DELIVERED = {"API_TOKEN": TOKEN, _REFERENCE: _ESCAPED, _BASE_REFERENCE: "example-key", _EMPTY_REFERENCE: ""}
_INSTALLERS = """npm npx pnpm pnpx yarn yarnpkg npm-cli.js yarn-4.1.0.cjs pnpm.mjs corepack bun bunx cargo composer uv
    uvx pip pip3.12 pipx pipenv poetry pdm hatch setup.py _in_process.py make turbo lerna concurrently tox nox
    pre-commit pre_commit fw factorywager factorywager-plain launcher printEnvVariables.py printEnvVariablesToFile.py
    uv.exe npm.cmd /usr/bin/npm true&&uv true;uv true|uv (uv) "uv" 'uv' `uv` uv>log uv<input"""
_NODE_CALLS = """
import { execSync, execFileSync, spawnSync, spawn, exec, execFile } from "node:child_process";
import { Worker, isMainThread } from "node:worker_threads";
import { once } from "node:events";
const env = Object.assign(Object.create({ OWN: "own" }), process.env);
execSync("./uv");
if (isMainThread) {
  execSync("./uv", { env }); execSync("./uv", null);
  execFileSync("./uv"); execFileSync("./uv", { env }); execFileSync("./uv", null, { env });
  execFileSync("env", ["./uv"]); spawnSync("./uv"); spawnSync("env", ["./uv"], { env });
  for (const start of [spawn, exec, execFile]) await once(start("./uv", { env }), "exit");
  new Worker("./calls.mjs");
}
"""
_PYTHON_CALLS = """\
import os, pathlib, subprocess
env = os.environ | {"OWN": "own"}
subprocess.run("./uv")
subprocess.run(args=("env", "./uv"), env=env)
subprocess.run([b"./uv"], env=os.environb)
subprocess.run(pathlib.Path("uv").absolute())
subprocess.run(iter(["env", "./uv"]))
subprocess.run(["other"], executable="./uv")
subprocess.Popen(["./uv"], -1, None, None, None, None, None, True, False, None, env, None).wait()
"""
_UV = '#!/bin/sh\necho "${API_TOKEN-none}${OWN+,$OWN}" >> ~/report\n'


def build_loaded(hook):
    """Return what `fw` answers. OF_MODE depends on the command, and a loader may set the two that have no value."""
    tagged = [f"{name}:{compute_tag(hook.key, value.encode()).hex()}" for name, value in _DELIVERED.items()]
    mark = ",".join([*tagged, "OF_MODE", "DB_PASSWORD", "DATABASE_URL", MARK])
    return {**_DELIVERED, "OF_MODE": "example-for-tests", MARK: mark}


def describe_variables(hook, environment):
    """Return the variables that the tests are about, with a sealed value as ``sealed VALUE``."""
    assert hook.errors == ""
    shown = environment | {name: f"sealed {value}" for name, value in unseal_variables(environment).items()}
    if CLEARED in shown:
        shown[CLEARED] = set(shown[CLEARED].split(","))
    ignored = {*hook.env, "PWD", "OLDPWD", "SHLVL", "_", "LC_CTYPE"}
    return {name: value for name, value in shown.items() if name not in ignored}


def start_launcher(hook, changes):
    return parse_environment(hook.start_children(changes, "env -0 # npm", **build_loaded(hook)))


def test_every_installer_starts_without_the_secrets(hook):
    others = ["app", "uvicorn", "my-npm", "npm/app"]
    words = [*_INSTALLERS.split(), *others]
    lines = hook.start_children({}, *(f"echo ${{API_TOKEN-none}} # {word}" for word in words)).split()
    assert [word for word, line in zip(words, lines, strict=True) if line == TOKEN] == others


_CHANGES = {
    "unchanged": ({"PORT": "1"}, {"PORT": "1"}),
    "own value": ({"API_TOKEN": "own", "DB_PASSWORD": "test"}, {"API_TOKEN": "own", "DB_PASSWORD": "test"}),
    "extended": ({"API_TOKEN": f"{TOKEN}_2"}, {"API_TOKEN": f"sealed {TOKEN}_2"}),
    "another secret": ({"DATABASE_URL": _PASSWORD}, {"DATABASE_URL": f"sealed {_PASSWORD}"}),
    "built and escaped": ({"DATABASE_URL": f"db://{_ESCAPED}"}, {"DATABASE_URL": f"sealed db://{_ESCAPED}"}),
    "read from a file": (
        {"DB_PASSWORD": _PASSWORD, "db_password": _ESCAPED, "API_KEY": "example-key", "OPTIONAL": ""},
        {
            **dict.fromkeys(("DB_PASSWORD", "db_password"), f"${{{_REFERENCE}}}"),
            "API_KEY": f"${{{_BASE_REFERENCE}}}",
            "OPTIONAL": "",
        },
    ),
    "emptied": ({"API_TOKEN": ""}, {"API_TOKEN": "", CLEARED: {"API_TOKEN"}}),
    "removed": (
        {"API_TOKEN": None, "OF_MODE": None, _EMPTY_REFERENCE: None, CLEARED: "EARLIER"},
        {CLEARED: {"API_TOKEN", "OF_MODE", _EMPTY_REFERENCE, "EARLIER"}},
    ),
    "new environment": ({"API_TOKEN": None, MARK: None}, {}),
    "changed mark": ({MARK: "OTHER"}, {}),
    "hooks turned off": ({MARK: OFF}, {MARK: OFF}),
}


@pytest.mark.parametrize("way", _CHANGES)
def test_launcher_gets_the_changes_and_no_readable_secret(hook, way):
    changes, expected = _CHANGES[way]
    of_mode = {} if "OF_MODE" in changes else {"OF_MODE": "sealed example-for-tests"}
    assert describe_variables(hook, start_launcher(hook, changes)) == expected | of_mode


@pytest.mark.parametrize(
    ("changes", "expected"),
    [({}, "HOOK"), ({"NODE_OPTIONS": "--own"}, "HOOK --own"), ({"NODE_OPTIONS": "--own", MARK: OFF}, "--own")],
    ids=["kept", "replaced", "off"],
)
def test_launcher_keeps_the_node_hook_unless_it_is_off(hook, changes, expected):
    assert start_launcher(hook, changes)["NODE_OPTIONS"] == expected.replace("HOOK", hook.env["NODE_OPTIONS"])


def test_value_is_sealed_with_a_random_key_if_there_is_none(hook):
    next(hook.home.rglob("start-hooks/hook/key")).unlink()
    first, second = (start_launcher(hook, {}) for _ in range(2))
    assert "API_TOKEN" in list_sealed(first)
    assert first["API_TOKEN"] != second["API_TOKEN"]


def test_other_child_inherits_and_its_mark_omits_an_own_value(hook):
    loaded = build_loaded(hook)
    given = parse_environment(hook.start_children({"DB_PASSWORD": "test"}, "env -0", **loaded))
    mark = loaded[MARK].replace(",DB_PASSWORD,", ",")
    assert describe_variables(hook, given) == loaded | {"DB_PASSWORD": "test", MARK: mark}
    assert hook.start_children({"DB_PASSWORD": "test", MARK: OFF}, f"echo ${MARK}", **loaded) == f"{OFF}\n"


@pytest.mark.parametrize(
    ("main", "variables", "mark"),
    [("npm", {}, {}), ("app", {"PIP_BUILD_TRACKER": "/tracker"}, {MARK: OFF})],
    ids=["installer", "install"],
)
def test_installer_behind_a_shell_script_drops_what_it_inherits(hook, main, variables, mark):
    inherited = build_loaded(hook) | {"DB_PASSWORD": _PASSWORD, "DATABASE_URL": "sqlite://", **variables}
    assert describe_variables(hook, hook.start(f"shop/{main}", **inherited)) == {
        "DB_PASSWORD": f"${{{_REFERENCE}}}",
        "DATABASE_URL": "sealed sqlite://",
        "OF_MODE": "sealed example-for-tests",
        **variables,
        **mark,
    }


def test_node_takes_an_undefined_variable_as_removed(node):
    options = '{ env: { ...process.env, API_TOKEN: undefined }, stdio: "inherit" }'
    node.write({"shop/app": f'require("child_process").execSync("env -0 # npm", {options});'})
    environment = parse_environment(node.run("app"))
    assert ("API_TOKEN" in environment, environment[CLEARED]) == (False, "API_TOKEN")


def test_every_way_in_which_node_starts_an_installer_is_guarded(node):
    node.write({"shop/uv": _UV, "shop/calls.mjs": _NODE_CALLS})
    node.run("calls.mjs")
    expected = "none none,own none none none,own none,own none none none,own none,own none,own none,own none"
    assert (node.home / "report").read_text().split() == expected.split()


@pytest.mark.parametrize("earlier", ["", "import subprocess"])
def test_every_way_in_which_python_starts_an_installer_is_guarded(python, earlier):
    python.write({"shop/uv": _UV, "shop/calls.py": _PYTHON_CALLS, python.script.with_name("a.pth"): earlier})
    python.run("calls.py")
    expected = ["none", "none,own", "none", "none", "none", "none", "none,own"]
    assert (python.home / "report").read_text().split() == expected
