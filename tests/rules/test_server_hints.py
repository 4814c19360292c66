"""The hints and the start hooks on a server."""

import re
import shutil
import venv

import pytest

from harness.parts import require

from .server_clone import DEV_KEY, DEV_SESSION, LIVE_KEY, LIVE_SESSION, PRODUCTION, SHOW, clone, share_project
from .team_offer import send

pytestmark = pytest.mark.external

APP = ".venv/bin/python app.py"
HOOKED = "FACTORYWAGER_PROFILE=production"


@pytest.fixture
def author(tmp_path):
    return share_project(tmp_path)


def test_a_member_shares_the_value_that_a_server_lacks(author):
    server = clone(author)
    hint = server.fw(f"run {PRODUCTION} {SHOW}", status=3).unwrapped
    store, share = re.search(r"on a developer's computer, run `fw (.+?)` and `fw (.+?)`", hint).groups()
    author.fw(store, stdin=LIVE_SESSION)
    author.fw(share)
    send(author, server)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def add_python_hook(user):
    venv.create(user.directory / ".venv", symlinks=True)
    (user.directory / "app.py").write_text("import os; print(os.getenv('API_KEY'), os.getenv('SESSION_SECRET'))")
    user.fw("integrate python")


def test_the_python_hook_stops_a_deployments_app_that_lacks_a_secret(author):
    server = clone(author)
    add_python_hook(server)
    done = server.start("bash", "-c", f"{HOOKED} {APP}")
    assert (done.status, done.text) == (3, "")
    assert "SESSION_SECRET is missing" in done.err
    assert server.shell(APP).split() == [DEV_KEY, DEV_SESSION]

    # A formatter needs no secret.
    shutil.copy(server.directory / "app.py", server.directory / ".venv/bin/black")
    black = "$PWD/.venv/bin/python $PWD/.venv/bin/black"
    assert server.shell(f"{HOOKED} {black}").split() == [LIVE_KEY, "None"]

    # Without a profile, the program starts as it would with a line missing from .env.
    server.fw("delete SESSION_SECRET --yes --store team")
    assert server.shell(APP).split() == [DEV_KEY, "None"]


def test_the_node_hook_stops_a_deployments_app_that_lacks_a_secret(author):
    (node,) = require("node")
    server = clone(author)
    (server.directory / "app.js").write_text("console.log(process.env.API_KEY, process.env.SESSION_SECRET)")
    server.fw("integrate node")
    (hook,) = server.home.rglob("start.cjs")
    app = f"{HOOKED} NODE_OPTIONS='--require {hook}' {node} app.js"

    done = server.start("bash", "-c", app)
    assert (done.status, done.text) == (4, "")
    assert f"run `fw setup {PRODUCTION}`" in done.unwrapped

    server.fw(f"setup {PRODUCTION}", status=None)  # it cannot ask for the missing value
    server.fw(f"setup SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    assert server.shell(app).split() == [LIVE_KEY, LIVE_SESSION]

    server.fw(f"delete SESSION_SECRET --yes {PRODUCTION}")
    done = server.start("bash", "-c", app)
    assert (done.status, done.text) == (3, "")


def test_a_hook_stops_a_server_that_forgets_its_profile(author):
    author.fw("team restrict production")
    author.fw(f"set SESSION_SECRET {PRODUCTION} --store team", stdin=LIVE_SESSION)
    server = clone(author, PRODUCTION)
    add_python_hook(server)
    assert server.shell(f"{HOOKED} {APP}").split() == [LIVE_KEY, LIVE_SESSION]
    done = server.start("bash", "-c", APP)
    assert (done.status, done.text) == (4, "")


def test_a_hook_that_cannot_stop_is_replaced_when_a_deployment_starts(author):
    server = clone(author)
    add_python_hook(server)
    (hook,) = server.directory.rglob("factorywager_start.py")
    current = hook.read_text()
    hook.write_text(current.replace(', CAN_STOP: "1"', ""))  # as 2.0.0 asks

    server.shell(APP)
    assert hook.read_text() != current
    assert server.shell(f"{HOOKED} {APP}").split() == [LIVE_KEY, "None"]
    assert hook.read_text() == current


def test_tests_keep_their_default_in_a_clone_that_has_only_the_python_hook(author):
    (author.directory / "conftest.py").write_text('import os\nos.environ.setdefault("SESSION_SECRET", "for-tests")\n')
    user = clone(author)
    add_python_hook(user)
    shutil.copy(user.directory / "app.py", user.directory / "pytest.py")
    assert user.shell(".venv/bin/python -m pytest").split() == [DEV_KEY, "None"]


def test_a_teammates_own_lines_win_in_a_clone_that_has_only_the_python_hook(author):
    user = clone(author)
    (user.directory / ".env").write_text("API_KEY=mine-7Hq2Lk9Zx4Vb\nSESSION_SECRET=changeme\n")
    add_python_hook(user)
    assert user.fw(f"run {SHOW}").text.split() == ["mine-7Hq2Lk9Zx4Vb", "changeme"]
