"""Find the files of a release.  One that equals the previous release's is kept only there.

PYTHONPATH=src:tests python -m released.recordings          deletes such copies
"""

from __future__ import annotations

from itertools import pairwise
from pathlib import Path
from typing import Final

from released.sessions import RELEASES

HERE: Final = Path(__file__).parent

# The other files differ in each release: a home has its own keys, and `documented.json` refers to earlier ones.
_SHARED: Final = ("python.txt", "cli.txt", "script.txt", "scripts.json", "sessions.json")


def list_recordings(name: str) -> list[Path]:
    """Every release's own file of this name, oldest first."""
    return [path for commit in RELEASES if (path := HERE / commit / name).exists()]


def find_recording(commit: str, name: str) -> Path:
    """A release's own file, or else the latest one before it."""
    releases = RELEASES[: RELEASES.index(commit) + 1]
    return [path for path in list_recordings(name) if path.parent.name in releases][-1]


def list_copies() -> list[Path]:
    """The files that equal the one before them."""
    pairs = [pair for name in _SHARED for pair in pairwise(list_recordings(name))]
    return [later for earlier, later in pairs if later.read_bytes() == earlier.read_bytes()]


if __name__ == "__main__":
    for copy in list_copies():
        copy.unlink()
