"""`fw run` decrypts a value that a start hook has sealed, unless its command may get only some secrets."""

from __future__ import annotations

import os
from unittest.mock import Mock

import pytest

from factorywager.cli.reader import parse_options
from factorywager.model.settings import BROKER_ENV
from factorywager.running.options import Options
from factorywager.running.sealed_values import restore_sealed_values
from harness.command_line import CommandLine
from migration.importing.workshop import SECRET, run_env
from project.start_hooks.hook_files import seal

_LIMITS = (
    "--broker",
    "--sandbox",
    "--no-inherit",
    "--no-project",
    "--only A",
    "--except A",
    "--scope a",
    "--profile a",
)


def test_command_gets_the_decrypted_value(command: CommandLine) -> None:
    assert run_env(command, env={"URL": seal(SECRET)})["URL"] == SECRET


@pytest.mark.parametrize("line", [*(f"{options} -- app" for options in _LIMITS), "@dev", "-- agent"])
def test_limited_command_gets_a_warning_and_no_value(monkeypatch: pytest.MonkeyPatch, line: str) -> None:
    monkeypatch.setenv("DATABASE_URL", seal(SECRET))
    if "agent" in line:
        monkeypatch.setenv(BROKER_ENV, "1")
    session = Mock()
    restore_sealed_values(session, parse_options(Options, line.split(), "fw run", 0))
    assert "DATABASE_URL" not in os.environ
    assert "DATABASE_URL" in session.output.warning.call_args[0][0]
