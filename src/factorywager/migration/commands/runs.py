"""The reports of `migrate` on earlier migrations: `--list`, `--undo`, `--resume`, `--forget`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final, cast

from ...cli.results import Result, Table
from ...cli.spans import iso_of
from ...errors import NotFoundError
from ...ledger.journal import Stage
from ..checkout import find_checkout
from ..leftovers import remaining_drafts
from ..moves import find_moves, select_own
from ..runs import Which, here

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...ledger.journal import Journal
    from ..notes import FileNote
    from ..undo_entries import UndoneItem
    from .documents import Forgotten, MigrationRun, MigrationRuns, Reverted

_STATES: Final = {Stage.DONE: "done", Stage.ACTING: "interrupted", Stage.UNDOING: "undoing interrupted"}


def short(journal: Journal[FileNote]) -> str:
    """The id as people type it."""
    return journal.identity[-8:]


def listed(session: Session, journals: Sequence[Journal[FileNote]]) -> Result[Any]:
    """The report of `--list`."""
    found = [_run(journal) for journal in journals]
    document = {"store": session.store, "migrations": found}
    return Result(
        lambda: cast("MigrationRuns", document),
        table=_table(journals) if journals else None,
        note=() if journals else "there is no migration that can be undone",
    )


def locate_runs(which: Which, journals: Sequence[Journal[FileNote]]) -> Which:
    """The same selection, which also finds the migrations of the project around this folder, wherever it was then."""
    if not journals:
        return which
    checkout = find_checkout(here())
    which = which._replace(moves=find_moves(journals, checkout))
    return which._replace(
        around=frozenset(one.identity for one in select_own(which.locate(journals), checkout, here()))
    )


def ask_which(session: Session, journals: Sequence[Journal[FileNote]]) -> str:
    """Show these migrations, and ask for an id.

    Raises:
        NotFoundError: none was chosen.
    """
    note = session.output.note
    note("No migration is of files in this folder. There are:")
    for row in _table(journals).rows:
        note("  " + "  ".join(row))
    answer = session.prompts.line("Which one? Type its ID, or none", "none").strip()
    if answer == "none":
        raise NotFoundError("no migration was chosen: nothing was changed")
    return answer


def reverted(
    session: Session, journal: Journal[FileNote], undone: Sequence[UndoneItem], *, resumed: bool, dry_run: bool
) -> Result[Any]:
    """The report of `--undo` and `--resume`, or of their rehearsal."""
    outcome = "resumed" if resumed else "undone"
    document = {
        "service": journal.items[0].service,
        "store": session.store,
        "run": journal.identity,
        "dry_run": dry_run,
        "outcome": f"would-be-{outcome}" if dry_run else outcome,
        "files": [file.given for file in journal.items],
        "undone": [one._asdict() for one in undone],
    }
    began = iso_of(journal.begun)
    notes = [f"{'this would take' if dry_run else 'took'} back the migration {short(journal)} of {began}"]
    if resumed:
        count = sum(len(file.entries) for file in journal.items)
        files = ", ".join(file.title for file in journal.items)
        notes = [
            f"this would continue the migration {short(journal)} of {files}: {count} values"
            if dry_run
            else f"{count} values are in the store; the files are complete"
        ]
    notes += [_explain_kept(one) for one in undone if one.reason is not None]
    if journal.items[0].moved and any(one.what == "entry" and one.outcome == "removed" for one in undone):
        notes.append("other checkouts of this project share these entries, and lose them too")
    table = Table(("WHAT", "NAME", "OUTCOME"), [(one.what, one.name, one.outcome) for one in undone])
    return Result(lambda: cast("Reverted", document), table=table if undone else None, note=notes)


def _explain_kept(item: UndoneItem) -> str:
    if item.reason == "needed":
        return f"{item.name} is kept: {item.needed_by or 'another file or checkout'} relies on it"
    if item.what == "file":
        return f"{item.name} is kept: it was changed since"
    return f"{item.name} is kept: it holds another value now, and the file has the old one"


def forgotten(session: Session, journals: Sequence[Journal[FileNote]], *, dry_run: bool) -> Result[Any]:
    """The report of `--forget`, or of its rehearsal."""
    count = len(journals)
    document = {
        "store": session.store,
        "dry_run": dry_run,
        "forgotten": count,
        "runs": [journal.identity for journal in journals],
    }
    can = (
        "could no longer be undone: their copies would be gone"
        if dry_run
        else "can no longer be undone: the copies are gone"
    )
    return Result(
        lambda: cast("Forgotten", document),
        table=_table(journals) if journals and dry_run else None,
        note=f"{count} migration{'' if count == 1 else 's'} {can}",
    )


def interrupted(journal: Journal[FileNote]) -> str:
    """A warning about a migration that was interrupted, and about the drafts it left."""
    files = ", ".join(file.path or file.title for file in journal.items)
    left = remaining_drafts(journal)
    beside = f"; {', '.join(left)} may hold values in the clear" if left else ""
    return (
        f"a migration of {files} was interrupted{beside}: --resume --run {short(journal)} continues it, "
        f"--undo --run {short(journal)} takes it back"
    )


def _table(journals: Sequence[Journal[FileNote]]) -> Table:
    rows = []
    for journal in journals:
        files = ", ".join(file.path or file.title for file in journal.items)
        names = _names(journal)
        state = _STATES[journal.stage]
        rows.append((short(journal), iso_of(journal.begun), files, journal.items[0].service, str(len(names)), state))
    return Table(("ID", "WHEN", "FILES", "SERVICE", "ENTRIES", "STATE"), rows)


def _run(journal: Journal[FileNote]) -> MigrationRun:
    run = {
        "run": journal.identity,
        "begun": iso_of(journal.begun),
        "undo_until": iso_of(journal.undo_until),
        "state": _STATES[journal.stage],
        "service": journal.items[0].service,
        "treatment": str(journal.items[0].treatment),
        "files": [file.path for file in journal.items],
        "entries": _names(journal),
        "left_over": remaining_drafts(journal) if journal.unfinished else [],
    }
    return cast("MigrationRun", run)


def _names(journal: Journal[FileNote]) -> list[str]:
    return list(dict.fromkeys(entry.name for file in journal.items for entry in file.entries))
