"""``--resume``, ``--undo`` and ``--forget``: choose an earlier migration, and act on it."""

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.terminal import progress as line
from factorywager.errors import NotFoundError
from factorywager.migration import runs
from factorywager.migration.commands.ownership import check_journals
from factorywager.migration.commands.runs import (
    ask_for_migration,
    build_forget_result,
    build_undo_result,
    extend_selector_to_project,
)
from factorywager.migration.migrations import Migrator
from factorywager.migration.runs import MigrationSelector
from factorywager.migration.undo_entries import DryRunState
from factorywager.model.paths import get_current_directory
from factorywager.records.journal import Stage

if TYPE_CHECKING:
    from factorywager.migration.commands.documents import Forgotten, Migrated, MigrationRuns, Reverted
    from factorywager.migration.commands.migrate import Options
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal


def resume_migration(
    session: Session, options: Options, migrations: Migrator
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    selector = _select_migrations(
        session, options, [journal for journal in session.run(migrations.list_journals()) if journal.is_unfinished]
    )
    with line.make_step_progress(session.output) as progress:
        if options.dry_run:
            journal, undone = session.run(migrations.dry_run_resume(selector))
        else:
            journal, undone = session.run(migrations.resume(selector, progress=progress))
    return build_undo_result(
        session, journal, undone, resumed=journal.stage is not Stage.UNDOING, dry_run=options.dry_run
    )


def undo_migration(
    session: Session, options: Options, migrations: Migrator
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    selector = _select_migrations(session, options, session.run(migrations.list_journals()))
    journals = session.run(migrations.list_journals() if options.dry_run else migrations.acquire_lock())
    batch = runs.select_latest_batch(selector.require(journals, runs.NOTHING_TO_UNDO))
    selectors = [selector._replace(run=journal.identity) for journal in batch]

    # No part of an import is undone if another one cannot be.
    if options.dry_run or len(batch) > 1:
        state = DryRunState()
        try:
            results = [session.run(migrations.dry_run_undo(one, force=options.force, state=state)) for one in selectors]
        finally:
            state.wipe()
    if not options.dry_run:
        with line.make_step_progress(session.output) as progress:
            results = [session.run(migrations.undo(one, force=options.force, progress=progress)) for one in selectors]

    whole = batch[0]._replace(items=tuple(file for journal in batch for file in journal.items))
    undone = [item for _, items in results for item in items]
    return build_undo_result(session, whole, undone, resumed=False, dry_run=options.dry_run)


def forget_migrations(
    session: Session, options: Options, migrations: Migrator
) -> Result[Migrated | Reverted | Forgotten | MigrationRuns]:
    selector = MigrationSelector(service=options.service)
    if not options.all:
        selector = _select_migrations(session, options, session.run(migrations.list_journals()), with_project=False)
    act = migrations.dry_run_forget if options.dry_run else migrations.forget
    return build_forget_result(session, session.run(act(selector, force=options.force)), dry_run=options.dry_run)


def _select_migrations(
    session: Session, options: Options, journals: Sequence[Journal[FileRecord]], *, with_project: bool = True
) -> MigrationSelector:
    """The migrations to act on; at a terminal the user is asked if this folder has none.

    Args:
        with_project: whether to keep those that `extend_selector_to_project` adds.
    """
    folder = None if options.files or options.run else get_current_directory()
    selector = extend_selector_to_project(
        MigrationSelector(options.run, options.files, folder, options.service), journals
    )
    if not with_project:
        selector = selector._replace(project_runs=frozenset())
    if options.run is None:
        with suppress(NotFoundError):  # the action reports it
            check_journals(session, selector.select(journals)[-1:])
    if folder is None or selector.select(journals) or not session.can_prompt_at_terminal or options.json:
        return selector
    others = selector._replace(folder=None).select(journals)
    return selector._replace(folder=None, run=ask_for_migration(session, others)) if others else selector
