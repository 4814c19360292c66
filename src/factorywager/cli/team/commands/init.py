"""Create a team file with you as its first member.

The file is `factorywager.team` in the current directory. If the directory has a manifest, it is updated so that
`fw run`, `fw check` and `fw setup` read the team file. Commit both files.

Use `fw team push` to copy your secrets to the file, and `fw team add` to give others access.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import TYPE_CHECKING

from ....errors import FactoryWagerError, NotFoundError
from ....model.paths import identify_path
from ....model.ref import validate_name
from ...options import DryRunOptions, argument, flag
from ...project import current
from ...results import Result
from ...session import Session
from .. import current as current_team

if TYPE_CHECKING:
    from .documents import TeamBegun


class Options(DryRunOptions):
    name: str = argument("NAME", "your member name")
    force: bool = flag("--force", help="create a team even if another git branch has a team file")


def run(session: Session, options: Options) -> Result[TeamBegun]:
    name = validate_name(options.name)
    size_before = _measure_attributes(session)
    is_script = not session.can_prompt_at_terminal
    session.run(current_team.team(session).init(name, force=options.force, is_script=is_script))
    notes = [f"{options.past_or_would('created', 'create').capitalize()} a team with {name} as its first member."]
    if _measure_attributes(session) != size_before:
        notes.append("Commit .gitattributes with the team file.")
    return Result(lambda: {"name": name, "dry_run": options.dry_run}, note=[*notes, *_connect(session, options)])


def _measure_attributes(session: Session) -> int:
    """Return the size of the .gitattributes beside the team file, to which a new team appends a line."""
    from ....stores.team import storage

    team_file = storage.find(current_team.name_team_store(session).partition("://")[2])
    path = os.path.join(os.path.dirname(team_file), ".gitattributes")
    return os.path.getsize(path) if os.path.isfile(path) else 0


def _connect(session: Session, options: Options) -> Iterator[str]:
    """Have the project here read the team's file."""
    from ....project.team.file import connect_team_file
    from ....project.trust import Trust

    try:
        if current.project(session).manifest.reads_team:
            return
        was_allowed = Trust().is_allowed(current.project(session))
        changed = connect_team_file(identify_path(os.curdir), dry_run=options.dry_run)
        if was_allowed and not options.dry_run:  # these lines are its user's own
            Trust().allow(current.load_project(session, session.settings.profiles))
    except NotFoundError:
        if os.path.lexists(".env"):
            yield "Run `fw import --store team` to move the secrets from .env to the team file."
        else:
            yield "Run `fw project init` to create a manifest that uses the team file."
    except FactoryWagerError as error:  # the team is there, and its name must not be given again
        yield f"Could not add the team file to the manifest: {error}{f'; {error.hint}' if error.hint else ''}."
    else:
        yield f"{options.past_or_would('updated', 'update').capitalize()} {changed} to use the team file."
        if not options.dry_run:
            yield "To share the project's secrets, run `fw team push`."
