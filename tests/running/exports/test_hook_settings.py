"""The hook at the real prompt of shells with strict settings, and Nushell's documented setup."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from factorywager.running.commands import hook
from harness.command_line import CommandLine
from harness.parts import require
from harness.writers import nushell

pytestmark = pytest.mark.long

_MANIFEST = '[project]\nname = "com.example.p"\n[secrets.A]\nsecret = false\ndefault = "a"\ndeliver = "shell"\n'
_STRICT = {
    "bash": (["--norc", "--noediting", "-i"], """set -eu; PROMPT_COMMAND='echo "status $?"'"""),
    "zsh": (["-f", "+Z", "-i"], 'setopt errexit nounset ksharrays; precmd() { echo "status $?"; }'),
}


@pytest.fixture(autouse=True)
def _project(command: CommandLine) -> None:
    command.env["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
    (command.directory / "p").mkdir()
    (command.directory / "p" / "factorywager.toml").write_text(_MANIFEST)
    command.shell("cd p && factorywager allow")


def _run_shell(command: CommandLine, argv: list[str], typed: str = "") -> str:
    done = subprocess.run(
        argv, input=typed, cwd=command.directory, env=command.env, capture_output=True, text=True, timeout=120,
        start_new_session=True,
    )  # fmt: skip
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("shell", _STRICT)
def test_failed_command_does_not_end_a_shell_with_errexit(shell: str, command: CommandLine) -> None:
    flags, settings = _STRICT[shell]
    load = f'eval "$(factorywager hook {shell})"'
    typed = f'{settings}\n{load}\n{load}\ncd p; false && true\necho "A=$A"\n! true; cd ..\necho "A=${{A-}}."\n'
    shown = _run_shell(command, [*require(shell), *flags], typed)
    assert shown.index("status 1") < shown.index("A=a") < shown.index("A=.")


@pytest.mark.parametrize("shell", _STRICT)
def test_shell_hook_under_set_u_reports_no_change_if_it_watches_nothing(shell: str, command: CommandLine) -> None:
    script = f'set -u; eval "$(factorywager hook {shell})"; _factorywager_at=$PWD; _factorywager_changed || echo same'
    assert _run_shell(command, [*require(shell), "-f", "-c", script]) == "same\n"


def test_nushells_documented_lines_work_in_a_new_home(command: CommandLine) -> None:
    lines = re.findall(r"mkdir \$nu[\w.-]+|fw hook nushell .*?\)", str(hook.__doc__))
    assert len(lines) == 2
    _run_shell(command, [nushell(), "-c", "\n".join(lines)])
    (saved,) = Path(command.env["HOME"]).rglob("autoload/factorywager.nu")
    assert _run_shell(command, [nushell(), "-c", f"source {saved}; cd p; _factorywager_hook; $env.A"]) == "a\n"
