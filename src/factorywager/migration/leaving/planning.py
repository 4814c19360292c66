"""`LeavingPlanner`: the new content of a project's files, and the stored values that will be in none of them."""

import os
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.flow.progress import track_search
from factorywager.migration import drafts
from factorywager.migration.config_write_back import plan_config_write_back
from factorywager.migration.mcp.configs import is_mcp_file
from factorywager.migration.mcp.undoing import plan_mcp_write_back, remove_idle_wrappers
from factorywager.migration.merging_edits import DotenvStatement, add_as_comments, is_overwritten, list_lost_settings
from factorywager.migration.undo import build_missing_error, list_removed_entries
from factorywager.migration.undo_files import LoaderFinder, filter_by_service, read_files
from factorywager.migration.write_back import (
    FileWithPlaceholders,
    Placeholder,
    StoredEntry,
    WriteBack,
    add_line,
    find_value,
    list_written_values,
    plan_write_back,
)
from factorywager.model import Ref, Secret
from factorywager.model.paths import format_path
from factorywager.project.dotenv.syntax.lines import list_disabled
from factorywager.project.location import is_within
from factorywager.project.migrated.file_records import FileTreatment
from factorywager.system.files.reading import decode_losslessly

from .additions import Addition, AdditionFinder
from .originals import ImportedFile, restore_config, restore_dotenv_lines

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.migration.checkout import Checkout
    from factorywager.migration.placeholder_values import PlaceholderValues
    from factorywager.operations import Operations
    from factorywager.project.project import Project

_NO_REFERENCE: Final = "the file has no reference in its place, and was edited or has a secret that has changed"


class DeletedSecrets(NamedTuple):
    """The variables of a file whose imported entries are no longer stored.

    Attributes:
        can_merge: whether a plain undo can restore their lines once the file has its other values.
    """

    path: str
    variables: Sequence[str]
    can_merge: bool


class LeavingPlanner:
    """Plans the files. It changes nothing.

    Args:
        imports: the recorded files, those of the latest import first.
        service: the only one whose secrets are written, if the user has named one.
        force: discard the edits that were made to the recorded files.

    Attributes:
        writes: one for each file, even if it stays as it is. A file comes before those that it inherits from.
        lost: by path, the settings that a file had at the import, and has no more.
        commented: by relative path, the variables that are switched off, and get their values back as comments.
        unshared: by variable, the apps that will not have a shared secret that was added after the import.
        failed: the entries of the variables that have no line, and cannot get one.
        recorded: the entries of the imports.
    """

    def __init__(
        self,
        operations: Operations,
        checkout: Checkout,
        imports: Sequence[ImportedFile],
        values: PlaceholderValues,
        *,
        service: str | None,
        force: bool,
    ) -> None:
        self.writes: list[WriteBack] = []
        self.lost: dict[str, list[str]] = {}
        self.commented: dict[str, list[str]] = {}
        self.unshared: dict[str, list[str]] = {}
        self.failed: set[Ref] = set()
        self.recorded = {ref for imported in imports for ref in imported.entries}

        self._operations = operations
        self._checkout = checkout
        self._imports = imports
        self._values = values
        self._service = service
        self._force = force
        self._loaders = LoaderFinder()

        self._stored: Mapping[Ref, Secret] = {}
        self._line_values: dict[str, dict[str, Secret | str]] = {}  # of the placeholders, by path and variable
        self._filled: set[tuple[str, str]] = set()  # the paths and variables of those that get their values
        self._filled_entries: set[Ref] = set()
        self._added: set[Secret | str] = set()
        self._on_disk: dict[str, bytes] = {}
        self._writes: dict[str, WriteBack] = {}

    def plan(self, named: Sequence[str], contents: Mapping[str, bytes | None]) -> Flow[None]:
        """Fill the attributes.

        Args:
            named: the only files to write, besides the recorded ones; empty for all.
            contents: by path, the bytes to assume instead of a file's own.

        Raises:
            ConflictError: a recorded file is gone, and its secrets are still stored.
        """
        self._stored = yield from self._values.read_entries(self.recorded)
        rebuilt = self._rebuild_files()
        files = self._read_files(named, {**contents, **rebuilt})
        self._on_disk = {path: file.raw for path, file in files.items()}
        self._on_disk |= {path: drafts.read(path) or b"" for path in rebuilt}

        yield from self._values.resolve(files.values())
        yield from self._values.follow_references(files.values())
        restored = {path: self._restore(file) for path, file in files.items()}
        remaining = self._read_files(list(restored), restored) if restored else {}
        self._writes = {path: self._fill(file, remaining[path]) for path, file in files.items()}

        for addition in (yield from self._find_additions(list(files.values()))):
            if not named or addition.path in files:
                self._add(addition)
        self.writes = sorted(map(self._apply_to_disk, self._writes.values()), key=_rank_by_inheritance, reverse=True)

    def list_only_copies(self, others: Iterable[Ref]) -> Flow[list[Ref]]:
        """Return the entries of the imports, and those of these others, whose values will be in no file."""
        in_doubt = self._list_unsettled(others)
        stored = yield from self._values.read_entries(in_doubt)

        written_texts: set[str] = set()
        for write in self.writes:
            if write.file.is_dotenv:
                written_texts |= list_written_values(write.after)

        # A value is safe in any line, even in one of another variable or another file.
        in_files = set()
        for ref, value in stored.items():
            if value in self._added or bytes(value.bytes).decode(errors="surrogateescape") in written_texts:
                in_files.add(ref)

        # A deleted entry has no value to lose. One that only cannot be read may have one, so it is listed.
        return [
            ref
            for ref in dict.fromkeys(in_doubt)
            if ref not in in_files and StoredEntry(None, ref) not in self._values.absent
        ]

    def find_deleted_secrets(self) -> list[DeletedSecrets]:
        """Return the lines that stay without a value which only an import's record still has, for each file."""
        deleted = []
        for write in self.writes:
            imports = self._list_imports(write.file.path)
            gone = {ref for imported in imports for ref in imported.entries} - self._stored.keys()
            unwritten = [mark for mark in write.file.placeholders if mark.variable in write.problems]
            variables = [mark.variable for mark in unwritten if any(place.ref in gone for place in mark.entries)]
            if variables:
                can_merge = write.file.is_dotenv and all(imported.edited for imported in imports)
                deleted.append(DeletedSecrets(write.file.path, variables, can_merge))
        return deleted

    def _list_unsettled(self, others: Iterable[Ref]) -> list[Ref]:
        """Return the entries of the imports, and those of these others, that do not go back to their own lines."""
        unsettled = [ref for ref in others if ref not in self._filled_entries and ref not in self.recorded]
        for imported in self._imports:
            settled = self._list_settled(imported)
            unsettled += [ref for ref in imported.entries if ref not in settled]
        return unsettled

    def _rebuild_files(self) -> dict[str, bytes]:
        """With ``force``, the recorded files as their latest imports left them."""
        contents = {}
        for imported in reversed(self._imports):
            # A deleted app needs no file. Its entries are in none, so they are kept and listed.
            if self._is_of_deleted_app(imported):
                continue
            is_gone = imported.original is not None and not os.path.exists(imported.path)
            if self._force and os.path.isdir(os.path.dirname(imported.path)):
                if (edited := imported.rebuild_edited()) is not None:
                    contents[imported.path] = edited
            elif is_gone and not self._stored.keys().isdisjoint(imported.entries):
                raise build_missing_error(imported.record, imported.run)
        return contents

    def _is_of_deleted_app(self, imported: ImportedFile) -> bool:
        """Whether a recorded file is gone, and no folder of a workspace has its service and this path any more."""
        checkout = self._checkout
        is_workspace = any(project is not None and project.manifest.members for project in checkout.projects.values())
        if not is_workspace or os.path.exists(imported.path):
            return False
        folder = checkout.find_service_folder(imported.record.service)
        return folder is None or not is_within(imported.path, folder)

    def _read_files(
        self, named: Sequence[str], contents: Mapping[str, bytes | None]
    ) -> dict[str, FileWithPlaceholders]:
        """Read the recorded files that exist, and the named files or else all of the project's, by path."""
        existing = [
            imported for imported in self._imports if imported.path in contents or os.path.isfile(imported.path)
        ]
        paths = [*named, *(imported.path for imported in existing)]

        parsed = []
        if not named:
            parsed += read_files(self._checkout, (), contents)
        if paths:
            parsed += read_files(self._checkout, paths, contents)
        files = {file.path: file for file in parsed}

        for imported in existing:
            if imported.is_dotenv:
                continue
            # No parser accepts a configuration file that is encrypted or damaged, so it was skipped or taken for a
            # dotenv file. Only its bytes are kept.
            file = files.get(imported.path)
            if file is None or file.is_dotenv:
                raw = contents.get(imported.path) or drafts.read(imported.path) or b""
                files[imported.path] = FileWithPlaceholders(imported.path, raw, (), (), None)

        return {path: self._add_recorded_marks(filter_by_service(file, self._service)) for path, file in files.items()}

    def _list_imports(self, path: str) -> list[ImportedFile]:
        return [imported for imported in self._imports if imported.path == path]

    def _add_recorded_marks(self, file: FileWithPlaceholders) -> FileWithPlaceholders:
        """Add what only a record can tell: the entry of a blanked line, or of a reference whose manifest is gone."""
        imports = self._list_imports(file.path)
        marks = _complete_line_marks(file, imports) if file.is_dotenv else file.placeholders

        # A value that came from this file may go back to it, even after `migrate --service other`.
        own_entries = {ref for imported in imports for ref in imported.entries}
        placeholders = []
        for mark in marks:
            if mark.entries and mark.entries[0].ref in own_entries:
                placeholders.append(mark._replace(is_foreign=False))
            else:
                placeholders.append(mark)
        return file._replace(placeholders=placeholders)

    def _restore(self, file: FileWithPlaceholders) -> bytes:
        """Return a file with the original text of the values that are still the same."""
        imports = self._list_imports(file.path)
        if file.is_dotenv:
            return self._restore_dotenv(file, imports)

        raw = file.raw
        for imported in imports:
            raw = restore_config(imported, raw, self._stored)
        if is_mcp_file(file.path):
            return remove_idle_wrappers(file.path, raw, [imported.edited for imported in imports if imported.edited])
        return raw

    def _restore_dotenv(self, file: FileWithPlaceholders, imports: Sequence[ImportedFile]) -> bytes:
        """Return a dotenv file with its original lines, and record its values, `commented` and `lost`."""
        delivered = self._values.delivered.get(file.path, {})
        values = {
            mark.variable: find_value(mark, delivered, self._values.reference_values) for mark in file.placeholders
        }
        switched_off = self._find_switched_off(file, imports)
        if values:
            self._line_values[file.path] = values
        loaders = self._loaders.find_loaders(file) if values else []

        raw = file.raw
        for imported in imports:
            raw = restore_dotenv_lines(imported, raw, values | switched_off, loaders)

        # Where a commented-out placeholder is gone, the original line has taken its place, also as a comment.
        still_disabled = list_disabled(decode_losslessly(raw))
        commented = [name for name in switched_off if name not in still_disabled]
        if commented:
            self.commented[format_path(file.path)] = commented
            self._filled |= {(file.path, name) for name in commented}

        # A setting that the user has removed, such as `PORT=80`, is only reported. If the whole file was
        # overwritten, as by `> .env`, its settings also come back as comments.
        after_import = imports[0].edited if imports else None
        if after_import is not None and (lost := list_lost_settings(after_import, file.raw)):
            self.lost[file.path] = list(lost)
            if is_overwritten(after_import, file.raw):
                return add_as_comments(raw, lost.values())
        return raw

    def _find_switched_off(self, file: FileWithPlaceholders, imports: Sequence[ImportedFile]) -> dict[str, Secret]:
        """Return the stored value of each variable whose placeholder is commented out, and that has no other line."""
        assigned = {statement.line.name for statement in file.statements if statement.line is not None}
        disabled = list_disabled(decode_losslessly(file.raw)).keys() - assigned

        # If a variable was imported twice, the later import decides.
        values = {}
        for imported in reversed(imports):
            for ref, entry in imported.entries.items():
                if entry.key in disabled and ref in self._stored:
                    values[entry.key] = self._stored[ref]
        return values

    def _fill(self, before: FileWithPlaceholders, file: FileWithPlaceholders) -> WriteBack:
        """Plan to write the values of the placeholders that `_restore` has left."""
        referred = self._values.reference_values
        if before.is_dotenv:
            values = self._line_values.get(file.path, {})
            file = self._drop_obsolete_lines(file)
            marks = [mark._replace(is_declared=True) for mark in file.placeholders]
            loaders = self._loaders.find_loaders(file) if marks else []
            write = plan_write_back(file._replace(placeholders=marks), values, referred, loaders)
        elif not file.placeholders:
            write = WriteBack(file, file.raw, [], self._list_unrestored_blanks(file))
        elif is_mcp_file(file.path):
            write = plan_mcp_write_back(file, referred)
        else:
            write = plan_config_write_back(file, referred)

        for mark in before.placeholders:
            if mark.variable not in write.problems:
                self._filled.add((file.path, mark.variable))
                self._filled_entries.update(place.ref for place in mark.entries[:1])
        return write

    def _drop_obsolete_lines(self, file: FileWithPlaceholders) -> FileWithPlaceholders:
        """Return a file without the placeholders of secrets that are neither declared nor stored any more."""
        if file.project is None or file.loaders is None:  # no manifest lists the file
            return file

        obsolete = set()
        for mark in file.placeholders:
            if mark.variable in file.project.manifest.declarations:
                continue
            if mark.entries and self._values.absent.issuperset(mark.entries):
                obsolete.add(mark.statement_index)

        # A placeholder finds its statement by index, which shifts when an earlier one is dropped.
        statements: list[DotenvStatement] = []
        new_indexes = {}
        for index, statement in enumerate(file.statements):
            if index not in obsolete:
                new_indexes[index] = len(statements)
                statements.append(statement)
        marks = [
            mark._replace(statement_index=new_indexes[mark.statement_index])
            for mark in file.placeholders
            if mark.statement_index not in obsolete
        ]
        return file._replace(statements=statements, placeholders=marks)

    def _list_unrestored_blanks(self, file: FileWithPlaceholders) -> dict[str, str]:
        problems: dict[str, str] = {}
        for imported in self._list_imports(file.path):
            if imported.record.treatment is FileTreatment.BLANK:
                removed = list_removed_entries(imported.fingerprints, imported.record, file.raw)
                keys = [
                    entry.key for ref, entry in imported.entries.items() if ref.name in removed and ref in self._stored
                ]
                problems |= dict.fromkeys(keys, _NO_REFERENCE)
        return problems

    def _find_additions(self, files: Sequence[FileWithPlaceholders]) -> Flow[list[Addition]]:
        """Return the lines to add for the secrets that have none, and fill `unshared`."""
        dotenvs = {file.path: file for file in files if file.is_dotenv}
        elsewhere = self._list_entries_elsewhere(files)
        finder = AdditionFinder(self._operations, self._values, dotenvs, self._line_values, elsewhere, self._imports)

        additions = []
        for project in track_search(self._list_projects()):
            if self._service is None or self._service in project.manifest.services:
                additions += yield from finder.find_additions(project)

        self.unshared = finder.inherited
        return additions

    def _list_entries_elsewhere(self, files: Sequence[FileWithPlaceholders]) -> set[Ref]:
        """Return the entries that belong to another file, such as `config.json`, and are not copied into `.env`."""
        entries: set[Ref] = set()
        for file in files:
            if not file.is_dotenv:
                entries.update(place.ref for mark in file.placeholders for place in mark.entries)

        for imported in self._imports:
            has_kept_its_values = imported.original is None
            if not imported.is_dotenv or has_kept_its_values:
                entries.update(imported.entries)
        return entries

    def _list_projects(self) -> list[Project]:
        """The projects that have dotenv files; if none has, the nearest one, provided that it has imported a file."""
        checkout = self._checkout
        projects = list(filter(None, map(checkout.projects.get, checkout.own_folders)))
        with_table = [
            project
            for project in projects
            if any(table.directory == project.directory for table in project.manifest.dotenvs)
        ]
        return with_table or (projects[:1] if self._imports or self._line_values else [])

    def _add(self, addition: Addition) -> None:
        write = self._writes.get(addition.path) or _begin_write(addition)
        write = add_line(
            write,
            addition.variable,
            addition.value,
            self._loaders.find_loaders(write.file),
            is_template=addition.is_template,
            may_replace=addition.may_replace,
        )
        self._writes[addition.path] = write

        if addition.variable not in write.problems:
            self._added.add(addition.value)
        else:
            manifest = addition.project.manifest
            entry = manifest.declarations[addition.variable].entry
            self.failed.add(Ref(manifest.find_home_service(addition.variable), entry))

    def _apply_to_disk(self, write: WriteBack) -> WriteBack:
        """Make a plan replace what is on disk, with no wider permissions than the file had before the import."""
        path = write.file.path
        changed = [imported for imported in self._list_imports(path) if imported.original is not None]
        return write._replace(
            file=write.file._replace(raw=self._on_disk.get(path, write.file.raw)),
            is_new=not os.path.lexists(path),
            permissions=changed[-1].record.permissions if changed else None,
        )

    def _list_settled(self, imported: ImportedFile) -> set[Ref]:
        """The entries of a recorded file whose values it will have."""
        entries = imported.entries
        write = self._writes.get(imported.path)
        if write is None:
            return set()
        if imported.is_dotenv and imported.original is not None:
            return {ref for ref, entry in entries.items() if (imported.path, entry.key) in self._filled}
        removed = set[str]()
        if not imported.fingerprints.matches(imported.record.before, "file", write.after):
            removed = list_removed_entries(imported.fingerprints, imported.record, write.after)
        unchanged = {ref for ref, entry in entries.items() if imported.has_imported(entry, self._stored.get(ref))}
        return self._filled_entries | {ref for ref in unchanged if ref.name not in removed}


def _complete_line_marks(file: FileWithPlaceholders, imports: Sequence[ImportedFile]) -> list[Placeholder]:
    """Return a dotenv file's placeholders, with the recorded entry for each line that does not name its own."""
    # If a variable was imported twice, the later import decides.
    recorded = {}
    for imported in reversed(imports):
        for ref, entry in imported.entries.items():
            recorded[entry.key] = (ref, imported.record.treatment)

    marks = {mark.statement_index: mark for mark in file.placeholders}
    for number, statement in enumerate(file.statements):
        if statement.line is None or statement.line.name not in recorded:
            continue
        ref, treatment = recorded[statement.line.name]

        # `migrate --blank` leaves only `KEY=`, and `KEY=${FW_KEY_7F3A9C1E}` names no entry without its manifest.
        is_blanked = treatment is FileTreatment.BLANK and statement.line.is_empty
        lacks_entry = number in marks and not marks[number].entries
        if is_blanked or lacks_entry:
            marks[number] = Placeholder(number, statement.line.name, [StoredEntry(None, ref)])
    return list(marks.values())


def _begin_write(addition: Addition) -> WriteBack:
    """The plan for a file that has no placeholders, or does not exist."""
    project = addition.project
    loaders = next((table.loaders for table in project.manifest.dotenvs if table.directory == project.directory), None)
    raw = drafts.read(addition.path) if os.path.isfile(addition.path) else None
    file = FileWithPlaceholders(
        addition.path, raw or b"", statements=(), placeholders=(), loaders=loaders, project=project, is_dotenv=True
    )
    return WriteBack(file, file.raw, [], {})


def _rank_by_inheritance(write: WriteBack) -> tuple[int, int]:
    """A value in a file hides the stored ones of the profiles and apps below it, so a repeated run would miss those."""
    project = write.file.project
    return (0, 0) if project is None else (len(project.directory), len(project.manifest.profiles))
