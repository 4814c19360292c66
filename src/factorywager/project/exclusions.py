"""Exclude files from a walk of a directory with ``--exclude``, ``.fwignore`` and, on request, ``.gitignore``.

A directory's ignore files are as untrusted as the directory. So each is read within limits, one that is rejected does
not affect the others, and the report shows how much each excludes.
"""

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Final, Protocol

from factorywager.matching import gitignore
from factorywager.system.files.descriptor import describe_skip_reason
from factorywager.system.files.reading import read_regular_file

FWIGNORE: Final = ".fwignore"
GITIGNORE: Final = ".gitignore"
# A path is held against every rule of the directories above it.  The longest of github.com/github/gitignore has some
# 400 rules in 7 KB.
MAX_IGNORE_FILE_SIZE: Final = 1 << 16  # bytes of a rules file
_MAX_RULES: Final = 2000  # rules of a directory and those above it
IGNORE_FILE_TOO_LARGE: Final = f"ignore file not applied: larger than {MAX_IGNORE_FILE_SIZE:,} bytes"


class ExclusionReport(Protocol):
    """Notes the ignore files that are not applied, and the paths that are excluded."""

    def skip(self, path: str, reason: str, /) -> None: ...

    def record_excluded(self, by: str, is_directory: bool, /) -> None: ...


class _NoReport:
    def skip(self, path: str, reason: str, /) -> None:
        pass

    def record_excluded(self, by: str, is_directory: bool, /) -> None:
        pass


class ExclusionRules:
    """The rules for some directories; a rules file in a deeper directory takes precedence (gitignore(5)).

    Args:
        patterns: as in a ``.gitignore``, relative to the path the scan begins at.
        files: the names of the rules files to follow.
        findings: records the paths that are excluded, and the rules files that are not applied.
    """

    def __init__(self, patterns: Sequence[str], files: Sequence[str], findings: ExclusionReport | None = None) -> None:
        self._patterns = (
            gitignore.IgnoreRules("\n".join(patterns).encode("utf-8", "surrogateescape")) if patterns else None
        )
        self._files = files
        self._findings = _NoReport() if findings is None else findings
        self._found: dict[str, list[tuple[str, gitignore.IgnoreRules]]] = {}
        self._root = ""

    def set_root(self, root: str) -> None:
        """Begin the walk of another path."""
        self._root = _to_posix(root).rstrip("/")

    def enter_directory(self, directory: str, names: set[str]) -> None:
        """Read the rules files of a directory that holds files of these names."""
        for name in self._files:
            if name not in names:
                continue
            path = str(Path(directory, name)) if directory != "." else f"./{name}"
            try:
                text = read_regular_file(path, MAX_IGNORE_FILE_SIZE + 1)
            except OSError as error:
                self._findings.skip(path, f"ignore file not applied: {describe_skip_reason(error)}")
                continue
            self.add_rules(directory, path, text)

    def add_rules(self, directory: str, path: str, text: bytes) -> None:
        """Add a rules file, unless it is too long; ``path`` is its name in a report."""
        if len(text) > MAX_IGNORE_FILE_SIZE:
            self._findings.skip(path, IGNORE_FILE_TOO_LARGE)
            return
        rules = gitignore.IgnoreRules(text)
        directory = _to_posix(directory).rstrip("/")
        above = sum(len(inherited.rules) for _, inherited in self._above(directory))
        if above + len(rules.rules) > _MAX_RULES:
            self._findings.skip(
                path, f"ignore file not applied: more than {_MAX_RULES:,} rules, including those of parent directories"
            )
            return
        self._found.setdefault(directory, []).append((path, rules))

    def find_excluder(self, path: str) -> str | None:
        """The rules file or option that excludes this file, or a directory above it, once all rules are read."""
        ends = [offset for offset, character in enumerate(path) if character == "/"][1:]
        above = (self._find_direct_excluder(path[:end], True) for end in ends)
        return next((by for by in above if by is not None), None) or self._find_direct_excluder(path, False)

    def check_excluded(self, path: str, is_directory: bool) -> bool:
        """Return whether a rule excludes this path, and record the exclusion in the report."""
        by = self._find_direct_excluder(path, is_directory)
        if by is None:
            return False
        self._findings.record_excluded(by, is_directory)
        return True

    def _find_direct_excluder(self, path: str, is_directory: bool) -> str | None:
        """The rules file or option that excludes this path."""
        path = _to_posix(path)
        if self._patterns is not None:
            below = path[len(self._root) + 1 :] if path.startswith(f"{self._root}/") else path
            rule = self._patterns.find_last_match(os.fsencode(below).split(b"/"), is_directory)
            if rule is not None and not rule.negated:
                return f"--exclude {os.fsdecode(rule.text)}"

        if not self._found:
            return None

        parts = os.fsencode(path).split(b"/")
        depth = len(parts)
        directory, slash, _ = path.rpartition("/")
        while slash:
            depth -= 1
            for file, rules in self._found.get(directory, ()):
                rule = rules.find_last_match(parts[depth:], is_directory)
                if rule is not None:
                    return None if rule.negated else file
            directory, slash, _ = directory.rpartition("/")
        return None

    def _above(self, directory: str) -> Sequence[tuple[str, gitignore.IgnoreRules]]:
        """The rules that apply in a directory: its own, and those of the directories above it."""
        if not self._found:
            return ()
        above: list[tuple[str, gitignore.IgnoreRules]] = []
        slash = "/"
        while slash:
            above += self._found.get(directory, ())
            directory, slash, _ = directory.rpartition("/")
        return above


def _to_posix(path: str) -> str:
    """The path with slashes, as rules have it on every system."""
    return path if os.sep == "/" else path.replace(os.sep, "/")
