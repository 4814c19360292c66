"""The state and due date of each secret's rotation, found without reading any value."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, NamedTuple

from factorywager.flow import Flow
from factorywager.model import Info, Ref
from factorywager.records.addon_journals import load_journal_kind
from factorywager.records.reader import JournalReader

from .manifest.policy import DueDate, compute_due_date

if TYPE_CHECKING:
    from factorywager.operations import Operations

    from .manifest.compiled import Declaration
    from .resolver import Resolver


class RotationStatus(NamedTuple):
    """Whether a secret is being rotated, and when it must be.

    Attributes:
        state: of a rotation that is under way; ``None`` if there is none.
        due: when the manifest requires a new value; aware, UTC.
    """

    state: str | None
    due: datetime | None


def read_rotation_statuses(
    operations: Operations, infos: Sequence[Info], resolver: Resolver | None
) -> Flow[dict[Ref, RotationStatus]]:
    """The entries whose rotation is under way, or which have a date for it.

    Args:
        infos: the entries.
        resolver: of the project whose file has dates; ``None`` without one.
    """
    states = yield from _find_in_progress(operations)
    dates = {} if resolver is None else find_entry_due_dates(infos, resolver)
    return {
        ref: RotationStatus(states.get(ref), dates[ref].at if ref in dates else None)
        for ref in states.keys() | dates.keys()
    }


def _find_in_progress(operations: Operations) -> Flow[dict[Ref, str]]:
    kind = load_journal_kind("rotations")
    if kind is None or kind.list_states is None:
        return {}
    records = JournalReader.from_operations(operations, kind)
    try:
        journals = yield from records.journals()
    finally:
        records.close()
    return {
        ref: state for journal in journals if journal.is_unfinished for ref, state in kind.list_states(journal).items()
    }


def find_entry_due_dates(infos: Iterable[Info], resolver: Resolver) -> dict[Ref, DueDate]:
    """The date that the manifest sets for each of these entries."""
    dates = {}
    for declaration, info in match_stored_declarations(infos, resolver):
        if info is not None:
            date = compute_due_date(declaration, info.modified or info.created, info.expires)
            if date is not None:
                dates[Ref(info.service, info.name)] = date
    return dates


def match_stored_declarations(infos: Iterable[Info], resolver: Resolver) -> Iterator[tuple[Declaration, Info | None]]:
    """Return the declarations kept in the project's own store, each with its matching entry, if any."""
    entries = {Ref(info.service, info.name): info for info in infos}
    for declaration in resolver.manifest.declarations.values():
        destination = resolver.find_writable_store(declaration)
        if destination is not None and destination.operations.store is resolver.operations.store:
            yield (
                declaration,
                next((entries[ref] for ref in destination.list_refs(declaration) if ref in entries), None),
            )
