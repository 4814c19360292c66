"""Find the files that still contain a reference that a migration wrote for an entry."""

import re
from collections.abc import Collection, Mapping
from functools import partial
from typing import Final

from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.model.reference import SCHEME, format_reference
from factorywager.operations import Operations
from factorywager.project.dotenv.syntax.lines import DotenvLine, get_shadowed_entry_name, index_lines
from factorywager.project.value_files import MAX_FILE_BYTES
from factorywager.records.reader import JournalReader
from factorywager.system.files.reading import decode_losslessly, read_regular_file

from .file_records import MIGRATION_JOURNALS

_MENTION: Final = rf"(?={SCHEME}(?:[a-z0-9-]+@)?([A-Za-z0-9._~%-]+/[A-Za-z0-9._~%-]+))"  # captures service/name


def find_file_references(operations: Operations, refs: Collection[Ref]) -> Flow[dict[Ref, list[str]]]:
    """For each entry, the files that migrations of the last 30 days have changed, and that refer to it now.

    Raises:
        NotFoundError, AuthenticationError, CorruptError: the records of earlier migrations cannot be opened.
    """
    yield from operations.serving(operations.terms())  # its name is known then
    records = JournalReader.from_operations(operations, MIGRATION_JOURNALS)
    try:
        journals = yield from records.journals()
    finally:
        records.close()

    variables: dict[str, dict[Ref, str]] = {}  # by file and entry
    wanted = set(refs)
    for journal in journals:
        for file in journal.items:
            if file.path is not None and file.after is not None:
                moved = {Ref(file.service, entry.name): entry.key for entry in file.entries}
                variables.setdefault(file.path, {}).update({ref: moved[ref] for ref in moved.keys() & wanted})

    references: dict[Ref, list[str]] = {ref: [] for ref in refs}
    for path, by_entry in variables.items():
        if by_entry:
            for ref in (yield Work(partial(_find_referenced, path, by_entry), operations.terms().deadline)):
                references[ref].append(path)
    return references


def _find_referenced(path: str, variables: Mapping[Ref, str]) -> list[Ref]:
    """Those of the entries to which a file refers."""
    try:
        raw = read_regular_file(path, MAX_FILE_BYTES)
    except OSError:  # gone or unreadable: then no program reads the reference either
        return []
    text = decode_losslessly(raw)
    mentions = {SCHEME + mention for mention in re.findall(_MENTION, text)}
    lines = index_lines(text) if "FW_" in text else {}
    return [
        ref
        for ref, variable in variables.items()
        if format_reference(ref) in mentions or _is_reference(lines.get(variable), ref.name)
    ]


def _is_reference(line: DotenvLine | None, entry: str) -> bool:
    """Whether a variable's line is a ``${FW_…}`` reference that stands for this entry."""
    return (
        line is not None
        and line.form == "reference"
        and line.is_shadowed == entry.endswith(get_shadowed_entry_name(""))
    )
