"""What the two hook scripts let a child inherit: an install no secret, and any other command what it was given."""

import json

import pytest

from factorywager.addons.integrations.start_hooks import factorywager_start, programs
from factorywager.project.start_hooks.switches import LOADED, MARK, OFF
from rules.user import parse_environment

from .node_user import TOKEN

pytestmark = pytest.mark.external

_INHERITED = {"API_TOKEN": TOKEN, "DB_PASSWORD": "built", "PORT": "1", LOADED: "API_TOKEN,DB_PASSWORD", MARK: "on"}
# Text is a shell's command, and a list has a program's arguments.
_INSTALLS = [
    *("npm i", "npm install", "npm ci", "npm add x", "npm update", "npm up", "npm upgrade", "npm rebuild", "bun i"),
    *("pnpm install", "pnpm --filter run-web add x", "npm --prefix web install", "npm --prefix 'my web' --silent ci"),
    *("yarn", "yarn --frozen-lockfile", "yarn --cwd web", "yarn install", "yarn add x", "yarn upgrade", "yarnpkg"),
    *("pip install x", "pip3.12 -q download x", "pip wheel .", "python -m pip install x", "py -3 -m pip install x"),
    *("uv sync", "uv lock", "uv add x", "uv pip install x", "uv pip sync x", "uv tool upgrade x", "uv run pip install"),
    *("pipx install x", "pipenv sync", "poetry -C api install", "pdm update", "cargo install x", "composer require x"),
    *("cd web && npm install", "cd 'my web'; CI=1 yarn", "npm ci || npm install", "yarn 2>&1 | tee log", "yarn > log"),
    *("A='b c' env B=1 sudo -E nice time timeout 60s npm i", "exec corepack pnpm i", "npx -y pnpm install", "npm ci;"),
    *('"/my tools/npm.cmd" install', "./node_modules/.bin/yarn", 'cd .&&"uv" build', "\n  npm ci\n"),
    ["/my tools/npm", "--prefix", "my web", "install"],
    ["C:\\Program Files\\nodejs\\npm.CMD", "install"],
    ["/my app/bin/python", "-m", "pip", "install", "x; python_version < '4'"],
    ["node", "/lib/npm/bin/npm-cli.js", "install"],
    ["node", ".yarn/releases/yarn-4.1.0.cjs"],
    ["/bin/bash", "-lc", "cd web && pnpm install"],
    ["C:\\Windows\\cmd.exe", "/d", "/s", "/c", '"pnpm ^"--dir^" ^"web^" ^"install^""'],
    ["cmd.exe", "/d", "/s", "/c", '"cd web && yarn"'],
]
_OTHERS = [
    *("npx -y server", "uvx server", "uv run app.py", "make install", "npm run install", "npm --silent run add"),
    *("pnpm sync", "yarn up", "yarn ci", "yarn dev", "yarn --silent dev", "pnpm install:db", "pnpm update-schema"),
    *("npm install && node seed.js", "npm ci; npm test", "npm ci & node app.js", "npm ci\nnpm test", "make && npm i"),
    *("my-npm install", "npm/app install", "uvicorn sync", "which yarn", "git commit -m 'npm update'", "uv run sync"),
    *("docker run -e API_TOKEN image npm install", "poetry run install", "pnpm -r exec add", "npm init", ""),
    *('yarn "dev"', '"/my tools/yarn" dev', "yarn --cwd web dev"),
    ["node", "agent.js", "please run npm install"],
    ["node", "create.js", "--with", "yarn"],
    ["node", "npm install"],
    ["sh", "-c", "echo $API_TOKEN", "x", "npm install"],
]
# A pattern that backtracks would take hours.
_LONG = [["npm", *["--a", "b"] * 500], ["env", *["-a", "/b/env", "A=1"] * 500], ["yarn", *["--cwd", "a"] * 500, "b"]]
_LONG += [f"npm ci{' ' * 500_000}&& b"]
_NODE_CALLS = """
import { execSync, execFileSync, spawnSync, spawn, exec, execFile } from "node:child_process";
import { Worker, isMainThread } from "node:worker_threads";
import { once } from "node:events";
const env = Object.assign(Object.create({ OWN: "own" }), process.env);
execSync("./uv sync");
if (isMainThread) {
  execSync("./uv sync", { env }); execSync("./yarn", null);
  execFileSync("./yarn"); execFileSync("./yarn", { env }); execFileSync("./yarn", null, { env });
  execFileSync("env", ["./uv", "sync"]); spawnSync("./uv sync", { shell: true }); spawnSync("env", ["./yarn"], { env });
  for (const start of [spawn, exec, execFile]) await once(start("./yarn", { env }), "exit");
  new Worker("./calls.mjs");
}
"""
_PYTHON_CALLS = """\
import os, pathlib, subprocess
env = os.environ | {"OWN": "own"}
subprocess.run("./yarn")
subprocess.run(args=("env", "./uv", "sync"), env=env)
subprocess.run([b"./uv", b"sync"], env=os.environb)
subprocess.run(pathlib.Path("yarn").absolute())
subprocess.run(iter(["env", "./yarn"]))
subprocess.run(["./uv sync"], shell=True)
subprocess.Popen(["./yarn"], -1, None, None, None, None, None, True, False, None, env, None).wait()
"""
_REPORTER = '#!/bin/sh\necho "${API_TOKEN-none}${OWN+,$OWN}" >> ~/report\n'
_REPORTERS = {"shop/uv": _REPORTER, "shop/yarn": _REPORTER}


def list_words(command):
    return ["-c", command] if isinstance(command, str) else command


def select_installs_in_python(commands, _):
    return [command for command in commands if factorywager_start.is_install(list_words(command))]


def select_installs_in_node(commands, node):
    code = f"{node.script.read_text()}\nconsole.log(JSON.stringify(JSON.parse(fs.readFileSync(0)).map(isInstall)));"
    node.write({"table.js": code})
    answers = json.loads(node.run("table.js", folder=".", stdin=json.dumps([*map(list_words, commands)])))
    return [command for command, is_install in zip(commands, answers, strict=True) if is_install]


@pytest.mark.parametrize("select", [select_installs_in_node, select_installs_in_python], ids=["node", "python"])
def test_command_counts_as_a_package_install_only_if_it_does_nothing_else(node, monkeypatch, select):
    for name in ("INSTALL_PATTERN", "MANAGER_PATTERN", "QUOTING_PATTERN"):
        monkeypatch.setattr(factorywager_start, name, getattr(programs, name))
    assert select([*_INSTALLS, *_OTHERS, *_LONG], node) == _INSTALLS


def start_child(hook, changes, command):
    hook.write({"shop/npm": "#!/bin/sh\nexec env -0\n"})
    environment = parse_environment(hook.start_children(changes, command))
    assert hook.errors == ""
    return {name: environment[name] for name in ("API_TOKEN", "api_token", "PORT", MARK) if name in environment}


@pytest.mark.parametrize("token", [TOKEN, f"{TOKEN}_2", "", None])
def test_npm_run_child_keeps_a_variable_as_its_parent_set_or_removed_it(hook, token):
    given = start_child(hook, {"API_TOKEN": token}, "./npm run dev")
    assert (given.get("API_TOKEN"), given[MARK]) == (token, "on")


def test_hook_removes_loaded_secrets_and_disables_itself_for_a_child_npm_install(hook):
    changes = {"API_TOKEN": f"{TOKEN}_2", "api_token": TOKEN, "PORT": "1"}  # Windows has them in any case
    assert start_child(hook, changes, "./npm install") == {"PORT": "1", MARK: OFF}


def test_hook_withholds_secrets_from_npm_install_with_an_older_fw_releases_response_too(hook):
    hook.answer_with(f"API_TOKEN={TOKEN}", f"{MARK}=API_TOKEN:0123abcd,{MARK}")
    assert start_child(hook, {}, "./npm install") == {MARK: OFF}


def test_node_gives_no_secret_to_a_step_of_any_install(node):
    assert start_child(node, {"npm_lifecycle_event": "postinstall"}, "./npm") == {MARK: OFF}
    assert "API_TOKEN" in start_child(node, {"npm_lifecycle_event": "dev"}, "./npm")


def test_task_runner_does_not_pass_inherited_secrets_to_a_package_install(hook):
    hook.write({"shop/yarn": _REPORTER})
    starts = {"node": 'require("child_process").execSync("./yarn")', "python": "import os\nos.popen('./yarn').read()"}
    hook.write({"shop/nox": starts[hook.runtime]})
    hook.run("nox", **_INHERITED)
    assert (hook.home / "report").read_text() == "none\n"


@pytest.mark.parametrize(
    ("words", "variables", "is_install"),
    [("npm install", {}, True), ("app", {"PIP_BUILD_TRACKER": "/tracker"}, True), ("npm run dev", {}, False)],
    ids=["installer", "install", "launcher"],
)
def test_hook_removes_inherited_secrets_when_a_package_install_starts(hook, words, variables, is_install):
    environment = hook.start(*f"shop/{words}".split(), **_INHERITED, **variables)
    kept = [environment.get(name) for name in ("API_TOKEN", "DB_PASSWORD", "PORT", MARK)]
    assert kept == ([None, None, "1", OFF] if is_install else [TOKEN, "built", "1", "on"])


def test_node_hook_withholds_secrets_from_installs_started_by_any_child_process_call(node):
    node.write({**_REPORTERS, "shop/calls.mjs": _NODE_CALLS})
    node.run("calls.mjs")
    expected = "none none,own none none none,own none,own none none none,own none,own none,own none,own none"
    assert (node.home / "report").read_text().split() == expected.split()


@pytest.mark.parametrize("earlier", ["", "import subprocess"])
def test_python_hook_withholds_secrets_from_installs_started_by_any_subprocess_call(python, earlier):
    python.write({**_REPORTERS, "shop/calls.py": _PYTHON_CALLS, python.script.with_name("a.pth"): earlier})
    python.run("calls.py")
    expected = ["none", "none,own", "none", "none", "none", "none", "none,own"]
    assert (python.home / "report").read_text().split() == expected
