"""Remove a member and re-encrypt the team file for everyone else.

The removed member can still read the old values from git history. The command lists the affected secrets: rotate
each of them with `fw rotate`, so that the old values stop working.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import DryRunOptions, argument
from ...results import Result
from ...session import Session
from .. import current
from .list import make_team_result

if TYPE_CHECKING:
    from .documents import TeamShown


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the member")


def run(session: Session, options: Options) -> Result[TeamShown]:
    session.run(current.team(session).remove(options.name))
    return make_team_result(
        session,
        f"{options.past_or_would('removed', 'remove').capitalize()} {options.name}."
        + ("" if options.dry_run else " Commit the team file."),
    )
