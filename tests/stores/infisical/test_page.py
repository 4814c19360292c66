"""This store's commands in docs/stores/others.md, typed as they stand there."""

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.infisical.store import InfisicalStore
from harness.command_line import CommandLine, replay_guide
from harness.pages.journey import parts

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[3] / "docs/stores/others.md"


def test_documented_commands_work(store: InfisicalStore, command: CommandLine) -> None:
    command.env |= {name: text for name, text in os.environ.items() if name.startswith("INFISICAL_")}
    blocks = re.findall(r"^```console\n(.*?)^```", parts(PAGE)["Infisical"], re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
