"""At a workspace's root, the work that grows with the team file or the records is not repeated for each app."""

import json
import sys
from pathlib import Path

import pytest

from harness.colleagues import Colleague
from harness.terminal import Terminal
from harness.workspace_team import import_workspace

pytestmark = [pytest.mark.long, pytest.mark.smoke, pytest.mark.external]

_SHOW_AT_ONCE = """\
from factorywager.cli.main import program
from factorywager.cli.terminal import progress
progress._INITIAL_DELAY = 0
program()
"""


def make_team(folder: Path, apps: int) -> Colleague:
    dotenvs = {f"apps/app{number}/.env": "JWT_SECRET=old3Zx4Cv7Bn0Ml3K\n" for number in range(apps)}
    alice = import_workspace(Colleague(folder, "alice"), dotenvs)
    alice.fw("team init alice")
    alice.fw("allow")
    return alice


def count_costly(user: Colleague, line: str) -> dict[str, int]:
    report = user.home / "counts.json"
    user.run_module("harness.counted_commands", report, *line.split())
    counts = json.loads(report.read_text())
    assert not counts["status"]
    calls = {key.rpartition(" ")[2]: number for key, number in counts["functions"].items()}
    return {name: calls.get(name, 0) for name in ("FileDraft.swap", "decode_team_file", "decode_journal", "find_apps")}


def test_push_pull_and_rotate_repeat_no_costly_step_for_each_app(tmp_path: Path) -> None:
    few, many = (make_team(tmp_path / str(apps), apps) for apps in (2, 5))
    for line in ("team push JWT_SECRET", "team pull", "rotate JWT_SECRET --driver generated"):
        expected, counted = count_costly(few, line), count_costly(many, line)
        assert counted.pop("decode_journal") - expected.pop("decode_journal") <= 3, line  # once for each app
        assert counted == expected, line


def test_a_terminal_shows_the_progress_of_a_push(tmp_path: Path) -> None:
    alice = make_team(tmp_path, 2)
    command = [sys.executable, "-c", _SHOW_AT_ONCE, "team", "push", "JWT_SECRET", "--yes"]
    environment = alice.env | {"FACTORYWAGER_STORE": "vault", "TERM": "xterm"}
    terminal = Terminal(command, env=environment, directory=alice.directory)
    terminal.expect("comparing the apps: 0 of 2")
    terminal.expect("pushing: 0 of 3")
    assert terminal.end() == 0
