"""Creates a team's file, `factorywager.team`, in the current directory.  At first only you can read it.

A project's file beside it gets the lines that let `run`, `check` and `setup` read it.  Commit both.
`fw team add` gives others access, and `--store team` works with its entries.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, argument
from ...cli.results import Result
from ...cli.session import Session
from ...errors import FactoryWagerError, NotFoundError
from ...model.ref import checked_name
from ...project import current
from .. import current as team_admin

if TYPE_CHECKING:
    from .documents import TeamBegun


class Options(RehearsedOptions):
    name: str = argument("NAME", "your name in the team")


def run(session: Session, options: Options) -> Result[TeamBegun]:
    name = checked_name(options.name)
    session.run(team_admin.team(session).init(name))
    notes = [f"{options.done('created', 'create')} a team whose only member is {name}"]
    return Result(lambda: {"name": name, "dry_run": options.dry_run}, note=[*notes, *_connect(session, options)])


def _connect(session: Session, options: Options) -> Iterator[str]:
    """Have the project here read the team's file."""
    from ...project.team_file import connect
    from ...project.trust import Trust

    try:
        if current.project(session).manifest.reads_team:
            return
        was_allowed = Trust().is_allowed(current.project(session))
        changed = connect(os.path.realpath(os.curdir), rehearse=options.dry_run)
        if was_allowed and not options.dry_run:  # these lines are its user's own
            Trust().allow(current.project_of(session, session.settings.profiles))
    except NotFoundError:
        if os.path.lexists(".env"):
            yield "`fw import --store team` moves the secrets of .env there"
        else:
            yield "`fw init` makes a project's file that reads it"
    except FactoryWagerError as error:  # the team is there, and its name must not be given again
        yield f"the project does not read it yet: {error}{f'; {error.hint}' if error.hint else ''}"
    else:
        yield f"{options.done('changed', 'change')} {changed}: the project reads the team's file, too"
        if not options.dry_run:
            yield "`fw allow` and `fw sync apply` copy the project's values there"
