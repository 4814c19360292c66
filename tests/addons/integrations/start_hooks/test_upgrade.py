"""The hooks that the real 1.6.0 has installed keep working, and are replaced at their first start."""

import sys

import pytest

from harness.python_hook import create_environment
from rules.team_scenarios.scenario import extract_release

from .node_user import APP, BOTH, DOTENV_FILES, PASSWORD, PEERS, TOKEN, NodeUser, format_package, write_files

pytestmark = [pytest.mark.external, pytest.mark.long]

# The hooks keep this path. It runs the version that ~/source names.
_FW = f"""#!/bin/sh
code='import runpy, sys; del sys.argv[0]; runpy.run_module("factorywager", run_name="__main__")'
PYTHONPATH=$(cat ~/source) exec {sys.executable} -c "$code" "$0" "$@"
"""
_FILES = {
    **DOTENV_FILES,
    "package.json": format_package("shop", dependencies={"dotenv": "*"}, scripts={"dev": "node app.js"}),
    "requirements.txt": "python-dotenv\n",
    "app.js": APP,
    "parent.js": f"""{APP} process.env.API_TOKEN += "_2";
      require("child_process").execSync(process.argv[2]);""",
    "parent.py": "import dotenv, os, subprocess, sys\ndotenv.load_dotenv()\n"
    "with open('../report', 'a') as file: print(os.environ['API_TOKEN'], os.environ['DB_PASSWORD'], file=file)\n"
    "os.environ['API_TOKEN'] += '_2'\nsubprocess.run(sys.argv[1], shell=True, check=True)\n",
    "uv": '#!/bin/sh\necho "${API_TOKEN-none} ${DB_PASSWORD-none}" >> ~/report\n',
}


@pytest.fixture
def user(tmp_path):
    user = NodeUser(tmp_path).create_project("shop", _FILES)
    (user.directory / "node_modules").symlink_to(PEERS / "node_modules")
    create_environment(user.home / "second")
    write_files(user.home, {"bin/fw": _FW, "source": str(extract_release(tmp_path, "1.6"))})
    user.env["PATH"] = f"{user.home}/bin:{user.env['PATH']}"
    user.shell("fw import --yes .env; fw integrate node; fw integrate python; fw integrate python ~/second")
    assert count_old_hooks(user) == 3
    write_files(user.home, {"source": ""})
    return user


def count_old_hooks(user):
    return sum("FW_SEALED_" in path.read_text() for path in (user.hook, *user.home.rglob("factorywager_start.py")))


@pytest.mark.parametrize("parent", [pytest.param("node parent.js", marks=pytest.mark.smoke), "python parent.py"])
def test_first_start_gets_the_secrets_and_replaces_every_hook(user, parent):
    done = user.type(f"{parent} 'npm run -s dev'", f"{parent} './uv sync'")
    assert user.read_report().splitlines() == [BOTH, f"{TOKEN}_2 {PASSWORD}", BOTH, "none none"]
    assert (done.err, count_old_hooks(user)) == ("", 0)


def test_integrate_node_replaces_all_hooks_installed_by_an_older_release(user):
    user.shell("fw integrate node --dry-run")
    assert count_old_hooks(user) == 3
    user.shell("fw integrate node")
    assert count_old_hooks(user) == 0


def test_hook_that_cannot_be_replaced_works_with_a_warning(user):
    done = user.type("unshare --mount sh -c 'mount -o bind,ro .venv .venv; python parent.py true'")
    assert user.read_report() == BOTH
    assert "`fw integrate python`" in done.err
