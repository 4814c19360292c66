"""Records which entries a command or the library has deleted, so that pruning can tell them from lost ones.

It also records which ones only went back into their files, so that a sync does not take them for deleted.
"""

import os
import time
from collections.abc import Container, Iterable
from contextlib import suppress
from typing import Final
lazy from hashlib import blake2b

from factorywager.errors import StoreError
from factorywager.model import Ref
from factorywager.model.home import records_directory
from factorywager.system.files.private import create_private, make_private_directory, try_remove

RECORDS_DIRECTORY: Final = "backups"

_RELEASED: Final = "released"
_MOVED: Final = "moved-"


def hash_name(store: str, ref: Ref) -> str:
    """Identify an entry without showing its name."""
    return blake2b(repr((store, *ref)).encode(), digest_size=8).hexdigest()


def record_deletions(entries: Iterable[tuple[str, Ref]], *, is_moved: bool = False) -> None:
    """Record these entries, each with its store's name, if this computer has made backups.

    Args:
        is_moved: whether their values have other names now, or are back in their files.
    """
    prefix = _MOVED if is_moved else ""
    with suppress(StoreError, OSError):  # at worst, a backup is kept longer
        if os.path.isdir(records_directory(RECORDS_DIRECTORY, "indexes")):
            directory = records_directory(RECORDS_DIRECTORY, "deleted")
            make_private_directory(directory)
            for store, ref in entries:
                try_remove(path := os.path.join(directory, hash_name(store, ref)))
                create_private(path, f"{prefix}{os.urandom(8).hex()}".encode())


def is_move(deletion: str | None) -> bool:
    """Whether a result of `read_deletion` stands for a value that has only moved."""
    return deletion is not None and deletion.startswith(_MOVED)


def forget_deletions(needed: Container[str]) -> None:
    """Remove the record of each deletion, except for these results of `hash_name`."""
    with suppress(StoreError, OSError):
        for name_hash in os.listdir(records_directory(RECORDS_DIRECTORY, "deleted")):
            if name_hash not in needed:
                try_remove(_locate_deletion(name_hash))


def record_released(store: str, refs: Iterable[Ref]) -> None:
    """Record that the user is taking these entries out of a store, while a team or a remote still needs them.

    Raises:
        StoreError: it cannot be recorded, so they must stay.
    """
    if os.path.isdir(records_directory("syncs", store)):
        make_private_directory(records_directory(_RELEASED, ""))
        for ref in refs:
            if not was_released(store, ref):
                create_private(_locate_released(store, ref), b"")


def forget_released(store: str, ref: Ref) -> None:
    """Call this once the user has deleted an entry by its name."""
    with suppress(StoreError):  # there is no home directory
        if os.path.isdir(records_directory(_RELEASED, "")):
            try_remove(_locate_released(store, ref))


def was_released(store: str, ref: Ref) -> bool:
    """Whether `record_released` is the last word on an entry."""
    return os.path.exists(_locate_released(store, ref))


def _locate_released(store: str, ref: Ref) -> str:
    return records_directory(_RELEASED, hash_name(store, ref))


def read_deletion(name_hash: str) -> str | None:
    """Return the random ID of an entry's latest deletion, empty if 1.x recorded it; ``None`` if it has none."""
    try:
        with open(_locate_deletion(name_hash), encoding="ascii") as file:
            return file.read()
    except StoreError, OSError, ValueError:
        return None


def was_deleted(name_hash: str, since: float) -> bool:
    """Whether an entry's latest deletion is dated between a time, in seconds since the epoch, and now."""
    try:
        return since <= os.path.getmtime(_locate_deletion(name_hash)) <= time.time()
    except StoreError, OSError:
        return False


def _locate_deletion(name_hash: str) -> str:
    return os.path.join(records_directory(RECORDS_DIRECTORY, "deleted"), name_hash)
