"""Plan, run, resume, undo and forget the migrations into one store, one process at a time."""

from collections.abc import Callable, Container, Sequence
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import ArgumentValueError, ConflictError
from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.operations import Operations
from factorywager.project.manifest_file import ManifestChange
from factorywager.project.migrated import file_records
from factorywager.project.migrated.file_records import FileRecord, FileTreatment
from factorywager.project.migrated.journals import complete_journals
from factorywager.records.fingerprints import Fingerprints
from factorywager.records.journal import Journal, Stage
from factorywager.records.reader import JournalReader
from factorywager.records.writer import JournalWriter
from factorywager.stores.abilities import Lasting

from . import plan as plans
from . import resuming, transaction
from .leftover_drafts import clean_up_drafts, list_remaining_drafts
from .plan import MigrationPlan, PrecomputedEdit
from .runs import ANY_MIGRATION, NOTHING_TO_UNDO, MigrationSelector, list_known_paths
from .selection import ChosenValue
from .transaction import MigrationContext, MigrationProgress
from .undo import dry_run_undo, undo
from .undo_entries import DryRunState, UndoneItem
lazy from .leaving.cleanup import Cleanup, clean_up, plan_cleanup
lazy from .leaving.originals import read_imported_files

if TYPE_CHECKING:
    from factorywager.model import Ref

    from .leaving.originals import ImportedFile

type OnPlan = Callable[[MigrationPlan], None]


class MigrationJob(NamedTuple):
    """A migration to carry out.

    Attributes:
        service: the destination service.
        force: overwrite entries that hold another value.
        alternative_service: another service, for the hint of a conflict; see `ProjectServices.find_alternative`.
        provider: the store that references name; ``None`` if it is the one in use without being named.
        declared: the variables that the manifest declares; see `MigrationPlan.declared`.
        manifest_changes: files that the migration also writes.
        follows_references: whether a reference counts as the value that it stands for.
        conflict_hint: the hint of a conflict, if the service is this project's own.
        edit: the files' new contents, if the caller computes them; the treatment is `FileTreatment.REPLACE` then.
    """

    service: str
    chosen: Sequence[ChosenValue]
    treatment: FileTreatment = FileTreatment.KEEP
    force: bool = False
    alternative_service: str | None = None
    provider: str | None = None
    declared: frozenset[str] = frozenset()
    manifest_changes: Sequence[ManifestChange] = ()
    follows_references: bool = False
    conflict_hint: str | None = None
    edit: PrecomputedEdit | None = None


class Migrator:
    """Runs migrations into the selected store.

    The first method that changes anything takes the lock, and `close` releases it: until then no other process
    migrates.

    Args:
        operations: the store.
        open_store: opens the store of this name once more, for reading back; see `MigrationContext.read_back`.
        now: seconds since 1970.
        recorded: whether to keep records for resuming and undoing.  A store that is not `Lasting` never does.
    """

    def __init__(
        self, operations: Operations, open_store: Callable[[str], Operations], now: int, *, recorded: bool = True
    ) -> None:
        self._operations = operations
        self._open_store = open_store
        self._now = now
        self._recorded = recorded
        self._read_back: Operations | None = None
        self._records: JournalReader[FileRecord] | None = None
        self._writer: JournalWriter[FileRecord] | None = None
        self._journals: dict[str, Journal[FileRecord]] | None = None  # by identity
        self._fingerprints: Fingerprints | None = None

    # --- read-only ------------------------------------------------------------------------------

    def plan(self, job: MigrationJob) -> Flow[MigrationPlan]:
        """The plan that `migrate` would carry out.  See `plan.make_plan` for its errors."""
        return (yield from self._make_plan(job, (yield from self._read_fingerprints())))

    def list_journals(self) -> Flow[list[Journal[FileRecord]]]:
        """The migrations that can be undone or are interrupted, the earliest first.

        An import has a migration for each app, so they are read only once, and once more when the lock is taken.  From
        then on only this object changes them, and reads again those that it has changed.
        """
        records = yield from self._open_records()
        if records is None:
            return []
        if self._journals is None:
            journals = yield from complete_journals(records, (yield from records.journals()))
            self._journals = {journal.identity: journal for journal in journals}
        changed = set[str]() if self._writer is None else self._writer.changed_ids
        for identity in list(changed):
            journals = yield from records.read_journals((yield from records.list_names(identity)))
            self._journals.pop(identity, None)
            self._journals |= {
                journal.identity: journal for journal in (yield from complete_journals(records, journals))
            }
            changed.remove(identity)
        return [self._journals[identity] for identity in sorted(self._journals)]

    def check_writable(
        self, job: MigrationJob, job_progress: MigrationProgress, *, planned: OnPlan | None = None
    ) -> Flow[None]:
        """Plan the job, and raise the errors that `migrate` would raise.

        Raises:
            ConflictError, AccessDeniedError, StorageFullError: see `migrate`.
        """
        if (records := (yield from self._open_records())) is not None:
            yield from records.check_writable()

        plan = yield from self.plan(job)
        job_progress.plan = plan
        if planned is not None:
            planned(plan)

        yield from transaction.check_limits(self._operations, plan)
        transaction.check_conflicts(
            plan,
            self._operations.name,
            force=job.force,
            alternative_service=job.alternative_service,
            conflict_hint=job.conflict_hint,
        )
        self._find_superseded((yield from self.list_journals()), plan)
        yield from transaction.check_plan(self._make_context(ignore_progress, job_progress), plan)

    def dry_run_undo(
        self, selector: MigrationSelector = ANY_MIGRATION, *, force: bool = False, state: DryRunState | None = None
    ) -> Flow[tuple[Journal[FileRecord], list[UndoneItem]]]:
        """The result that `undo` would have; raises the errors that it would raise.

        Args:
            state: the effects of earlier dry runs; those of this one are added.
        """
        state = state or DryRunState()
        journals = selector.update_moved_paths(
            [candidate for candidate in (yield from self.list_journals()) if candidate.identity not in state.undone]
        )
        journal = selector.require(journals, NOTHING_TO_UNDO)[-1]
        return journal, (yield from self._dry_run_undo(journal, journals, state, force=force))

    def read_imported_files(self, journal: Journal[FileRecord]) -> Flow[list[ImportedFile]]:
        """What a journal has recorded about its files."""
        assert self._records is not None  # it has a journal
        return (yield from read_imported_files(self._records, (yield from self._read_fingerprints()), journal))

    def plan_cleanup(
        self,
        selector: MigrationSelector,
        chosen: Sequence[Journal[FileRecord]],
        only_copies: Container[Ref],
        *,
        needs_manifests: bool,
    ) -> Flow[Cleanup]:
        """See `leaving.cleanup.plan_cleanup`; the selector tells where files have moved."""
        if not chosen:
            return Cleanup({}, set(), keeps_manifests=True)
        assert self._records is not None  # it has a journal
        journals = selector.update_moved_paths((yield from self.list_journals()))
        context = self._make_context(ignore_progress, MigrationProgress())
        fingerprints = yield from self._read_fingerprints()
        return (
            yield from plan_cleanup(
                context, self._records, fingerprints, chosen, journals, only_copies, needs_manifests=needs_manifests
            )
        )

    def dry_run_resume(
        self, selector: MigrationSelector = ANY_MIGRATION
    ) -> Flow[tuple[Journal[FileRecord], list[UndoneItem]]]:
        """The migration that `resume` would continue; raises its errors, as far as they can be known."""
        journals = yield from self.list_journals()
        journal = _find_interrupted(journals, selector)
        if journal.stage is Stage.UNDOING:
            return journal, (yield from self._dry_run_undo(journal, journals, DryRunState(), force=False))
        yield from resuming.check_resume(
            self._make_context(ignore_progress, MigrationProgress()), (yield from self._read_fingerprints()), journal
        )
        return journal, []

    def dry_run_forget(
        self, selector: MigrationSelector = ANY_MIGRATION, *, force: bool = False
    ) -> Flow[list[Journal[FileRecord]]]:
        """The journals that `forget` would drop; raises the errors that it would raise."""
        return _select_forgettable((yield from self.list_journals()), selector, force=force)

    # --- changing -------------------------------------------------------------------------------

    def migrate(
        self,
        job: MigrationJob,
        job_progress: MigrationProgress,
        *,
        planned: OnPlan | None = None,
        progress: OnProgress = ignore_progress,
    ) -> Flow[None]:
        """Plan the job and carry it out.

        Args:
            job_progress: filled meanwhile, so that a caller knows the state after a failure.
            planned: called with the plan, before anything is written; an exception from it ends the migration.

        Raises:
            ConflictError: entries hold other values and ``job.force`` is false, or an earlier migration of these files
                was interrupted, in which cases nothing was written; or another program created an entry, or changed a
                file, since the plan was made.
            TooLongError, ArgumentValueError: the store cannot hold a name or value; nothing was written.
            PlatformError: the store did not return what was written.
            DeadlineError: another process migrates, and did not end in time.
        """
        journals = yield from self.acquire_lock()
        writer = self._writer
        # The plan is made under the lock, so another migration cannot outdate it.
        plan = yield from self._make_plan(job, Fingerprints() if writer is None else writer.fingerprints)
        job_progress.plan = plan
        if planned is not None:
            planned(plan)

        yield from transaction.check_limits(self._operations, plan)
        transaction.check_conflicts(
            plan,
            self._operations.name,
            force=job.force,
            alternative_service=job.alternative_service,
            conflict_hint=job.conflict_hint,
        )
        if not plan.has_changes:
            return

        context = self._make_context(progress, job_progress)
        if writer is None:
            yield from transaction.require_unchanged(context, plan)
            yield from transaction.store_values(context, plan)
            yield from transaction.write_side_files(context, plan)
            return

        superseded = yield from self._supersede(context, writer, journals, plan)
        job_progress.plan = plan = yield from _absorb_superseded(plan, superseded, writer)
        job_progress.journal = yield from transaction.apply_plan(context, writer, plan)
        for journal in superseded:
            yield from writer.drop(journal)

    def resume(
        self, selector: MigrationSelector = ANY_MIGRATION, *, progress: OnProgress = ignore_progress
    ) -> Flow[tuple[Journal[FileRecord], list[UndoneItem]]]:
        """Continue the latest interrupted migration or undo; returns its journal and the undone items.

        Raises:
            NotFoundError: none was interrupted.
        """
        journals = yield from self.acquire_lock()
        journal = _find_interrupted(journals, selector)
        assert self._writer is not None  # it has a journal
        context = self._make_context(progress, MigrationProgress())
        if journal.stage is Stage.UNDOING:
            return journal, (yield from undo(context, self._writer, journal, journals, force=False))
        return (yield from resuming.resume(context, self._writer, journal)), []

    def undo(
        self,
        selector: MigrationSelector = ANY_MIGRATION,
        *,
        force: bool = False,
        keep_shared: bool = True,
        progress: OnProgress = ignore_progress,
    ) -> Flow[tuple[Journal[FileRecord], list[UndoneItem]]]:
        """Undo the latest of these migrations; returns its journal and the outcome for each file and entry.

        Raises:
            NotFoundError: there is none.
            ConflictError: see `undo.undo`.
        """
        journals = selector.update_moved_paths((yield from self.acquire_lock()))
        journal = selector.require(journals, NOTHING_TO_UNDO)[-1]
        assert self._writer is not None  # it has a journal
        context = self._make_context(progress, MigrationProgress())
        return journal, (
            yield from undo(context, self._writer, journal, journals, force=force, keep_shared=keep_shared)
        )

    def clean_up(self, selector: MigrationSelector, cleanup: Cleanup, progress: OnProgress) -> Flow[list[UndoneItem]]:
        """Carry out a plan from `plan_cleanup` for the latest of these migrations."""
        journals = selector.update_moved_paths((yield from self.acquire_lock()))
        journal = selector.require(journals, NOTHING_TO_UNDO)[-1]
        assert self._writer is not None  # it has a journal
        context = self._make_context(progress, MigrationProgress())
        return (yield from clean_up(context, self._writer, journal, journals, cleanup))

    def forget(
        self, selector: MigrationSelector = ANY_MIGRATION, *, force: bool = False
    ) -> Flow[list[Journal[FileRecord]]]:
        """Delete the records of these migrations and the key that encrypted them; returns their journals.

        Drafts that an interrupted one left beside its files are cleaned up.

        Raises:
            NotFoundError: there is none of these, although there are others.
            ConflictError: one was interrupted, and ``force`` is false.
        """
        forgotten = _select_forgettable((yield from self.acquire_lock()), selector, force=force)
        if self._writer is not None:
            for journal in forgotten:
                if journal.is_unfinished:
                    yield from clean_up_drafts(
                        self._make_context(ignore_progress, MigrationProgress()), self._writer, journal
                    )
            yield from self._writer.drop_and_rekey(forgotten)
        return forgotten

    def acquire_lock(self) -> Flow[list[Journal[FileRecord]]]:
        """Take the lock until `close`, and drop migrations that can no longer be undone; returns the others' journals.

        Raises:
            DeadlineError: another process migrates, and did not end in time.
        """
        records = yield from self._open_records()
        if records is None:
            return []
        if self._writer is None:
            self._writer = yield from records.open_writer()
            self._journals, self._fingerprints = None, self._writer.fingerprints
            yield from self._writer.drop_expired(self._now)  # first, so that damage in an expired record is no obstacle
        return (yield from self._writer.drop_expired(self._now, (yield from self.list_journals())))

    def close(self) -> None:
        """Let other processes migrate."""
        if self._read_back is not None and self._read_back is not self._operations:
            self._read_back.close()
        if self._records is not None:
            self._records.close()
        if self._writer is not None:
            self._writer.close()
        self._writer = self._journals = self._fingerprints = None

    # --- internals ------------------------------------------------------------------------------

    def _open_records(self) -> Flow[JournalReader[FileRecord] | None]:
        """Open the records of the selected store; ``None`` if none are kept."""
        if self._read_back is None:
            store = yield from self._operations.serving(self._operations.terms())
            if self._recorded and isinstance(store, Lasting) and store.lasting:
                self._records = JournalReader.from_operations(self._operations, file_records.MIGRATION_JOURNALS)
                self._read_back = self._open_store(store.name)
            else:
                self._read_back = self._operations
        return self._records

    def _read_fingerprints(self) -> Flow[Fingerprints]:
        records = yield from self._open_records()
        if self._fingerprints is None and records is not None:
            self._fingerprints = yield from records.fingerprints()
        return self._fingerprints or Fingerprints()

    def _make_plan(self, job: MigrationJob, fingerprints: Fingerprints) -> Flow[MigrationPlan]:
        if self._records is None and job.treatment is not FileTreatment.KEEP:
            raise ArgumentValueError(
                "cannot remove values from the files: "
                f"the {self._operations.name} store is lost when this process exits",
                hint="keep the values in the files (treatment=keep), or choose another store (FACTORYWAGER_STORE)",
            )

        plan = yield from plans.make_plan(
            self._operations,
            job.service,
            job.chosen,
            job.treatment,
            fingerprints,
            job.provider,
            declared=job.declared,
            follows_references=job.follows_references,
            edit=job.edit,
        )
        return plan._replace(manifest_changes=job.manifest_changes)

    def _supersede(
        self,
        context: MigrationContext,
        writer: JournalWriter[FileRecord],
        journals: Sequence[Journal[FileRecord]],
        plan: MigrationPlan,
    ) -> Flow[list[Journal[FileRecord]]]:
        """Let the plan replace migrations that were interrupted before they had changed a file.

        Returns:
            The migrations whose entries are all the plan's.

        Raises:
            ConflictError: a migration that has changed these files was interrupted.
        """
        superseded = []
        moved = {(plan.service, name, step.fingerprint) for name, step in plan.moves.items()}
        for journal in self._find_superseded(journals, plan):
            done = yield from writer.set_stage((yield from clean_up_drafts(context, writer, journal)), Stage.DONE)
            entries = [(file.service, entry) for file in done.items for entry in file.entries]
            if all(
                entry.state != "conflict" and (service, entry.name, entry.hash) in moved for service, entry in entries
            ):
                superseded.append(done)
        return superseded

    def _find_superseded(
        self, journals: Sequence[Journal[FileRecord]], plan: MigrationPlan
    ) -> list[Journal[FileRecord]]:
        """The interrupted migrations of the plan's files, none of which has changed a file.

        Raises:
            ConflictError: one has.
        """
        paths = {step.source.path for step in plan.steps if step.source.path is not None}
        interrupted = [
            candidate
            for candidate in journals
            if candidate.is_unfinished and not list_known_paths(candidate).isdisjoint(paths)
        ]
        for journal in interrupted:
            reject_interrupted(journal)
        return interrupted

    def _dry_run_undo(
        self,
        journal: Journal[FileRecord],
        journals: Sequence[Journal[FileRecord]],
        dry_run_state: DryRunState,
        *,
        force: bool,
    ) -> Flow[list[UndoneItem]]:
        assert self._records is not None  # it has a journal
        fingerprints = yield from self._read_fingerprints()
        context = self._make_context(ignore_progress, MigrationProgress())
        return (
            yield from dry_run_undo(context, self._records, fingerprints, journal, journals, dry_run_state, force=force)
        )

    def _make_context(self, progress: OnProgress, job_progress: MigrationProgress) -> MigrationContext:
        assert self._read_back is not None  # `acquire_lock` came first
        return MigrationContext(self._operations, self._read_back, self._now, progress, job_progress)


def _absorb_superseded(
    plan: MigrationPlan, superseded: Sequence[Journal[FileRecord]], writer: JournalWriter[FileRecord]
) -> Flow[MigrationPlan]:
    """Return the plan with the entries and files of these migrations, so that undoing it undoes them too."""
    created: set[str] = set()
    for journal in superseded:
        for file in journal.items:
            created.update(entry.name for entry in file.entries if entry.state == "new")

    # An entry that an interrupted migration created looks unchanged to this one, whose undo would then leave it.
    steps = [
        step._replace(state="new") if step.state == "unchanged" and step.name in created else step
        for step in plan.steps
    ]

    changes = list(plan.manifest_changes)
    for journal in reversed(superseded):
        earlier_changes = yield from file_records.read_side_files(writer.reader, journal)
        for earlier in reversed(earlier_changes):
            # A change is left out if the next change of the same file did not start from its result.
            following = next((change for change in changes if change.path == earlier.path), None)
            if following is None or following.before == earlier.after:
                changes.insert(0, earlier)

    return plan._replace(steps=steps, manifest_changes=changes)


def is_replaceable(journal: Journal[FileRecord]) -> bool:
    """Whether an interrupted migration has changed so little that a new one can simply take its place."""
    # A new import would mistake an overwritten entry for the value of a line that refers to it.
    overwrites = any(entry.state == "conflict" for file in journal.items if file.batch for entry in file.entries)
    return journal.stage is Stage.ACTING and all(file.begun is False for file in journal.items) and not overwrites


def reject_interrupted(journal: Journal[FileRecord]) -> None:
    """Reject files that an interrupted migration has begun to change.

    Raises:
        ConflictError: it has.
    """
    if is_replaceable(journal):
        return
    drafts = list_remaining_drafts(journal)
    note = f" ({', '.join(drafts)} may contain plaintext secrets)" if drafts else ""
    raise ConflictError(
        f"an earlier migration of these files was interrupted{note}; nothing was migrated",
        hint="finish it with `fw secret migrate --resume`, or undo it with `fw secret migrate --undo`",
    )


def _find_interrupted(journals: Sequence[Journal[FileRecord]], selector: MigrationSelector) -> Journal[FileRecord]:
    """The latest of these migrations that was interrupted."""
    return selector.require(
        [journal for journal in journals if journal.is_unfinished], "no interrupted migration to resume"
    )[-1]


def _select_forgettable(
    journals: Sequence[Journal[FileRecord]], selector: MigrationSelector, *, force: bool
) -> list[Journal[FileRecord]]:
    selected = selector.require(journals, "no migration to forget") if journals else []
    if not force and any(journal.is_unfinished for journal in selected):
        raise ConflictError(
            "cannot forget an interrupted migration; nothing was deleted",
            hint="finish it with `fw secret migrate --resume`, undo it with `fw secret migrate --undo`, "
            "or run `fw secret migrate --forget --force` to leave its files and secrets as they are",
        )
    return selected
