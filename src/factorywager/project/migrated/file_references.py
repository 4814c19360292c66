"""Find the files that still contain a reference that a migration wrote for an entry."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from ...flow import Flow, Work
from ...model import Ref
from ...model.reference import SCHEME, format_reference
from ...operations import Operations
from ...records.reader import JournalReader
from ...system.files.reading import read_regular_file
from ..dotenv.lines import get_shadowed_entry_name, index_lines
from ..value_files import MAX_FILE_BYTES
from .file_records import MIGRATION_JOURNALS


class FileReference(NamedTuple):
    """A file that refers to an entry, and the migration that made it so."""

    path: str
    run: str


def find_file_references(operations: Operations, ref: Ref) -> Flow[Sequence[FileReference]]:
    """The files that migrations of the last 30 days have changed, and that refer to the entry now.

    Raises:
        NotFoundError, AuthenticationError, CorruptError: the records of earlier migrations cannot be opened.

    .. versionadded:: 1.4
    """
    yield from operations.serving(operations.terms())  # its name is known then
    records = JournalReader.from_operations(operations, MIGRATION_JOURNALS)
    try:
        journals = yield from records.journals()
    finally:
        records.close()
    runs = {
        file.path: (journal.identity, entry.key)
        for journal in journals
        for file in journal.items
        if file.path is not None and file.after is not None and file.service == ref.service
        for entry in file.entries
        if entry.name == ref.name
    }
    found: list[FileReference] = yield Work(partial(_find_files_referring, runs, ref), operations.terms().deadline)
    return found


def _find_files_referring(runs: dict[str, tuple[str, str]], ref: Ref) -> list[FileReference]:
    plain = re.escape(format_reference(ref).removeprefix(SCHEME))
    mention = re.compile(rf"{SCHEME}(?:[a-z0-9-]+@)?{plain}(?![A-Za-z0-9._~%-])".encode())
    found = []
    for path, (run, variable) in runs.items():
        try:
            raw = read_regular_file(path, MAX_FILE_BYTES)
        except OSError:  # gone or unreadable: then no program reads the reference either
            continue
        if mention.search(raw) or _has_reference(raw, variable, ref.name):
            found.append(FileReference(path, run))
    return found


def _has_reference(raw: bytes, variable: str, entry: str) -> bool:
    """Whether a variable's line is a ``${FW_…}`` reference that stands for this entry."""
    line = index_lines(raw.decode("utf-8-sig", "replace")).get(variable) if b"FW_" in raw else None
    return (
        line is not None
        and line.form == "reference"
        and line.is_shadowed == entry.endswith(get_shadowed_entry_name(""))
    )
