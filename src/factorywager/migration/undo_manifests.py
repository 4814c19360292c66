"""Undo the manifests that a migration wrote beside its files."""

from __future__ import annotations

import os
from collections.abc import Sequence
from functools import partial
from typing import TYPE_CHECKING, Literal, TypeAlias

from ..flow import Flow, Work
from ..model import Secret
from . import drafts, notes
from .checkout import is_below
from .kept import keep_move
from .undo_entries import Prospect, UndoneItem

if TYPE_CHECKING:
    from ..ledger.journal import Journal
    from ..ledger.ledger import Ledger
    from ..ledger.records import Records
    from ..project.manifest_file import ManifestChange
    from .notes import FileNote
    from .transaction import MigrationContext

_Outcome: TypeAlias = Literal["restored", "removed", "kept", "untouched"]


def take_back_manifests(
    context: MigrationContext,
    records: Records[FileNote],
    journal: Journal[FileNote],
    journals: Sequence[Journal[FileNote]],
    target: Ledger[FileNote] | Prospect,
) -> Flow[list[UndoneItem]]:
    """Undo each manifest that nobody has changed since, and that the rest of its import does not need.

    The record of the folder's service stays for as long as another migration has values there.

    Args:
        target: a `DryRunState` for a dry run.
    """
    services = {one.items[0].service for one in journals if one.identity != journal.identity}
    made: dict[str, UndoneItem] = {}
    for file in reversed((yield from notes.side_files(records, journal))):
        if file.private and journal.items[0].service in services:
            continue
        heir = None if file.private else _find_heir(file, journal, journals)
        outcome: _Outcome = "kept"
        if heir is None:
            act = partial(_rehearse, file, target) if isinstance(target, Prospect) else file.take_back
            outcome = yield Work(act, context.operations.terms().deadline)
        elif not isinstance(target, Prospect):
            yield from keep_move(target, heir)  # its manifests are kept under their present paths from here on
            own = yield from notes.side_files(records, heir)
            yield from target.keep(heir, notes.BESIDE_NAME, Secret(notes.encoded([*dict.fromkeys([file, *own])])))
        if not file.private and (outcome != "untouched" or file.path not in made):
            reason: Literal["changed", "needed"] = "changed" if heir is None else "needed"
            made[file.path] = UndoneItem(
                "file", os.path.relpath(file.path), outcome, reason if outcome == "kept" else None
            )
    return [*reversed(made.values())]


def _find_heir(
    file: ManifestChange, journal: Journal[FileNote], journals: Sequence[Journal[FileNote]]
) -> Journal[FileNote] | None:
    """The next migration of the same import with files that this manifest applies to; it takes the manifest over."""
    batch, folder = journal.items[0].batch, os.path.dirname(file.path)
    later = [one for one in journals if batch and one.items[0].batch == batch and one.identity > journal.identity]
    return next((one for one in later if any(is_below(path, folder) for path in notes.paths(one))), None)


def _rehearse(file: ManifestChange, prospect: Prospect) -> _Outcome:
    """The outcome of `ManifestChange.take_back`."""
    now = prospect.files[file.path] if file.path in prospect.files else drafts.read(file.path)
    if now is None or now == file.before:
        return "untouched"
    if now != file.after:
        return "kept"
    prospect.files[file.path] = file.before
    return "removed" if file.before is None else "restored"
