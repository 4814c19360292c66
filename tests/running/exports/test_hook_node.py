"""While the start hook for Node is on, real shells have its option inside this user's checkouts, and only there."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.model.home import start_hooks_directory
from harness.command_line import CommandLine
from harness.parts import require
from migration.importing.workshop import SECRET, import_files

pytestmark = pytest.mark.external

_FW = str(Path(sys.executable).with_name("fw"))
_START = {
    "bash": (["--norc", "-u"], 'eval "$(FW hook bash)"; prompt() { eval "$PROMPT_COMMAND"; }\n'),
    "zsh": (["-f", "-u", "-o", "warn_create_global"], 'eval "$(FW hook zsh)"; prompt() { _factorywager_hook; }\n'),
    "fish": (["--no-config"], "FW hook fish | source; function prompt; emit fish_prompt; end\n"),
}
_SHOW = "prompt; printenv NODE_OPTIONS || echo unset\n"
_FILES = {".env": f"API_TOKEN={SECRET}\n"}
_SHELLS = pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])


def _locate_script(command: CommandLine) -> Path:
    return Path(start_hooks_directory(command.env), "start.cjs")


def _turn_on(command: CommandLine) -> None:
    script = _locate_script(command)
    script.parent.mkdir(mode=0o700, parents=True)
    script.write_text("// on\n")


def _run_shell(command: CommandLine, script: str, shell: str = "bash") -> tuple[list[str], str]:
    """Return the lines of the output, with `OURS` for the hook's option, and the messages."""
    flags, start = _START[shell]
    argv = [*require(shell), *flags, "-c", (start + script).replace("FW ", f"{_FW} ")]
    done = subprocess.run(
        argv, cwd=command.directory, env=command.env, capture_output=True, text=True, timeout=120, check=True
    )
    return done.stdout.replace(f'--require "{_locate_script(command)}"', "OURS").splitlines(), done.stderr


@pytest.mark.parametrize("shell", ["bash", *(pytest.param(each, marks=pytest.mark.long) for each in ("zsh", "fish"))])
def test_the_option_is_added_inside_and_only_it_is_removed(command: CommandLine, shell: str) -> None:
    import_files(command, _FILES)
    _turn_on(command)
    script = (
        f"{_SHOW}cd /; {_SHOW}cd - >/dev/null; prompt; export NODE_OPTIONS='--title=\"a  $$\"'; {_SHOW}cd /; {_SHOW}"
    )
    lines = ["OURS", "unset", 'OURS --title="a  $$"', '--title="a  $$"']
    assert _run_shell(command, script, shell) == (lines, "")
