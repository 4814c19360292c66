"""Give lines the text that they had before the import, if their values are still the same."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import FactoryWagerError
from factorywager.migration.mcp.undoing import revert_import
from factorywager.migration.merging import merge_original_lines, recompute_rewrite
from factorywager.migration.merging_edits import DotenvStatement, revert_edit, split_statements
from factorywager.migration.undo import read_backup
from factorywager.migration.write_back import has_value
from factorywager.model import Ref, Secret
from factorywager.model.paths import identify_path
from factorywager.project.dotenv.syntax.lines import index_lines
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import EntryRecord, FileRecord, FileTreatment
from factorywager.system.files.reading import decode_losslessly

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.syntax.loaders import DotenvLoader
    from factorywager.records.fingerprints import Fingerprints
    from factorywager.records.journal import Journal
    from factorywager.records.reader import JournalReader


class ImportedFile(NamedTuple):
    """What one import has recorded about one file.

    Attributes:
        run: the identity of its journal.
        path: free of symbolic links.
        original: the bytes before the import; ``None`` if it did not change them.
        edited: the bytes after it; only `import` records them, and `migrate` does not.
        declared: as `MigrationPlan.declared`.
    """

    run: str
    path: str
    record: FileRecord
    fingerprints: Fingerprints
    original: bytes | None
    edited: bytes | None
    declared: frozenset[str]

    def __repr__(self) -> str:
        return f"ImportedFile({self.path!r})"

    @property
    def entries(self) -> dict[Ref, EntryRecord]:
        return {Ref(self.record.service, entry.name): entry for entry in self.record.entries}

    @property
    def is_dotenv(self) -> bool:
        return self.record.format == "dotenv"

    def has_imported(self, entry: EntryRecord, value: Secret | str | None) -> bool:
        """Whether this is the value that the import took from the file."""
        return isinstance(value, Secret) and self.fingerprints.matches_value(entry.hash, value)

    def is_unedited(self, raw: bytes) -> bool:
        """Whether these are the bytes that the import left."""
        return self.fingerprints.matches(self.record.after or self.record.before, "file", raw)

    def rebuild_edited(self) -> bytes | None:
        """The bytes that the import left; ``None`` if it did not change the file, or they cannot be known."""
        if self.edited is not None or self.original is None:
            return self.edited
        rewrite = recompute_rewrite(self.fingerprints, self.record, self.original, self.declared)
        return None if rewrite is None else rewrite.after


def read_imported_files(
    records: JournalReader[FileRecord], fingerprints: Fingerprints, journal: Journal[FileRecord]
) -> Flow[list[ImportedFile]]:
    """Read the files of a journal; it prompts if the import has moved a protected value."""
    yield from records.unlock(journal)
    declared = yield from file_records.read_declared(records, journal)

    files = []
    for number, record in enumerate(journal.items):
        if record.path is None:
            continue
        original = None
        if record.after is not None:
            original = yield from read_backup(records, fingerprints, journal, number)
        edited = yield from file_records.read_attachment(records, journal, file_records.get_edited_file_key(number))
        path = identify_path(record.path)
        files.append(
            ImportedFile(
                run=journal.identity,
                path=path,
                record=record,
                fingerprints=fingerprints,
                original=original,
                edited=edited,
                declared=declared,
            )
        )
    return files


def restore_dotenv_lines(
    imported: ImportedFile, raw: bytes, values: Mapping[str, Secret | str], loaders: Sequence[DotenvLoader]
) -> bytes:
    """Return a dotenv file with the original lines of those variables that still have the imported value.

    Args:
        values: by variable, the present value of each line that stands for a stored one.
    """
    if imported.original is None:
        return raw

    entries = imported.record.entries
    changed = {entry.key for entry in entries}
    restorable = {entry.key for entry in entries if imported.has_imported(entry, values.get(entry.key))}

    # An import also changes lines without recording an entry: the team has the value, or a comment became a reference.
    if imported.edited is not None:
        for name, statement in _find_rewritten_lines(imported.original, imported.edited).items():
            if name in changed:
                continue
            changed.add(name)
            if name not in values:
                continue
            was_placeholder = not statement.has_value
            if was_placeholder or has_value(statement, values[name], loaders):
                restorable.add(name)

    # If neither a value nor the file has changed since the import, every byte comes back.
    if restorable == changed and imported.is_unedited(raw):
        return imported.original

    # `migrate` does not record the bytes that it wrote, so its lines cannot be reverted one by one.
    if imported.edited is None:
        return raw
    return revert_edit(imported.original, imported.edited, raw, only=restorable)


def _find_rewritten_lines(original: bytes, edited: bytes) -> dict[str, DotenvStatement]:
    """Return the last original statement of each variable to which an import gave another text."""
    edited_lines = index_lines(decode_losslessly(edited))
    last_statements = {
        statement.line.name: statement for statement in split_statements(original) if statement.line is not None
    }

    rewritten = {}
    for name, statement in last_statements.items():
        assert statement.line is not None
        if name in edited_lines and edited_lines[name].text != statement.line.text:
            rewritten[name] = statement
    return rewritten


def restore_config(imported: ImportedFile, raw: bytes, stored: Mapping[Ref, Secret]) -> bytes:
    """Return a file of another format as it was, if all of its entries still have the imported values."""
    original = imported.original
    is_current = all(imported.has_imported(entry, stored.get(ref)) for ref, entry in imported.entries.items())
    if original is None or not is_current:
        return raw
    if imported.is_unedited(raw):
        return original
    if imported.edited is not None:
        with suppress(FactoryWagerError):  # the references that are left get their values all the same
            return revert_import(imported.record, original, imported.edited, raw)
    elif imported.record.treatment is FileTreatment.BLANK:
        return merge_original_lines(imported.fingerprints, imported.record, original, raw, imported.declared) or raw
    return raw
