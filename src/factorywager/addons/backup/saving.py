"""Saves a backup in a directory or as one file, without removing the last copy of a value that the store has lost."""

from __future__ import annotations

import os
from collections.abc import Iterable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.errors import CorruptError, StoreError
from factorywager.model.paths import identify_path
from factorywager.model.plurals import join_first

from . import local_backups, retention
from .file import copy_backup, identify_backup, write_backup

if TYPE_CHECKING:
    from factorywager.formats.age.keys import Recipient

    from .collector import BackupCollector


class NotReplacedError(CorruptError):
    """The store is damaged, so the existing backup stays."""


def save_in_folder(
    path: str, recipients: Sequence[Recipient], lines: Iterable[bytes], collector: BackupCollector, store: str
) -> int:
    """Write a backup under a new name, and return its size. Raises what `write_backup` does."""
    size = write_backup(path, recipients, lines, overwrite=False)
    folder, name = os.path.split(path)
    contents = collector.contents
    retention.write_index(name, contents.written, contents.newest)
    retention.record_losses(local_backups.list_newest_first(folder, store, name)[1:], contents)
    return size


def save_as_file(
    path: str, recipients: Sequence[Recipient], lines: Iterable[bytes], collector: BackupCollector, *, overwrite: bool
) -> tuple[int, str | None]:
    """Write a backup, which may replace another. That one is copied first if it has a lost value.

    Returns:
        The size of the new backup, and the path of that copy.

    Raises:
        NotReplacedError: something cannot be read, and the existing backup may have its last copy.
        StoreError: see `write_backup`.
    """
    replaced = identify_backup(path)
    copy = None

    def protect_replaced(size: int) -> None:
        nonlocal copy
        if replaced is None:
            return
        retention.record_losses([replaced], collector.contents)
        if collector.lost:
            raise NotReplacedError(
                f"{join_first(collector.lost, 1)}, so {path} was not replaced",
                hint="restore that backup with `fw store restore`, or back up everything else under another name",
            )

        # Other programs delete entries on purpose too, so a nightly script must still get its backup.
        if retention.has_last_copy(replaced, path, size, collector.contents):
            stem, extension = os.path.splitext(path)
            copy = f"{stem}.kept-{replaced}{extension}"
            copy_backup(path, copy)

    size = write_backup(path, recipients, lines, overwrite=overwrite, before_rename=protect_replaced)
    if replaced is not None:
        retention.remove_index(replaced)
    if (name := identify_backup(path)) is not None:
        retention.write_index(name, collector.contents.written, collector.contents.newest)
    return size, copy


def record_restore(path: str, store: str, restored: Sequence[str]) -> None:
    """Record that a store has all of a backup's values again. See `retention.record_restore`."""
    for name in filter(None, (os.path.basename(path), identify_backup(path))):
        retention.record_restore(name, restored)

    folder, name = os.path.split(identify_path(path))
    if local_backups.find_spared(store) == os.path.join(folder, name):
        with suppress(StoreError, OSError):
            local_backups.record_spared(store, folder, None)


def list_backups_with_losses(folder: str, store: str) -> list[str]:
    """Return the paths of a folder's backups that are known to have a value that the store has lost."""
    spared = local_backups.find_spared(store)
    paths = [os.path.join(folder, name) for name in sorted(os.listdir(folder))]
    return [path for path in paths if retention.has_losses(os.path.basename(path)) or identify_path(path) == spared]
