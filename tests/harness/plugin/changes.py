"""Finds the test folders that belong to recent changes, for ``--changed-since``."""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterable
from pathlib import Path


def list_changed_files(root: Path, base: str) -> list[str]:
    """The files that differ between ``base`` and HEAD; none without git, or if the clone lacks ``base``."""
    command = ["git", "diff-tree", "-r", "-z", "--name-only", base, "HEAD", "--"]
    try:
        done = subprocess.run(command, cwd=root, capture_output=True, timeout=60, check=True)
    except (OSError, subprocess.CalledProcessError):
        return []
    return os.fsdecode(done.stdout).split("\0")[:-1]


def find_test_folders(root: Path, changed: Iterable[str]) -> set[Path]:
    """For each changed source or test file, the deepest folder below `tests/` that mirrors its own."""
    folders = set()
    for file in changed:
        mirror = Path(file.replace("src/factorywager/", "tests/", 1))
        if mirror.parts[0] == "tests":
            folders.add(next(root / folder for folder in mirror.parents if (root / folder).is_dir()))
    return folders - {root / "tests"}
