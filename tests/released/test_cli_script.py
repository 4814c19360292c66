"""Every command and option of the released commits ends with the exit status that it had then.

The scripts, and the statuses in them, were written by the released programs: `cli_script.py`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import pytest

from harness.command_line import CommandLine
from released.cli_script import prepare, replay
from released.recordings import list_recordings

HERE = Path(__file__).parent

# Today's status where it is another one than that of 6cf2ae4, with the wrong result that it corrects.
CORRECTED: Final = {
    "set A=B value": 2,  # stored the value B as part of a name
    "--store memory set entry value": 2,  # reported as stored what was lost at once
    "scan missing": 21,  # reported as clean what was not searched
    "scan leak --only missing": 3,  # likewise: it searched for nothing
}

# The same for a3c7766: in a project, a name means the project's own entry.
OWN_ENTRIES: Final = {
    "rotate turned --driver generated --also entry": 3,  # found another project's entry
    "rotate turned --driver generated --profile ci": 3,  # changed the entry of another profile
    "team choose token alice": 0,  # looked for the conflict among shared entries
    "team choose token alice --json": 0,
    "team choose token alice --dry-run": 0,
}

# Lines that 5e5f8d5 rejected as usage errors, and that have a meaning now.
ACCEPTED: Final = {"import --undo --all": 0}

# The same for 5e5f8d5 and 1.4.0.  An earlier line has made the file, and `export` does not overwrite it.
ACCEPTED_OUTPUT: Final = {"export --output made": 12, "export -o made": 12}

# The same for 1.4.0 and 1.5.0.  `--yes` goes on although a host has the old value.
ACCEPTED_YES: Final = {"rotate turned --driver generated --yes": 0, "rotate turned --driver generated -y": 0}

# For every script: repeated writes had pushed this version out of the vault.
KEPT_VERSION: Final = {"restore entry 1 --dry-run": 0}


def _rows(commit: str) -> list[tuple[str, str]]:
    """Each line of a commit's script: its status, and the command."""
    rows = [row.partition(" ") for row in (HERE / commit / "script.txt").read_text().splitlines()]
    return [(status, line) for status, _, line in rows]


def _differences(rows: Sequence[tuple[str, str]], expected: Mapping[str, int], command: CommandLine) -> list[str]:
    """The commands that end with another status than the released program, and than expected."""
    prepare(command.directory)
    command.env["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{command.env['PATH']}"  # for `integrate`
    expected = {**KEPT_VERSION, **expected}
    said: list[str] = []

    def run(words: Sequence[str], data: bytes, variables: Mapping[str, str]) -> tuple[int, bytes]:
        done = command.fw("", *words, stdin=data, env=variables, status=None)  # compared with the recorded one
        said.append(done.err)
        return done.status, done.out

    different = []
    for status, line in rows:
        now = replay(f"> {line}" if status == ">" else line, command.directory, run)
        if now is not None and now not in (expected.get(line), int(status)):
            different.append(f"{status} {line}: {now}, {said[-1]}")
    return different


@pytest.mark.external
def test_the_script_of_the_first_commit_ends_as_it_did(command: CommandLine) -> None:
    rows = _rows("6cf2ae4")
    assert CORRECTED.keys() <= {line for _, line in rows}
    assert "\n".join(_differences(rows, CORRECTED, command)) == ""


@pytest.mark.long
def test_the_script_of_the_second_ends_as_it_did(command: CommandLine) -> None:
    """It refused some lines that the first had accepted, and that are accepted again."""
    first = {line: int(status) for status, line in _rows("6cf2ae4") if status != ">"}
    assert "\n".join(_differences(_rows("a3c7766"), {**first, **OWN_ENTRIES}, command)) == ""


@pytest.mark.long
def test_the_script_of_the_third_ends_as_it_did(command: CommandLine) -> None:
    assert "\n".join(_differences(_rows("5e5f8d5"), ACCEPTED | ACCEPTED_OUTPUT, command)) == ""


@pytest.mark.long
def test_the_script_of_1_4_0_ends_as_it_did(command: CommandLine) -> None:
    assert "\n".join(_differences(_rows("3ef5fb5"), ACCEPTED_OUTPUT | ACCEPTED_YES, command)) == ""


@pytest.mark.long
def test_the_script_of_1_5_0_ends_as_it_did(command: CommandLine) -> None:
    assert "\n".join(_differences(_rows("0e615b9"), ACCEPTED_YES, command)) == ""


@pytest.mark.long
@pytest.mark.parametrize("commit", [path.parent.name for path in list_recordings("script.txt")[5:]])
def test_the_scripts_since_1_6_0_end_as_they_did(commit: str, command: CommandLine) -> None:
    assert "\n".join(_differences(_rows(commit), {}, command)) == ""
