"""With the start hooks on, `fw run` and `fw agent run` give a program no more than they did without them."""

import json
import venv

import pytest

from harness.loaders import MODULES, find_node
from harness.parts import require
from rules.user import User

from .imported_project import KEY, PASSWORD, import_project

pytestmark = [pytest.mark.external, pytest.mark.long]

PACKAGE = {
    "name": "shop",
    "packageManager": "npm@11.0.0",
    "scripts": {"show": "node app.js && .venv/bin/python app.py"},
}
FILES = {
    "package.json": json.dumps(PACKAGE),
    "package-lock.json": json.dumps({"lockfileVersion": 3, "packages": {"": {}}}),
    "turbo.json": json.dumps({"envMode": "strict", "tasks": {"show": {"cache": False}}}),
    "app.js": 'console.log("shown", JSON.stringify(process.env));\n',
    "app.py": 'import os\nprint("shown", dict(os.environ))\n',
    ".env": f"API_KEY={KEY}\nDB_PASSWORD={PASSWORD}\n",
    ".gitignore": ".env\n.venv\nnode_modules\n",
}
BOTH = ["sh", "-c", PACKAGE["scripts"]["show"]]


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    user = User(tmp_path_factory.mktemp("ada"))
    import_project(user, FILES)
    venv.create(user.directory / ".venv", symlinks=True)
    programs = user.directory / "node_modules/.bin"
    programs.mkdir(parents=True)
    (programs / "npm").symlink_to(find_node().parents[1] / "lib/node_modules/npm/bin/npm-cli.js")
    user.env |= {
        "PATH": f"{programs}:{find_node().parent}:{user.env['PATH']}",
        "TURBO_TELEMETRY_DISABLED": "1",
        "TURBO_NO_UPDATE_NOTIFIER": "1",
        "npm_config_update_notifier": "false",
    }
    user.fw("integrate python")
    user.fw("integrate node")
    user.env["NODE_OPTIONS"] = f'--require "{user.home}/.local/share/factorywager/start-hooks/start.cjs"'
    return user


def count_programs_with_key(done):
    assert done.status == 0, done.err
    lines = [line for line in done.out.decode().splitlines() if "shown " in line]
    assert len(lines) == 2
    return sum(KEY in line for line in lines)


@pytest.mark.parametrize(
    "outer",
    [
        pytest.param("run --except API_KEY", marks=pytest.mark.smoke),
        "run --only DB_PASSWORD",
        "run --no-inherit --except API_KEY",
        "run --no-project",
        "agent run",
        "run --sandbox",
        "agent run --sandbox",
    ],
)
def test_start_hooks_do_not_deliver_a_secret_that_run_or_agent_run_withheld(shop, outer):
    if "--sandbox" in outer:
        require("bwrap")
    assert count_programs_with_key(shop.start(*BOTH)) == 2
    assert count_programs_with_key(shop.fw(outer, "--", *BOTH)) == 0


def test_start_hooks_do_not_deliver_a_withheld_secret_to_turborepo_tasks_under_run(shop):
    turbo = ["node", str(MODULES / "turbo/bin/turbo"), "run", "show"]
    assert count_programs_with_key(shop.start(*turbo)) == 2
    for outer in ("run --except API_KEY", "agent run"):
        done = shop.fw(outer, "--", *turbo)
        assert count_programs_with_key(done) == 0
        assert done.out.count(b"TURBO_FW_STARTED") == 2  # only Linux could find it in an ancestor
