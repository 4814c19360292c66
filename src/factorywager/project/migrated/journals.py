"""Read the journals of migrations, together with the fields that are stored beside them."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final

from ..dotenv.file_names import parse_profile
from . import notes

if TYPE_CHECKING:
    from ...flow import Flow
    from ...records.journal import Journal
    from ...records.reader import JournalReader
    from .notes import FileNote

BATCH_NAME: Final = "batch"  # `FileNote.batch`
MOVED_NAME: Final = "moved"  # `FileNote.moved`


def complete_journals(
    records: JournalReader[FileNote], journals: Sequence[Journal[FileNote]]
) -> Flow[list[Journal[FileNote]]]:
    """The same journals, with the fields of `FileNote` that are kept beside them."""
    completed = []
    for journal in journals:
        completed.append((yield from _complete_journal(records, journal)))
    return completed


def _complete_journal(records: JournalReader[FileNote], journal: Journal[FileNote]) -> Flow[Journal[FileNote]]:
    found = yield from records.read_saved_many(journal, [BATCH_NAME, MOVED_NAME, notes.FOLDER_NAME])
    raw = {name: bytes(value.bytes) for name, value in found.items()}
    folder = None
    if notes.FOLDER_NAME in raw:
        folder = (yield from records.read_relocation(journal))(os.fsdecode(raw[notes.FOLDER_NAME]))
    batch = raw[BATCH_NAME].decode() if BATCH_NAME in raw else None
    manifests = tuple(file.path for file in (yield from notes.read_side_files(records, journal)) if not file.private)
    items = tuple(file._replace(folder=folder, batch=batch, manifests=manifests) for file in journal.items)
    return apply_move(journal._replace(items=items), json.loads(raw.get(MOVED_NAME, b"{}")))


def apply_move(journal: Journal[FileNote], move: Mapping[str, str]) -> Journal[FileNote]:
    """Return the journal with its files at their new paths; `save_move` records that."""
    if not move:
        return journal
    first = journal.items[0]
    moved = tuple(({old: move.get(new, new) for old, new in first.moved} | dict(move)).items())
    manifests = tuple(move.get(path, path) for path in first.manifests)
    items = (
        file._replace(
            path=file.path and move.get(file.path, file.path),
            given=file.given and move.get(file.given, file.given),
            moved=moved,
            manifests=manifests,
        )
        for file in journal.items
    )
    return journal._replace(items=tuple(items))


def _strip_profile(journal: Journal[FileNote]) -> str:
    """The service of a migration's project, without the profile that its file is for."""
    first = journal.items[0]
    profile = parse_profile(os.path.basename(first.path or ""))
    return first.service.removesuffix(f"/{profile}") if profile else first.service
