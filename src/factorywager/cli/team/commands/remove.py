"""Remove a member and re-encrypt the team files for everyone else.

NAME may also be somebody whose addition was reverted or never merged, since they still have the key.

With `--profile`, the member stays in the team and loses only that restricted profile. FACTORYWAGER_PROFILE has no
effect.

The removed member can still read the old values from git history, so replace them with `fw rotate --exposed`.

Exits with 22 if the member is also in a restricted profile that you are not in. One of its members must then run the
command again.
"""

from __future__ import annotations

import os
from typing import TYPE_CHECKING

from ....model.plurals import format_count, join_with_and
from ....stores.team.profiles import MAIN, find_profile
from ...options import argument
from ...output import STDOUT
from ...results import Result
from ...session import Session
from ...statuses import EXIT_NEEDS_ATTENTION
from .. import current
from ..profile_option import MemberOptions, select_profile
from .list import advise_removals, build_team_document, build_team_table, format_rotation_command

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ....stores.team.admin import Removal, TeamStatus
    from .documents import TeamShown


class Options(MemberOptions):
    name: str = argument("NAME", "name of the member")


def run(session: Session, options: Options) -> Result[TeamShown]:
    operations = current.team(session)
    removal = session.run(operations.remove(options.name, select_profile(session)))
    team = session.run(operations.status())
    known = 0 if options.dry_run else _count_known_secrets(team, removal.files)
    notes = []
    if removal.files:
        places = join_with_and([f"from {profile or 'the team'}" for profile in removal.files])
        knowledge = f" They know {format_count(known, 'secret')}." if known else ""
        notes.append(f"{options.past_or_would('removed', 'remove').capitalize()} {options.name} {places}.{knowledge}")
    notes += [*_describe_unfinished(options, removal), *advise_removals(session, team)]
    if removal.files and not options.dry_run:
        rotation = f", then run `{format_rotation_command(session)}`" if team.exposed else " the change"
        notes.append(f"Commit{rotation}.")
    return Result(
        lambda: build_team_document(session, team),
        table=None if os.isatty(STDOUT) else build_team_table(session, team),  # scripts read the rows "to rotate"
        note=notes,
        status=EXIT_NEEDS_ATTENTION if removal.unfinished else 0,
    )


def _describe_unfinished(options: Options, removal: Removal) -> Iterator[str]:
    """Describe the unfinished profiles that the team's status does not show as such."""
    for profile in removal.unfinished:
        if profile.problem is not None:
            yield (
                f"The removal is not finished, because the file of {profile.name} cannot be opened. "
                "See `fw team list`, then run this command again."
            )
        elif options.dry_run and removal.files:
            yield f"A member of {profile.name} would have to finish the removal."


def _count_known_secrets(team: TeamStatus, files: Collection[str]) -> int:
    """Count the exposed secrets in these files."""
    restricted = {profile.name for profile in team.profiles}
    profiles = (find_profile(ref.service) for ref in team.exposed)
    return sum((profile if profile in restricted else MAIN) in files for profile in profiles)
