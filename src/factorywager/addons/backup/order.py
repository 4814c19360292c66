"""The order in which the backups in a folder were made.

Their names have a date, because copying changes a file's own. If a wrong clock has put the names out of order, the next
backup lists them in a hidden file beside them, where a restore on another computer finds it too.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.model.clock import find_latest_plausible_date
from factorywager.system.files.private import try_remove
from factorywager.system.files.writing import write_atomically

_DATED_NAME: Final = re.compile(r"(?P<origin>.+)-(?P<date>\d{4}-\d\d-\d\d-\d{6}-\d{3})\.age")


class BackupOrder(NamedTuple):
    """The backups of one computer and store.

    Attributes:
        names: the newest first.
        misdated: those whose place is a guess. Their date is in the future, so they come last.
    """

    names: list[str]
    misdated: Sequence[str] = ()

    @property
    def is_certain(self) -> bool:
        """Whether each backup is known to be later than the next in `names`."""
        return not self.misdated


def format_date(moment: datetime) -> str:
    """The date in a backup's name: ``2026-11-02-093000-125``."""
    return f"{moment:%Y-%m-%d-%H%M%S}-{moment.microsecond // 1000:03}"


def is_dated(name: str) -> bool:
    """Whether this is the name of a backup that was saved into a folder."""
    return _DATED_NAME.fullmatch(name) is not None


def group_by_origin(names: Iterable[str]) -> list[list[str]]:
    """Return the dated names of each computer and store, beginning with the one that has the latest date."""
    matches = sorted(filter(None, map(_DATED_NAME.fullmatch, names)), key=lambda match: match["date"], reverse=True)
    groups: dict[str, list[str]] = {}
    for match in matches:
        groups.setdefault(match["origin"], []).append(match[0])
    return list(groups.values())


def read_order(folder: str, names: Sequence[str]) -> BackupOrder:
    """Sort the backups of one computer and store."""
    if not names:
        return BackupOrder([])

    listed: list[str] = []
    with suppress(OSError, ValueError), open(_locate_list(folder, names[0]), encoding="ascii") as file:
        present = set(names)
        listed = [name for name in dict.fromkeys(file.read().split()) if name in present]
    # The list had every backup when it was written, so the others are later.
    unlisted = sorted(set(names).difference(listed), reverse=True)

    now = format_date(find_latest_plausible_date())
    future = [name for name in unlisted if _split_name(name)[1] > now]
    # If they all are, it is more likely this clock that is wrong.
    if len(future) == len(names):
        return BackupOrder(unlisted)
    return BackupOrder([*unlisted[len(future) :], *listed, *future], future)


def write_order(folder: str, names: Sequence[str]) -> None:
    """Record the order of one computer's backups of a store, the newest first, unless their dates show it."""
    path = _locate_list(folder, names[0])
    if list(names) == sorted(names, reverse=True):
        try_remove(path)
        return
    with suppress(StoreError):  # the backup is made, and a restore still stops at a date in the future
        write_atomically(path, "".join(f"{name}\n" for name in names).encode(), 0o600)


def _split_name(name: str) -> tuple[str, str]:
    match = _DATED_NAME.fullmatch(name)
    assert match is not None
    return match["origin"], match["date"]


def _locate_list(folder: str, name: str) -> str:
    return os.path.join(folder, f".{_split_name(name)[0]}.order")
