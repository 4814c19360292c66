"""Remove what the imports have made, once the files have their values. No stored value is ever changed."""

from collections.abc import Container, Sequence
from typing import TYPE_CHECKING, NamedTuple

from factorywager.flow import Deadline
from factorywager.migration.attachments import save_move
from factorywager.migration.undo import keep_shared_entries
from factorywager.migration.undo_entries import DryRunState, UndoneItem, decide_verdicts, mark_undeleted, undo_entries
from factorywager.migration.undo_manifests import undo_manifests
from factorywager.model import Ref
from factorywager.project.migrated import file_records
from factorywager.system.git import read_committed_file

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.migration.transaction import MigrationContext
    from factorywager.project.migrated.file_records import FileRecord
    from factorywager.records.fingerprints import Fingerprints
    from factorywager.records.journal import Journal
    from factorywager.records.reader import JournalReader
    from factorywager.records.writer import JournalWriter


class Cleanup(NamedTuple):
    """The plan for the imports of a project.

    Attributes:
        items: by the identity of each journal, the outcomes for its manifests and entries.
        removed: the entries that the imports have created, and that nothing needs any more.
        keeps_manifests: whether all manifests stay as they are; undoing only a part could break the project.
    """

    items: dict[str, list[UndoneItem]]
    removed: set[Ref]
    keeps_manifests: bool


def plan_cleanup(
    context: MigrationContext,
    records: JournalReader[FileRecord],
    fingerprints: Fingerprints,
    chosen: Sequence[Journal[FileRecord]],
    journals: Sequence[Journal[FileRecord]],
    only_copies: Container[Ref],
    *,
    needs_manifests: bool,
) -> Flow[Cleanup]:
    """Plan to remove what undoing each import in turn would remove, and to leave the rest as it is now.

    Args:
        chosen: the latest first.
        only_copies: the entries whose values are in no file.
    """
    state = DryRunState()
    items: dict[str, list[UndoneItem]] = {}
    keeps_manifests = needs_manifests

    try:
        for journal in chosen:
            remaining = [other for other in journals if other.identity not in state.undone]
            manifests = yield from undo_manifests(context, records, journal, remaining, state)
            is_edited = any(item.reason == "changed" for item in manifests)
            keeps_manifests = keeps_manifests or is_edited or (yield from _is_committed(context, records, journal))
            verdicts = yield from decide_verdicts(context, records, fingerprints, journal, remaining, set(), state)
            verdicts = yield from keep_shared_entries(context, records, journal, verdicts)
            yield from state.add_verdicts(records, journal, verdicts)
            items[journal.identity] = [*manifests, *(verdict.item for verdict in verdicts)]
        removed = {ref for ref, value in state.entries.items() if value is None and ref not in only_copies}
    finally:
        state.wipe()

    cleanup = Cleanup(items, removed, keeps_manifests)
    for journal in chosen:
        service = journal.items[0].service
        items[journal.identity] = [_adapt_item(item, service, cleanup) for item in items[journal.identity]]
    return cleanup


def clean_up(
    context: MigrationContext,
    writer: JournalWriter[FileRecord],
    journal: Journal[FileRecord],
    journals: Sequence[Journal[FileRecord]],
    cleanup: Cleanup,
) -> Flow[list[UndoneItem]]:
    """Carry out the plan for one journal, drop it, and return the outcomes. Each step can be repeated."""
    service = journal.items[0].service
    yield from save_move(writer, journal)
    yield from undo_manifests(context, writer.reader, journal, journals, writer, keep=cleanup.keeps_manifests)
    verdicts = []
    for verdict in (yield from decide_verdicts(context, writer.reader, writer.fingerprints, journal, journals, set())):
        is_as_imported = verdict.outcome in ("restored", "removed")  # another process may have changed it by now
        is_removed = is_as_imported and Ref(service, verdict.name) in cleanup.removed
        verdicts.append(verdict._replace(outcome="removed" if is_removed else "kept"))
    undeleted = yield from undo_entries(context, writer, journal, verdicts)
    yield from writer.drop(journal)
    return mark_undeleted(cleanup.items[journal.identity], undeleted)


def _is_committed(
    context: MigrationContext, records: JournalReader[FileRecord], journal: Journal[FileRecord]
) -> Flow[bool]:
    """Whether git has a manifest as the import wrote it, so that others may depend on it."""
    for change in (yield from file_records.read_side_files(records, journal)):
        if not change.private:
            committed = yield from read_committed_file(change.path, Deadline(context.operations.timeout))
            if committed is not None and committed.splitlines() == change.after.splitlines():
                return True
    return False


def _adapt_item(item: UndoneItem, service: str, cleanup: Cleanup) -> UndoneItem:
    if item.outcome not in ("restored", "removed"):
        return item
    if item.what == "file":
        return item._replace(outcome="kept") if cleanup.keeps_manifests else item
    if item.outcome == "removed" and Ref(service, item.name) in cleanup.removed:
        return item
    return item._replace(outcome="kept")
