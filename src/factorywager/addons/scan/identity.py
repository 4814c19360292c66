"""Stable IDs for findings: one name per path however it was typed, and IDs for stores that have no key."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ...model.paths import identify_path, make_relative_path
from ...records.fingerprints import SHOWN_DIGITS

if TYPE_CHECKING:
    from datetime import datetime

    from ...model import Ref
    from .finding import ScanTarget

_ON_A_DISK: Final = frozenset({"file", "archive", "history", "editor", "log"})


_KEYLESS: Final = "entry-"


def make_keyless_id(ref: Ref, member: str, modified: datetime, kind: str, where: str) -> str:
    """The identity of an entry's value in a place, for a store without a key.

    It is made of the time of the entry's last change instead of the value, so it shows nothing about the value, and
    holds until the entry changes.
    """
    from hashlib import sha256

    parts = (*ref, *([member] if member else []), modified.isoformat(), kind, where)
    return _KEYLESS + sha256("\0".join(parts).encode(errors="surrogateescape")).hexdigest()[:SHOWN_DIGITS]


def is_keyless(identity: str) -> bool:
    """Whether `make_keyless_id` made it."""
    return identity.startswith(_KEYLESS)


class CanonicalPaths:
    """Gives each location one name: its path from the top of the work tree, so that a baseline works in every clone, or
    else its absolute path.

    `scan --staged` uses the same names, because git does.
    """

    def __init__(self) -> None:
        self._directories: dict[str, str] = {}

    def of(self, target: ScanTarget) -> str:
        """The name of one place."""
        if target.place not in _ON_A_DISK:
            return target.path
        file, mark, member = target.path.partition("!")
        directory, name = os.path.split(file)
        return f"{self._of_directory(directory)}{name}{mark}{member}"

    def _of_directory(self, directory: str) -> str:
        known = self._directories.get(directory)
        if known is None:
            real_path = Path(identify_path(directory or "."))
            top = next((path for path in (real_path, *real_path.parents) if (path / ".git").exists()), None)
            known = Path(real_path if top is None else make_relative_path(real_path, top)).as_posix()
            known = "" if known == "." else f"{known.rstrip('/')}/"
            self._directories[directory] = known
        return known
