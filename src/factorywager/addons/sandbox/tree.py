"""Finds the files in a project that programs outside the sandbox run or trust."""

import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from typing import Final, NamedTuple

from factorywager.project.location import PYPROJECT

_SUFFIXES: Final = (".toml", ".team")


class ScannedTree(NamedTuple):
    """The result of `scan_tree`.

    Attributes:
        git_directories: everything that git could take for one, whatever its name.
        pointers: files and links named ``.git``.
        manifests: files with the name of a manifest or a team file, and ``.envrc`` files.
        unreadable: the user's directories that could not be searched.
    """

    git_directories: set[str]
    pointers: list[str]
    manifests: list[str]
    unreadable: list[str]


def is_team_file(path: str) -> bool:
    """Whether a file has the name of the team file, or of a restricted profile's."""
    name = os.path.basename(path)
    return name.startswith("factorywager.") and name.endswith(".team")


def scan_tree(roots: Iterable[str]) -> ScannedTree:
    """Search directories without following links."""
    if sys.platform != "linux":
        raise NotImplementedError

    tree, pending = ScannedTree(set(), [], [], []), [*roots]
    while pending:
        directory = pending.pop()
        try:
            with os.scandir(directory) as listing:
                entries = {entry.name: entry.is_dir(follow_symlinks=False) for entry in listing}
        except PermissionError:
            with suppress(OSError):
                if os.access(directory, os.X_OK) and os.lstat(directory).st_uid == os.getuid():
                    tree.unreadable.append(directory)
            continue
        except OSError:
            continue

        if "HEAD" in entries and ("objects" in entries or "commondir" in entries):
            tree.git_directories.add(directory)
        for name, is_directory in entries.items():
            if is_directory:
                pending.append(f"{directory}/{name}")
            elif name == ".git":
                tree.pointers.append(f"{directory}/{name}")
            elif name in (".envrc", PYPROJECT) or (name.startswith("factorywager.") and name.endswith(_SUFFIXES)):
                tree.manifests.append(f"{directory}/{name}")
    return tree
