"""Decides which old backups can be removed, so that later ones do not push out the last copy of a lost entry.

Backups are encrypted to keys that may not be on this computer, so the home keeps an index of each: a short hash for
every entry.  The hash covers no value.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.model.home import records_directory
from factorywager.model.paths import identify_path
from factorywager.model.stored_format import StoredFormat
from factorywager.records.deletions import RECORDS_DIRECTORY, hash_name, was_deleted
from factorywager.system.files.private import make_private_directory, remove, try_remove
from factorywager.system.files.writing import create_atomically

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


def hash_entry(store: str, ref: Ref, created: datetime | None) -> str:
    """Identify an entry in an index.  With ``created``, a new entry under the name of a lost one is a different one."""
    return f"{hash_name(store, ref)}-{created.timestamp() if created else 0:.6f}"


def write_index(name: str, hashes: Iterable[str]) -> None:
    """Record the entries of a backup.  If that fails, `prune` falls back on its size."""
    with suppress(StoreError, OSError):
        path = _locate_index(name)
        make_private_directory(os.path.dirname(path))
        create_atomically(path, " ".join([str(FORMAT.number), *hashes, "end"]).encode())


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
                with suppress(StoreError, OSError):
                    try_remove(_locate_index(name))
                    try_remove(_locate_mark(name))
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
    missing = index - covered
    if 2 * len(missing) > len(index):
        return True
    try:
        indexed_at = os.path.getmtime(_locate_index(name))
        if all(was_deleted(entry.partition("-")[0], indexed_at) for entry in missing):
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


def _locate_mark(name: str) -> str:
    """An empty file, dated when the backup was first kept for a lost entry."""
    return f"{_locate_index(name)}.kept"


def _locate_index(name: str) -> str:
    return os.path.join(records_directory(RECORDS_DIRECTORY, "indexes"), f"{name}.index")
