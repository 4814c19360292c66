"""Continue a migration that was interrupted: the files, the store and `FileNote.begun` show how far it came."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from functools import partial
from typing import Literal

from ..errors import ConflictError, CorruptError, NotFoundError
from ..flow import Flow, Work
from ..formats.found import Found
from ..ledger.fingerprints import Fingerprints
from ..ledger.journal import Journal
from ..ledger.ledger import Ledger
from ..model import Ref, Secret
from ..model.several import Several
from ..operations import Operations
from ..project import value_files
from ..project.value_files import ValueFile
from . import drafts, notes
from .kept import keep_move, read_values
from .leftovers import matches, pair, settle
from .notes import FileNote
from .plan import Edit, MigrationStep, Rewrite, Treatment, planned, value_of
from .transaction import MigrationContext, draft_all, finish


def resume(context: MigrationContext, ledger: Ledger[FileNote], journal: Journal[FileNote]) -> Flow[Journal[FileNote]]:
    """Continue a migration that was interrupted in `Stage.ACTING`.

    Raises:
        ConflictError: another program changed a file, or an entry, meanwhile.
        NotFoundError: its values came from where they cannot be read again, and not all of them were stored.
    """
    prints = ledger.fingerprints
    yield from ledger.records.unlock(journal)
    yield from keep_move(ledger, journal)
    journal = yield from settle(context, ledger, journal)
    left: dict[int, ValueFile] = {}
    for number, file in enumerate(journal.items):
        if file.path is None:
            continue
        now = yield from _again(file, context.operations)
        before, after = matches(prints, file)
        if before(now.raw):
            left[number] = now
        elif not after(now.raw) and not file.begun:
            raise _changed_since(file)
    steps = yield from _steps(context.operations, ledger, journal, left)
    first = journal.items[0]
    declared = yield from notes.declared(ledger.records, journal)
    edit = yield from _read_edit(ledger, journal, left)
    plan = planned(first.service, first.treatment, steps, prints, first.provider, declared=declared, edit=edit)
    plan = plan._replace(beside=(yield from notes.side_files(ledger.records, journal)))
    journal = yield from _expecting(ledger, journal, plan.rewrites)
    yield from draft_all(context, journal, plan.rewrites)
    return (yield from finish(context, ledger, journal, plan))


def _read_edit(ledger: Ledger[FileNote], journal: Journal[FileNote], left: Iterable[int]) -> Flow[Edit | None]:
    """The migration's edit of the files with these numbers; ``None`` if it has none."""
    batch = journal.items[0].batch
    if batch is None:
        return None
    contents = {}
    for number in left:
        edited = yield from notes.read_kept(ledger.records, journal, notes.edited_name(number))
        if edited is not None:
            contents[journal.items[number].path or ""] = edited
    return Edit(batch, contents)


def _expecting(
    ledger: Ledger[FileNote], journal: Journal[FileNote], rewrites: Sequence[Rewrite]
) -> Flow[Journal[FileNote]]:
    """The journal with the files' new fingerprints; the version that began may have written blanks differently."""
    for number, file in enumerate(journal.items):
        for rewrite in rewrites:
            if rewrite.path == file.path and not ledger.fingerprints.fit(file.after, "file", rewrite.after):
                after = ledger.fingerprints.of("file", rewrite.after)
                journal = yield from ledger.advance(journal, number, file._replace(after=after))
    return journal


def rehearse(context: MigrationContext, prints: Fingerprints, journal: Journal[FileNote]) -> Flow[None]:
    """Raise the errors that resuming would raise because of the files; changes nothing.

    Raises:
        ConflictError, NotFoundError, AccessDeniedError, StorageFullError: see `resume`.
    """
    for number, file in enumerate(journal.items):
        if file.path is None:
            continue
        new, _ = pair(journal, number)
        before, after = matches(prints, file)
        now: bytes | None = yield Work(partial(new.prospect, before, after), context.operations.terms().deadline)
        if now is None:
            raise NotFoundError(f"file not found: {file.given}", hint="run `fw migrate --undo` to undo the migration")
        if before(now):
            if file.after is not None:
                yield context.work(partial(drafts.rehearse, new, now))
        elif not after(now) and not file.begun:
            raise _changed_since(file)


def _changed_since(file: FileNote) -> ConflictError:
    return ConflictError(
        f"{file.given} was modified after the migration started",
        hint="run `fw migrate --undo` to undo the migration; your changes to this file are kept",
    )


def _again(file: FileNote, operations: Operations) -> Flow[ValueFile]:
    """The file as it is now."""
    if file.path is None or file.format is None:
        raise NotFoundError(f"cannot read {file.given} again")
    deadline = operations.terms().deadline
    if file.batch is not None:  # the values are in the journal
        return ValueFile(file.given, file.path, None, (yield from value_files.raw(file.path, deadline)), ())
    found = yield from value_files.read(file.path, file.format, deadline)
    if found.is_encrypted and file.treatment is Treatment.KEEP:
        from ..project.decrypting import decrypt_file

        found = (yield from decrypt_file(found, operations.timeout)).source
    return found._replace(given=file.given)


def _steps(
    operations: Operations, ledger: Ledger[FileNote], journal: Journal[FileNote], left: Mapping[int, ValueFile]
) -> Flow[list[MigrationStep]]:
    """The remaining steps, for the files that are as they were."""
    service, prints = journal.items[0].service, ledger.fingerprints
    names = list(dict.fromkeys(note.name for file in journal.items for note in file.entries))
    held = yield from operations.get_readable(service, names)
    lost = {name for name, error in held.unreadable.items() if isinstance(error, CorruptError)}  # it is lost anyway
    given = yield from read_values(ledger.records, journal)
    steps: list[MigrationStep] = []
    for number, file in enumerate(journal.items):
        if number not in left:
            if file.path is None:
                _all_stored(file, held, prints)
            continue
        if not file.entries:  # only the form of its lines changes
            steps.append(MigrationStep(left[number], Found("", ""), "", Secret(b""), "reference", ""))
        by_key = left[number].by_key()
        for note in file.entries:
            if given is None:
                found = by_key.get(note.key)
                value = None if found is None else (yield from value_of(operations, found, follow=True))
            else:
                found, value = Found(note.key, given[note.name]), Secret(given[note.name])
            if found is None or value is None or not prints.fit_value(note.hash, value):
                raise ConflictError(
                    f"the value of {note.key} has changed, because it is built from environment variables that changed",
                    hint="restore those variables, or run `fw migrate --undo` and migrate again",
                )
            state: Literal["new", "unchanged", "conflict"] = "unchanged"
            if note.name in lost:
                state = "conflict"
            elif note.name not in held:
                state = "new"
            elif not prints.fit_value(note.hash, held[note.name]):
                state = "conflict"
                yield from _permitted(operations, ledger, journal, Ref(service, note.name), held[note.name])
            steps.append(MigrationStep(left[number], found, note.name, value, state, note.hash))
    for secret in held.values():
        secret.wipe()
    return steps


def _all_stored(file: FileNote, held: Several[Secret], prints: Fingerprints) -> None:
    """Check that a source that cannot be read again was stored completely.

    Raises:
        NotFoundError: it was not.
    """
    for note in file.entries:
        if note.name in held.unreadable or note.name not in held or not prints.fit_value(note.hash, held[note.name]):
            raise NotFoundError(
                f"{note.key} was not stored, and its source cannot be read again",
                hint="run the original migration again; secrets that are already stored are kept",
            )


def _permitted(
    operations: Operations, ledger: Ledger[FileNote], journal: Journal[FileNote], ref: Ref, now: Secret
) -> Flow[None]:
    """Check that only the value that the user agreed to lose is overwritten.

    Raises:
        ConflictError: the entry holds a third value.
    """
    former = yield from ledger.kept(journal, notes.former_name(ref.name))
    if former is None or former != now:
        raise operations.error(
            ConflictError,
            "another process stored a different value after the migration started",
            ref,
            hint="run `fw migrate --undo` to undo the migration; this secret keeps its new value",
        )
