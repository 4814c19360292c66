"""The script that Node preloads: which programs get secrets, what children inherit, and that Node always starts."""

import json
import os
import re
import shutil

import pytest

from harness.conda import install_programs

from .node_user import APP, BOTH, DOTENV_FILES, PASSWORD, RECORDER, REPORT, TOKEN, NodeUser, format_package, write_files

pytestmark = [pytest.mark.external, pytest.mark.long]

_NOTHING = "undefined undefined"
_FILES = {
    "bare.js": REPORT,
    "launcher.js": APP,
    "module.mjs": f'import "dotenv/config";{REPORT}',
    "worker.js": 'new (require("worker_threads").Worker)("./app.js");',
    "fork.js": 'require("child_process").fork("app.js");',
    "test/app.test.js": APP,
    "watched.js": f'{APP} process.kill(process.ppid, "SIGINT");',
    "load.js": f"process.loadEnvFile();{REPORT}",
    "again.js": 'require("child_process").execSync("npm run dev");',
    "bin/yarn": '#!/bin/sh\necho "$0 ${API_TOKEN-none} ${OWN-} $*"\n',
    "bin/other": '#!/bin/sh\necho "$0 ${API_TOKEN-none} ${OWN-} $*"\n',
}
_STARTS = (
    "node app.js",
    "node launcher.js",
    "node module.mjs",
    "node -r dotenv/config bare.js",
    "node worker.js",
    "node fork.js",
    "node --test",
    "node --watch watched.js; true",
    "node --env-file=.env bare.js",
    "node load.js",
    "cd test; node ../again",
)
_CHILDREN = """
import children, { execSync, execFileSync, spawnSync, spawn, exec, execFile } from "node:child_process";
import { promisify } from "node:util";
const program = process.argv[2];
const env = Object.assign(Object.create({ OWN: "own" }), process.env);
const read = async (child) => (await child.stdout.toArray()).join("");
const rejected = (call) => { try { call(); } catch (error) { return error.code; } };
const outputs = [
  execSync(`${program} -a`), execSync(`cd .&&"${program}" -a`, { env, encoding: "utf8" }), execSync(program, null),
  execFileSync(program), execFileSync(program, ["-a"]), execFileSync(program, { env }),
  execFileSync(program, null, { env }), execFileSync("env", [program, "-a"], { env }),
  spawnSync(program).stdout, spawnSync(program, undefined, { env }).stdout, spawnSync(program, { shell: true }).stdout,
  await read(spawn(program, ["-a"], { env })), await read(exec(program)), await read(execFile(program, ["-a"])),
  (await promisify(exec)(program)).stdout, (await promisify(execFile)(program, ["-a"], { env })).stdout,
];
console.log(JSON.stringify({
  outputs: outputs.map(String),
  errors: [() => spawnSync(), () => spawnSync(program, "a"), () => spawnSync(program, [], null),
    () => spawnSync(program, [], 1), () => execFileSync(program, [], []), () => spawn(program, [], "a")].map(rejected),
  functions: Object.entries(children).map(([key, each]) => [key, each.name, each.length]),
  kept: [env.API_TOKEN, process.env.API_TOKEN],
}));
"""


@pytest.fixture(scope="module")
def shared_user(tmp_path_factory):
    user = NodeUser(tmp_path_factory.mktemp("hook"))
    user.import_app("my shop", {**_FILES, "children.mjs": _CHILDREN})
    user.fw("integrate node")
    return user


@pytest.fixture(params=["node20", "node22", "node24", "node26"])
def each_node(request, shared_user, monkeypatch):
    monkeypatch.setitem(shared_user.env, "PATH", f"{install_programs(request.param)}:{shared_user.env['PATH']}")
    return shared_user


@pytest.fixture
def user(tmp_path):
    user = NodeUser(tmp_path)
    user.import_app(files=_FILES)
    user.fw("integrate node")
    return user


def replace_fw(user, script, seconds=30):
    write_files(user.home, {"mock-fw": script})
    text = re.sub(r'"program": "[^"]*"', f'"program": "{user.home}/mock-fw"', user.hook.read_text())
    user.hook.write_text(text.replace('"seconds": 30', f'"seconds": {seconds}'))


@pytest.mark.smoke
def test_app_gets_the_secrets_but_a_package_manager_that_it_spawns_does_not(shared_user):
    write_files(shared_user.directory, {"both.js": f'{APP} require("child_process").execSync("bin/yarn >&2");'})
    done = shared_user.type("node both.js")
    assert done.status == 0
    assert done.out == b""
    assert done.err.split() == ["bin/yarn", "none"]
    assert shared_user.read_report() == BOTH


def test_every_kind_of_main_program_gets_the_secrets(each_node):
    lines = [f"echo >> ~/report '{line}'; ({line})" for line in _STARTS]
    assert each_node.collect(*lines).splitlines() == [text for line in _STARTS for text in (line, BOTH)]


def test_inline_code_gets_no_secrets(each_node):
    code = """'require("./bare.js")'"""
    lines = (f'node -e {code} "$PWD/app.js"', f'node --eval={code} "$PWD/app.js"', f"echo {code} | node")
    assert each_node.collect(*lines).splitlines() == [_NOTHING] * 3


@pytest.mark.parametrize(("program", "token"), [("bin/other", TOKEN), ("bin/yarn", "none")])
def test_hook_does_not_change_child_process_calls_except_to_withhold_secrets_from_installs(each_node, program, token):
    hooked = each_node.type(f"node children.mjs {program}")
    plain = each_node.type(f"NODE_OPTIONS= API_TOKEN={TOKEN} node children.mjs {program}")
    expected = json.loads(plain.out)
    expected["outputs"] = [output.replace(TOKEN, token) for output in expected["outputs"]]
    assert hooked.err == ""
    assert json.loads(hooked.out) == expected


def test_package_manager_spawned_by_a_worker_thread_or_fork_gets_no_secrets(each_node):
    files = {
        "install.js": 'require("child_process").execSync("bin/yarn >> ~/report");',
        "both.js": 'new (require("worker_threads").Worker)("./install.js"); require("child_process").fork("install");',
    }
    write_files(each_node.directory, files)
    assert each_node.collect("node both.js").split() == ["bin/yarn", "none"] * 2


@pytest.mark.parametrize(
    "code",
    [
        'children.execSync("npm run dev", { env: { ...process.env, API_TOKEN: "own" } })',
        'process.env.API_TOKEN = "own"; children.fork("again.js")',
    ],
)
def test_value_that_the_program_sets_reaches_npm_run(shared_user, code):
    write_files(shared_user.directory, {"own.js": f'const children = require("child_process"); {code}'})
    assert shared_user.collect("node own.js") == f"own {PASSWORD}"


@pytest.mark.parametrize("password", ["test", "example-for-tests-3b7d1f9c"])
@pytest.mark.parametrize("command", ["npm run dev", "./dev.sh"])
def test_value_that_a_parent_loads_from_dotenv_test_reaches_its_npm_run_child(tmp_path, password, command):
    user = NodeUser(tmp_path)
    files = {
        ".env.test": f"DB_PASSWORD={password}\n",
        "dev.sh": "#!/bin/sh\nnpm run dev\n",
        "prepare.js": f"""require("dotenv").config({{ path: ".env.test", quiet: true }});
          require("child_process").execSync("{command}");""",
    }
    user.import_app(files=files)
    if password != "test":
        user.fw("import --yes .env.test")
    user.fw("integrate node")
    assert user.collect("node prepare.js") == f"{TOKEN} {password}"


def test_hook_does_not_override_a_shell_variable_or_consume_stdin(shared_user):
    write_files(shared_user.directory, {"copy.js": f"{APP} process.stdin.pipe(process.stdout);"})
    done = shared_user.type("echo typed | API_TOKEN=mine node copy.js")
    assert (done.out, done.err, shared_user.read_report()) == (b"typed\n", "", f"mine {PASSWORD}")


def test_hook_calls_fw_once_for_a_forking_app_and_never_for_a_global_tool(user):
    replace_fw(user, '#!/bin/sh\necho asked >> ~/report\nexec fw "$@"\n')
    write_files(user.home, {"tool.js": 'new (require("worker_threads").Worker)("./bare.js");'})
    assert user.collect("node fork.js", "npm -v", "node ~/tool.js").splitlines() == ["asked", BOTH, _NOTHING]


def test_hook_loads_secrets_if_the_manifest_is_in_pyproject_or_only_on_another_branch(user):
    manifest = user.directory / "factorywager.toml"
    tables = re.sub(r"(?m)^\[", "[tool.factorywager.", manifest.read_text())
    user.shell("git commit -q --allow-empty -m old; git branch old; git add factorywager.toml; git commit -qm new")
    assert user.collect("git switch -q old", "node app.js") == BOTH
    write_files(user.directory, {"pyproject.toml": tables, ".env": ""})
    done = user.type("node bare.js")
    assert user.read_report().startswith(TOKEN), done.err


def test_the_hook_loads_no_secret_outside_the_checkout(user):
    write_files(user.home, {"other/app.js": REPORT, "other/pyproject.toml": "[project]\n", "tool.js": REPORT})
    os.mkfifo(user.home / "other/.env")
    user.shell("git init -q ~")
    shutil.rmtree(user.directory / ".git")
    done = user.type("node ~/tool.js; cd ~/other; node app.js", "node app.js; echo ${NODE_OPTIONS-unset}")
    assert (done.out, done.err) == (b"unset\n", "")
    assert user.read_report().splitlines() == [_NOTHING] * 3


def test_hook_loads_no_secrets_and_suggests_fw_setup_in_a_fresh_clone(user):
    user.shell("mkdir ~/clone; cp factorywager.toml bare.js ~/clone; git init -q ~/clone")
    done = user.type("cd ~/clone; node bare.js")
    assert done.status == 0
    assert user.read_report() == _NOTHING
    assert "`fw setup`" in done.err


def test_a_package_linked_into_the_checkout_gets_the_secrets(shared_user):
    write_files(shared_user.home, {"store/lint.js": RECORDER})
    (shared_user.directory / "node_modules/lint").symlink_to(shared_user.home / "store")
    assert TOKEN in shared_user.collect("node node_modules/lint/lint.js")


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("script", "npmrc"), [("NODE_OPTIONS=--no-warnings node app.js", ""), ("node app.js", "node-options=--no-warnings")]
)
def test_hook_survives_a_script_or_setting_that_overwrites_node_options(user, script, npmrc):
    write_files(user.directory, {"package.json": format_package("shop", scripts={"dev": script}), ".npmrc": npmrc})
    assert user.collect("npm run dev") == BOTH
    assert "NODE_OPTIONS" not in user.fw("check").output


def test_hook_survives_a_tool_from_outside_the_checkout_that_overwrites_node_options(user):
    """A global cross-env is one. It gets no secrets itself, so it has no preload that would restore the option."""
    tool = """const [name, value] = process.argv[2].split("=");
    require("child_process").spawn("node", ["app.js"], { stdio: "inherit", env: { ...process.env, [name]: value } });"""
    (user.home / "set-env.js").write_text(tool)
    script = 'node "$HOME/set-env.js" NODE_OPTIONS=--no-warnings'
    write_files(user.directory, {"package.json": format_package("shop", scripts={"dev": script})})
    assert user.collect("npm run dev") == BOTH


@pytest.mark.smoke
def test_hook_reports_a_missing_secret_once_and_starts_the_program_with_the_others(user):
    user.fw("delete --yes API_TOKEN")
    done = user.type("node fork.js")
    assert done.status == 0
    assert done.out == b""
    assert user.read_report() == f"undefined {PASSWORD}"
    assert "API_TOKEN" in done.err
    assert done.err.count("the program starts without") == 1


@pytest.mark.parametrize(
    ("script", "warning"),
    [
        ("#!/gone/python\n", "mock-fw is gone; run `fw integrate node` again"),
        ("#!/bin/sh\nprintf 'API_TOKEN=half\\0'; exec sleep 600\n", "fw did not answer (ETIMEDOUT)"),
        ("#!/bin/sh\nprintf 'API_TOKEN=half\\0'; kill -9 $$\n", "fw did not answer (SIGKILL)"),
        ("#!/bin/sh\nprintf 'API_TOKEN=half\\0'; echo broken >&2; exit 1\n", "broken"),
        ("#!/bin/sh\nprintf 'FW_PRELOAD=/gone\\0TURBO_FW_STARTED=on\\0'\n", "the hook failed"),
    ],
)
def test_node_starts_with_a_warning_and_no_secrets_if_fw_is_missing_hangs_or_fails(user, script, warning):
    replace_fw(user, script, seconds=1 if "sleep" in script else 30)
    done = user.type("node bare.js")
    assert done.status == 0
    assert done.out == b""
    assert user.read_report() == _NOTHING
    assert warning in done.err


def test_node_starts_in_a_deleted_directory(shared_user):
    write_files(shared_user.home, {"tool.js": REPORT})
    done = shared_user.type("mkdir gone; cd gone; rmdir ../gone; node ~/tool.js; cd ~")
    assert shared_user.read_report() == _NOTHING
    assert "secrets" not in done.err


@pytest.mark.smoke
def test_the_app_gets_the_node_options_of_its_line_and_not_the_hook_s_path(tmp_path):
    user = NodeUser(tmp_path)
    code = f'{APP} console.log(process.env.NODE_OPTIONS); require("child_process").execSync("node parse.js");'
    parse = f'Object.assign(process.env, require("dotenv").parse(require("fs").readFileSync(".env")));{REPORT}'
    line = "NODE_OPTIONS=--enable-source-maps\n"
    user.import_app(files={".env": DOTENV_FILES[".env"] + line, "app.js": code, "parse.js": parse})
    user.fw("integrate node")
    assert user.type("node app.js").out == b"--enable-source-maps\n"
    assert user.read_report().splitlines() == [BOTH, BOTH]
