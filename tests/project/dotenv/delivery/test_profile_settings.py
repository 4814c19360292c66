"""With the real programs, an app gets its profile's settings beside that profile's secret."""

import json
import shutil
import sys

import pytest

from addons.integrations.start_hooks.node_user import PEERS, NodeUser, format_package, write_files
from harness.loaders import MODULES, require_compose
from harness.parts import require

pytestmark = [pytest.mark.external, pytest.mark.long, pytest.mark.smoke]

DEVELOPMENT, LIVE = "example-dev-5c1d9e7a3b", "example-live-8f2e6a4c9d"
FILES = {
    ".env": f"DB_PASSWORD={DEVELOPMENT}\nDB_HOST=localhost\n",
    ".env.production": f"DB_PASSWORD={LIVE}\nDB_HOST=db.example.com\n",
}
RIGHT = f"db.example.com {LIVE}"
PYTHON_REPORT = "print(values['DB_HOST'], values['DB_PASSWORD'])\n"
PYTHON_APP = f"import os, dotenv\ndotenv.load_dotenv()\nvalues = os.environ\n{PYTHON_REPORT}"
NODE_REPORT = "console.log(values.DB_HOST, values.DB_PASSWORD);"
NODE_APP = f'require("dotenv").config({{ quiet: true }}); const values = process.env; {NODE_REPORT}'
SCRIPT = '#!/bin/sh\nif [ "$(uname)" != Plan9 ]; then set -a; . ./.env; fi\necho "$DB_HOST $DB_PASSWORD"\n'


def format_node_package(name, script="node app.js"):
    return format_package(name, dependencies={"dotenv": "*"}, scripts={"start": script})


APPS = {
    "source": ({"start.sh": SCRIPT}, "./start.sh"),
    "override": ({"app.py": PYTHON_APP.replace("dotenv()", "dotenv(override=True)")}, "python app.py"),
    "dotenv_values": ({"app.py": f"import dotenv\nvalues = dotenv.dotenv_values()\n{PYTHON_REPORT}"}, "python app.py"),
    "node override": (
        {"package.json": format_node_package("shop"), "app.js": NODE_APP.replace("quiet", "override: true, quiet")},
        "node app.js",
    ),
    "dotenv.parse": (
        {
            "package.json": format_node_package("shop"),
            "app.js": f'const values = require("dotenv").parse(require("fs").readFileSync(".env")); {NODE_REPORT}',
        },
        "npm start -s",
    ),
    "make": ({"Makefile": "include .env\nexport\nrun:\n\t@python app.py\n", "app.py": PYTHON_APP}, "make -s run"),
}


def create(tmp_path, files, *, has_hooks=False):
    user = NodeUser(tmp_path)
    user.create_project("shop", files)
    shutil.copytree(PEERS / "node_modules/dotenv", user.directory / "node_modules/dotenv")
    user.fw("import --yes", *(name for name in files if ".env" in name))
    for runtime in ("node", "python") if has_hooks else ():
        user.fw(f"integrate {runtime}")
    return user


@pytest.mark.parametrize("name", APPS)
def test_fw_run_gives_the_profile_s_setting_and_no_other_start_changes(tmp_path, name: str) -> None:
    files, command = APPS[name]
    user = create(tmp_path, FILES | files)
    without_fw = user.shell(command)
    assert "warning" not in user.fw("check --profile production").err

    assert user.fw(f"run --profile production -- {command}").text == f"{RIGHT}\n"
    again = user.fw(f"run --profile production -- {command}")
    assert (again.text, again.err) == (f"{RIGHT}\n", "")
    assert user.fw(f"run --profile production -- fw run -- {command}").text == f"{RIGHT}\n"

    for prefix in ("run", "run --profile production -- fw run --profile default"):
        assert user.fw(f"{prefix} -- {command}").text == f"localhost {DEVELOPMENT}\n"
    assert user.shell(command) == without_fw
    assert "warning" not in user.fw("check").err
    user.fw("import --undo --all")
    assert (user.directory / ".env").read_text() == FILES[".env"]


@pytest.mark.parametrize("name", [name for name in APPS if name != "source"])
def test_a_start_hook_gives_the_profile_s_setting(tmp_path, name: str) -> None:
    files, command = APPS[name]
    user = create(tmp_path, FILES | files, has_hooks=True)
    assert user.collect(f"FACTORYWAGER_PROFILE=production {command} > ~/report") == RIGHT
    plain = user.type(f"{command} > ~/report")
    assert (user.read_report(), plain.err) == (f"localhost {DEVELOPMENT}", "")


def test_compose_beside_node_s_dotenv_gets_the_profile_through_make(tmp_path) -> None:
    files = {
        "package.json": format_node_package("shop"),
        "app.js": NODE_APP,
        "compose.yaml": "services:\n  app:\n    image: a\n    env_file: .env\n",
        "Makefile": "show:\n\t@docker-compose config --format json\n",
    }
    user = create(tmp_path, FILES | files)
    user.env["PATH"] = f"{require_compose().parent}:{user.env['PATH']}"

    def read_host(prefix):
        return user.fw(f"{prefix} -- make -s show").json()["services"]["app"]["environment"]["DB_HOST"]

    assert read_host("run --profile production") == "db.example.com"
    assert read_host("run") == read_host("run --profile production -- fw run --profile default") == "localhost"
    assert "\nDB_HOST=localhost\n" in (user.directory / ".env").read_text()


def test_fw_run_below_make_gives_the_profile_s_setting(tmp_path) -> None:
    makefile = "include .env\nexport\nrun:\n\t@fw run --profile production -- python app.py\n"
    user = create(tmp_path, FILES | {"Makefile": makefile, "app.py": PYTHON_APP})
    assert user.shell("make -s run") == f"{RIGHT}\n"


def test_an_export_and_the_library_fill_a_yielding_line(tmp_path) -> None:
    user = create(tmp_path, FILES | APPS["source"][0])
    assert user.shell('eval "$(fw export --secrets --profile production)"; ./start.sh') == f"{RIGHT}\n"
    code = "import factorywager, os; factorywager.load(profile='production'); os.system('./start.sh')"
    assert user.shell(f'{sys.executable} -c "{code}"') == f"{RIGHT}\n"

    (user.home / "job").touch()
    masks = user.fw("export --secrets --profile production --format github", env={"GITHUB_ENV": str(user.home / "job")})
    assert "db.example.com" not in masks.text


def test_check_fails_until_setup_has_restored_a_line_that_a_new_reader_would_misread(tmp_path) -> None:
    user = create(tmp_path, FILES | APPS["source"][0])
    user.fw("run --profile production -- ./start.sh")
    write_files(user.directory, {"tool.py": "print(open('.env').read())\n"})
    checked = user.start("fw", "check")
    assert checked.status == 12
    assert "tool.py would misread the lines of DB_HOST" in checked.err
    user.fw("setup")
    assert "\nDB_HOST=localhost\n" in (user.directory / ".env").read_text()
    user.fw("check")


def test_an_inner_run_withholds_the_copy_of_an_excluded_secret(tmp_path) -> None:
    files = {**FILES, ".env": f"API_TOKEN={DEVELOPMENT}\nDB_PASSWORD=changeme\n", **APPS["node override"][0]}
    user = create(tmp_path, files)
    user.fw("set API_TOKEN --profile production", stdin="example-other-7d3b1f5e")
    assert LIVE not in user.fw("run --profile production -- fw run --except DB_PASSWORD -- env").text


# --- workspaces ----------------------------------------------------------------------------------


def create_workspace(tmp_path, files, *, has_turbo=False):
    root = {"package.json": format_package("shop", workspaces=["apps/*"], packageManager="npm@11.0.0")}
    if has_turbo:
        require(str(MODULES / ".bin/turbo"))
        root |= {"turbo.json": json.dumps({"tasks": {"start": {"cache": False}}}), "package-lock.json": "{}"}
    user = create(tmp_path, root | files)
    user.env["PATH"] += f":{MODULES}/.bin"
    return user


def describe_app(folder, host, password, code=None):
    name = folder.rpartition("/")[2]
    return {
        f"{folder}/.env": FILES[".env"],
        f"{folder}/.env.production": f"DB_PASSWORD={password}\nDB_HOST={host}\n",
        f"{folder}/package.json": format_node_package(name, "python app.py" if code else "node app.js"),
        f"{folder}/app.py" if code else f"{folder}/app.js": code or NODE_APP,
    }


@pytest.mark.parametrize("command", ["npm start -s -ws", "turbo run start"])
@pytest.mark.parametrize("code", [None, PYTHON_APP], ids=["node", "python"])
def test_each_app_gets_its_own_profile_from_the_root(tmp_path, command: str, code) -> None:
    apps = describe_app("apps/api", "api.example.com", LIVE, code) | describe_app(
        "apps/web", "web.example.com", LIVE[::-1]
    )
    if code:
        apps["apps/api/package.json"] = format_package("api", scripts={"start": "python app.py"})
    user = create_workspace(tmp_path, apps, has_turbo="turbo" in command)
    output = user.fw(f"run --profile production -- {command}").text
    assert f"api.example.com {LIVE}" in output
    assert f"web.example.com {LIVE[::-1]}" in output
    assert user.fw(f"run -- {command}").text.count(f"localhost {DEVELOPMENT}") == 2


def test_the_root_s_placeholder_does_not_replace_an_app_s_secret(tmp_path) -> None:
    root = {
        ".env": "ROOT_TOKEN=example-root-2b7e4d1c\n",
        ".env.production": "ROOT_TOKEN=example-root-9a3f6c8e\nDB_PASSWORD=changeme\nDB_HOST=root\n",
    }
    user = create_workspace(tmp_path, root | describe_app("apps/api", "db.example.com", LIVE))
    for command in ("npm start -s -w api", "npm start -s -ws"):
        assert user.fw(f"run --profile production -- {command}").text == f"{RIGHT}\n"


@pytest.mark.parametrize(
    ("script", "files"),
    [
        ("node app.js", {"app.js": NODE_APP.replace("quiet", 'path: "../../.env", quiet')}),
        ("python app.py", {"app.py": PYTHON_APP}),
    ],
    ids=["node", "python"],
)
def test_the_root_s_profile_gets_past_turborepo(tmp_path, script: str, files) -> None:
    dependencies = {"dotenv": "*"} if "node" in script else {}
    package = format_package("api", dependencies=dependencies, scripts={"start": script})
    app = {f"apps/api/{name}": text for name, text in {**files, "package.json": package}.items()}
    user = create_workspace(tmp_path, FILES | app, has_turbo=True)
    assert RIGHT in user.fw("run --profile production -- turbo run start").text
    assert f"localhost {DEVELOPMENT}" in user.fw("run -- turbo run start").text


def test_a_run_in_a_task_that_lost_the_outer_profile_gets_none_of_its_settings(tmp_path) -> None:
    package = format_node_package("api", "fw run -- node app.js")
    app = {"apps/api/app.js": NODE_APP.replace("quiet", 'path: "../../.env", quiet'), "apps/api/package.json": package}
    user = create_workspace(tmp_path, FILES | app, has_turbo=True)
    assert f"localhost {DEVELOPMENT}" in user.fw("run --profile production -- turbo run start").text


def test_a_setting_that_turborepo_drops_and_no_line_carries_stops_the_start(tmp_path) -> None:
    package = format_package("api", scripts={"start": "python app.py"})
    app = {"apps/api/app.py": PYTHON_APP, "apps/api/package.json": package}
    user = create_workspace(tmp_path, {**FILES, ".env": f"DB_PASSWORD={DEVELOPMENT}\n", **app}, has_turbo=True)
    refused = user.start("fw", "run", "--profile", "production", "--", "turbo", "run", "start")
    assert refused.status == 12
    assert "`globalEnv` in turbo.json" in refused.err

    path = user.directory / "turbo.json"
    config = json.loads(path.read_text())
    path.write_text(json.dumps(config | {"globalEnv": [*config.get("globalEnv", ()), "DB_HOST"]}))
    assert RIGHT in user.fw("run --profile production -- turbo run start").text
