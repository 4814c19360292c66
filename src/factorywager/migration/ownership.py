"""`find_foreign`: which entries of the shared service a folder's migration must not overwrite."""

from __future__ import annotations

import os
from collections.abc import Sequence

from ..ledger.journal import Journal
from .notes import FileNote
from .plan import MigrationPlan


def find_foreign(plan: MigrationPlan, journals: Sequence[Journal[FileNote]]) -> list[str]:
    """The variables whose entries hold a different value and do not belong to their folder alone.

    An entry belongs to a folder if a recorded migration of that folder wrote it, and no other folder's migration uses
    it.  Without a record its owner is unknown, so it counts as foreign.
    """
    folders = {os.path.dirname(step.source.path) for step in plan.steps if step.source.path is not None}
    written: set[str] = set()
    shared: set[str] = set()
    for file in (file for journal in journals for file in journal.items if file.service == plan.service):
        if os.path.dirname(file.path or "") in folders:
            written.update(note.name for note in file.entries if note.state != "unchanged")
        else:
            shared.update(note.name for note in file.entries)
    own = written - shared
    conflicts = (step for step in plan.steps if step.state == "conflict")
    return list(dict.fromkeys(step.found.key for step in conflicts if step.name not in own))
