"""The commands of docs/guides/sync.md, run unchanged against a real OpenBao server."""

import os
import re
from pathlib import Path

import pytest

from factorywager.stores.openbao.store import OpenBaoStore
from harness.command_line import CommandLine
from harness.pages.transcript import check_transcripts
from harness.servers.openbao import program

PAGE = Path(__file__).parents[3] / "docs/guides/sync.md"


@pytest.mark.long
def test_documented_commands_work(company: OpenBaoStore, command: CommandLine) -> None:
    text = PAGE.read_text().partition("## Work offline")[0]  # tests/stores/openbao follows that section
    (declared,) = re.findall(r"^```toml\n(.*?)^```", text, re.M | re.S)
    (command.directory / "factorywager.toml").write_text(declared)
    command.env["PATH"] = f"{Path(program()).parent}:{os.environ['PATH']}"
    check_transcripts(text, command.shell)
    assert command.shell("bao kv get -field=value secret/shop/database-password").out == b"example-4"
