"""docs/reference/backup.md opens a backup with age."""

import re

import pytest

from harness.command_line import CommandLine, replay_guide
from harness.pages.journey import parts
from harness.parts import require

SECTION = parts("../reference/backup.md")["Open a backup without FactoryWager"]


@pytest.mark.long
def test_commands_in_the_backup_guide_work(command: CommandLine) -> None:
    require("age")
    replay_guide("".join(re.findall(r"^```console\n(.*?)^```", SECTION, re.M | re.S)), command)
