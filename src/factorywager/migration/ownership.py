"""`find_foreign`: which values in the shared service a folder's migration must not overwrite."""

from __future__ import annotations

import os
from collections.abc import Sequence

from ..flow import Flow
from ..operations import Operations
from .migrations import Job, Migrations
from .selection import ChosenValue


def find_foreign(
    operations: Operations, migrations: Migrations, service: str, chosen: Sequence[ChosenValue]
) -> Flow[list[str]]:
    """The variables whose entries hold a different value that does not belong to their folder alone.

    A value belongs to a folder if a recorded migration of that folder wrote it, and no migration of another folder had
    the same value.  Without a record its owner is unknown, so it counts as foreign.
    """
    plan = yield from migrations.plan(Job(service, chosen))
    if not plan.conflicts:
        return []
    journals = yield from migrations.journals()
    folders = {os.path.dirname(one.source.path) for one in chosen if one.source.path is not None}
    held = yield from operations.get_many(service, plan.conflicts)
    written: set[str] = set()
    shared: set[str] = set()
    for file in (file for journal in journals for file in journal.items if file.service == service):
        for note in file.entries:
            if note.name in held and plan.fingerprints.fit_value(note.hash, held[note.name]):
                if os.path.dirname(file.path or "") not in folders:
                    shared.add(note.name)
                elif note.state != "unchanged":
                    written.add(note.name)
    for value in held.values():
        value.wipe()
    own = written - shared
    return list(
        dict.fromkeys(step.found.key for step in plan.steps if step.state == "conflict" and step.name not in own)
    )
