"""The time of the last sync is local on a terminal, and ISO 8601 for scripts."""

import re

import pytest

from harness.command_line import CommandLine
from harness.terminal import at_terminal


@pytest.mark.external
def test_sync_status_prints_local_time_on_a_terminal_and_iso_8601_otherwise(command: CommandLine) -> None:
    manifest = '[project]\nname = "p"\n[secrets.KEY]\n[sync.copy]\nstore = "vault"\nservice = "other"\n'
    (command.directory / "factorywager.toml").write_text(manifest)
    for line in ("allow", "set KEY", "store sync copy"):
        command.fw(line, stdin="example")
    assert re.search(rb"\dT\d\d:\d\d:\d\d\+00:00", command.fw("store sync --status").out)
    terminal = at_terminal(command, "store", "sync", "--status")
    assert terminal.end() == 0
    assert re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d\s", terminal.screen), terminal.screen
