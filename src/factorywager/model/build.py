"""`Build`: which commit an installation comes from, and whether it has the native client.

``hatch_build.py`` runs this file by its path, so it imports only the standard library. An installer does that before
it checks the version of Python, so an old one must be able to run it too.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from typing import Final, NamedTuple

BUILD_FILE: Final = "build.json"
"""The file in which a wheel (inside the package) or a source archive (at its root) describes its build."""

_HEAD: Final = "# branch.oid "

RunGit = Callable[[list[str], dict[str, str]], bytes]
"""Runs git with these arguments and variables, and returns its output; nothing if it fails."""


class Build(NamedTuple):
    """An installation's commit and build options. ``commit`` and ``modified`` are ``None`` if unknown."""

    commit: str | None = None
    modified: bool | None = None
    native_client: bool = False


def find_build(package: str, run_git: RunGit) -> Build:
    """The build of the package in this directory: what its wheel recorded, or the state of its checkout."""
    try:
        with open(os.path.join(package, BUILD_FILE), encoding="utf-8") as file:
            record = json.load(file)
        return Build(*(record[name] for name in Build._fields))
    except FileNotFoundError:
        sources = os.path.dirname(os.path.realpath(package))
        return inspect_checkout(os.path.dirname(sources), run_git) if os.path.basename(sources) == "src" else Build()
    except (OSError, ValueError, KeyError, TypeError):
        return Build()


def inspect_checkout(root: str, run_git: RunGit) -> Build:
    """The commit of the checkout at ``root``. A repository that merely contains that folder does not count."""
    if not os.path.exists(os.path.join(root, ".git")):
        return Build()
    # Git hooks inherit GIT_DIR and GIT_INDEX_FILE, which belong to another repository.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    environment["GIT_CEILING_DIRECTORIES"] = os.path.dirname(root)
    status = ["--no-optional-locks", "status", "--porcelain=v2", "--branch", "--untracked-files=normal"]
    lines = run_git(["-C", root, *status], environment).decode(errors="replace").splitlines()
    commit = next((line.removeprefix(_HEAD) for line in lines if line.startswith(_HEAD)), "")
    if not commit.isalnum():  # git has failed, or says "(initial)"
        return Build()
    # Untracked files count only where they would be installed: uv leaves a marker file in its checkouts.
    return Build(commit, any(line.startswith(("1 ", "2 ", "u ", "? src/", '? "src/')) for line in lines))
