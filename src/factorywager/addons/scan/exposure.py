"""`Exposure`: who can read a plaintext copy, as far as this machine can tell."""

import os
import stat
from collections.abc import Sequence
from enum import StrEnum
from typing import Final

from factorywager.errors import PlatformError
from factorywager.flow.time_slices import Steps
from factorywager.model.paths import identify_path

from .finding import Finding
from .program_output import read_git_output

_ON_A_DISK: Final = frozenset({"file", "archive", "history", "editor", "log", "trash"})


class Exposure(StrEnum):
    """Who can read a plaintext copy."""

    PUSHED = "pushed"  # everyone who can read a remote of the repository
    USERS = "users"  # every user of this machine
    OWN = "own"  # its owner, and at most a group


def add_exposure(findings: Sequence[Finding]) -> list[Finding]:
    """Findings with their exposure, unless it is known already, or cannot be known."""
    modes = _PermissionCache()

    def exposure_of(finding: Finding) -> str | None:
        place, path, _ = finding.target
        if place == "process":  # proc(5)
            return Exposure.USERS if path.endswith("/cmdline") else Exposure.OWN
        return modes.of(path.partition("!")[0]) if place in _ON_A_DISK else finding.exposure

    return [finding._replace(exposure=exposure_of(finding)) for finding in findings]


def add_git_exposure(directory: str, findings: Sequence[Finding]) -> Steps[list[Finding]]:
    """Findings in a repository's objects with their exposure: whether a remote has one of their commits.

    Args:
        directory: the folder of the repository's objects.
    """
    commits = {commit for finding in findings for commit in finding.commits}
    unpushed = commits
    try:
        if commits and (yield from read_git_output("for-each-ref", "--count=1", "refs/remotes", repository=directory)):
            stdin = "".join(f"{commit}\n" for commit in sorted(commits)).encode()
            left = yield from read_git_output(
                "rev-list", "--stdin", "--not", "--remotes", repository=directory, stdin=stdin
            )
            unpushed = commits.intersection(left.decode().split())
    except PlatformError:
        return list(findings)
    here = _PermissionCache().of(directory)
    return [
        finding._replace(exposure=here if unpushed.issuperset(finding.commits) else Exposure.PUSHED)
        for finding in findings
    ]


class _PermissionCache:
    """Decides whether every user can read a file, by its mode and those of the folders above it.  Remembers folders."""

    def __init__(self) -> None:
        self._files: dict[str, Exposure | None] = {}
        self._folders: dict[str, bool] = {os.sep: True}

    def of(self, path: str) -> Exposure | None:
        """The exposure of a file; ``None`` if the system does not show it."""
        if path not in self._files:
            self._files[path] = self._of(path)
        return self._files[path]

    def _of(self, path: str) -> Exposure | None:
        if os.name == "nt":
            return None
        real_path = identify_path(path)
        try:
            is_open = os.stat(real_path).st_mode & stat.S_IROTH and self._is_passable(os.path.dirname(real_path))
        except OSError:
            return None
        return Exposure.USERS if is_open else Exposure.OWN

    def _is_passable(self, folder: str) -> bool:
        unknown = []
        while folder not in self._folders:
            unknown.append(folder)
            folder = os.path.dirname(folder)

        is_passable = self._folders[folder]
        for below in reversed(unknown):
            is_passable = self._folders[below] = is_passable and bool(os.stat(below).st_mode & stat.S_IXOTH)
        return is_passable
