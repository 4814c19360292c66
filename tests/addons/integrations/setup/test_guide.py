"""The commands of docs/guides/integrate.md, with the real git."""

from __future__ import annotations

import re
import sys
from pathlib import Path

import pytest

from harness.command_line import CommandLine
from harness.pages.transcript import check_transcripts
from harness.parts import require

PAGE = Path(__file__).parents[4] / "docs/guides/integrate.md"
LOGIN = "https://alice:made-up-password@example.com\n"


@pytest.mark.long
def test_the_guide_moves_git_s_credentials_and_writes_them_back(command: CommandLine) -> None:
    require("git")
    text, file = PAGE.read_text(), Path(command.env["HOME"], ".git-credentials")
    command.env.update(GIT_CONFIG_NOSYSTEM="1", PATH=f"{Path(sys.executable).parent}:{command.env['PATH']}")
    file.write_text(LOGIN)
    (store_token,) = re.findall(r"`(fw set [^`]*)`", text)
    assert command.shell(f"printf made-up | {store_token}").status == 0
    check_transcripts(text, command.shell)
    assert "made-up-password" not in file.read_text()
    assert command("integrate", "git", "--undo").status == 0
    assert file.read_text() == LOGIN
