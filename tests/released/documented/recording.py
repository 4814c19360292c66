"""Record the documented examples of a release, or how today's results differ from them.

    PYTHONPATH=src:tests python -m released.documented.recording COMMIT PROGRAM    writes COMMIT/documented.json
    PYTHONPATH=src:tests python -m released.documented.recording COMMIT [--only REGEX]    writes COMMIT/differences.json

PROGRAM is the released ``factorywager``, with that release's ``python`` beside it.  Every difference needs a reason in
`reasons.py`.
"""

from __future__ import annotations

import argparse
import difflib
import json
import re
import sys
import tempfile
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from released.place import machine
from released.sessions import PLACES, RELEASES

from .sandbox import Sandbox
from .scripts import build_scripts

OUTSIDE, INSIDE = PLACES
TODAY: Final = Path(sys.executable).parent

# Runs the steps of a script in one of the places, and returns the results.
Run = Callable[[Sequence[str], str], list[str]]


def read_file(commit: str, name: str) -> dict[str, Any]:
    """``documented`` or ``differences`` of a release."""
    path = _locate_file(commit, name)
    return json.loads(path.read_text()) if path.exists() else {}


def get_results(script: dict[str, list[str]], place: str) -> list[str]:
    """The recorded results.  Those inside a project are left out of the file if they are the same as outside."""
    return script.get(place, script[OUTSIDE])


def list_differences(released: Sequence[str], today: Sequence[str]) -> list[str]:
    """The lines that only the release has (``-``), and that only today's version has (``+``)."""
    matcher = difflib.SequenceMatcher(None, released, today, autojunk=False)
    return [
        line
        for kind, start, end, new_start, new_end in matcher.get_opcodes()
        if kind != "equal"
        for line in [*(f"-{old}" for old in released[start:end]), *(f"+{new}" for new in today[new_start:new_end])]
    ]


def record_release(commit: str, run: Run) -> None:
    """Save the scripts of a release with their results.  One that an earlier release has too is saved as its commit."""
    scripts, excluded = build_scripts(commit)
    earlier = {each: read_file(each, "documented")["scripts"] for each in RELEASES[: RELEASES.index(commit)]}
    recorded: dict[str, object] = {}
    for name, steps in scripts.items():
        script = {"steps": steps, **{place: run(steps, place) for place in PLACES}}
        if script[INSIDE] == script[OUTSIDE]:
            del script[INSIDE]
        recorded[name] = next((each for each, theirs in earlier.items() if theirs.get(name) == script), script)
    _write_file(commit, "documented", {"scripts": recorded, "excluded": excluded})


def record_differences(commit: str, run: Run, only: str = "") -> None:
    """Save how today's results differ, for the scripts whose name matches."""
    saved = read_file(commit, "differences")
    for name, script in read_file(commit, "documented")["scripts"].items():
        if isinstance(script, dict) and re.search(only, name):
            found = {
                place: list_differences(get_results(script, place), run(script["steps"], place)) for place in PLACES
            }
            saved[name] = {place: lines for place, lines in found.items() if lines}
    _write_file(commit, "differences", {name: places for name, places in saved.items() if places})


def _locate_file(commit: str, name: str) -> Path:
    return Path(__file__).parents[1] / commit / f"{name}.json"


def _write_file(commit: str, name: str, content: object) -> None:
    _locate_file(commit, name).write_text(json.dumps(content, indent=0, ensure_ascii=False) + "\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commit", choices=RELEASES)
    parser.add_argument("program", nargs="?", type=Path)
    parser.add_argument("--only", default="")
    given = parser.parse_args()
    programs = given.program.parent if given.program else TODAY
    with tempfile.TemporaryDirectory() as work:
        library = machine(Path(work))

        def run(steps: Sequence[str], place: str) -> list[str]:
            directory = Path(tempfile.mkdtemp(dir=work))
            return Sandbox(directory, programs, library, project=place == INSIDE).run_script(steps)

        if given.program:
            record_release(given.commit, run)
        else:
            record_differences(given.commit, run, given.only)


if __name__ == "__main__":
    main()
