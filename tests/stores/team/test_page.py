"""The commands of docs/guides/teams.md, typed as they stand there."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from harness.command_line import CommandLine, replay_guide

PAGE = Path(__file__).parents[3] / "docs/guides/teams.md"


@pytest.mark.long
def test_the_page_s_commands(command: CommandLine) -> None:
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
