"""Decides which old backups can be removed, so that later ones do not push out the last copy of a lost entry.

Backups are encrypted to keys that may not be on this computer, so the home keeps an index of each: a short hash for
every entry.  The hash covers no value.

A user who has lost a value often stores another one under its name. So each backup compares the store with the one
before it, and lists what has been lost in a second index of that one.
"""

from __future__ import annotations

import math
import os
import time
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.model.home import records_directory
from factorywager.model.paths import identify_path
from factorywager.model.stored_format import StoredFormat
from factorywager.records.deletions import RECORDS_DIRECTORY, hash_name, was_deleted
from factorywager.system.files.private import make_private_directory, remove, try_remove
from factorywager.system.files.writing import create_atomically, write_atomically

from . import local_backups

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.model import Ref

FORMAT: Final = StoredFormat("the backup index", 1)

# A store only shrinks by deletions, but a backup's size also varies with its recipients and records.
_SIZE_MARGIN: Final = 1.25
_GRACE: Final = 90 * 24 * 3600  # seconds; other programs delete entries unrecorded, so backups must not stay forever


class PruneResult(NamedTuple):
    """The names of the backups beyond the number to keep.

    Attributes:
        spared: those that stay because they have entries that are in no later backup, the newest first.
    """

    removed: Sequence[str] = ()
    spared: Sequence[str] = ()


class StoreContents(NamedTuple):
    """What a new backup has found in the store. Times are seconds since the epoch.

    Attributes:
        written: when each readable entry got its value, by `hash_entry`; infinite if that is unknown.
        oldest: the earliest date in a keyring or a vault; 0 for other stores, and if it may be older than its dates.
        newest: the date of a keyring's latest value; 0 for other stores, and if ``oldest`` is.
    """

    written: Mapping[str, float]
    oldest: float = 0
    newest: float = 0


def hash_entry(store: str, ref: Ref, created: datetime | None) -> str:
    """Identify an entry in an index.  In a vault, a new entry under the name of a lost one is a different one."""
    if store != "vault":  # other stores may give an entry a new creation date with each value
        created = None
    return f"{hash_name(store, ref)}-{created.timestamp() if created else 0:.6f}"


def write_index(name: str, hashes: Iterable[str], newest: float = 0) -> None:
    """Record the entries of a backup.  If that fails, `prune` falls back on its size.

    Args:
        newest: see `StoreContents`.
    """
    with suppress(StoreError, OSError):
        path = _locate_index(name)
        make_private_directory(os.path.dirname(path))
        write_atomically(path, " ".join([str(FORMAT.number), *hashes, "end"]).encode(), 0o600)
        # Keyrings round dates down to seconds, and what is stored from now on must be newer than the index.
        if 0 < newest < (now := time.time()):
            os.utime(path, (max(newest, now - 1),) * 2)


def remove_index(name: str) -> None:
    """Remove all that is recorded about a backup."""
    with suppress(StoreError, OSError):
        try_remove(_locate_index(_name_losses(name)))
        try_remove(_locate_index(name))
        try_remove(_locate_mark(name))


def record_losses(names: Sequence[str], contents: StoreContents) -> None:
    """Record what the store has lost since the latest of its earlier backups, and forget what has come back.

    Args:
        names: those backups, the newest first.
    """
    latest_at = math.inf
    for name in names:
        recorded = _read_losses(name)
        with suppress(StoreError, OSError):  # it has no index
            indexed_at = os.path.getmtime(_locate_index(name))
            if name == names[0]:
                latest_at = indexed_at

            # An older backup has a later index if it has been restored since, and then no other has its values.
            lost = recorded | _find_new_losses(name, indexed_at, contents) if indexed_at >= latest_at else recorded
            # A value that is older than the backup was only out of reach, or has been restored.
            lost = {entry for entry in lost if contents.written.get(entry, math.inf) > indexed_at}
            if lost != recorded:
                write_index(_name_losses(name), lost)


def _find_new_losses(name: str, indexed_at: float, contents: StoreContents) -> set[str]:
    index = _read_index(name) or set()
    # A store that has nothing as old as the backup was reset, even if it has the same names again.
    missing = index if contents.oldest > indexed_at else index - contents.written.keys()
    return {entry for entry in missing if not was_deleted(_get_name_hash(entry), indexed_at)}


def record_restore(name: str, restored: Iterable[str]) -> None:
    """Index a backup anew, because the store has all of its values again.

    Args:
        restored: the hashes of the entries that have those values now. Later backups will list these.
    """
    by_name = {_get_name_hash(entry): entry for entry in restored}
    index = _read_index(name) or set()
    # A trial in another store brings nothing back.
    if index and all(_get_name_hash(entry) in by_name for entry in index):
        remove_index(name)
        write_index(name, by_name.values())


def _get_name_hash(entry: str) -> str:
    return entry.partition("-")[0]


def has_losses(name: str) -> bool:
    """Whether `record_losses` has found a value in a backup that the store has lost."""
    return bool(_read_losses(name))


def has_last_copy(name: str, path: str, new_size: int, contents: StoreContents) -> bool:
    """Whether a backup has a value that the one that replaces it lacks."""
    if _read_index(name) is not None:
        return has_losses(name)

    file = os.stat(path)
    was_reset = contents.oldest > file.st_mtime
    return was_reset or file.st_size > new_size * _SIZE_MARGIN


def prune(folder: str, store: str, keep: int, newest: str) -> PruneResult:
    """Remove this computer's older backups of a store, except the last ones that have a lost entry.

    Args:
        keep: how many recent ones stay.
        newest: the name of the one that was just made.

    Raises:
        AccessDeniedError, PlatformError: one cannot be removed.
    """
    local_backups.remove_unfinished(folder, store)

    covered: set[str] = set()
    largest = 0
    removed, spared = [], []
    for number, name in enumerate(local_backups.list_newest_first(folder, store, newest)):
        path = os.path.join(folder, name)
        try:
            size = os.path.getsize(path)
        except FileNotFoundError:  # another run has just removed it
            continue

        index = _read_index(name)
        if number >= keep:
            is_needed = size > largest * _SIZE_MARGIN if index is None else _has_lost_entries(name, index, covered)
            if not is_needed:
                remove(path)
                remove_index(name)
                removed.append(name)
                continue
            spared.append(name)
        covered |= index or set()
        largest = max(largest, size)

    with suppress(StoreError, OSError):
        local_backups.record_spared(store, identify_path(folder), spared[0] if spared else None)
    return PruneResult(removed[::-1], spared)


def _has_lost_entries(name: str, index: set[str], covered: set[str]) -> bool:
    """Whether later backups lack most of a backup's entries; or, for a while, any that no command has deleted."""
    lost = _read_losses(name)
    missing = (index - covered) | lost
    if 2 * len(missing) > len(index):
        return True
    try:
        indexed_at = os.path.getmtime(_locate_index(name))
        if not lost and all(was_deleted(_get_name_hash(entry), indexed_at) for entry in missing):
            return False
        create_atomically(mark := _locate_mark(name), b"")
        return time.time() - os.path.getmtime(mark) < _GRACE
    except (StoreError, OSError):
        return True


def _read_index(name: str) -> set[str] | None:
    """The hashes of a backup's entries; ``None`` if it has no usable index."""
    with suppress(StoreError, OSError, ValueError), open(_locate_index(name), encoding="ascii") as file:
        number, *hashes, end = file.read().split()
        FORMAT.check_version(number)
        if end == "end":
            return set(hashes)
    return None


def _read_losses(name: str) -> set[str]:
    return _read_index(_name_losses(name)) or set()


def _name_losses(name: str) -> str:
    return f"{name}.lost"


def _locate_mark(name: str) -> str:
    """An empty file, dated when the backup was first kept for a lost entry."""
    return f"{_locate_index(name)}.kept"


def _locate_index(name: str) -> str:
    return os.path.join(records_directory(RECORDS_DIRECTORY, "indexes"), f"{name}.index")
