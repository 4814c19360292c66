"""List the team's members and the secrets that need attention.

A secret needs attention if a removed member could read it, or if two members changed it on different branches.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import CommonOptions
from ...results import Result, Table
from ...session import Session
from .. import current

if TYPE_CHECKING:
    from ....stores.team.admin import TeamStatus
    from .documents import TeamShown


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[TeamShown]:
    return make_team_result(session)


def make_team_result(session: Session, note: str | None = None) -> Result[TeamShown]:
    """The team as it is now."""
    team = session.run(current.team(session).status())
    rows = [("member", line.names[0], line.at[:10], key) for line in team.members for key in line.publics]
    rows += [("removed", line.names[0], line.at[:10], "-") for line in team.former]
    rows += [("to rotate", str(ref), "-", "a removed member may know this value") for ref in team.exposed]
    rows += [("conflict", str(ref), "-", f"changed by {' and '.join(by)}") for ref, by in team.conflicts]
    rows += [("damaged", each, "-", "run `fw team repair` to restore it from git") for each in team.damaged]
    notes = [] if note is None else [note]
    if team.exposed:
        notes.append('replace each secret marked "to rotate" with `fw rotate --store team NAME --leaked`')
    return Result(lambda: _document(session, team), table=Table(("STATE", "NAME", "SINCE", "DETAIL"), rows), note=notes)


def _document(session: Session, team: TeamStatus) -> TeamShown:
    return {
        "path": team.path,
        "me": team.me,
        "members": [
            {"name": line.names[0], "key": "\n".join(line.publics), "added_by": line.by, "since": line.at}
            for line in team.members
        ],
        "former": [{"name": line.names[0], "left": line.at} for line in team.former],
        "exposed": [{"service": ref.service, "name": ref.name} for ref in team.exposed],
        "conflicts": [{"service": ref.service, "name": ref.name, "by": list(by)} for ref, by in team.conflicts],
        "damaged": list(team.damaged),
        "dry_run": session.dry_run,
    }
