"""Temporary files that a killed migration may have left beside its files, with values in plaintext."""

import os
import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from factorywager.flow import Flow, Work
from factorywager.model.paths import identify_path
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord
from factorywager.records.journal import Journal

from . import drafts

if TYPE_CHECKING:
    from factorywager.records.fingerprints import Fingerprints
    from factorywager.records.writer import JournalWriter
    from factorywager.system.files.exchange import ContentMatcher, FileDraft

    from .transaction import MigrationContext

_DRAFT: Final = re.compile(r"\.factorywager-[0-9]+-[0-9a-f]+-[0-9]+\.(?:new|old)")  # see `drafts.make_draft`


def clean_up_drafts(
    context: MigrationContext, writer: JournalWriter[FileRecord], journal: Journal[FileRecord]
) -> Flow[Journal[FileRecord]]:
    """Clean up the drafts of a killed process, and record the files that it never changed.

    Raises:
        ConflictError: another program has changed a file since, so that the right version is not known.
    """
    for number, file in enumerate(journal.items):
        if file.path is None:
            continue
        new, old = get_draft_pair(journal, number)
        before, after = make_matchers(writer.fingerprints, file)
        if file.begun is not False:
            is_pending: bool = yield Work(partial(new.is_pending, after), context.operations.terms().deadline)
            if is_pending:
                journal = yield from writer.update_item(journal, number, file._replace(begun=False))
        yield context.make_work_request(partial(new.recover, before, after))
        yield context.make_work_request(partial(old.recover, after, before))
    for side_file in (yield from file_records.read_side_files(writer.reader, journal)):
        yield context.make_work_request(side_file.remove_draft)
    return journal


def get_draft_pair(journal: Journal[FileRecord], number: int) -> tuple[FileDraft, FileDraft]:
    """The drafts of a file, forwards and backwards.

    Undoing follows a symbolic link that has taken the file's place since.
    """
    path = journal.items[number].path
    assert path is not None  # the callers have checked
    return (
        drafts.make_draft(path, journal.identity, number, "new"),
        drafts.make_draft(identify_path(path), journal.identity, number, "old"),
    )


def make_matchers(fingerprints: Fingerprints, file: FileRecord) -> tuple[ContentMatcher, ContentMatcher]:
    """Return matchers for a file's content before and after the migration."""
    return (
        lambda raw: fingerprints.matches(file.before, "file", raw),
        lambda raw: fingerprints.matches(file.after, "file", raw),
    )


def list_remaining_drafts(journal: Journal[FileRecord]) -> list[str]:
    """The drafts that still exist in the files' directories."""
    return [
        draft.draft_path
        for number, file in enumerate(journal.items)
        if file.path is not None
        for draft in get_draft_pair(journal, number)
        if os.path.lexists(draft.draft_path)
    ]


def list_unknown_drafts(paths: Iterable[str], journals: Sequence[Journal[FileRecord]]) -> list[str]:
    """Drafts beside these files that no journal knows: of a migration into another store, or one without records."""
    known = {
        draft.draft_path
        for journal in journals
        for number, file in enumerate(journal.items)
        if file.path is not None
        for draft in get_draft_pair(journal, number)
    }
    draft_paths: list[str] = []
    for folder in sorted({os.path.dirname(path) for path in paths}):
        with suppress(OSError):
            names = sorted(os.listdir(folder))
            draft_paths += [f"{folder}{os.sep}{name}" for name in names if _DRAFT.fullmatch(name)]
    return [draft_path for draft_path in draft_paths if draft_path not in known]
