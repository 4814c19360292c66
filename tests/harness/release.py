"""Copies of this project with a known commit, and what their builds contain."""

import json
import shutil
import zipfile
from pathlib import Path
from typing import Any

from .runner import git

ROOT = Path(__file__).parents[2]
_NEEDED = (
    "src",
    "docs/man",
    "requirements",
    ".ci",
    ".gitignore",
    "pyproject.toml",
    "hatch_build.py",
    "README.md",
    "LICENSE",
)


def copy_project(target: Path) -> Path:
    """Copy what a build needs from the working tree, with its uncommitted changes."""
    for name in _NEEDED:
        if (ROOT / name).is_dir():
            shutil.copytree(ROOT / name, target / name, ignore=shutil.ignore_patterns("__pycache__"))
        elif (ROOT / name).exists():
            shutil.copy(ROOT / name, target)
    return target


def commit_all(folder: Path) -> str:
    """Make a folder a repository with one commit, and return that commit."""
    for line in ("init -q", "add .", "commit -qm Begin"):
        git(folder, line)
    return git(folder, "rev-parse HEAD").text.strip()


def read_record(wheel: Path) -> dict[str, Any]:
    """What `fw version` gets from a wheel."""
    with zipfile.ZipFile(wheel) as archive:
        return json.loads(archive.read("factorywager/build.json"))
