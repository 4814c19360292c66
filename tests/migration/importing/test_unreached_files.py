"""An app that cannot load ``.env.test`` gets its secrets with or without a loader, and tests keep their values."""

import json
import sys

import pytest

from harness.loaders import find_node
from harness.writers import peer

from .workshop import SECRET, import_files, write

_SHOW = "import os\nprint(os.environ.get('API_TOKEN'))\n"
_DOTENVS = {".env": f"API_TOKEN={SECRET}\n", ".env.test": "API_TOKEN=only-for-tests\n"}
_PYTHON = {
    **_DOTENVS,
    "requirements.txt": "python-dotenv\n",
    "app.py": f"import dotenv\ndotenv.load_dotenv()\n{_SHOW}",
    "tests/conftest.py": "import dotenv\ndotenv.load_dotenv('.env.test')\n",
}


def _start(command, *arguments, env=None):
    return command.fw("run --", sys.executable, *arguments, env=env).text.strip()


def test_an_app_keeps_its_secret_if_only_the_call_of_its_loader_is_removed(command):
    import_files(command, _PYTHON)
    write(command, {"app.py": _SHOW})
    assert _start(command, "app.py") == _start(command, "-m", "app") == SECRET


@pytest.mark.parametrize(
    "files",
    [
        {"settings.py": "load_dotenv('.env.test')"},
        {"settings.py": "load_dotenv(f'.env.{mode}')"},
        {"settings.yaml": "file: .env.test"},
        {".env.local": "ENV_FILE=.env.test"},
        {"release.py": "import subprocess"},
        {"release.py": "from tests import conftest"},
        {"release.js": "require('node:child_process')"},
        {"package.json": '{"nodemonConfig": {"exec": "dotenv -e .env.test node"}}'},
        {f"src/m{number}.py": "" for number in range(301)},
    ],
    ids=["named", "computed", "configured", "line", "python", "imported", "node", "nodemon", "too many"],
)
def test_an_app_that_may_lead_to_the_file_of_tests_leaves_the_choice_to_its_loader(command, files):
    import_files(command, _PYTHON)
    write(command, {"app.py": _SHOW, **files})
    assert _start(command, "app.py") == "None"


def test_a_command_that_may_run_tests_leaves_the_choice_to_its_loader(command):
    import_files(command, _PYTHON)
    write(command, dict.fromkeys(["app.py", "lib/behave.py", "tests/serve.py", "node_modules/runner/cli.py"], _SHOW))
    assert _start(command, "app.py", env={"APP_ENV": "test"}) == "None"
    assert _start(command, "app.py", env={"ENV_FILE": ".env.test"}) == "None"
    assert _start(command, "-c", _SHOW) == "None"
    assert _start(command, "tests/serve.py") == "None"
    assert _start(command, "node_modules/runner/cli.py") == "None"
    assert _start(command, "-m", "behave", env={"PYTHONPATH": "lib"}) == "None"


def test_a_loader_that_goes_by_the_mode_keeps_its_choice(command):
    import_files(command, {**_DOTENVS, "package.json": '{"dependencies": {"dotenv-flow": "4"}}', "app.py": _SHOW})
    assert _start(command, "app.py") == "None"


@pytest.mark.parametrize("package", ["dotenv", "@prisma/client"])
def test_node_s_dotenv_gives_the_same_values_whether_or_not_the_app_calls_it(command, package):
    command.env["NODE_PATH"] = str(peer("dotenv").parent)
    load = "require('dotenv').config"
    show = "console.log(process.env.API_TOKEN)"
    manifest = json.dumps({"dependencies": {package: "6"}})
    files = {
        "package.json": manifest,
        "app.js": f"{load}()" if package == "dotenv" else "",
        "a.test.js": f"{load}({{path: '.env.test', quiet: true}});{show}",
    }
    import_files(command, _DOTENVS | files)

    # With `override`, which the import has not seen, the reference has to work beside the plain variable.
    for call in ("", f"{load}({{quiet: true}})", f"{load}({{quiet: true, override: true}})"):
        write(command, {"app.js": f"{call};{show}"})
        assert command.fw("run --", find_node(), "app.js").text == f"{SECRET}\n"
    assert command.fw("run --", find_node(), "a.test.js").text == "only-for-tests\n"
