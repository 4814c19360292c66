"""Read the journals of migrations, including the fields that are stored as attachments."""

import json
import os
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import TYPE_CHECKING, Final

from factorywager.model.paths import respell_path
from factorywager.project.dotenv.syntax.file_names import parse_profile
from factorywager.project.dotenv.syntax.profile_names import suggest_profile
from factorywager.project.folder_services import find_folder_service
from factorywager.records.reader import JournalReader
from factorywager.stores.abilities import Lasting

from . import file_records

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations
    from factorywager.records.journal import Journal

    from .file_records import FileRecord

BATCH_ATTACHMENT: Final = "batch"  # `FileRecord.batch`
MOVED_ATTACHMENT: Final = "moved"  # `FileRecord.moved`


def read_journals(operations: Operations) -> Flow[list[Journal[FileRecord]]]:
    """Return the migrations into a store that can be undone or are interrupted, the earliest first."""
    store = yield from operations.serving(operations.terms())
    if not (isinstance(store, Lasting) and store.lasting):
        return []
    with closing(JournalReader.from_operations(operations, file_records.MIGRATION_JOURNALS)) as records:
        return (yield from complete_journals(records, (yield from records.journals())))


def complete_journals(
    records: JournalReader[FileRecord], journals: Sequence[Journal[FileRecord]]
) -> Flow[list[Journal[FileRecord]]]:
    """The same journals, with the fields of `FileRecord` that are kept beside them."""
    completed = []
    for journal in journals:
        completed.append((yield from _complete_journal(records, journal)))
    return completed


def _complete_journal(records: JournalReader[FileRecord], journal: Journal[FileRecord]) -> Flow[Journal[FileRecord]]:
    attachments = yield from records.read_saved_many(
        journal, [BATCH_ATTACHMENT, MOVED_ATTACHMENT, file_records.FOLDER_ATTACHMENT]
    )
    raw = {name: bytes(value.bytes) for name, value in attachments.items()}
    folder = None
    if file_records.FOLDER_ATTACHMENT in raw:
        folder = (yield from records.read_relocation(journal))(os.fsdecode(raw[file_records.FOLDER_ATTACHMENT]))
    batch = raw[BATCH_ATTACHMENT].decode() if BATCH_ATTACHMENT in raw else None
    manifests = tuple(
        file.path for file in (yield from file_records.read_side_files(records, journal)) if not file.private
    )
    items = tuple(file._replace(folder=folder, batch=batch, manifests=manifests) for file in journal.items)
    move = {respell_path(old): new for old, new in json.loads(raw.get(MOVED_ATTACHMENT, b"{}")).items()}
    return apply_move(journal._replace(items=items), move)


def apply_move(journal: Journal[FileRecord], move: Mapping[str, str]) -> Journal[FileRecord]:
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


def find_migrated_service(folder: str, journals: Sequence[Journal[FileRecord]]) -> str | None:
    """Return the service of the latest migration of files in a folder, else the one on record for that folder."""
    own = (
        journal for journal in reversed(journals) if folder in map(os.path.dirname, file_records.list_paths(journal))
    )
    earlier = next((_strip_profile(journal) for journal in own if not journal.items[0].is_mcp_config), None)
    return earlier or find_folder_service(folder, above=False)


def _strip_profile(journal: Journal[FileRecord]) -> str:
    """The service of a migration's project, without the profile that its file is for."""
    first = journal.items[0]
    service, _, last = first.service.rpartition("/")
    name = os.path.basename(first.path or "")
    is_profile = last in (parse_profile(name), suggest_profile(name, [last]))
    return service if service and is_profile else first.service
