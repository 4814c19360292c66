"""Records which entries commands have deleted, so that pruning can tell them from entries that were lost."""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from typing import Final

from ..errors import StoreError
from ..model import Ref
from ..model.home import records_directory
from ..system.files.private import create_private, make_private_directory, try_remove

RECORDS_DIRECTORY: Final = "backups"


def hash_name(store: str, ref: Ref) -> str:
    """Identify an entry without showing its name."""
    from hashlib import blake2b  # most deletions are not recorded

    return blake2b(repr((store, *ref)).encode(), digest_size=8).hexdigest()


def record_deletions(entries: Iterable[tuple[str, Ref]]) -> None:
    """Record these entries, each with its store's name, if this computer has made backups into a folder."""
    with suppress(StoreError, OSError):  # at worst, a backup is kept longer
        if os.path.isdir(records_directory(RECORDS_DIRECTORY, "indexes")):
            directory = records_directory(RECORDS_DIRECTORY, "deleted")
            make_private_directory(directory)
            for store, ref in entries:
                try_remove(path := os.path.join(directory, hash_name(store, ref)))
                create_private(path, b"")


def was_deleted(name_hash: str, since: float) -> bool:
    """Whether a command has deleted an entry at or after a time, in seconds since the epoch."""
    try:
        return os.path.getmtime(os.path.join(records_directory(RECORDS_DIRECTORY, "deleted"), name_hash)) >= since
    except (StoreError, OSError):
        return False
