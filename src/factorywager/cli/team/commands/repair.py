"""Restore damaged lines of the team file from the last git commit.

Intact lines are not changed. If anything cannot be restored, the command lists it and exits with status 14.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....errors import CorruptError
from ....model.ref import escape_text
from ...options import DryRunOptions
from ...results import Result
from ...session import Session
from .. import current

if TYPE_CHECKING:
    from .documents import TeamRepaired


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[TeamRepaired]:
    found = session.run(current.team(session).repair())
    failure = None
    if found and not options.dry_run:
        failure = CorruptError(
            "some lines of the team file could not be restored",
            hint="set the listed secrets again; another member may still have their values",
            store="team",
        )
    return Result(
        lambda: {"damaged": list(found), "dry_run": options.dry_run},
        text="\n".join(map(escape_text, found)) if found else None,
        note=f"{options.past_or_would('repaired', 'repair').capitalize()} the team file.",
        failure=failure,
    )
