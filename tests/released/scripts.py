"""Run the users' scripts of ``scripts.txt``, and record what each command prints and returns.

    PYTHONPATH=src:tests python -m released.scripts COMMIT PROGRAM          in the root of today's checkout

PROGRAM is the released ``factorywager``, with that release's ``python`` and ``fw`` beside it.  The result is
``COMMIT/scripts.json``.  Only scripts that are new or have changed are run.

The lines are those of `sessions.py`.  In addition, ``NAME=VALUE`` before a command sets a variable, ``sh CODE`` runs a
shell, and ``use NAME`` stands for the lines of a setting.  Each script starts in a new git repository, and ends with a
list of the store's entries.

The scripts of ``scripts_1_5.txt`` need commands that 1.4.0 lacks, and 1.6.0 broke them, so only 1.5.0 records them.
"""

from __future__ import annotations

import json
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from typing import Final

from released.sessions import play_lines

HERE: Final = Path(__file__).parent

# Runs a command: its words, its standard input, its directory and more variables; returns status and output.
Run = Callable[[Sequence[str], bytes, Path, Mapping[str, str]], tuple[int, bytes]]

OTHER_PROGRAMS: Final = ("python", "sh")
_PRINT_DATA: Final = {"get", "get-token", "get-db", "run", "inject", "export", "--json", "--names", "--count"}
_TIME: Final = re.compile(rb"\d{4}-\d\d-\d\dT[\d:.+Z]+")


def _read_scripts(file: str) -> dict[str, list[str]]:
    blocks: dict[str, list[str]] = {}
    for block in (HERE / file).read_text().split("\n== ")[1:]:
        name, *lines = block.strip().splitlines()
        blocks[name] = []
        for line in lines:
            blocks[name] += blocks[line.replace("use", "setting:", 1)] if line.startswith("use ") else [line]
    return {name: [*lines, "list --all --names"] for name, lines in blocks.items() if not name.startswith("setting:")}


SCRIPTS: Final = _read_scripts("scripts.txt")
RESTORED: Final = _read_scripts("scripts_1_5.txt")


def list_scripts(commit: str) -> dict[str, list[str]]:
    """The lines of each script that a release records."""
    return SCRIPTS | RESTORED if commit == "0e615b9" else SCRIPTS


def read_recording(commit: str) -> dict[str, dict[str, list[str]]]:
    """For each script, its ``lines`` as they were recorded, and their ``results``."""
    path = HERE / commit / "scripts.json"
    return json.loads(path.read_text()) if path.exists() else {}


def play_script(name: str, home: Path, run: Run) -> list[str]:
    """Run a script in ``home/shop``; returns a line for each command: ``COMMAND => STATUS OUTPUT``."""
    directory = home / "shop"
    subprocess.run(["git", "init", "--quiet", str(directory)], check=True)

    def run_line(words: Sequence[str], given: bytes, where: Path) -> tuple[int, bytes]:
        variables = dict(word.split("=", 1) for word in takewhile(lambda word: "=" in word, words))
        status, output = run(words[len(variables) :], given, where, variables)
        return status, _TIME.sub(b"TIME", output).replace(bytes(home), b"~")

    return play_lines((SCRIPTS | RESTORED)[name], directory, run_line, _prints_data)


def _prints_data(words: Sequence[str]) -> bool:
    return not _PRINT_DATA.isdisjoint(words) or any(program in words for program in OTHER_PROGRAMS)


def record_release(commit: str, program: str) -> None:
    """Write what the released program does with the scripts."""
    earlier = read_recording(commit)
    recorded = {}
    for name, lines in list_scripts(commit).items():
        is_current = name in earlier and earlier[name]["lines"] == lines
        recorded[name] = earlier[name] if is_current else {"lines": lines, "results": _play_released(name, program)}
    (HERE / commit / "scripts.json").write_text(json.dumps(recorded, indent=1) + "\n")


def _play_released(name: str, program: str) -> list[str]:
    with tempfile.TemporaryDirectory() as home:
        env = {"HOME": home, "FACTORYWAGER_STORE": "vault", "PATH": f"{Path(program).parent}:/usr/bin:/bin"}
        env["DBUS_SESSION_BUS_ADDRESS"] = "disabled:"  # keeps the program away from the user's own keyring

        def run(words: Sequence[str], given: bytes, directory: Path, variables: Mapping[str, str]) -> tuple[int, bytes]:
            argv = [words[0], "-c", *words[1:]] if words[0] in OTHER_PROGRAMS else [program, *words]
            done = subprocess.run(
                argv,
                input=given,
                capture_output=True,
                cwd=directory,
                env={**env, **variables},
                timeout=60,
                start_new_session=True,
            )
            return done.returncode, done.stdout

        return play_script(name, Path(home), run)


if __name__ == "__main__":
    record_release(*sys.argv[1:])
