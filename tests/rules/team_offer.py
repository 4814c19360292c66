"""The values and steps of tests in which `fw set` offers a value to the team."""

import sys
from pathlib import Path

from harness.terminal import Terminal

from .situations import make_value
from .user import parse_environment

OLD, LIVE, NEW, OTHER = map(make_value, ("old", "live", "new", "other"))
REPLACE = "Change it for the team (alice, bob)? [y/n/mine]: "
PRODUCTION = "--profile production"


def commit(user):
    user.shell("git add -A; git commit -qm Change --allow-empty")


def send(sender, receiver):
    commit(sender)
    receiver.shell(f"git pull -q --no-rebase --no-edit {sender.directory}")


def start(user, line, value=NEW):
    """Start a command at a terminal, and enter a value at its prompt or in its editor."""
    editor = user.home / "editor"
    editor.write_text(f'#!/bin/sh\nfor file; do :; done; printf {value} > "$file"\n')
    editor.chmod(0o755)
    argv = [str(Path(sys.executable).with_name("fw")), *line.split()]
    terminal = Terminal(argv, env=user.env | {"EDITOR": str(editor), "NO_COLOR": "1"}, directory=user.directory)
    if line.startswith("set") and "--generate" not in line:
        terminal.expect("Value for")
        terminal.expect(": ")
        terminal.type(f"{value}\n")
    return terminal


def read_value(user, name="API_KEY", options=""):
    return parse_environment(user.fw(f"run {options} -- env -0").text).get(name)
