"""`fw check` passes exactly when each app that starts from a workspace's root gets its values.

The apps run under the real npm and Turborepo, with Node's dotenv or python-dotenv.
"""

import json
import sys
from pathlib import Path

import pytest

from harness.loaders import HOME, MODULES, find_node

from .user import User

pytestmark = [pytest.mark.external, pytest.mark.long]

API, WEB, SHARED, LIVE = "api7Qx2Lm9Rt4Kp", "web5Nw8Hs3Jc6Vb", "all2Kd4Fg6Hj8Lp", "live9Tz3Bq7Xc1Mw"
NPM = "npm run dev --workspaces --silent"
TURBO = "turbo run dev --log-prefix=none --concurrency=1"
RIGHT = {"api": [API, SHARED], "web": [WEB, SHARED]}

_NODE = """require("dotenv").config({ quiet: true });
const app = require("path").basename(process.cwd());
console.log("=" + JSON.stringify({ [app]: [process.env.DB_PASSWORD, process.env.SENTRY_TOKEN] }));
"""
_PYTHON = """import json, os
from dotenv import load_dotenv
load_dotenv()
print("=" + json.dumps({os.path.basename(os.getcwd()): [os.getenv("DB_PASSWORD"), os.getenv("SENTRY_TOKEN")]}))
"""


def _import(tmp_path, *, runtime="node", has_turbo=False, web=WEB):
    """Both apps have DB_PASSWORD. Their examples also name SENTRY_TOKEN, which the root gets after the import."""
    user = User(tmp_path)
    user.directory = tmp_path / "shop"
    user.env["PATH"] += f":{Path(find_node()).parent}:{MODULES}/.bin"
    user.env |= {"NODE_PATH": f"{HOME}/node_modules", "NPM_CONFIG_UPDATE_NOTIFIER": "false"}
    user.env |= {"TURBO_TELEMETRY_DISABLED": "1", "TURBO_NO_UPDATE_NOTIFIER": "1"}
    root = {"name": "shop", "workspaces": ["apps/*"], "packageManager": "npm@10.0.0"}
    files = {".gitignore": ".env\n.turbo\n", "package.json": json.dumps(root)}
    if has_turbo:
        files["turbo.json"] = '{"tasks": {"dev": {"cache": false}}}'
        files["package-lock.json"] = '{"lockfileVersion": 3, "packages": {}}'
    for app, password in (("api", API), ("web", web)):
        package = {"name": app, "scripts": {"dev": f"{sys.executable} app.py"}}
        if runtime == "node":
            package |= {"scripts": {"dev": "node app.js"}, "dependencies": {"dotenv": "*"}}
            # Turborepo drops NODE_PATH.
            files[f"apps/{app}/app.js"] = f"module.paths.push({json.dumps(str(MODULES))});\n{_NODE}"
        else:
            files |= {f"apps/{app}/app.py": _PYTHON, f"apps/{app}/requirements.txt": "python-dotenv\n"}
        files[f"apps/{app}/package.json"] = json.dumps(package)
        files[f"apps/{app}/.env"] = f"DB_PASSWORD={password}\n"
        files[f"apps/{app}/.env.example"] = "DB_PASSWORD=\nSENTRY_TOKEN=\n"
    for name, text in files.items():
        (user.directory / name).parent.mkdir(parents=True, exist_ok=True)
        (user.directory / name).write_text(text)
    user.shell("git init -q; git add -A; git commit -qm apps")
    user.fw("import --yes")
    user.fw("project add SENTRY_TOKEN")
    user.fw("set SENTRY_TOKEN", stdin=SHARED)
    return user


def _forget_files(user, *apps):
    """Leave the checkout as a new clone has it."""
    for app in apps or ("api", "web"):
        (user.directory / "apps" / app / ".env").unlink()


def _start(user, command, options=""):
    done = user.fw(f"run {options} -- {command}")
    lines = [json.loads(line[1:]) for line in done.text.splitlines() if line.startswith("=")]
    return {app: values for line in lines for app, values in line.items()}, done.unwrapped


def _split(user):
    manifest = user.directory / "apps/web/factorywager.toml"
    manifest.write_text(f"{manifest.read_text()}SENTRY_TOKEN = {{ own = true }}\n")
    user.shell(f"cd apps/web; printf {LIVE} | fw set SENTRY_TOKEN")


@pytest.mark.parametrize("command", [NPM, pytest.param(TURBO, marks=pytest.mark.smoke)])
def test_node_apps_get_their_values_from_the_root_of_a_new_clone_without_setup(tmp_path, command):
    user = _import(tmp_path, has_turbo=command == TURBO)
    _forget_files(user)
    values, messages = _start(user, command)
    assert values == RIGHT
    assert "DB_PASSWORD" not in messages
    user.fw("check")


@pytest.mark.parametrize("command", [NPM, pytest.param(TURBO, marks=pytest.mark.smoke)])
def test_check_fails_until_setup_has_given_python_apps_their_references(tmp_path, command):
    user = _import(tmp_path, runtime="python", has_turbo=command == TURBO)
    _forget_files(user)
    values, messages = _start(user, command)
    assert values != RIGHT
    assert "without a reference; run `fw setup`" in messages
    apps = user.fw("check --json", status=3).json()["apps"]
    assert [(app["folder"], len(app["problems"])) for app in apps] == [("apps/api", 1), ("apps/web", 1)]

    user.fw("setup")
    user.fw("check")
    assert _start(user, command)[0] == RIGHT


@pytest.mark.smoke
def test_a_node_app_without_a_value_does_not_get_that_of_the_only_app_that_has_one(tmp_path):
    user = _import(tmp_path)
    user.shell("cd apps/web; fw delete DB_PASSWORD")
    _forget_files(user)
    assert _start(user, NPM)[0] == {"api": [API, SHARED], "web": [None, SHARED]}


@pytest.mark.smoke
def test_a_deployment_s_setup_links_the_inherited_secrets_too(tmp_path):
    user = _import(tmp_path, runtime="python", has_turbo=True)
    manifest = user.directory / "factorywager.toml"
    manifest.write_text(f'{manifest.read_text()}\n[profiles.production]\ninherits = ["default"]\n')
    for folder, name in ((".", "SENTRY_TOKEN"), ("apps/api", "DB_PASSWORD"), ("apps/web", "DB_PASSWORD")):
        user.shell(f"cd {folder}; printf {LIVE}{folder[5:]} | fw set {name} --profile production")
    user.shell("git add -A; git commit -qm import; git clone -q . ../server")
    user.directory = tmp_path / "server"

    assert "fw setup --profile production" in user.fw("check --profile production", status=3).unwrapped
    user.fw("setup --profile production")
    user.fw("check --profile production")
    expected = {"api": [f"{LIVE}api", LIVE], "web": [f"{LIVE}web", LIVE]}
    assert _start(user, TURBO, "--profile production")[0] == expected


@pytest.mark.smoke
def test_check_passes_if_turbo_json_lists_the_variables_of_apps_without_files(tmp_path):
    user = _import(tmp_path, runtime="python", has_turbo=True, web=API)
    _forget_files(user)
    user.fw("check", status=3)
    config = json.loads((user.directory / "turbo.json").read_text()) | {"globalEnv": ["DB_*", "SENTRY_TOKEN"]}
    (user.directory / "turbo.json").write_text(json.dumps(config))
    user.fw("check")
    assert _start(user, TURBO)[0] == {"api": [API, SHARED], "web": [API, SHARED]}


@pytest.mark.parametrize(
    ("runtime", "command"),
    [("node", NPM), ("node", TURBO), pytest.param("python", NPM, marks=pytest.mark.smoke), ("python", TURBO)],
)
def test_an_app_s_own_value_reaches_it_beside_the_root_s_without_a_warning(tmp_path, runtime, command):
    user = _import(tmp_path, runtime=runtime, has_turbo=command == TURBO)
    _split(user)
    values, messages = _start(user, command)
    assert values == {"api": [API, SHARED], "web": [WEB, LIVE]}
    assert "SENTRY_TOKEN" not in messages
    assert "no problems" in user.fw("check").unwrapped


_OVERRIDE = "sed -i 's/dotenv()/dotenv(override=True)/' app.py; sed -i s/-dotenv/-dotenv-override/ *.toml"
_RENAME = "sed -i s/SENTRY_TOKEN/WEB_TOKEN/ app.py; fw secret move SENTRY_TOKEN WEB_TOKEN --yes"


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("change", "remedy"),
    [("rm apps/web/package.json", _OVERRIDE), ("sed -i /SENTRY/d apps/api/.env apps/api/.env.example", _RENAME)],
    ids=["no package", "another package has no line"],
)
def test_check_fails_while_the_root_s_value_replaces_a_python_app_s_own(tmp_path, change, remedy):
    user = _import(tmp_path, runtime="python")
    _split(user)
    user.shell(change)
    report = user.fw("check", status=3).unwrapped
    assert "apps/web: from the root, it gets the shared SENTRY_TOKEN in place of its own" in report
    assert "run `fw check` there" in report
    user.shell("cd apps/web && fw check")

    user.shell(f"cd apps/web; {remedy}")
    user.fw("check")
    (user.directory / "all.sh").write_text(f"for app in apps/*; do (cd $app; {sys.executable} app.py); done")
    assert _start(user, "sh all.sh")[0] == {"api": [API, SHARED], "web": [WEB, LIVE]}


@pytest.mark.smoke
def test_check_fails_if_the_root_s_value_replaces_one_that_a_python_app_has_imported(tmp_path):
    user = _import(tmp_path, runtime="python")
    user.shell(f"cd apps/web; rm package.json; sed -i /SENTRY/d .env; echo SENTRY_TOKEN={LIVE} >> .env")
    user.fw("import --yes")
    assert "own = true" not in (user.directory / "apps/web/factorywager.toml").read_text()
    assert "it gets the shared SENTRY_TOKEN in place of its own" in user.fw("check", status=3).unwrapped


@pytest.mark.smoke
def test_the_only_app_gets_a_reference_for_a_variable_that_the_root_has_too(tmp_path):
    user = User(tmp_path)
    user.directory = tmp_path / "shop"
    user.directory.mkdir()
    user.shell(
        f"git init -q; echo .env > .gitignore; echo API_TOKEN={SHARED} > .env\n"
        f"mkdir api; echo API_TOKEN={API} > api/.env; echo python-dotenv > api/requirements.txt"
    )
    user.fw("import --yes")
    assert "API_TOKEN=${FW_" in (user.directory / "api/.env").read_text()


@pytest.mark.smoke
def test_a_node_app_s_own_value_replaces_the_root_s_which_another_package_needs(tmp_path):
    user = _import(tmp_path)
    _split(user)
    _forget_files(user, "api")
    assert _start(user, NPM)[0] == {"api": [API, SHARED], "web": [WEB, LIVE]}


@pytest.mark.smoke
def test_an_app_s_values_yield_to_a_script_and_reach_neither_another_app_nor_a_nested_run(tmp_path):
    user = _import(tmp_path)
    _forget_files(user, "api")
    package = json.loads((user.directory / "apps/api/package.json").read_text())
    spawn = 'node -e \'require("child_process").execSync(process.argv[1], {stdio: "inherit"})\''
    package["scripts"] |= {
        "own": "DB_PASSWORD=scripted node app.js",
        "other": f"{spawn} 'cd ../web; node app.js'",
        "nested": f"{spawn} 'fw run --except DB_PASSWORD -- node app.js'",
        "changed": f"{spawn} 'printf {LIVE} | fw set --yes DB_PASSWORD; fw run -- node app.js'",
    }
    (user.directory / "apps/api/package.json").write_text(json.dumps(package))

    def start(script):
        return _start(user, f"npm run {script} --workspaces --if-present --silent")[0]

    assert start("own")["api"][0] == "scripted"
    assert start("other")["web"][0] == WEB
    assert start("nested")["api"][0] is None
    assert start("changed")["api"][0] == LIVE


@pytest.mark.smoke
def test_a_nested_run_at_the_root_does_not_keep_an_app_s_excluded_value(tmp_path):
    user = _import(tmp_path)
    _forget_files(user)
    assert WEB not in user.fw("run -- fw run --except DB_PASSWORD -- env").text


@pytest.mark.smoke
def test_turborepo_is_said_to_lack_a_secret_only_where_no_preload_brings_it(tmp_path):
    user = _import(tmp_path, has_turbo=True)
    path = user.directory / "apps/web/.env"
    path.write_text("".join(line for line in path.read_text().splitlines(True) if "DB_PASSWORD" not in line))
    values, messages = _start(user, TURBO)
    assert values == RIGHT
    assert "does not get" not in messages
    assert "does not get" not in user.fw("check").unwrapped
    user.directory = path.parent
    assert "Turborepo does not get DB_PASSWORD" in user.fw("check").unwrapped


@pytest.mark.smoke
def test_check_fails_while_a_copy_of_the_example_hides_an_app_s_own_value(tmp_path):
    user = _import(tmp_path)
    user.shell("cp apps/web/.env.example apps/web/.env")
    assert "cd apps/web && fw setup DB_PASSWORD" in user.fw("check", status=3).unwrapped
    user.shell("cd apps/web && fw setup DB_PASSWORD")
    user.fw("check")
    assert _start(user, NPM)[0] == RIGHT


@pytest.mark.smoke
def test_an_app_without_dotenv_files_gets_its_secret_from_the_root_and_is_checked(tmp_path):
    user = _import(tmp_path)
    user.shell("cp -r apps/web apps/docs; cd apps/docs; rm .env*; sed -i s/web/docs/ package.json")
    (user.directory / "apps/docs/factorywager.toml").write_text('[project]\nname = "docs"\n[secrets.DB_PASSWORD]\n')
    assert "apps/docs: DB_PASSWORD" in user.fw("check", status=3).unwrapped
    user.shell(f"cd apps/docs; printf {LIVE} | fw set DB_PASSWORD")
    user.fw("check")
    assert _start(user, NPM)[0] == RIGHT | {"docs": [LIVE, SHARED]}


@pytest.mark.smoke
@pytest.mark.parametrize("command", ["check", "setup"])
def test_the_problems_of_the_root_and_of_every_app_are_reported_together(tmp_path, command):
    user = _import(tmp_path)
    user.shell("for app in api web; do (cd apps/$app; fw delete DB_PASSWORD); done")
    done = user.fw(command, status=None)  # the two commands have different statuses without a terminal
    assert done.status != 0
    assert "apps/api: " in done.err
    assert "apps/web: " in done.err


@pytest.mark.smoke
def test_another_import_keeps_an_app_s_reference_to_the_root_s_secret(tmp_path):
    user = _import(tmp_path, runtime="python", has_turbo=True)
    with (user.directory / "apps/web/.env").open("a") as file:
        file.write(f"MAIL_TOKEN={LIVE}\n")
    user.fw("import --yes")
    assert _start(user, TURBO)[0] == RIGHT
    assert "SENTRY_TOKEN" not in (user.directory / "apps/web/factorywager.toml").read_text()


@pytest.mark.smoke
def test_removing_the_root_s_secret_removes_the_apps_references(tmp_path):
    user = _import(tmp_path)
    assert "SENTRY_TOKEN=${FW_" in (user.directory / "apps/web/.env").read_text()
    user.fw("delete SENTRY_TOKEN --undeclare")
    assert "SENTRY_TOKEN" not in (user.directory / "apps/web/.env").read_text()


@pytest.mark.smoke
def test_renaming_the_root_s_secret_renames_the_apps_references(tmp_path):
    user = _import(tmp_path)
    user.fw("secret move SENTRY_TOKEN ERRORS_TOKEN --yes")
    text = (user.directory / "apps/web/.env").read_text()
    assert "SENTRY_TOKEN" not in text
    assert "ERRORS_TOKEN=${FW_" in text


@pytest.mark.smoke
def test_check_reads_no_further_app_once_the_store_is_unavailable(tmp_path):
    user = _import(tmp_path)
    manifest = user.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().partition("[secrets")[0])
    done = user.fw("check --store secret-service", status=10)
    assert "apps/web" not in done.err
