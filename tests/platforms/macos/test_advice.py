"""Advice and warnings that fit a Mac's shells, Finder and Apple's git."""

import re
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from harness.command_line import CommandLine

pytestmark = pytest.mark.external

Mac = Callable[..., CompletedProcess[str]]
DOTENV = "API_TOKEN=made-up-9f8Qz7Lk2Xw4\n"


@pytest.mark.long
def test_integrate_node_tells_bash_users_to_edit_bash_profile(mac: Mac) -> None:
    done = mac("env", "SHELL=/bin/bash", "fw", "integrate", "node")
    assert "~/.bash_profile" in done.stdout + done.stderr


@pytest.mark.long
def test_zsh_setup_lines_in_help_completion_enable_completion_in_a_fresh_zsh(mac: Mac) -> None:
    lines = re.search(r"For zsh.*?\n\n(.*?)\n\n", mac("fw", "help", "completion").stdout, re.S)[1]
    done = mac("zsh", "-fc", f"{lines}\necho $+_comps[fw]")
    assert (done.stdout, done.stderr) == ("1\n", "")


def test_ds_store_files_are_not_reported_as_damage(command: CommandLine) -> None:
    (command.directory / ".env").write_text(DOTENV)
    command.fw("import --yes")
    command.fw("allow")
    folders = [path for path in Path(command.env["HOME"]).rglob("*") if path.is_dir()]
    assert "allowed" in {folder.name for folder in folders}
    for folder in folders:
        (folder / ".DS_Store").write_bytes(b"\0\0\0\1Bud1")
    for line in ("doctor", "status", "import --undo"):
        assert ".DS_Store" not in command.fw(line).output


def test_import_warns_if_git_cannot_say_what_is_committed(command: CommandLine, tmp_path: Path) -> None:
    (command.directory / ".env").write_text(DOTENV)
    stub = tmp_path / "bin" / "git"
    stub.parent.mkdir()
    stub.write_text("#!/bin/sh\necho 'xcode-select: note: No developer tools were found' >&2\nexit 1\n")
    stub.chmod(0o755)
    without_tools = {"PATH": f"{stub.parent}:{command.env['PATH']}"}
    assert "git cannot read" not in command.fw("import --dry-run", env=without_tools).err
    command.git("init -q")
    assert "git cannot read" not in command.fw("import --dry-run").err
    done = command.fw("import --yes", env=without_tools)
    assert "git cannot read" in done.err
