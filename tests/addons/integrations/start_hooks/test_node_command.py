"""`fw integrate node` says what is still missing, and Node starts after every change that it makes."""

import re

import pytest

from factorywager.addons.integrations.start_hooks.node import check_hook
from factorywager.project.start_hooks.node_hook import is_node_hook_broken

from .node_user import BOTH, REPORT, NodeUser, write_files

pytestmark = pytest.mark.external

_SUCCESS = "get their secrets without `fw run`"


@pytest.fixture
def user(tmp_path):
    user = NodeUser(tmp_path)
    user.import_app(files={"bare.js": REPORT})
    return user


def read_state(user):
    (state,) = (each for each in user.fw("integrate --list --json").json() if each["tool"] == "node")
    return state["integrated"], state["startable"]


@pytest.mark.long
@pytest.mark.smoke
def test_integrate_node_and_its_undo_take_effect_in_an_already_open_shell(user):
    lines = ("fw integrate node", "node app.js", 'editor="$NODE_OPTIONS"', "fw integrate node --undo")
    done = user.type(*lines, 'NODE_OPTIONS="$editor" node bare.js && echo "${NODE_OPTIONS-unset}" >> ~/report')
    assert _SUCCESS in done.err
    assert user.read_report().splitlines() == [BOTH, "undefined undefined", "unset"]
    assert user.hook.read_text() == ""
    assert user.hook.stat().st_mode & 0o777 == 0o600
    assert user.hook.parent.stat().st_mode & 0o777 == 0o700


@pytest.mark.long
@pytest.mark.smoke
def test_dry_run_and_needless_undo_write_nothing(user):
    document = user.fw("integrate node --dry-run --json").json()
    assert [file["path"] for file in document["files"]] == [str(user.hook)]
    assert "not installed" in user.fw("integrate node --undo").err
    user.fw("integrate node shop", status=2)
    assert not user.hook.parent.exists()
    assert read_state(user) == (False, True)
    user.directory = user.home  # in a project, its trial would create the key too
    user.fw("integrate node")
    assert "Would turn off" in user.fw("integrate node --undo --dry-run").err
    assert read_state(user) == (True, True)


@pytest.mark.long
@pytest.mark.parametrize(
    ("shell", "line"),
    [("/bin/bash", 'eval "$(fw hook bash)"'), ("/usr/bin/fish", "fw hook fish | source"), ("/bin/nu", "fw help hook")],
)
def test_integrate_node_prints_the_shell_hook_line_if_the_hook_is_missing(user, shell, line):
    done = user.fw("integrate node", env={"SHELL": shell})
    assert f"`{line}`" in done.err
    assert _SUCCESS not in done.err


@pytest.mark.long
@pytest.mark.smoke
@pytest.mark.parametrize(
    ("before", "note"),
    [
        ("mkdir ~/clone; cp factorywager.toml ~/clone; cd ~/clone; git init -q", "until you run `fw setup`"),
        ("fw delete --yes API_TOKEN", "Programs here do not get all their secrets yet"),
        ('mkdir ~/bin; ln -s "$(command -v fw)" ~/bin; PATH=~/bin', "It is not tested"),
    ],
)
def test_integrate_node_reports_a_missing_setup_or_secret_instead_of_success(user, before, note):
    done = user.type(before, "fw integrate node")
    assert done.status == 0
    assert note in done.err
    assert _SUCCESS not in done.err


def test_integrate_node_fails_and_empties_the_hook_if_node_cannot_start_with_it(user):
    write_files(user.home, {"bin/node": '#!/bin/sh\n[ -z "$NODE_OPTIONS" ] || { echo SyntaxError >&2; exit 1; }\n'})
    done = user.fw("integrate node", env={"PATH": f"{user.home}/bin:{user.env['PATH']}"}, status=17)
    assert "it was not installed: SyntaxError" in done.err
    assert user.hook.read_text() == ""


@pytest.mark.long
@pytest.mark.parametrize(
    ("pattern", "damage", "problem"),
    [
        (r'"program": "[^"]*"', '"program": "/gone/fw"', "no longer exists"),
        (r"function start\(\)", "function (", "Node does not start with its hook"),
    ],
)
def test_check_hook_reports_a_damaged_hook_and_its_suggested_command_repairs_it(
    user, monkeypatch, pattern, damage, problem
):
    user.fw("integrate node")
    monkeypatch.setenv("XDG_DATA_HOME", str(user.home / ".local/share"))
    assert check_hook() == []
    assert user.fw("integrate node --json").json()["files"] == []
    user.hook.write_text(re.sub(pattern, damage, user.hook.read_text()))
    assert is_node_hook_broken() == ("/gone" in damage)
    ((message, hint),) = check_hook()
    assert problem in message
    assert user.collect(hint.split("`")[1], "node app.js") == BOTH
    assert check_hook() == []


@pytest.mark.parametrize(
    ("old", "new", "count"),
    [("", "", 0), ('/fw"', '/gone"', 1), ("function start()", "function (", 1), (None, None, 1)],
)
def test_doctor_finds_a_hook_that_loads_nothing(node, monkeypatch, old, new, count):
    monkeypatch.setenv("PATH", str(node.interpreter.parent))
    monkeypatch.setenv("NODE_OPTIONS", node.env["NODE_OPTIONS"])
    if old is None:
        node.script.unlink()
    else:
        node.script.write_text(node.script.read_text().replace(old, new))
    assert len(check_hook()) == count
