"""`vault restore --key` reads key files as age does."""

from __future__ import annotations

import subprocess

import pytest

from harness.backups import KEY
from harness.command_line import CommandLine
from harness.parts import require

pytestmark = pytest.mark.external


def test_any_key_of_a_file_opens_a_backup(command: CommandLine) -> None:
    (keygen,) = require("age-keygen")
    other = subprocess.run([keygen], capture_output=True, text=True, check=True).stdout
    (command.directory / "keys.txt").write_text(f"{other}{KEY}\n")
    assert command("set", "token", stdin=b"one").status == 0
    assert command("vault", "backup", "file", "--to", str(KEY.public)).status == 0
    assert command("delete", "token").status == 0
    assert command("vault", "restore", "file", "--key", "keys.txt").status == 0
    assert command("get", "token").out == b"one\n"
