"""Finish or undo an interrupted migration of the files that `import` is about to read."""

import time
from collections.abc import Collection
from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError, NotFoundError
from factorywager.migration.migrations import Migrator, is_replaceable
from factorywager.migration.runs import MigrationSelector, list_known_paths
from factorywager.model.paths import format_path
from factorywager.model.settings import is_behind_broker
from factorywager.records.journal import Stage

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal


def recover_interrupted(session: Session, paths: Collection[str], *, may_finish: bool) -> bool:
    """Finish or undo the interrupted migrations that block an import of these files; return whether there were any.

    Args:
        paths: from `identify_path`.
        may_finish: false if the user now selects variables, so that a migration may have more than is wanted.

    Raises:
        ConflictError: one can be neither finished nor undone, or this is a dry run.
    """
    if not paths or is_behind_broker():  # undoing would show an agent the values
        return False

    with closing(Migrator(session.operations, session.open_store, int(time.time()))) as migrations:
        interrupted = _select_blocking(session.run(migrations.list_journals()), paths)
        if not interrupted:
            return False
        if session.dry_run:
            raise ConflictError(
                f"the last import of {_format_files(interrupted[-1])} was interrupted, so there is no plan to show",
                hint="run the command without --dry-run to finish it",
            )

        session.allow_protected()
        journals = session.run(migrations.acquire_lock())  # the migration may only have been slow
        for journal in reversed(_select_blocking(journals, paths)):
            _finish_or_undo(session, migrations, journal, may_finish=may_finish)
    return True


def _select_blocking(journals: list[Journal[FileRecord]], paths: Collection[str]) -> list[Journal[FileRecord]]:
    unfinished = [journal for journal in journals if journal.is_unfinished and not is_replaceable(journal)]
    return [journal for journal in unfinished if not list_known_paths(journal).isdisjoint(paths)]


def _finish_or_undo(session: Session, migrations: Migrator, journal: Journal[FileRecord], *, may_finish: bool) -> None:
    """Finishing is tried first: the app may have used the stored values since, and they may have changed."""
    selector = MigrationSelector(run=journal.identity)
    files = _format_files(journal)

    if may_finish and journal.stage is Stage.ACTING:
        try:
            session.run(migrations.resume(selector))
        except ConflictError, NotFoundError:
            pass  # a file or an entry has changed since, and undoing keeps such changes
        else:
            session.output.note(f"Finished the interrupted import of {files}.")
            return

    try:
        session.run(migrations.undo(selector))
    except ConflictError as error:
        raise ConflictError(
            f"the last import of {files} was interrupted, and cannot be undone: {error.message}",
            hint="run `fw import --undo` to see your options",
        ) from None
    session.output.note(f"Undid the interrupted import of {files}.")


def _format_files(journal: Journal[FileRecord]) -> str:
    return ", ".join(format_path(file.path) for file in journal.items if file.path is not None)
