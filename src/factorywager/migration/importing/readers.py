"""Find the programs that load a project's dotenv files."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from functools import cached_property
from typing import Final, NamedTuple

from ...project.dotenv.loaders import TOX, TURBO, UNKNOWN
from .detection.search import find_uses
from .detection.tree import Tree, Use, is_project_file, match_path

# These pass the file's values on, and are not part of a program that could run inside a container.
_OUTSIDE: Final = frozenset({"compose", "compose-env-file", "docker-env-file", "shell", "make", UNKNOWN})
_TOX_FILES: Final = {
    "tox.toml": "",
    "tox.ini": r"(?m)^\[(?:tox|testenv)\b",
    "setup.cfg": r"(?m)^\[tox:tox\]",
    "pyproject.toml": r"(?m)^\[tool\.tox\b",
}


class Reader(NamedTuple):
    """One program that loads a dotenv file.

    Attributes:
        loader: a key of `LOADERS`, or one of `RUNNERS`.
        evidence: the file that shows it, absolute.
        caveat: a way of starting programs that `run` cannot serve, as one sentence for the user; empty if none.
    """

    loader: str
    evidence: str
    caveat: str = ""


class Survey:
    """What one walk through a repository shows about its dotenv files.

    Args:
        top: the repository's root, or else the folder of the import; absolute.

    Attributes:
        files: every dotenv file below it, absolute and sorted, including examples and links.  `Tree` says
            which folders are skipped, and its module has the limits.
    """

    def __init__(self, top: str) -> None:
        self.top = top
        self._tree = Tree(os.path.normpath(top))
        self.files: list[str] = self._tree.dotenv_files

    @cached_property
    def _uses(self) -> list[Use]:
        return find_uses(self._tree)

    @cached_property
    def _targets(self) -> dict[str, str]:
        return {path: os.path.realpath(path) for path in self.files}

    def find_readers(self, path: str) -> list[Reader]:
        """The programs that load this file, each loader once; empty if nothing in the project does."""
        target = os.path.realpath(path)
        names = {os.path.normpath(path), *(link for link, real in self._targets.items() if real == target)}
        uses = [use for use in self._uses if any(match_path(name, each) for each in use.paths for name in names)]
        loading = _drop_weak_uses([use for use in uses if use.loader])
        readers: dict[str, Reader] = {}
        for use in loading:
            if use.loader not in readers or (use.caveat and not readers[use.loader].caveat):
                readers[use.loader] = Reader(use.loader, use.evidence, self._format_caveat(use, path))
        # A container that gets a whole folder reads the file only if the app has a loader of its own.
        notes = [use for use in uses if not use.loader and (not use.weak or readers.keys() - _OUTSIDE)]
        free = [reader for reader in readers.values() if not reader.caveat]
        if notes and free:
            readers[free[0].loader] = free[0]._replace(caveat=self._format_caveat(notes[0], path))
        if readers:
            for folder in sorted({os.path.dirname(each) for each in (*names, *(use.evidence for use in loading))}):
                for runner in self._find_runners(folder):
                    readers.setdefault(runner.loader, runner)
        return list(readers.values())

    def _format_caveat(self, use: Use, path: str) -> str:
        return use.caveat.format(evidence=os.path.relpath(use.evidence, self.top), file=os.path.relpath(path, self.top))

    def _find_runners(self, folder: str) -> Iterator[Reader]:
        """The task runners that filter the environment of programs in a folder."""
        for parent in self._tree.list_parents(folder):
            for name in self._tree.folders.get(parent, ()):
                path = os.path.join(parent, name)
                if name in ("turbo.json", "turbo.jsonc") and not self._is_loose(path):
                    yield Reader(TURBO, path)
                elif name in _TOX_FILES and re.search(_TOX_FILES[name], self._tree.read_text(path)):
                    yield Reader(TOX, path)

    def _is_loose(self, path: str) -> bool:
        """Whether a turbo.json leaves the filter off, and no script turns it on."""
        scripts = self._tree.read_text(os.path.join(os.path.dirname(path), "package.json"))
        text = self._tree.read_text(path)
        old = '"pipeline"' in text and "passthroughenv" not in text.lower()  # version 1 filters only on request
        loose = re.search(r'(?m)^[ \t{]*"envMode": *"loose"', text) is not None
        return (old or loose) and "--env-mode" not in scripts


def _drop_weak_uses(uses: list[Use]) -> list[Use]:
    """Keep a guess at the app's loader only if no such loader is certain, and `unknown` only if none is known."""
    certain = {use.loader for use in uses if not use.weak}
    kept = [use for use in uses if not use.weak or (use.loader != UNKNOWN and certain <= _OUTSIDE)]
    return kept or uses


def is_project_folder(folder: str) -> bool:
    """Whether a folder has the files of an app or a package, such as package.json."""
    try:
        return any(map(is_project_file, os.listdir(folder)))
    except OSError:
        return False
