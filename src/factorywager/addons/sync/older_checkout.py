"""Withhold the changes that would only be made because the checkout is older than the stores."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from ...project.team.checkout import find_older_entries
from ...stores.team.file import STORE
from .merging import EntryChange, SyncAction, SyncConsent
from .side import ABSENT

if TYPE_CHECKING:
    from ...flow import Flow
    from ...project.project import Project
    from .side import SyncSide


def find_older_changes(
    changes: Sequence[EntryChange], sides: Sequence[SyncSide], project: Project | None
) -> Flow[dict[str, str]]:
    """Return the advice for each entry that is not in sync, and about which a newer checkout knows more."""
    found: dict[str, str] = {}
    for side in (each for each in sides if each.store == STORE):
        names = {side.ref(each.name): each.name for each in changes if each.held or each.action is not SyncAction.NONE}
        older = yield from find_older_entries(side.operations, names)
        found |= {names[ref]: advice for ref, advice in older.items()}
    deletions = [each.name for each in changes if _may_delete(each) and each.name not in found]
    if project is not None and deletions:
        from ...project.newer_declarations import find_newer_declarations, warn_of_unchecked_branches

        yield from warn_of_unchecked_branches(project, deletions)
        found |= find_newer_declarations(project, deletions)
    return found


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
