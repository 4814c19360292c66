"""The commands of docs/stores/doppler.md, typed as they stand there."""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.doppler.store import DopplerStore
from harness.command_line import CommandLine, replay_guide

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[3] / "docs/stores/doppler.md"


def test_the_page_s_commands(store: DopplerStore, command: CommandLine) -> None:
    command.env |= {name: text for name, text in os.environ.items() if name.startswith("DOPPLER_")}
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
