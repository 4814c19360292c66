"""The commands of docs/stores/openbao.md, typed as they stand there."""

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.openbao.store import OpenBaoStore
from harness.command_line import CommandLine, replay_guide
from harness.pages.journey import parts
from harness.pages.transcript import check_transcripts
from harness.servers.openbao import TOKEN, Development, program

PAGE = Path(__file__).parents[3] / "docs/stores/openbao.md"


@pytest.mark.long
def test_documented_commands_work(store: OpenBaoStore, command: CommandLine) -> None:
    command.env["PATH"] = f"{Path(program()).parent}:{os.environ['PATH']}"
    blocks = re.findall(r"^```console\n(.*?)^```", PAGE.read_text(), re.M | re.S)
    assert blocks
    replay_guide("".join(blocks), command)


@pytest.mark.long
def test_commands_of_the_offline_guide_work(command: CommandLine, tmp_path_factory: pytest.TempPathFactory) -> None:
    online, offline = parts("../guides/sync.md")["Work offline"].split("If the server is down")
    (export,) = re.findall(r"^\$ (export .*)", online, re.M)
    server = Development(tmp_path_factory.mktemp("openbao"))
    command.env.update(BAO_ADDR=server.address, BAO_TOKEN=TOKEN)
    try:
        command.fw("set other", stdin="made-up")  # creates the vault, which prints a notice
        command.fw("set --store openbao --service shop DB_PASSWORD", stdin="example")
        check_transcripts(online, lambda line: command.shell(f"{export}\n{line}"))
    finally:
        server.stop()
    check_transcripts(offline, lambda line: command.shell(f"{export}\n{line}"))
