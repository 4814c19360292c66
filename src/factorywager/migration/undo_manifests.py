"""Undo the manifests that a migration wrote beside its files."""

import os
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Literal

from factorywager.flow import Flow, Work
from factorywager.model import Secret
from factorywager.model.paths import format_path
from factorywager.project.location import is_within
from factorywager.project.migrated import file_records

from . import drafts
from .attachments import save_move
from .undo_entries import DryRunState, UndoneItem

if TYPE_CHECKING:
    from factorywager.project.manifest_file import ManifestChange
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal
    from factorywager.records.reader import JournalReader
    from factorywager.records.writer import JournalWriter

    from .transaction import MigrationContext

type _Outcome = Literal["restored", "removed", "kept", "untouched"]


def undo_manifests(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    target: JournalWriter[FileRecord] | DryRunState,
    *,
    keep: bool = False,
) -> Flow[list[UndoneItem]]:
    """Undo each manifest that nobody has changed since, and that the rest of its import does not need.

    The record of the folder's service stays for as long as another migration has values there.

    Args:
        target: a `DryRunState` for a dry run.
        keep: leave the manifests as they are.
    """
    services = {other.items[0].service for other in journals if other.identity != journal.identity}
    items: dict[str, UndoneItem] = {}
    for file in reversed((yield from file_records.read_side_files(records, journal))):
        if file.private and (keep or journal.items[0].service in services):
            continue

        heir = None if file.private else _find_successor(file, journal, journals)
        outcome: _Outcome = "kept"
        if heir is None and not keep:
            action = partial(_simulate_undo, file, target) if isinstance(target, DryRunState) else file.undo
            outcome = yield Work(action, context.operations.terms().deadline)
        elif heir is not None and not isinstance(target, DryRunState):
            yield from save_move(target, heir)  # its manifests are kept under their current paths from here on
            heir_files = yield from file_records.read_side_files(records, heir)
            yield from target.save_value(
                heir,
                file_records.SIDE_FILES_ATTACHMENT,
                Secret(file_records.encode_side_files([*dict.fromkeys([file, *heir_files])])),
            )

        if not file.private and (outcome != "untouched" or file.path not in items):
            reason: Literal["changed", "needed"] = "changed" if heir is None else "needed"
            items[file.path] = UndoneItem(
                "file", format_path(file.path), outcome, reason if outcome == "kept" else None
            )
    return [*reversed(items.values())]


def _find_successor(
    file: ManifestChange, journal: Journal[FileRecord], journals: Sequence[Journal[FileRecord]]
) -> Journal[FileRecord] | None:
    """The next migration of the same import with files that this manifest applies to; it takes the manifest over."""
    batch, folder = journal.items[0].batch, os.path.dirname(file.path)
    later = [
        other for other in journals if batch and other.items[0].batch == batch and other.identity > journal.identity
    ]
    return next(
        (other for other in later if any(is_within(path, folder) for path in file_records.list_paths(other))), None
    )


def _simulate_undo(file: ManifestChange, dry_run_state: DryRunState) -> _Outcome:
    """The outcome of `ManifestChange.undo`."""
    now = dry_run_state.files[file.path] if file.path in dry_run_state.files else drafts.read(file.path)
    if now is None or now == file.before:
        return "untouched"
    if now != file.after:
        return "kept"
    dry_run_state.files[file.path] = file.before
    return "removed" if file.before is None else "restored"
