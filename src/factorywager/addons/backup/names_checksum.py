"""A checksum of a backup's names, in a hidden file beside it, for a job that has a new home each time and so no index.

It is as public as the backup, so it covers all names at once: unlike with an index, nobody can test a guess at one.
"""

import os
from contextlib import suppress
from hashlib import blake2b
from itertools import combinations, islice
from typing import TYPE_CHECKING, Final

from factorywager.errors import StoreError
from factorywager.system.files.private import try_remove
from factorywager.system.files.reading import read_regular_file
from factorywager.system.files.writing import write_atomically

if TYPE_CHECKING:
    from .indexes import Index

_MAX_SIZE: Final = 100  # bytes
_MAX_TRIES: Final = 10_000  # choices of the entries that are new


def write_checksum(path: str, backup_id: str, index: Index) -> None:
    """Record the names of the backup at ``path``. If that fails, the next backup keeps it."""
    total = sum(_hash(backup_id, entry) for entry in index.entries)
    with suppress(StoreError):
        write_atomically(_locate(path), f"{len(index.entries)} {_hash(backup_id, total)}\n".encode(), 0o600)


def remove_checksum(path: str) -> None:
    try_remove(_locate(path))


def has_all_names(store: Index, path: str, backup_id: str) -> bool:
    """Whether the checksum of the backup at ``path`` proves that the store still has each of its names."""
    try:
        count, checksum = map(int, read_regular_file(_locate(path), _MAX_SIZE).split())
    except OSError, ValueError:
        return False
    if count > len(store.entries):
        return False

    # Entries that the store has got since are most likely those with the latest dates.
    entries = sorted(store.entries, key=lambda entry: store.entries[entry].written or 0, reverse=True)
    hashes = [_hash(backup_id, entry) for entry in entries]
    total = sum(hashes)
    choices = islice(combinations(hashes, len(hashes) - count), _MAX_TRIES)
    return any(_hash(backup_id, total - sum(added)) == checksum for added in choices)


def _hash(backup_id: str, subject: str | int) -> int:
    return int.from_bytes(blake2b(f"{backup_id} {subject}".encode(), digest_size=16).digest())


def _locate(path: str) -> str:
    folder, name = os.path.split(path)
    return os.path.join(folder, f".{name}.checksum")
