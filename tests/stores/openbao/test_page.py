"""The commands of docs/stores/openbao.md, typed as they stand there."""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.openbao.store import OpenBaoStore
from harness.command_line import CommandLine, replay_guide
from harness.servers.openbao import program

PAGE = Path(__file__).parents[3] / "docs/stores/openbao.md"


@pytest.mark.long
def test_the_page_s_commands(store: OpenBaoStore, command: CommandLine) -> None:
    command.env["PATH"] = f"{Path(program()).parent}:{os.environ['PATH']}"
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)


@pytest.mark.long
def test_the_offline_guide_s_command(store: OpenBaoStore, command: CommandLine) -> None:
    assert command("set", "--store", "openbao", "--service", "shop", "DB_PASSWORD", stdin=b"example").status == 0
    (block,) = re.findall(r"^```console\n(.*?)^```", (PAGE.parents[1] / "guides/offline.md").read_text(), re.M | re.S)
    replay_guide(block, command)
