"""The documented examples of the releases print and return what they did then, inside and outside a project.

The results were recorded with the released programs: `sessions.py`.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import pytest

from harness.command_line import CommandLine
from released.recordings import find_recording, list_copies
from released.sessions import EXAMPLES, PLACES, RELEASES, list_examples, play_example

OUTSIDE, INSIDE = PLACES
RECORDED: Final = {commit: json.loads(find_recording(commit, "sessions.json").read_text()) for commit in RELEASES}

# Where the releases contradict each other, the one whose results are kept. README.md gives the reasons.
KEPT: Final = {
    ("README: migrate, then read from anywhere", OUTSIDE): "6cf2ae4",
    ("README: migrate, then read from anywhere", INSIDE): "5e5f8d5",
    ("README: replace and undo", OUTSIDE): "6cf2ae4",
    ("README: replace and undo", INSIDE): "5e5f8d5",
    ("README: a secret from a pipe", INSIDE): "5e5f8d5",
    ("README: init, check and run", INSIDE): "5e5f8d5",
    ("reference: change a shared entry", INSIDE): "5e5f8d5",
    ("reference: delete a shared entry", INSIDE): "5e5f8d5",
    ("library: the command line's entries after a migration in the home directory", INSIDE): "5e5f8d5",
    ("frameworks: python-dotenv", OUTSIDE): "a3c7766",
    **{
        (name, place): commit
        for place in PLACES
        for name, commit in (
            ("reference: read beside a broken manifest", "6cf2ae4"),
            ("library: a mock in place of the store", "6cf2ae4"),
            ("run: references in a file and a template", "a3c7766"),
            ("projects: a named command after set", "a3c7766"),
            ("projects: a named command after set, in two profiles", "a3c7766"),
        )
    },
}

# Lines that differ from the kept release: their position, and today's result.
EXCEPTIONS: Final = {
    # as in 5e5f8d5: without the manifest, the value might replace another project's
    **{("reference: read beside a broken manifest", place): {5: "set key <<< new => 2"} for place in PLACES},
}


def _list_results(name: str, place: str) -> list[list[str]]:
    return [recorded[name][place] for recorded in RECORDED.values() if name in recorded]


@pytest.mark.long
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("name", EXAMPLES)
def test_example_has_its_released_results(name: str, place: str, command: CommandLine) -> None:
    def run(words: Sequence[str], given: bytes, directory: Path) -> tuple[int, bytes]:
        if words[0] == "python":
            argv = [sys.executable, "-c", *words[1:]]
            ended = subprocess.run(argv, stdout=subprocess.PIPE, cwd=directory, env=command.env, timeout=60)
            return ended.returncode, ended.stdout
        command.directory = directory
        done = command.fw("", *words, stdin=given, status=None)  # compared with the recorded one
        return done.status, done.out

    kept = KEPT.get((name, place))
    released = RECORDED[kept][name][place] if kept else _list_results(name, place)[0]
    expected = list((dict(enumerate(released)) | EXCEPTIONS.get((name, place), {})).values())
    home = Path(command.env["HOME"])
    home.mkdir(parents=True, exist_ok=True)
    assert play_example(name, place, home, run) == expected


def test_a_release_is_preferred_only_where_they_contradict_each_other() -> None:
    cases = [(name, place) for name in EXAMPLES for place in PLACES]
    assert KEPT.keys() == {case for case in cases if len(set(map(tuple, _list_results(*case)))) > 1}


@pytest.mark.parametrize("commit", RELEASES)
def test_every_example_is_recorded(commit: str) -> None:
    assert list(RECORDED[commit]) == list_examples(commit)


def test_no_recording_repeats_the_previous_release() -> None:
    assert list_copies() == []
