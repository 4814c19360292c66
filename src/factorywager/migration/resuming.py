"""Continue a migration that was interrupted: the files, the store and `FileRecord.begun` show how far it got."""

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Literal

from factorywager.errors import ConflictError, CorruptError, NotFoundError
from factorywager.flow import Flow, Work
from factorywager.formats.found import FoundValue
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.operations import Operations
from factorywager.project import value_files
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord, FileTreatment
from factorywager.project.value_files import ValueFile
from factorywager.records.fingerprints import Fingerprints
from factorywager.records.journal import Journal
from factorywager.records.writer import JournalWriter
lazy from factorywager.project.sops_decryption import decrypt_file

from . import drafts
from .attachments import read_edit_values, save_move
from .leftover_drafts import clean_up_drafts, get_draft_pair, make_matchers
from .plan import FileRewrite, MigrationStep, PrecomputedEdit, build_plan_from_steps, read_value_to_store
from .transaction import MigrationContext, commit_migration, write_drafts


def resume(
    context: MigrationContext, writer: JournalWriter[FileRecord], journal: Journal[FileRecord]
) -> Flow[Journal[FileRecord]]:
    """Continue a migration that was interrupted in `Stage.ACTING`.

    Raises:
        ConflictError: another program changed a file, or an entry, meanwhile.
        NotFoundError: its values came from where they cannot be read again, and not all of them were stored.
    """
    fingerprints = writer.fingerprints
    yield from writer.reader.unlock(journal)
    yield from save_move(writer, journal)
    journal = yield from clean_up_drafts(context, writer, journal)

    unchanged_files: dict[int, ValueFile] = {}
    for number, file in enumerate(journal.items):
        if file.path is None:
            continue
        now = yield from _reread_file(file, context.operations)
        before, after = make_matchers(fingerprints, file)
        if before(now.raw):
            unchanged_files[number] = now
        elif not after(now.raw) and not file.begun:
            raise _build_modified_error(file)

    steps = yield from _list_remaining_steps(context.operations, writer, journal, unchanged_files)
    first = journal.items[0]
    declared = yield from file_records.read_declared(writer.reader, journal)
    edit = yield from _read_edit(writer, journal, unchanged_files)
    plan = build_plan_from_steps(
        first.service, first.treatment, steps, fingerprints, first.provider, declared=declared, edit=edit
    )
    plan = plan._replace(manifest_changes=(yield from file_records.read_side_files(writer.reader, journal)))

    journal = yield from _update_fingerprints(writer, journal, plan.rewrites)
    yield from write_drafts(context, journal, plan.rewrites)
    return (yield from commit_migration(context, writer, journal, plan))


def _read_edit(
    writer: JournalWriter[FileRecord], journal: Journal[FileRecord], numbers: Iterable[int]
) -> Flow[PrecomputedEdit | None]:
    """The migration's edit of the files with these numbers; ``None`` if it has none."""
    batch = journal.items[0].batch
    if batch is None:
        return None
    contents = {}
    for number in numbers:
        edited = yield from file_records.read_attachment(
            writer.reader, journal, file_records.get_edited_file_key(number)
        )
        if edited is not None:
            contents[journal.items[number].path or ""] = edited
    return PrecomputedEdit(batch, contents)


def _update_fingerprints(
    writer: JournalWriter[FileRecord], journal: Journal[FileRecord], rewrites: Sequence[FileRewrite]
) -> Flow[Journal[FileRecord]]:
    """The journal with the files' new fingerprints; the version that began may have written blanks differently."""
    for number, file in enumerate(journal.items):
        for rewrite in rewrites:
            if rewrite.path == file.path and not writer.fingerprints.matches(file.after, "file", rewrite.after):
                after = writer.fingerprints.compute("file", rewrite.after)
                journal = yield from writer.update_item(journal, number, file._replace(after=after))
    return journal


def check_resume(context: MigrationContext, fingerprints: Fingerprints, journal: Journal[FileRecord]) -> Flow[None]:
    """Raise the errors that resuming would raise because of the files; changes nothing.

    Raises:
        ConflictError, NotFoundError, AccessDeniedError, StorageFullError: see `resume`.
    """
    for number, file in enumerate(journal.items):
        if file.path is None:
            continue

        new, _ = get_draft_pair(journal, number)
        before, after = make_matchers(fingerprints, file)
        now: bytes | None = yield Work(
            partial(new.preview_recovery, before, after), context.operations.terms().deadline
        )
        if now is None:
            raise NotFoundError(
                f"file not found: {file.given}", hint="run `fw secret migrate --undo` to undo the migration"
            )

        if before(now):
            if file.after is not None:
                yield context.make_work_request(partial(drafts.check_rewrite, new, now))
        elif not after(now) and not file.begun:
            raise _build_modified_error(file)


def _build_modified_error(file: FileRecord) -> ConflictError:
    return ConflictError(
        f"{file.given} was modified after the migration started",
        hint="run `fw secret migrate --undo` to undo the migration; your changes to this file are kept",
    )


def _reread_file(file: FileRecord, operations: Operations) -> Flow[ValueFile]:
    """The file as it is now."""
    if file.path is None or file.format is None:
        raise NotFoundError(f"cannot read {file.given} again")
    deadline = operations.terms().deadline
    if file.batch is not None:  # the values are in the journal
        return ValueFile(file.given, file.path, None, (yield from value_files.read_raw(file.path, deadline)), ())
    source = yield from value_files.read_value_file(file.path, file.format, deadline)
    if source.is_encrypted and file.treatment is FileTreatment.KEEP:
        source = (yield from decrypt_file(source, operations.timeout)).source
    return source._replace(given_path=file.given)


def _list_remaining_steps(
    operations: Operations,
    writer: JournalWriter[FileRecord],
    journal: Journal[FileRecord],
    unchanged_files: Mapping[int, ValueFile],
) -> Flow[list[MigrationStep]]:
    """The remaining steps, for the files that are as they were."""
    service, fingerprints = journal.items[0].service, writer.fingerprints
    names = list(dict.fromkeys(note.name for file in journal.items for note in file.entries))
    stored = yield from operations.get_readable(service, names)
    lost = {name for name, error in stored.unreadable.items() if isinstance(error, CorruptError)}  # it is lost anyway
    edit_values = yield from read_edit_values(writer.reader, journal)

    steps: list[MigrationStep] = []
    for number, file in enumerate(journal.items):
        if number not in unchanged_files:
            if file.path is None:
                _require_all_stored(file, stored, fingerprints)
            continue
        if not file.entries:  # only the form of its lines changes
            steps.append(
                MigrationStep(
                    unchanged_files[number],
                    FoundValue("", ""),
                    name="",
                    value=Secret(b""),
                    state="reference",
                    fingerprint="",
                )
            )

        by_key = unchanged_files[number].by_key()
        for note in file.entries:
            if edit_values is None:
                found_value = by_key.get(note.key)
                value = (
                    None
                    if found_value is None
                    else (yield from read_value_to_store(operations, found_value, follows_references=True))
                )
            else:
                found_value, value = FoundValue(note.key, edit_values[note.name]), Secret(edit_values[note.name])
            if found_value is None or value is None or not fingerprints.matches_value(note.hash, value):
                raise ConflictError(
                    f"the value of {note.key} has changed since the migration started",
                    hint="run `fw secret migrate --undo`, then migrate again",
                )

            state: Literal["new", "unchanged", "conflict"] = "unchanged"
            if note.name in lost:
                state = "conflict"
            elif note.name not in stored:
                state = "new"
            elif not fingerprints.matches_value(note.hash, stored[note.name]):
                state = "conflict"
                yield from _require_agreed_overwrite(
                    operations, writer, journal, Ref(service, note.name), stored[note.name]
                )
            steps.append(MigrationStep(unchanged_files[number], found_value, note.name, value, state, note.hash))

    for secret in stored.values():
        secret.wipe()
    return steps


def _require_all_stored(file: FileRecord, stored: PartialValues[Secret], fingerprints: Fingerprints) -> None:
    """Check that a source that cannot be read again was stored completely.

    Raises:
        NotFoundError: it was not.
    """
    for note in file.entries:
        if (
            note.name in stored.unreadable
            or note.name not in stored
            or not fingerprints.matches_value(note.hash, stored[note.name])
        ):
            raise NotFoundError(
                f"{note.key} was not stored, and its source cannot be read again",
                hint="run the original migration again; secrets that are already stored are kept",
            )


def _require_agreed_overwrite(
    operations: Operations, writer: JournalWriter[FileRecord], journal: Journal[FileRecord], ref: Ref, current: Secret
) -> Flow[None]:
    """Check that only the value that the user agreed to lose is overwritten.

    Raises:
        ConflictError: the entry holds a third value.
    """
    previous = yield from writer.read_saved(journal, file_records.get_previous_value_key(ref.name))
    if previous is None or previous != current:
        raise operations.error(
            ConflictError,
            "another process stored a different value after the migration started",
            ref,
            hint="run `fw secret migrate --undo` to undo the migration; this secret keeps its new value",
        )
