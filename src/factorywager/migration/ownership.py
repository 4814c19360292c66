"""Find entries in the shared service that another folder's migration uses, and that must not be overwritten."""

from __future__ import annotations

import os
from collections.abc import Sequence

from ..project.migrated.file_records import FileRecord
from ..records.journal import Journal
from .plan import MigrationPlan


def find_entries_of_other_folders(plan: MigrationPlan, journals: Sequence[Journal[FileRecord]]) -> list[str]:
    """The variables whose entries hold a different value, and that a recorded migration of another folder uses."""
    folders = {os.path.dirname(step.source.path) for step in plan.steps if step.source.path is not None}
    files = (file for journal in journals for file in journal.items if file.service == plan.service and file.path)
    used = {note.name for file in files if os.path.dirname(file.path or "") not in folders for note in file.entries}
    return list(dict.fromkeys(step.found.key for step in plan.steps if step.state == "conflict" and step.name in used))
