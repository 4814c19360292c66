"""Reads and writes the index of a backup.

Backups are encrypted to keys that may not be on this computer, so the home keeps an index of each: a short hash for
every entry, and its dates. Neither covers a value. A date only identifies a version: the clock may have been wrong, so
dates are compared for equality.

An index is three files: the hashes, those of them that the store has lost, and the details, which 1.x did not write.
"""

import json
import os
import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.model.home import records_directory
from factorywager.model.stored_format import StoredFormat
from factorywager.records.deletions import RECORDS_DIRECTORY, forget_deletions, hash_name, read_deletion, was_deleted
from factorywager.stores.provider import is_system_keyring
from factorywager.system.files.private import make_private_directory, try_remove
from factorywager.system.files.writing import write_atomically

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.stores.full_entry import FullEntry

FORMAT: Final = StoredFormat("the backup index", 1)

_HASHES: Final = "index"
_LOSSES: Final = "lost.index"
_DETAILS: Final = "json"


class IndexedEntry(NamedTuple):
    """An entry as a backup has found it. Dates are seconds since the epoch.

    Attributes:
        written: the date of its value, if the store keeps one.
        previous: the dates of its previous versions.
        shows_reset: whether it is in a keyring, and has the date on which that first had it.
        deletion: what `read_deletion` returned for it.
    """

    written: float | None
    previous: Sequence[float] = ()
    shows_reset: bool = False
    deletion: str | None = None


class Index(NamedTuple):
    """What a backup has found in the store.

    Attributes:
        entries: the user's readable entries, by hash.
        dates: every date in a keyring, also of the program's own entries.
        gaps: a hash for each history or kind of records that could not be read.
        lost: the hashes of the entries that a later backup has found to be lost.
        is_restored: whether this describes the store after a restore of the backup.
    """

    entries: Mapping[str, IndexedEntry]
    dates: frozenset[float] = frozenset()
    gaps: frozenset[str] = frozenset()
    lost: frozenset[str] = frozenset()
    is_restored: bool = False


def index_entry(store: str, entry: FullEntry) -> tuple[str, IndexedEntry]:
    """Return the hash and the description of a readable entry."""
    assert entry.current is not None
    name_hash = hash_name(store, entry.ref)
    # In a vault, a new entry under the name of a lost one is a different one. Other stores may date each value.
    created = entry.created.timestamp() if store == "vault" and entry.created else 0

    indexed = IndexedEntry(
        written=entry.current.written.timestamp() if entry.current.written else None,
        previous=_to_seconds(version.written for version in entry.former),
        shows_reset=is_system_keyring(store) and _has_first_date(entry),
        deletion=read_deletion(name_hash),
    )
    return f"{name_hash}-{created:.6f}", indexed


def get_name_hash(entry_hash: str) -> str:
    """The `hash_name` of an indexed entry."""
    return entry_hash.partition("-")[0]


def list_dates(entry: FullEntry) -> list[float]:
    """The dates of an entry and of its versions, for `Index.dates`."""
    versions = [*entry.former, *filter(None, [entry.current])]
    return _to_seconds([entry.created, *(version.written for version in versions)])


def _to_seconds(dates: Iterable[datetime | None]) -> list[float]:
    return [date.timestamp() for date in dates if date is not None]


def _has_first_date(entry: FullEntry) -> bool:
    assert entry.current is not None
    # KWallet gives an entry a new creation date with each value, and Windows keeps none.
    if entry.former and entry.former[0].written in (None, entry.current.written):
        return False
    return bool(list_dates(entry))


def write_index(name: str, index: Index) -> None:
    """Record what a backup has. If that fails, it has no index, so nothing removes it."""
    remove_index(name)
    with suppress(StoreError, OSError):
        _write_details(name, index)
        _write_hashes(name, _HASHES, index.entries)


def write_losses(name: str, lost: Collection[str]) -> None:
    """Record `Index.lost`. If that fails, the index is removed, because it would hide the loss."""
    try:
        _write_hashes(name, _LOSSES, lost)
    except StoreError, OSError:
        remove_index(name)


def remove_index(name: str) -> None:
    """Remove all that is recorded about a backup."""
    with suppress(StoreError, OSError):
        for kind in (_HASHES, _LOSSES, _DETAILS, "index.kept"):  # the last is from 1.x
            try_remove(_locate(name, kind))


def read_index(name: str, store: Index) -> Index | None:
    """Return a backup's index; ``None`` if it is missing, or if any part of it cannot be read.

    Args:
        store: what the store has now, which completes an index that has no details.
    """
    try:
        hashes = _read_hashes(name, _HASHES)
        index = _read_details(name, hashes) or _add_details(name, hashes, store)
        with suppress(FileNotFoundError):
            index = index._replace(lost=_read_hashes(name, _LOSSES))
    except StoreError, OSError, ValueError, KeyError, TypeError, AttributeError:
        return None
    return index


def list_entries(name: str) -> frozenset[str]:
    """Return the hashes of a backup's entries; none if its index cannot be read."""
    with suppress(StoreError, OSError, ValueError):
        return _read_hashes(name, _HASHES)
    return frozenset()


def prune_deletions() -> None:
    """Forget the deletions of entries that no backup has. A program may delete new names all day."""
    with suppress(StoreError, OSError):
        files = os.listdir(records_directory(RECORDS_DIRECTORY, "indexes"))
        names = [file.removesuffix(f".{_HASHES}") for file in files if file.endswith(f".{_HASHES}")]
        forget_deletions({get_name_hash(entry) for name in names for entry in list_entries(name)})


def has_losses(name: str) -> bool:
    """Whether a backup is known to have a value that the store has lost."""
    with suppress(StoreError, OSError, ValueError):
        return bool(_read_hashes(name, _LOSSES))
    return False


def _add_details(name: str, hashes: Collection[str], store: Index) -> Index:
    """Complete an index of 1.x, whose only date is that of its file: it has seen whatever is as old as that."""
    indexed_at = os.path.getmtime(_locate(name, _HASHES))
    is_misdated = indexed_at > time.time()

    def was_seen(date: float) -> bool:
        return date <= indexed_at and not is_misdated

    entries = {}
    for entry_hash in hashes:
        written = store.entries.get(entry_hash, IndexedEntry(None)).written
        name_hash = get_name_hash(entry_hash)
        entries[entry_hash] = IndexedEntry(
            written=written if written is not None and was_seen(written) else None,
            deletion=None if was_deleted(name_hash, indexed_at) else read_deletion(name_hash),
        )
    index = Index(entries, frozenset(filter(was_seen, store.dates)))

    # Later on, a date that is in the future now would pass for a right one.
    with suppress(StoreError, OSError):
        _write_details(name, index)
    return index


def _read_details(name: str, hashes: frozenset[str]) -> Index | None:
    try:
        with open(_locate(name, _DETAILS), "rb") as file:
            details = json.load(file)
    except FileNotFoundError:
        return None
    FORMAT.check_version(details["format"])

    entries = {entry_hash: IndexedEntry(*fields) for entry_hash, fields in details["entries"].items()}
    # 1.x has rewritten the hashes.
    if entries.keys() != hashes:
        return None
    return Index(entries, frozenset(details["dates"]), frozenset(details["gaps"]), is_restored=details["restored"])


def _write_details(name: str, index: Index) -> None:
    details = {
        "format": FORMAT.number,
        "entries": index.entries,
        "dates": sorted(index.dates),
        "gaps": sorted(index.gaps),
        "restored": index.is_restored,
    }
    _write(name, _DETAILS, json.dumps(details, separators=(",", ":")))


def _read_hashes(name: str, kind: str) -> frozenset[str]:
    with open(_locate(name, kind), encoding="ascii") as file:
        number, *hashes, end = file.read().split()
    FORMAT.check_version(number)
    if end != "end":
        raise ValueError("the index is truncated")
    return frozenset(hashes)


def _write_hashes(name: str, kind: str, hashes: Iterable[str]) -> None:
    _write(name, kind, " ".join([str(FORMAT.number), *hashes, "end"]))


def _write(name: str, kind: str, text: str) -> None:
    path = _locate(name, kind)
    make_private_directory(os.path.dirname(path))
    write_atomically(path, text.encode(), 0o600)


def _locate(name: str, kind: str) -> str:
    return os.path.join(records_directory(RECORDS_DIRECTORY, "indexes"), f"{name}.{kind}")
