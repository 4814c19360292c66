"""Record when a user's entry last matched the team's, so that `run` and `sync` can tell which one changed.

A record holds the modification times of both entries and the ID of the team's line. It has nothing about the value, so
it also works for a protected entry.  It is a cache: without it, `TeamCopies` compares the values, and `sync`
goes by its last run.
"""

import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final, Literal

from factorywager.errors import StoreError
from factorywager.model import Ref
from factorywager.model.digests import blake2b
from factorywager.model.home import records_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.system.files.private import create_private, make_private_directory, try_remove

type ChangedSide = Literal["neither", "own", "team", "unknown"]
type CopyDates = tuple[datetime | None, datetime | None]  # when the user's entry and the team's last changed

_WRITTEN_SUFFIX: Final = ".written"  # ends the name of a record whose own entry has been written since


class _Record(NamedTuple):
    """Both entries' modification times, in seconds since 1970, and the ID of the team's line, if that is known."""

    own_time: float
    team_time: float
    team_line: str = ""


def list_unrecorded(store: str, entries: Iterable[Ref]) -> set[Ref]:
    """Return the entries that have no record, or for which `mark_written` was called since."""
    return {own for own, path in locate_records(store, entries).items() if not os.path.exists(path)}


def list_never_copied(store: str, entries: Iterable[Ref]) -> set[Ref]:
    """Return the entries that are not known to have matched the team's at any time."""
    paths = locate_records(store, list_unrecorded(store, entries))
    return {own for own, path in paths.items() if not os.path.exists(path + _WRITTEN_SUFFIX)}


def record_copies(store: str, dates: Mapping[Ref, CopyDates], lineages: Mapping[Ref, Sequence[str]]) -> None:
    """Record that these entries have the same values as the team's. One that lacks a date is not recorded."""
    for own, path in locate_records(store, dates).items():
        modified, team_modified = dates[own]
        if modified is None or team_modified is None:
            continue
        record = _Record(modified.timestamp(), team_modified.timestamp(), *lineages[own][:1])
        if record != _read_record(path):
            _write_record(path, record)


def update_copy_date(store: str, own: Ref, old: datetime, new: datetime) -> None:
    """Keep the record of an entry that got a new date with the same value, as protecting it does."""
    path = locate_records(store, [own])[own]
    record = _read_record(path)
    if record is not None and record.own_time == old.timestamp():
        _write_record(path, record._replace(own_time=new.timestamp()))


def mark_written(store: str, entries: Iterable[Ref]) -> None:
    """Note that entries have changed.  A keyring's dates may not show that: they are whole seconds."""
    for path in locate_records(store, entries).values():
        if (record := _read_record(path)) is not None:
            _write_record(path, record, suffix=_WRITTEN_SUFFIX)


def forget_copy(store: str, own: Ref) -> None:
    """Remove the record of an entry."""
    _remove_record(locate_records(store, [own])[own])


def find_changed_side(path: str, dates: CopyDates, lineage: Sequence[str]) -> ChangedSide:
    """Return which of the two entries has changed since they were equal. A deleted entry has no date.

    The answer is ``unknown`` if both have, or if one is older than its record: it is from a backup or an old branch.

    Args:
        path: from `locate_records`.
        lineage: the team's entry's, from `TeamCheckout.read_lineages`; empty if it has none.
    """
    current = _read_record(path)
    if (record := current or _read_record(path + _WRITTEN_SUFFIX)) is None:
        return "unknown"
    own_time, team_time = (float("inf") if date is None else date.timestamp() for date in dates)
    team_change = _compare_team_entry(record, team_time, lineage)
    if own_time < record.own_time or team_change == "unknown":
        return "unknown"
    if current is not None and own_time == record.own_time:
        return team_change
    return "own" if team_change == "neither" else "unknown"


def _compare_team_entry(record: _Record, team_time: float, lineage: Sequence[str]) -> ChangedSide:
    # The date is from a teammate's clock, so it counts only where the lines' IDs do not tell.
    if record.team_line in lineage[1:]:
        return "team"
    if team_time == record.team_time:
        is_other_line = bool(record.team_line and lineage) and lineage[0] != record.team_line
        return "unknown" if is_other_line else "neither"
    return "team" if team_time > record.team_time else "unknown"


def locate_records(store: str, entries: Iterable[Ref]) -> dict[Ref, str]:
    """Return the path of each entry's record, which may not exist."""
    names = {own: blake2b(repr((store, *own)).encode(), digest_size=12).hexdigest() for own in entries}
    directory = records_directory("team-copies", "") if names else ""
    return {own: directory + name for own, name in names.items()}


def _read_record(path: str) -> _Record | None:
    try:
        with open(path, "rb", buffering=0) as file:
            own_time, team_time, *team_line = file.read().decode().split()
        return _Record(float(own_time), float(team_time), "".join(team_line))
    except OSError, ValueError:
        return None


def _write_record(path: str, record: _Record, suffix: str = "") -> None:
    with suppress(StoreError, OSError):
        for directory in (os.path.dirname(os.path.dirname(path)), os.path.dirname(path)):
            make_private_directory(directory)
        _remove_record(path)
        create_private(path + suffix, " ".join(map(str, record)).encode())


def _remove_record(path: str) -> None:
    try_remove(path)
    try_remove(path + _WRITTEN_SUFFIX)
