"""The commands of docs/reference/backups.md, typed as they stand there."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from harness.command_line import CommandLine, replay_guide
from harness.parts import require

PAGE = Path(__file__).parents[3] / "docs/reference/backups.md"


@pytest.mark.long
def test_the_page_s_commands(command: CommandLine) -> None:
    require("age")
    replay_guide("".join(re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)), command)
