"""This store's commands in docs/stores/others.md, typed as they stand there, once its policy is loaded."""

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.conjur.store import ConjurStore
from harness.command_line import CommandLine, replay_guide
from harness.mocks.conjur import Conjur
from harness.pages.journey import parts

pytestmark = pytest.mark.external

PAGE = Path(__file__).parents[3] / "docs/stores/others.md"


def test_documented_commands_work(store: ConjurStore, server: Conjur, command: CommandLine) -> None:
    page = parts(PAGE)["CyberArk Conjur"]
    server.variables |= {f"shop/{name}": [] for name in re.findall(r"!variable (\S+)\n", page)}
    command.env |= {name: text for name, text in os.environ.items() if name.startswith("CONJUR_")}
    blocks = re.findall(r"^```console\n(.*?)^```", page, re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)
