"""This store's commands in docs/stores/others.md, typed as they stand there."""

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.onepassword.store import OnePasswordStore
from harness.command_line import CommandLine, replay_guide
from harness.pages.journey import parts

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[3] / "docs/stores/others.md"


def test_documented_commands_work(store: OnePasswordStore, command: CommandLine) -> None:
    command.env |= {name: text for name, text in os.environ.items() if name.startswith("OP_")}
    blocks = re.findall(r"^```console\n(.*?)^```", parts(PAGE)["1Password Connect"], re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
