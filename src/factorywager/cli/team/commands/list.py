"""List the team's members and the secrets that need attention.

A secret needs attention if a removed member could read it, or if two members changed it on different branches.
A terminal shows the public keys abbreviated; `--json` has them in full.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import TYPE_CHECKING

from ...options import CommonOptions
from ...output import STDOUT
from ...project.current import team_manifest
from ...results import Result, Table
from ...secrets.labels import label_secret
from ...secrets.naming import list_declarations
from ...session import Session
from .. import current

if TYPE_CHECKING:
    from ....model import Ref
    from ....stores.team.admin import TeamStatus
    from .documents import TeamShown


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[TeamShown]:
    return make_team_result(session)


def make_team_result(session: Session, note: str | None = None) -> Result[TeamShown]:
    """The team as it is now."""
    team = session.run(current.team(session).status())
    rows = [
        ("member", line.names[0], line.at[:10], _shorten_key(key)) for line in team.members for key in line.public_keys
    ]
    rows += [("removed", line.names[0], line.at[:10], "-") for line in team.former]
    rows += [
        ("to rotate", label_team_secret(session, ref), "-", "a removed member may know this value")
        for ref in team.exposed
    ]
    rows += [
        ("conflict", label_team_secret(session, ref), "-", f"changed by {' and '.join(by)}")
        for ref, by in team.conflicts
    ]
    rows += [("damaged", each, "-", "run `fw team repair` to restore it from git") for each in team.damaged]
    notes = [] if note is None else [note]
    if team.exposed:
        notes.append(_advise_rotation(session, team.exposed))
    if team.conflicts:
        notes.append("Resolve each conflict with `fw team resolve NAME MEMBER`.")
    table = Table(("STATE", "NAME", "SINCE", "DETAIL"), rows, droppable=("SINCE",))
    return Result(lambda: _document(session, team), table=table, note=notes)


def _advise_rotation(session: Session, refs: Sequence[Ref]) -> str:
    """For the project's variables, `rotate` finds the team file itself, and also updates the user's copy."""
    is_declared = team_manifest(session) is not None and all(list_declarations(session, ref) for ref in refs)
    command = f"`fw rotate {'' if is_declared else '--store team '}NAME --leaked`"
    is_elsewhere = is_declared and any(ref.service != session.service for ref in refs)
    more = " For other profiles and apps, `fw status` shows each command." if is_elsewhere else ""
    return f'Replace each secret marked "to rotate" with {command}.{more}'


def label_team_secret(session: Session, ref: Ref) -> str:
    """The name that the user knows: in a project, the variable."""
    return str(ref) if team_manifest(session) is None else label_secret(session, ref)


def _shorten_key(key: str) -> str:
    """Abbreviate a public key at a terminal, where a whole one does not fit in a row."""
    return f"{key[:16]}...{key[-12:]}" if os.isatty(STDOUT) else key


def _document(session: Session, team: TeamStatus) -> TeamShown:
    return {
        "path": team.path,
        "me": team.me,
        "members": [
            {"name": line.names[0], "key": "\n".join(line.public_keys), "added_by": line.by, "since": line.at}
            for line in team.members
        ],
        "former": [{"name": line.names[0], "left": line.at} for line in team.former],
        "exposed": [{"service": ref.service, "name": ref.name} for ref in team.exposed],
        "conflicts": [{"service": ref.service, "name": ref.name, "by": list(by)} for ref, by in team.conflicts],
        "damaged": list(team.damaged),
        "dry_run": session.dry_run,
    }
