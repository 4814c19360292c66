"""Undo a migration: first the files, byte for byte, then its entries, so no value is ever lost.

::

    clean up     remove the drafts of a killed process
    examine      find the files to restore; errors come before any change
    journal: undoing
    files restored, one by one
    entries undone, as far as they still hold the migration's values
    records dropped

A file that the migration never changed is left as it is, whatever it holds now.
"""

import os
from collections.abc import Sequence
from functools import partial
from typing import Final, NamedTuple

from factorywager.errors import ConflictError, FactoryWagerError, NotFoundError
from factorywager.flow import Flow, Work
from factorywager.flow.progress import Progress
from factorywager.formats import registry
from factorywager.model import Secret
from factorywager.model.paths import format_path, identify_path
from factorywager.model.reference import SCHEME
from factorywager.model.shell import quote_argument
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord, FileTreatment
from factorywager.records.fingerprints import Fingerprints
from factorywager.records.journal import Journal, Stage
from factorywager.records.reader import JournalReader
from factorywager.records.writer import JournalWriter

from . import drafts
from .attachments import is_copied_folder, save_move
from .checkout import find_worktree_users
from .leftover_drafts import clean_up_drafts, get_draft_pair, make_matchers
from .transaction import MigrationContext, MigrationPhase
from .undo_entries import DryRunState, EntryVerdict, UndoneItem, decide_verdicts, mark_undeleted, undo_entries
from .undo_manifests import undo_manifests
lazy from .mcp.undoing import revert_import
lazy from .merging import merge_original_lines
lazy from .merging_edits import list_lost_settings, revert_edit

_OVERWRITE_HINT: Final = "save a copy of your changes, then overwrite the file with the original (force=True)"


class _FileToRestore(NamedTuple):
    """A file that has to be restored.

    Attributes:
        now: its current bytes; ``None`` if it is gone.
        is_changed: whether it was changed after the migration.
        merged: its new content, if that differs from the content before the migration.
    """

    number: int
    file: FileRecord
    path: str
    now: bytes | None
    is_changed: bool = False
    merged: bytes | None = None


class _RestorePlan(NamedTuple):
    """The files to restore, and the entries that hold the only copy of a value from a file that stays as it is."""

    files_to_restore: list[_FileToRestore]
    only_copies: set[str]

    def list_undone_items(self) -> list[UndoneItem]:
        return [UndoneItem("file", _show_file(target), "restored") for target in self.files_to_restore]


def _show_file(target: _FileToRestore) -> str:
    """The file as it was named, unless that name means another file in the current folder."""
    filename = target.file.given
    return filename if filename and identify_path(filename) == target.path else format_path(target.path)


def undo(
    context: MigrationContext,
    writer: JournalWriter[FileRecord],
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    *,
    force: bool,
    keep_shared: bool = True,
) -> Flow[list[UndoneItem]]:
    """Restore the files, and undo the entries that the migration wrote if they still hold its values.

    Args:
        journals: all journals.
        force: restore files over changes that were made after the migration changed them.
        keep_shared: keep the entries that another worktree may use; none can use those of an import that has failed.

    Raises:
        ConflictError: a file was changed or removed since, or cannot be looked at; nothing was undone.
    """
    yield from writer.reader.unlock(journal)
    journal = yield from clean_up_drafts(context, writer, journal)
    restore_plan = yield from _plan_restores(
        context, writer.reader, writer.fingerprints, journal, DryRunState(), force=force
    )

    yield from save_move(writer, journal)
    for target in restore_plan.files_to_restore:
        if target.merged is not None:
            journal = yield from _record_merge(writer, journal, target, target.merged)
    journal = yield from writer.set_stage(journal, Stage.UNDOING)
    context.progress(Progress(MigrationPhase.UNDOING, 1, 1))

    for number, target in enumerate(restore_plan.files_to_restore, 1):
        yield from _restore(context, writer, journal, target)
        context.progress(Progress(MigrationPhase.RESTORING, number, len(restore_plan.files_to_restore)))

    manifest_items = yield from undo_manifests(context, writer.reader, journal, journals, writer)
    verdicts = yield from decide_verdicts(
        context, writer.reader, writer.fingerprints, journal, journals, restore_plan.only_copies
    )
    if keep_shared:
        verdicts = yield from keep_shared_entries(context, writer.reader, journal, verdicts)
    undeleted = yield from undo_entries(context, writer, journal, verdicts)
    yield from writer.drop(journal)
    context.progress(Progress(MigrationPhase.FINISHING, 1, 1))
    entry_items = mark_undeleted([verdict.item for verdict in verdicts], undeleted)
    return [*restore_plan.list_undone_items(), *manifest_items, *entry_items]


def dry_run_undo(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    dry_run_state: DryRunState,
    *,
    force: bool,
) -> Flow[list[UndoneItem]]:
    """The result that `undo` would have; raises the errors that it would raise, and changes nothing."""
    yield from records.unlock(journal)
    restore_plan = yield from _plan_restores(context, records, fingerprints, journal, dry_run_state, force=force)
    manifest_items = yield from undo_manifests(context, records, journal, journals, dry_run_state)
    verdicts = yield from decide_verdicts(
        context, records, fingerprints, journal, journals, restore_plan.only_copies, dry_run_state
    )
    verdicts = yield from keep_shared_entries(context, records, journal, verdicts)
    yield from dry_run_state.add_verdicts(records, journal, verdicts)
    return [*restore_plan.list_undone_items(), *manifest_items, *(verdict.item for verdict in verdicts)]


def keep_shared_entries(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    journal: Journal[FileRecord],
    verdicts: Sequence[EntryVerdict],
) -> Flow[list[EntryVerdict]]:
    """Return the verdicts, changed to keep each entry that another checkout of the project is known to need."""
    shared: dict[str, str] = yield Work(partial(find_worktree_users, journal), context.operations.terms().deadline)
    copied = yield from is_copied_folder(records, journal)
    return [
        verdict._replace(outcome="kept", reason="needed", needed_by=shared.get(verdict.name))
        if verdict.outcome == "removed" and (copied or verdict.name in shared)
        else verdict
        for verdict in verdicts
    ]


def _plan_restores(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    dry_run_state: DryRunState,
    *,
    force: bool,
) -> Flow[_RestorePlan]:
    """Return the files to restore once all are known to be restorable, and add them to the dry run state."""
    restore_plan = _RestorePlan([], set())
    for number, file in enumerate(journal.items):
        if file.path is None:
            if not force:
                raise ConflictError(
                    f"cannot check whether {file.title} still has these values, so undoing could lose them",
                    hint="if you have another copy of the values, undo anyway (force=True)",
                )
            continue

        target: _FileToRestore | None = yield Work(
            partial(_plan_restore, fingerprints, journal, number, restore_plan.only_copies, dry_run_state, force=force),
            context.operations.terms().deadline,
        )
        if target is None:
            continue

        raw = yield from read_backup(records, fingerprints, journal, number)
        if target.is_changed:
            raw = yield from _merge_file(records, fingerprints, journal, target, raw, dry_run_state.lost)
            target = target._replace(merged=raw)
        yield context.make_work_request(partial(_check_restorable, journal, target, raw))
        restore_plan.files_to_restore.append(target)
        dry_run_state.files[target.path] = raw
    return restore_plan


def _plan_restore(
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    number: int,
    only_copies: set[str],
    dry_run_state: DryRunState,
    *,
    force: bool,
) -> _FileToRestore | None:
    """Return the plan for restoring one file; ``None`` if it stays as it is.

    Args:
        only_copies: gets the entries whose values have left a file that stays as it is.

    Raises:
        ConflictError: it may not be restored.
    """
    file = journal.items[number]
    assert file.path is not None  # `_plan_restores` has checked
    before, after = make_matchers(fingerprints, file)
    new, old = get_draft_pair(journal, number)
    begun = file.begun is not False and not new.is_pending(after)
    now = new.preview_recovery(before, after) if new.is_pending(lambda _: True) else old.preview_recovery(after, before)
    now = dry_run_state.files.get(old.path, now)

    if now is not None and before(now):
        return None
    if now is None and not force:
        raise build_missing_error(file, journal.identity)
    if now is not None and not begun:
        only_copies |= list_removed_entries(fingerprints, file, now)
        return None

    is_changed = now is not None and not after(now)
    if is_changed and old.path != file.path:
        if not force:
            raise _build_modified_error(file, _OVERWRITE_HINT)
        raise ConflictError(
            f"{file.path} is now a symbolic link to a file that the migration did not change",
            hint="remove the link, then run `fw secret migrate --undo --force` to recreate the file",
        )
    return _FileToRestore(number, file, old.path, now, is_changed and not force)


def read_backup(
    records: JournalReader[FileRecord], fingerprints: Fingerprints, journal: Journal[FileRecord], number: int
) -> Flow[bytes]:
    """The content that a file gets back.

    Raises:
        NotFoundError: no copy was kept.
    """
    raw: bytes | None = None
    for name in (file_records.get_merged_file_key(number), file_records.get_original_file_key(number)):
        backup = yield from records.read_saved(journal, name)
        if backup is not None:
            with backup.lease() as view:
                raw = bytes(view)
            backup.wipe()
            if fingerprints.matches(journal.items[number].before, "file", raw):
                return raw
    if raw is None:
        raise NotFoundError(f"no backup of {journal.items[number].given} was kept")
    return raw


def _record_merge(
    writer: JournalWriter[FileRecord], journal: Journal[FileRecord], target: _FileToRestore, merged: bytes
) -> Flow[Journal[FileRecord]]:
    """Record the file as another program has changed it, in place of the migration's version.

    So the journal has both versions if this is interrupted and continued.
    """
    fingerprints = writer.fingerprints
    backup = Secret(merged)
    yield from writer.save_value(journal, file_records.get_merged_file_key(target.number), backup)
    backup.wipe()
    file = target.file._replace(
        before=fingerprints.compute("file", merged), after=fingerprints.compute("file", target.now or b"")
    )
    return (yield from writer.update_item(journal, target.number, file))


def _merge_file(
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    journal: Journal[FileRecord],
    target: _FileToRestore,
    before: bytes,
    lost: dict[str, list[str]],
) -> Flow[bytes]:
    """The file's current bytes with the values that have left it.

    Args:
        lost: see `DryRunState.lost`.

    Raises:
        ConflictError: the lines that they have left are no longer there.
    """
    edited = yield from file_records.read_attachment(records, journal, file_records.get_edited_file_key(target.number))
    if edited is not None:
        original = yield from file_records.read_attachment(
            records, journal, file_records.get_original_file_key(target.number)
        )
        if target.file.is_mcp_config:
            return revert_import(target.file, original or before, edited, target.now or b"")
        reverted = revert_edit(original or before, edited, target.now or b"")
        lost.setdefault(target.path, list(list_lost_settings(edited, reverted)))
        return reverted
    result = merge_original_lines(
        fingerprints, target.file, before, target.now or b"", (yield from file_records.read_declared(records, journal))
    )
    if result is None:
        raise _build_modified_error(target.file, _advise_on_edited_file(target))
    return result


def _build_modified_error(file: FileRecord, hint: str) -> ConflictError:
    return ConflictError(f"{file.given} was modified after the migration; nothing was undone", hint=hint)


def _advise_on_edited_file(target: _FileToRestore) -> str:
    # Only a reference shows where its value belongs, so a blanked file cannot be filled in.
    if target.file.treatment is not FileTreatment.REPLACE or SCHEME.encode() not in (target.now or b""):
        return _OVERWRITE_HINT
    command = f"fw import --undo --all {quote_argument(_show_file(target))}"
    return f"run `{command}` to write the values back and keep your changes"


def build_missing_error(file: FileRecord, run: str) -> ConflictError:
    """The error for a migrated file that is gone; ``run`` is the identity of its journal."""
    return ConflictError(
        f"{file.given} no longer exists; nothing was undone", hint=_advise_on_missing_file(run, file.path or "")
    )


def _advise_on_missing_file(run: str, path: str) -> str:
    if os.path.isdir(os.path.dirname(path)):
        return "recreate the original file (force=True)"
    return (
        f"restore the file's folder, or keep the secrets and delete the migration record with "
        f"`fw secret migrate --forget --run {run}`"
    )


def list_removed_entries(fingerprints: Fingerprints, file: FileRecord, now: bytes) -> set[str]:
    """The entries whose values are no longer in the file."""
    try:
        file_format = registry.by_name(file.format or "")
        current_values = {value.key: value.value for value in file_format.read(now, file.given or "", os.environ)}
    except FactoryWagerError:
        current_values = {}
    return {
        note.name
        for note in file.entries
        if not _has_fingerprint(fingerprints, current_values.get(note.key, ""), note.hash)
    }


def _has_fingerprint(fingerprints: Fingerprints, text: str, fingerprint: str) -> bool:
    value = Secret(text.encode(errors="surrogatepass"))
    try:
        return fingerprints.matches_value(fingerprint, value)
    finally:
        value.wipe()


def _check_restorable(journal: Journal[FileRecord], target: _FileToRestore, raw: bytes) -> None:
    """Check that a file can be restored.

    Raises:
        ConflictError, NotFoundError, AccessDeniedError, StorageFullError: see `drafts.check_rewrite`.
    """
    _, old = get_draft_pair(journal, target.number)
    if target.now is not None:
        drafts.check_rewrite(old, raw)
    elif not os.path.isdir(os.path.dirname(target.path)):
        raise ConflictError(
            f"the folder of {target.path} no longer exists; nothing was undone",
            hint=_advise_on_missing_file(journal.identity, target.path),
        )


def _restore(
    context: MigrationContext, writer: JournalWriter[FileRecord], journal: Journal[FileRecord], target: _FileToRestore
) -> Flow[None]:
    raw = yield from read_backup(writer.reader, writer.fingerprints, journal, target.number)
    _, draft = get_draft_pair(journal, target.number)

    def work() -> None:
        if target.now is None:
            draft.write(raw, target.file.permissions.mode, max_permissions=target.file.permissions)
            draft.move_into_place()
        else:
            draft.write(raw, max_permissions=target.file.permissions)
            draft.swap(target.now)

    yield context.make_work_request(work)
