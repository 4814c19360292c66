"""The commands of docs/stores/aws.md, typed as they stand there."""

import re
from pathlib import Path

import pytest

from factorywager.stores.aws.store import AwsStore
from harness.command_line import CommandLine, replay_guide

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[3] / "docs/stores/aws.md"


@pytest.mark.long
def test_documented_commands_work(store: AwsStore, command: CommandLine) -> None:
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
