"""Record when a user's entry last matched the team's, so that `run` and `sync` can tell which one changed.

A record holds the modification times of both entries, and nothing about the value, so it also works for a protected
entry.  It is a cache: without it, `run` uses the user's own value with a warning, and `sync` goes by its last run.
"""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime
from hashlib import blake2b
from typing import Final, Literal, TypeAlias

from ..errors import StoreError
from ..model import Ref
from ..model.home import records_directory
from ..system.files.private import create_private, make_private_directory, try_remove

ChangedSide: TypeAlias = Literal["neither", "own", "team", "unknown"]

_WRITTEN_SUFFIX: Final = ".written"  # ends the name of a record whose own entry has been written since


def is_recorded(store: str, own: Ref) -> bool:
    """Whether an entry has a record, and `mark_written` was not called for it since."""
    return os.path.exists(_locate_record(store, own))


def record_copy(store: str, own: Ref, modified: datetime, team_modified: datetime) -> None:
    """Record that an entry and the team's have the same value."""
    if find_changed_side(store, own, modified, team_modified) != "neither":
        _write_record(store, own, modified.timestamp(), team_modified.timestamp())


def update_copy_date(store: str, own: Ref, old: datetime, new: datetime) -> None:
    """Keep the record of an entry that got a new date with the same value, as protecting it does."""
    record = _read_record(_locate_record(store, own))
    if record is not None and record[0] == old.timestamp():
        _write_record(store, own, new.timestamp(), record[1])


def mark_written(store: str, entries: Iterable[Ref]) -> None:
    """Note that entries have changed.  A keyring's dates may not show that: they are whole seconds."""
    for own in entries:
        if (record := _read_record(_locate_record(store, own))) is not None:
            _write_record(store, own, *record, suffix=_WRITTEN_SUFFIX)


def forget_copy(store: str, own: Ref) -> None:
    """Remove the record of an entry."""
    try_remove(path := _locate_record(store, own))
    try_remove(path + _WRITTEN_SUFFIX)


def find_changed_side(store: str, own: Ref, modified: datetime | None, team_modified: datetime | None) -> ChangedSide:
    """Return which of the two entries has changed since they were equal. A deleted entry has no date.

    The answer is ``unknown`` if both have, or if one is older than its record: it is from a backup or an old branch.
    """
    path = _locate_record(store, own)
    current = _read_record(path)
    if (record := current or _read_record(path + _WRITTEN_SUFFIX)) is None:
        return "unknown"
    own_time, team_time = (float("inf") if each is None else each.timestamp() for each in (modified, team_modified))
    if own_time < record[0] or team_time < record[1]:
        return "unknown"
    if current is not None and own_time == record[0]:
        return "neither" if team_time == record[1] else "team"
    return "own" if team_time == record[1] else "unknown"


def _read_record(path: str) -> tuple[float, float] | None:
    try:
        with open(path, encoding="ascii") as file:
            modified, team_modified = map(float, file.read().split())
    except (OSError, ValueError):
        return None
    return modified, team_modified


def _write_record(store: str, own: Ref, modified: float, team_modified: float, suffix: str = "") -> None:
    with suppress(StoreError, OSError):
        path = _locate_record(store, own)
        for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
            make_private_directory(directory)
        forget_copy(store, own)
        create_private(path + suffix, f"{modified!r} {team_modified!r}".encode())


def _locate_record(store: str, own: Ref) -> str:
    return records_directory("team-copies", blake2b(repr((store, *own)).encode(), digest_size=12).hexdigest())
