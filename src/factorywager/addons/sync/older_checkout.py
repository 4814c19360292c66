"""Withhold the changes that would only be made because the checkout is older than the stores."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.project.team.checkout import find_older_entries
from factorywager.stores.team.file import STORE
lazy from factorywager.project.newer_declarations import find_newer_declarations, warn_of_unchecked_branches

from .merging import EntryChange, SyncAction, SyncConsent
from .side import ABSENT

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.project import Project

    from .side import SyncSide


def find_older_changes(
    changes: Sequence[EntryChange], sides: Sequence[SyncSide], project: Project | None
) -> Flow[dict[str, str]]:
    """Return the advice for each entry that is not in sync, and about which a newer checkout knows more."""
    unsynced = [change.name for change in changes if change.held or change.action is not SyncAction.NONE]

    # The team file is in git, so an older checkout has older values.
    advice_by_name: dict[str, str] = {}
    for side in sides:
        if side.store == STORE:
            advice_by_name |= yield from _find_older_values(side, unsynced)

    # The user's store is the same on every branch, so a secret that only a newer branch declares looks removed here.
    deletions = [change.name for change in changes if _may_delete(change) and change.name not in advice_by_name]
    if project is not None and deletions:
        yield from warn_of_unchecked_branches(project, deletions)
        advice_by_name |= find_newer_declarations(project, deletions)
    return advice_by_name


def _find_older_values(side: SyncSide, names: Sequence[str]) -> Flow[dict[str, str]]:
    """Like `find_older_entries`, by the names that a sync uses."""
    names_by_ref = {side.ref(name): name for name in names}
    older = yield from find_older_entries(side.operations, names_by_ref)
    return {names_by_ref[ref]: advice for ref, advice in older.items()}


def hold_older(changes: Sequence[EntryChange], older: Mapping[str, str], consent: SyncConsent) -> list[EntryChange]:
    """Withhold these changes, unless the user has chosen a side as for a conflict."""

    def hold(change: EntryChange) -> EntryChange:
        if change.name not in older or change.held is not None:
            return change
        if change.name in consent.here or change.name in consent.there:
            return change._replace(action=SyncAction.CONFLICT)
        return change._replace(held=older[change.name])

    return [hold(change) for change in changes]


def _may_delete(change: EntryChange) -> bool:
    return change.action.deletes or (change.action is SyncAction.CONFLICT and ABSENT in change.sides)
