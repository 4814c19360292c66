"""Removes a member from the team, and encrypts everything again for the others.

The former member keeps every value that was readable so far, also through git's history.  The command lists these
values.  Replace each of them at the server that accepts it (`fw rotate`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, argument
from ...cli.results import Result
from ...cli.session import Session
from .. import current
from .list import shown

if TYPE_CHECKING:
    from .documents import TeamShown


class Options(RehearsedOptions):
    name: str = argument("NAME", "the member")


def run(session: Session, options: Options) -> Result[TeamShown]:
    session.run(current.team(session).remove(options.name))
    return shown(session, f"{options.done('removed', 'remove')} {options.name}: commit the file")
