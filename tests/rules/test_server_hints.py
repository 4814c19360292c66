"""A server's clone looks like a new developer's, so each hint there must lead both to the right place."""

from __future__ import annotations

import re
import shutil
import venv

import pytest

from .server_clone import DEV_KEY, DEV_SESSION, LIVE_KEY, LIVE_SESSION, PRODUCTION, SHOW, clone, share_project
from .team_offer import send

pytestmark = pytest.mark.external

EXEMPTION = "on a server, use `--profile NAME` instead"  # there are two deployments
APP = ".venv/bin/python app.py"
RENAMED = {"production": "profiles.dev", "eu": "profiles.e2e"}


@pytest.fixture
def author(tmp_path):
    return share_project(tmp_path)


def declare_token(user):
    manifest = user.directory / "factorywager.toml"
    manifest.write_text(manifest.read_text().replace("[secrets]\n", "[secrets]\nNEW_TOKEN = {}\n"))


def test_a_hint_to_run_setup_exempts_servers_until_the_clone_is_set_up(author):
    user = clone(author)
    assert f"run `fw setup` to create it from .env.example; {EXEMPTION}" in user.fw("check").unwrapped
    assert "fw setup" not in user.fw("setup").err
    assert user.fw(f"run {PRODUCTION} -- printenv SESSION_SECRET").text.split() == [DEV_SESSION]

    declare_token(user)
    assert "on a server" not in user.fw("get NEW_TOKEN", status=3).err


@pytest.mark.parametrize("has_example", [True, False])
def test_the_hint_for_a_missing_value_exempts_servers(author, has_example):
    if not has_example:
        (author.directory / ".env.example").unlink()
    declare_token(author)
    server = clone(author)
    assert EXEMPTION in server.fw("get NEW_TOKEN", status=3).unwrapped
    assert EXEMPTION in server.fw("status", status=None).unwrapped  # its status is not the subject
    assert "in a member's own checkout" in server.fw(f"get NEW_TOKEN {PRODUCTION}", status=3).unwrapped


def test_no_hint_mentions_servers_without_a_deployments_profile(author):
    manifest = author.directory / "factorywager.toml"
    manifest.write_text(re.sub(r"profiles\.(production|eu)", lambda found: RENAMED[found[1]], manifest.read_text()))
    report = clone(author).fw("check").unwrapped
    assert "run `fw setup`" in report
    assert "on a server" not in report


def test_a_member_shares_the_value_that_a_server_lacks(author):
    server = clone(author)
    hint = server.fw(f"run {PRODUCTION} {SHOW}", status=3).unwrapped
    store, share = re.search(r"in a member's own checkout, run `fw (.+?)` and `fw (.+?)`", hint).groups()
    author.fw(store, stdin=LIVE_SESSION)
    author.fw(share)
    send(author, server)
    assert server.fw(f"run {PRODUCTION} {SHOW}").text.split() == [LIVE_KEY, LIVE_SESSION]


def add_python_hook(user):
    venv.create(user.directory / ".venv", symlinks=True)
    (user.directory / "app.py").write_text("import os; print(os.getenv('API_KEY'), os.getenv('SESSION_SECRET'))")
    user.fw("integrate python")


@pytest.mark.parametrize("has_example", [True, False])
def test_the_python_hook_gives_a_server_no_development_secret(author, has_example):
    if not has_example:
        (author.directory / ".env.example").unlink()
    server = clone(author)
    add_python_hook(server)
    assert server.shell(f"FACTORYWAGER_PROFILE=production {APP}").split() == [LIVE_KEY, "None"]
    server.fw(f"run {PRODUCTION} {SHOW}", status=3)
    assert server.shell(APP).split() == [DEV_KEY, DEV_SESSION]

    server.fw("setup")
    assert server.shell(f"FACTORYWAGER_PROFILE=production {APP}").split() == [LIVE_KEY, DEV_SESSION]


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


def test_the_start_hooks_hints_lead_a_server_to_its_profile(author):
    author.fw(f"set SESSION_SECRET {PRODUCTION}", stdin=LIVE_SESSION)
    author.fw(f"team push SESSION_SECRET {PRODUCTION}")
    server = clone(author)
    advice = "run `fw setup` (on a server, with `--profile NAME`)"
    (server.directory / "package.json").write_text("{}")
    assert advice in server.fw("integrate node").unwrapped
    assert advice in server.fw("check").unwrapped
    assert advice in server.fw("run --changes -- node app.js", status=None).unwrapped  # its status is the hooks' own

    server.fw(f"setup {PRODUCTION}")
    assert LIVE_SESSION in server.fw(f"run {PRODUCTION} --changes -- node app.js").text
    server.fw("get SESSION_SECRET --profile eu", status=3)
