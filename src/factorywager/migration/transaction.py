"""Carry out a migration, in this order:

1. Write the journal and the backups.  From here on the migration can be resumed or undone.
2. Write a draft of each changed file, so that file system errors occur before the store is touched.
3. Write the entries, in batches, and wait until they are on disk.
4. Read them all back over a separate connection, and compare.
5. Replace the files one by one, each atomically and only if it is unchanged since planning.  The journal records each
   replacement first (`FileRecord.begun`).
6. Mark the journal as done.

A value leaves its file only after it was read back from the store, so it is always in at least one of the two.
"""

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from enum import StrEnum
from functools import partial
from itertools import batched
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import ConflictError, PlatformError, StoreError
from factorywager.flow import Flow, Work
from factorywager.flow.progress import OnProgress, Progress
from factorywager.model import Ref, Secret
from factorywager.model.paths import get_current_directory
from factorywager.model.secret import is_protected
from factorywager.model.shell import quote_argument
from factorywager.operations import Operations, checked
from factorywager.operations.limits import PlannedEntry, require_within_limits
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord
from factorywager.records.journal import Journal, Stage
from factorywager.records.writer import JournalWriter
from factorywager.stores.abilities import CreatesMany, RevisesMany, WritesEach
from factorywager.stores.saving import wait_until_saved

from . import drafts
from .attachments import PUBLIC_NAMES, build_file_records, encode_attachments, read_permissions
from .plan import FileRewrite, MigrationPlan, MigrationStep

if TYPE_CHECKING:
    from factorywager.system.files.exchange import FileDraft

_BATCH_SIZE: Final = 250  # entries; other writers of the vault wait for less than a tenth of a second


class MigrationPhase(StrEnum):
    """The phases that `Progress.what` names; each is reported when it, or one of its items, is done."""

    RECORDING = "recording the migration"
    DRAFTING = "preparing files"
    STORING = "storing values"
    VERIFYING = "verifying values"
    CHANGING = "updating files"
    UNDOING = "recording the undo"
    RESTORING = "restoring files"
    REVERTING = "reverting secrets"
    FINISHING = "finishing"


class MigrationProgress:
    """The changes of a migration so far; it stays accurate after a failure.

    Attributes:
        plan: ``None`` until it is made.
        stored: names of entries that were written.
        changed: paths of files that were changed.
        journal: of the migration, once it is done.
    """

    def __init__(self) -> None:
        self.plan: MigrationPlan | None = None
        self.stored: set[str] = set()
        self.changed: set[str] = set()
        self.journal: Journal[FileRecord] | None = None


class MigrationContext(NamedTuple):
    """What each step of a migration needs: the store, the current time and progress reporting.

    Attributes:
        operations: the store that the values go to.
        read_back: the same store over a connection that nothing was written through.
        now: seconds since 1970.
        progress: called after each step.
        job_progress: filled while the migration proceeds.
    """

    operations: Operations
    read_back: Operations
    now: int
    progress: OnProgress
    job_progress: MigrationProgress

    def make_work_request(self, function: Callable[[], None]) -> Work[None]:
        """A request to run a function that works on files."""
        return Work(function, self.operations.terms().deadline)


def check_conflicts(
    plan: MigrationPlan,
    store: str,
    *,
    force: bool,
    alternative_service: str | None = None,
    conflict_hint: str | None = None,
) -> None:
    """Reject a plan that would overwrite an entry, unless the user has agreed.

    Args:
        alternative_service: a service that is this project's own, for the hint.
        conflict_hint: the hint, if the plan's service is the project's own.

    Raises:
        ConflictError: an entry holds another value and ``force`` is false.
    """
    if plan.conflicts and not force:
        suggested_service = None if alternative_service == plan.service else alternative_service or "NAME"
        service_hint = (
            ""
            if suggested_service is None
            else f"use a separate service for this project (service={suggested_service}), "
        )
        protected = {step.name for step in plan.steps if step.is_protected}
        raise ConflictError(
            f"{describe_conflicts({name: name in protected for name in plan.conflicts})}; nothing was written",
            hint=conflict_hint
            or f"{service_hint}store it under another name (names=VARIABLE=NAME), "
            "skip the variable (without=VARIABLE), or "
            f"overwrite the stored value, which another project may use (force=True)",
            store=store,
            service=plan.service,
        )


def describe_conflicts(conflicts: Mapping[str, bool], join: Callable[[list[str]], str] = ", ".join) -> str:
    """Return a clause on the names that have another value; ``conflicts`` says whether each is protected."""
    clauses = [
        f"a {kind} value is already stored for {join(names)}"
        for kind, wanted in (("different", False), ("protected", True))
        if (names := [name for name, protected in conflicts.items() if protected is wanted])
    ]
    return ", and ".join(clauses)


def check_limits(operations: Operations, plan: MigrationPlan) -> Flow[None]:
    """Reject a plan with a name or value that the store cannot hold.

    Raises:
        TooLongError, ArgumentValueError: it has one.
    """

    def advise(variables: list[str], otherwise: str | None) -> str:
        keep = f"keep it in the file (without={quote_argument(variables[0])})"
        if len(variables) > 1:
            keep = "keep them in the file by excluding each one (without=VARIABLE)"
        return keep if otherwise is None else f"{keep}, or {otherwise}"

    writes = [step for step in plan.steps if step.needs_write]
    entries = [PlannedEntry(step.found.key, Ref(plan.service, step.name), step.value) for step in writes]
    return require_within_limits(operations, entries, advise)


def apply_plan(
    context: MigrationContext, writer: JournalWriter[FileRecord], plan: MigrationPlan
) -> Flow[Journal[FileRecord]]:
    """Carry out a checked plan.

    Raises:
        ConflictError: another program created an entry, or changed a file, since the plan was made.
        PlatformError: the store did not return what was written.
    """
    journal = yield from _begin(context, writer, plan)
    context.progress(Progress(MigrationPhase.RECORDING, 1, 1))
    try:
        yield from write_drafts(context, journal, plan.rewrites)
    except StoreError:
        yield from writer.drop(journal)  # neither a file nor the store has changed
        raise
    return (yield from commit_migration(context, writer, journal, plan))


def check_plan(context: MigrationContext, plan: MigrationPlan) -> Flow[None]:
    """Raise the errors that carrying the plan out would raise, as far as they can be known; changes nothing.

    Raises:
        ConflictError, AccessDeniedError, StorageFullError, NotFoundError: see `apply_plan`.
    """
    yield from require_unchanged(context, plan)
    for rewrite in plan.rewrites:
        yield context.make_work_request(
            partial(drafts.check_rewrite, drafts.make_draft(rewrite.path, "", 0, "new"), rewrite.after)
        )
    for file in plan.manifest_changes:
        yield context.make_work_request(partial(file.write, dry_run=True))


def store_values(context: MigrationContext, plan: MigrationPlan) -> Flow[None]:
    """Write every entry of a checked plan, and read back, over another connection, all values that may leave the files.

    Raises:
        ConflictError: another program created an entry since the plan was made.
        PlatformError: the store did not return what was written.
    """
    writes = list(plan.writes.values())
    if lost := [step.name for step in writes if step.is_lost]:
        yield from context.operations.delete_many(plan.service, lost)
    for batch in (yield from _group_writes(context.operations, writes)):
        yield from _write(context, plan.service, batch)
        for step in batch:
            context.job_progress.stored.add(step.name)
            context.progress(Progress(MigrationPhase.STORING, len(context.job_progress.stored), len(writes)))

    if plan.rewrites:  # also without writes: those of an interrupted run may be as recent
        terms = context.operations.terms()
        store = yield from context.operations.serving(terms)
        yield from wait_until_saved(store, terms, context.progress)

    moves = plan.moves
    stored = yield from context.read_back.stored().get_many(plan.service, list(moves))
    try:
        wrong = []
        for name, step in moves.items():
            ref, value = Ref(plan.service, name), stored.get(name)
            if value is not None and is_protected(value) and not step.needs_write:  # it was unlocked for the plan
                value = stored[name] = yield from context.operations.decrypt(ref, value)
            if value is None or not context.operations.is_same(ref, value, step.value):
                wrong.append(name)
    finally:
        for value in stored.values():
            value.wipe()
    if wrong:
        raise context.operations.error(
            PlatformError,
            f"verification failed: the store returned a different value for {', '.join(wrong)}; no file was changed",
            plan.service,
        )
    context.progress(Progress(MigrationPhase.VERIFYING, len(moves), len(moves)))


def write_side_files(context: MigrationContext, plan: MigrationPlan) -> Flow[None]:
    """Write the files beside those that lose their values, which programs need from then on."""
    for file in plan.final_manifest_changes:
        yield context.make_work_request(file.write)


def require_unchanged(context: MigrationContext, plan: MigrationPlan) -> Flow[None]:
    """Make sure that the files are still what the plan saw: it may have waited for an answer.

    Raises:
        ConflictError: one is not.
    """

    def compare() -> None:
        for source_ in {id(step.source): step.source for step in plan.steps}.values():
            if source_.path is not None and drafts.read(source_.path) != source_.raw:
                raise ConflictError(
                    f"{source_.given_path} was modified by another process during the migration, so it was not updated",
                    hint="run the same command again to migrate the file's current contents",
                )

    yield context.make_work_request(compare)


# --- the steps ----------------------------------------------------------------------------------


def _begin(
    context: MigrationContext, writer: JournalWriter[FileRecord], plan: MigrationPlan
) -> Flow[Journal[FileRecord]]:
    operations = context.operations
    yield from require_unchanged(context, plan)
    for file in plan.final_manifest_changes:
        yield context.make_work_request(partial(file.write, dry_run=True))

    permissions = yield Work(lambda: read_permissions(plan), operations.terms().deadline)
    files = build_file_records(plan, permissions)
    raw = {step.source.path: step.source.raw for step in plan.steps}
    attachments = {
        file_records.get_original_file_key(number): Secret(raw[file.path])
        for number, file in enumerate(files)
        if file.path is not None
    }
    attachments |= {name: Secret(raw) for name, raw in encode_attachments(plan, files).items()}
    if plan.overwrites:
        previous_values = yield from operations.stored().get_many(plan.service, plan.overwrites)
        attachments |= {file_records.get_previous_value_key(name): value for name, value in previous_values.items()}

    protected = _map_protected_attachments(plan, attachments)
    if not file_records.names_imply_folder(files) and (folder := get_current_directory()):
        attachments[file_records.FOLDER_ATTACHMENT] = Secret(os.fsencode(folder))
    if plan.declared:
        attachments[file_records.DECLARED_ATTACHMENT] = Secret(" ".join(sorted(plan.declared)))
    if plan.manifest_changes:
        attachments[file_records.SIDE_FILES_ATTACHMENT] = Secret(file_records.encode_side_files(plan.manifest_changes))

    try:
        return (yield from writer.begin(files, attachments, context.now, protected))
    finally:
        for value in attachments.values():
            value.wipe()


def _map_protected_attachments(plan: MigrationPlan, attachments: Mapping[str, Secret]) -> dict[str, Ref]:
    """Return the ``protected`` argument of `JournalWriter.begin`: everything that may contain a value."""
    refs = [Ref(plan.service, step.name) for step in plan.steps if step.is_protected]
    if not refs:
        return {}
    refs_by_attachment = {file_records.get_previous_value_key(ref.name): ref for ref in refs}
    return {name: refs_by_attachment.get(name, refs[0]) for name in attachments if name not in PUBLIC_NAMES}


def write_drafts(context: MigrationContext, journal: Journal[FileRecord], changes: Sequence[FileRewrite]) -> Flow[None]:
    """Write every draft; if one fails, none is left."""
    file_drafts = _make_drafts(journal, changes)

    def write(rewrite: FileRewrite, draft: FileDraft) -> None:
        drafts.stat_for_rewrite(rewrite.path)
        draft.write(rewrite.after)

    try:
        for number, (rewrite, draft) in enumerate(zip(changes, file_drafts, strict=True), 1):
            yield context.make_work_request(partial(write, rewrite, draft))
            context.progress(Progress(MigrationPhase.DRAFTING, number, len(file_drafts)))
    except BaseException:
        for draft in file_drafts:
            draft.remove()
        raise


def commit_migration(
    context: MigrationContext, writer: JournalWriter[FileRecord], journal: Journal[FileRecord], plan: MigrationPlan
) -> Flow[Journal[FileRecord]]:
    file_drafts = _make_drafts(journal, plan.rewrites)
    numbers = {file.path: number for number, file in enumerate(journal.items)}
    begun = 0
    try:
        yield from store_values(context, plan)
        if not file_drafts:
            yield from require_unchanged(context, plan)
        yield from write_side_files(context, plan)

        for rewrite, draft in zip(plan.rewrites, file_drafts, strict=True):
            number = numbers[rewrite.path]
            journal = yield from writer.update_item(journal, number, journal.items[number]._replace(begun=True))
            begun += 1
            try:
                yield context.make_work_request(partial(draft.swap, rewrite.source.raw))
            except StoreError as error:
                with suppress(StoreError):
                    if isinstance(error, ConflictError) or (yield from _is_untouched(context, rewrite, draft)):
                        yield from writer.update_item(journal, number, journal.items[number]._replace(begun=False))
                raise
            context.job_progress.changed.add(rewrite.path)
            context.progress(Progress(MigrationPhase.CHANGING, begun, len(file_drafts)))
    except BaseException:
        for draft in file_drafts[begun:]:
            draft.remove()
        raise

    journal = yield from writer.set_stage(journal, Stage.DONE)
    context.progress(Progress(MigrationPhase.FINISHING, 1, 1))
    return journal


def _is_untouched(context: MigrationContext, rewrite: FileRewrite, draft: FileDraft) -> Flow[bool]:
    """Whether a failed swap has left the file as it was, as it does on Windows while another program has it open."""

    def compare() -> bool:  # a swap that timed out may still use its draft
        return not os.path.lexists(draft.draft_path) and drafts.read(rewrite.path) == rewrite.source.raw

    is_untouched: bool = yield Work(compare, context.operations.terms().deadline)
    return is_untouched


def _group_writes(operations: Operations, steps: Sequence[MigrationStep]) -> Flow[Sequence[Sequence[MigrationStep]]]:
    """The steps, grouped into single changes: one entry, or many if the store can write them together.

    New entries come first: one may be the copy of an entry that is about to be overwritten.
    """
    store = yield from operations.serving(operations.terms())
    new = [step for step in steps if step.state == "new"]
    overwriting = [step for step in steps if step.state != "new"]

    if not isinstance(store, CreatesMany | WritesEach):
        return [[step] for step in new + overwriting]

    # Such a store rewrites a whole file for each change, so it gets as few changes as possible.
    if isinstance(store, RevisesMany):
        return [batch for batch in (new, overwriting) if batch]

    new_batches = [list(batch) for batch in batched(new, _BATCH_SIZE, strict=False)]
    return new_batches + [[step] for step in overwriting]


def _write(context: MigrationContext, service: str, batch: Sequence[MigrationStep]) -> Flow[None]:
    """Write the entries of one batch."""
    operations = context.operations
    existing = {step.name for step in batch}
    if len(batch) > 1 and batch[0].state != "new":
        yield from checked.overwrite_many(operations, service, {step.name: step.value for step in batch})
        return
    if len(batch) > 1:
        existing = set((yield from _create_together(context, service, batch)))
    for step in batch:
        if step.name not in existing:
            continue
        if step.state == "new":  # if the entry exists by now, it may still have this value
            yield from checked.create(operations, Ref(service, step.name), step.value)
        else:
            yield from checked.overwrite(operations, Ref(service, step.name), step.value)


def _create_together(context: MigrationContext, service: str, batch: Sequence[MigrationStep]) -> Flow[Sequence[str]]:
    """Create those of these entries that are absent, and return the names of those that already exist."""
    operations = context.operations
    store = yield from operations.serving(operations.terms())
    # storing wipes the values, so it gets copies
    values = {step.name: Secret(step.value.bytes) for step in batch}
    if isinstance(store, CreatesMany):
        return (yield from operations.create_many(service, values))

    stored = yield from operations.get_readable(service, list(values))
    existing = [name for name in values if name in stored]
    for secret in (*stored.values(), *(values.pop(name) for name in existing)):
        secret.wipe()
    if values:
        try:
            yield from operations.set_many(service, values)  # `store_values` reads all of them back together
        except StoreError as error:
            context.job_progress.stored.update(error.stored)
            raise
    return existing


def _make_drafts(journal: Journal[FileRecord], changes: Sequence[FileRewrite]) -> list[FileDraft]:
    """The draft of each change."""
    numbers = {file.path: number for number, file in enumerate(journal.items)}
    return [drafts.make_draft(change.path, journal.identity, numbers[change.path], "new") for change in changes]
