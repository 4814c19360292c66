"""Output of `migrate --list`, `--undo`, `--resume` and `--forget`, which act on earlier migrations."""

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from factorywager.cli.results import Result, Table
from factorywager.cli.times import format_iso_seconds
from factorywager.errors import NotFoundError
from factorywager.migration.checkout import find_checkout
from factorywager.migration.leftover_drafts import list_remaining_drafts
from factorywager.migration.moves import find_relocated_migrations, select_project_journals
from factorywager.migration.runs import MigrationSelector
from factorywager.model.paths import get_current_directory
from factorywager.model.plurals import format_count
from factorywager.records.journal import Stage

from .labels import DRY_RUN_HEADING

if TYPE_CHECKING:
    from factorywager.cli.session import Session
    from factorywager.migration.undo_entries import UndoneItem
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.journal import Journal

    from .documents import Forgotten, MigrationRun, MigrationRuns, Reverted

_STATES: Final = {Stage.DONE: "done", Stage.ACTING: "interrupted", Stage.UNDOING: "undoing interrupted"}


def format_short_id(journal: Journal[FileRecord]) -> str:
    """The id as people type it."""
    return journal.identity[-8:]


def build_list_result(session: Session, journals: Sequence[Journal[FileRecord]]) -> Result[Any]:
    """The report of `--list`."""
    runs = [_describe_run(journal) for journal in journals]
    document = {"store": session.store, "migrations": runs}
    return Result(
        lambda: cast("MigrationRuns", document),
        table=_build_table(journals) if journals else None,
        note=() if journals else "No migrations to undo or resume.",
    )


def extend_selector_to_project(
    selector: MigrationSelector, journals: Sequence[Journal[FileRecord]]
) -> MigrationSelector:
    """Extend a selector to the migrations of the enclosing project, even if the project has moved since."""
    if not journals:
        return selector
    checkout = find_checkout(get_current_directory())
    selector = selector._replace(moves=find_relocated_migrations(journals, checkout))
    return selector._replace(
        project_runs=frozenset(
            journal.identity
            for journal in select_project_journals(
                selector.update_moved_paths(journals), checkout, get_current_directory()
            )
        )
    )


def ask_for_migration(session: Session, journals: Sequence[Journal[FileRecord]]) -> str:
    """Show these migrations, and ask for an id.

    Raises:
        NotFoundError: none was chosen.
    """
    note = session.output.note
    note("No migration found for this folder. Migrations in other folders:")
    for row in _build_table(journals).rows:
        note("  " + "  ".join(row))
    answer = session.prompts.line("Enter the ID of a migration, or none", "none").strip()
    if answer == "none":
        raise NotFoundError("no migration selected; nothing was changed")
    return answer


def build_undo_result(
    session: Session, journal: Journal[FileRecord], undone: Sequence[UndoneItem], *, resumed: bool, dry_run: bool
) -> Result[Any]:
    """Build the report of `--undo` or `--resume`, or of their dry run."""
    outcome = "resumed" if resumed else "undone"
    document = {
        "service": journal.items[0].service,
        "store": session.store,
        "run": journal.identity,
        "dry_run": dry_run,
        "outcome": f"would-be-{outcome}" if dry_run else outcome,
        "files": [file.given for file in journal.items],
        "undone": [item._asdict() for item in undone],
    }

    notes = [DRY_RUN_HEADING] if dry_run else []
    notes += _describe_undo(journal, undone, resumed=resumed)

    rows = [("secret" if item.what == "entry" else item.what, item.name, item.outcome) for item in undone]
    table = Table(("WHAT", "NAME", "OUTCOME"), rows) if rows else None
    return Result(lambda: cast("Reverted", document), table=table, note=notes)


def _describe_undo(journal: Journal[FileRecord], undone: Sequence[UndoneItem], *, resumed: bool) -> Iterator[str]:
    verb = "Finished" if resumed else "Undid"
    files = ", ".join(file.title for file in journal.items)
    yield f"{verb} migration {format_short_id(journal)} of {files} from {format_iso_seconds(journal.begun)}."

    for item in undone:
        if item.reason is not None:
            yield _explain_kept(item)

    has_removed_secret = any(item.what == "entry" and item.outcome == "removed" for item in undone)
    if journal.items[0].moved and has_removed_secret:
        yield "Other checkouts of this project share these secrets and lose access to them too."


def _explain_kept(item: UndoneItem) -> str:
    if item.reason == "needed":
        return f"Kept {item.name}: still needed by {item.needed_by or 'another file or checkout'}."
    if item.what == "file":
        return f"Kept {item.name}: it was edited after the migration."
    return f"Kept {item.name}: its value changed after the migration, and the file has the old value."


def build_forget_result(session: Session, journals: Sequence[Journal[FileRecord]], *, dry_run: bool) -> Result[Any]:
    """Build the report of `--forget`, or of its dry run."""
    count = len(journals)
    document = {
        "store": session.store,
        "dry_run": dry_run,
        "forgotten": count,
        "runs": [journal.identity for journal in journals],
    }
    backups = f"the backup of {format_count(count, 'migration')}"
    note = f"Would delete {backups}." if dry_run else f"Deleted {backups}, which can no longer be undone."
    return Result(
        lambda: cast("Forgotten", document),
        table=_build_table(journals) if journals and dry_run else None,
        note=note if count else "No migrations to forget.",
    )


def describe_interrupted(journal: Journal[FileRecord]) -> str:
    """A warning about a migration that was interrupted, and about the drafts it left."""
    files = ", ".join(file.path or file.title for file in journal.items)
    drafts = list_remaining_drafts(journal)
    note = f" ({', '.join(drafts)} may contain plaintext secrets)" if drafts else ""
    return (
        f"a migration of {files} was interrupted{note}; finish it with `fw secret migrate --resume --run "
        f"{format_short_id(journal)}`, or undo it with `fw secret migrate --undo --run {format_short_id(journal)}`"
    )


def _build_table(journals: Sequence[Journal[FileRecord]]) -> Table:
    rows = []
    for journal in journals:
        files = ", ".join(file.path or file.title for file in journal.items)
        names = _list_entry_names(journal)
        state = _STATES[journal.stage]
        rows.append(
            (
                format_short_id(journal),
                format_iso_seconds(journal.begun),
                files,
                journal.items[0].service,
                str(len(names)),
                state,
            )
        )
    return Table(("ID", "WHEN", "FILES", "SERVICE", "SECRETS", "STATE"), rows)


def _describe_run(journal: Journal[FileRecord]) -> MigrationRun:
    run = {
        "run": journal.identity,
        "begun": format_iso_seconds(journal.begun),
        "undo_until": format_iso_seconds(journal.undo_until),
        "state": _STATES[journal.stage],
        "service": journal.items[0].service,
        "treatment": str(journal.items[0].treatment),
        "files": [file.path for file in journal.items],
        "entries": _list_entry_names(journal),
        "left_over": list_remaining_drafts(journal) if journal.is_unfinished else [],
    }
    return cast("MigrationRun", run)


def _list_entry_names(journal: Journal[FileRecord]) -> list[str]:
    return list(dict.fromkeys(entry.name for file in journal.items for entry in file.entries))
