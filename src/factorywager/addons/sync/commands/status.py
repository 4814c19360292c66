"""List the project's remotes and when each was last synced.

This command does not contact the remotes. Use `fw store sync --dry-run` to see pending changes.
"""

import os
from datetime import datetime
from typing import TYPE_CHECKING

from factorywager.addons.sync.syncer import Syncer
from factorywager.cli.options import ProjectOptions
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso_seconds, format_local

from .common import list_remotes

if TYPE_CHECKING:
    from .documents import SyncStatus


class Options(ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[list[SyncStatus]]:
    statuses: list[SyncStatus] = []
    for remote in list_remotes(session).values():
        session.require_not_foreign(remote.here)
        syncs = Syncer(session.operations, session.operations, remote, 0)
        try:
            runs, in_sync = session.run(syncs.runs()), session.run(syncs.count_in_sync())
        finally:
            syncs.close()
        statuses.append(
            {
                "pairing": remote.name,
                "other": remote.store,
                "service": remote.there,
                "direction": "both" if remote.pulls and remote.pushes else "pull" if remote.pulls else "push",
                "in_step": in_sync,
                "runs": [
                    {
                        "begun": format_iso_seconds(journal.begun),
                        "entries": len(journal.items),
                        "interrupted": journal.is_unfinished,
                    }
                    for journal in runs
                ],
            }
        )

    rows = [
        (
            status["pairing"],
            status["other"],
            status["service"],
            str(status["in_step"]),
            _format_time(status["runs"][-1]["begun"]) if status["runs"] else "-",
        )
        for status in statuses
    ]

    return Result(
        lambda: statuses,
        table=Table(("REMOTE", "STORE", "SERVICE", "IN SYNC", "LAST SYNC"), rows) if rows else None,
        note=() if rows else "No remotes are declared in factorywager.toml.",
    )


def _format_time(moment: str) -> str:
    """Local time on a terminal; scripts may parse the piped table."""
    return format_local(datetime.fromisoformat(moment)) if os.isatty(STDOUT) else moment
