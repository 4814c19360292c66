"""Find entries in the shared service that another folder's migration uses, and that must not be overwritten."""

import os
from collections.abc import Sequence

from factorywager.project.migrated.file_records import FileRecord
from factorywager.records.journal import Journal

from .plan import MigrationPlan


def find_entries_of_other_folders(plan: MigrationPlan, journals: Sequence[Journal[FileRecord]]) -> list[str]:
    """The variables whose entries hold a different value, and that a recorded migration of another folder uses."""
    own_folders = {os.path.dirname(step.source.path) for step in plan.steps if step.source.path is not None}

    used_elsewhere: set[str] = set()
    for journal in journals:
        for file in journal.items:
            if file.service != plan.service:
                continue
            # A migration of the environment has no path, so it belongs to no folder.
            if file.path and os.path.dirname(file.path) not in own_folders:
                used_elsewhere.update(entry.name for entry in file.entries)

    variables = [step.found.key for step in plan.steps if step.state == "conflict" and step.name in used_elsewhere]
    return list(dict.fromkeys(variables))
