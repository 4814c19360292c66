"""Undo the last `fw store sync` on both sides.

A sync can be undone for 30 days. Secrets that have changed since then are skipped.
"""

from datetime import datetime
from typing import TYPE_CHECKING

from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, ProjectOptions, optional
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.times import format_iso_seconds, format_local
from factorywager.model.plurals import format_count

from .common import open_sync

if TYPE_CHECKING:
    from .documents import SyncUndone


class Options(ProjectOptions, DryRunOptions):
    pairing: str | None = optional("REMOTE", "name of the remote, if the manifest declares more than one")

    def get_intent(self) -> Intent:
        return Intent(cause="sync")


def run(session: Session, options: Options) -> Result[SyncUndone]:
    with open_sync(session, options.pairing) as syncs:
        name = syncs.pairing.name
        if options.dry_run:
            latest = session.run(syncs.find_run_to_undo())
            begun, names = format_iso_seconds(latest.begun), [syncs.label(item.name) for item in latest.items]
            return Result(
                lambda: {"pairing": name, "begun": begun, "restored": [], "left": [], "dry_run": True},
                note=f"Would undo the sync from {format_local(datetime.fromisoformat(begun))} and restore "
                f"{format_count(len(names), 'secret')}: {', '.join(names)}.",
            )

        undone = session.run(syncs.undo())
        begun = format_iso_seconds(undone.begun)
        restored = [item.name for item, was in undone.entries if was]
        left = [item.name for item, was in undone.entries if not was]

        when = format_local(datetime.fromisoformat(begun))
        notes = [f"Undid the sync from {when}: restored {format_count(len(restored), 'secret')}."]
        if left:
            skipped = ", ".join(map(syncs.label, left))
            notes.append(f"Skipped because they changed after the sync, or only one store still has them: {skipped}.")
        return Result(
            lambda: {"pairing": name, "begun": begun, "restored": restored, "left": left, "dry_run": False},
            note=notes,
            status=EXIT_NEEDS_ATTENTION if left else 0,
        )
