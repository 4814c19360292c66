"""Runs a script in a real shell that has evaluated `fw hook`."""

import subprocess
import sys
from pathlib import Path

from harness.command_line import CommandLine
from harness.parts import require
from harness.writers import nushell

VALUE = "it's made up: $x"
MANIFEST = """[project]
name = "com.example.p"
[secrets.A]
deliver = "shell"
[secrets.B]
secret = false
default = "b"
"""

# How each shell runs what it runs at its prompt, and what says whether a variable is set.
START = {
    "bash": (["--norc", "--noprofile"], 'eval "$({fw} hook bash)"\nprompt() {{ eval "$PROMPT_COMMAND"; }}\n'),
    "zsh": (["-f"], 'eval "$({fw} hook zsh)"\nprompt() {{ _factorywager_hook; }}\n'),
    "fish": (["--no-config"], "{fw} hook fish | source\nfunction prompt; emit fish_prompt; end\n"),
    "nushell": (["--no-config-file"], "source hook.nu\ndef --env prompt [] {{ _factorywager_hook }}\n"),
}

_SHOW = {
    "fish": """function show
  set -q A; and set -l a $A; or set -l a unset
  set -q B; and set -l b $B; or set -l b unset
  echo "A=$a B=$b"
end
""",
    "nushell": "def show [] { print $\"A=($env.A? | default 'unset') B=($env.B? | default 'unset')\" }\n",
}
_SHOW_POSIX = 'show() { echo "A=${A-unset} B=${B-unset}"; }\n'
# Nushell's words for what the scripts below say
_IN_NUSHELL = {"2> ": "e> ", " >> ": " o>> ", "echo ": "^echo "}


def find_shell(shell: str) -> str:
    return nushell() if shell == "nushell" else require(shell)[0]


def run_with_hook(shell: str, command: CommandLine, script: str, *, status: int = 0) -> tuple[list[str], str]:
    """The output of a shell that evaluates the hook and then a script; ``show`` prints A and whether B is set."""
    flags, start = START[shell]
    program = Path(sys.executable).with_name("fw")
    show = _SHOW.get(shell, _SHOW_POSIX)
    if shell == "nushell":
        (command.directory / "hook.nu").write_bytes(command.fw("hook nushell").out)
        for word, other in _IN_NUSHELL.items():
            script = script.replace(word, other)
    done = subprocess.run(
        [find_shell(shell), *flags, "-c", start.format(fw=program) + show + script.replace("FW", str(program))],
        cwd=command.directory, env=command.env, capture_output=True, text=True, timeout=120,
    )  # fmt: skip
    assert done.returncode == status, done.stderr
    return done.stdout.splitlines(), done.stderr
