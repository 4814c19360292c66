"""Resolves a conflict between two members' values of an entry: keeps the value of MEMBER.

Until then, reading the entry is an error.  `fw set` resolves the conflict too, with a new value.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, argument
from ...cli.results import Result
from ...cli.session import Session
from ...model.ref import typed
from .. import current

if TYPE_CHECKING:
    from ...entries.commands.documents import Stored


class Options(RehearsedOptions):
    name: str = argument("NAME", "the entry")
    member: str = argument("MEMBER", "the member whose value is kept")


def run(session: Session, options: Options) -> Result[Stored]:
    ref, team = session.ref_to_write(options.name), current.team(session)
    exposed = session.run(team.status()).exposed
    session.run(team.choose(ref, options.member))
    notes = [f"{options.done('kept', 'keep')} the value of {ref} by {options.member}"]
    if ref in exposed:
        notes.append(f"a former member could read it: `fw rotate --store team {typed(ref)} --leaked` replaces it")
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": "team",
            "stored": not options.dry_run,
            "dry_run": options.dry_run,
        },
        note=notes,
    )
