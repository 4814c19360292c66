"""Reverses the latest run of `fw sync apply`, on both sides, for up to 30 days.

It reports when that run began.  An entry that has changed since then stays as it is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ProjectOptions, RehearsedOptions, optional
from ...cli.results import Result
from ...cli.session import Session
from ...cli.spans import iso_of
from ...cli.statuses import PERSON
from .parts import syncing

if TYPE_CHECKING:
    from .documents import SyncUndone


class Options(ProjectOptions, RehearsedOptions):
    pairing: str | None = optional("PAIRING", "the pairing, if the project's file declares several")


def run(session: Session, options: Options) -> Result[SyncUndone]:
    with syncing(session, options.pairing) as syncs:
        name = syncs.pairing.name
        if options.dry_run:
            latest = session.run(syncs.next_undone())
            begun, names = iso_of(latest.begun), [item.name for item in latest.items]
            return Result(
                lambda: {"pairing": name, "begun": begun, "restored": [], "left": [], "dry_run": True},
                note=f"this would undo the run of {begun}, and give {len(names)} entries their former values: "
                f"{', '.join(names)}",
            )
        undone = session.run(syncs.undo())
        begun = iso_of(undone.begun)
        restored = [item.name for item, was in undone.entries if was]
        left = [item.name for item, was in undone.entries if not was]
        notes = [f"undid the run of {begun}: {len(restored)} entries are as they were"]
        if left:
            notes.append(f"left as they are, because they were changed since: {', '.join(left)}")
        return Result(
            lambda: {"pairing": name, "begun": begun, "restored": restored, "left": left, "dry_run": False},
            note=notes,
            status=PERSON if left else 0,
        )
