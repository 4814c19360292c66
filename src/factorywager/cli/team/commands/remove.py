"""Remove a member and re-encrypt the team files for everyone else.

NAME may also be somebody whose addition was reverted or never merged, since they still have the key.

With `--profile`, the member stays in the team and loses only that restricted profile. FACTORYWAGER_PROFILE has no
effect. A key that was only in restricted profiles never had the team's other secrets, so those need no rotation.

The removed member can still read the old values from git history, so replace them with `fw rotate --exposed`.

Exits with 22 if the member is also in a restricted profile that you are not in. One of its members must then run the
command again.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.statuses import EXIT_NEEDS_ATTENTION
from factorywager.cli.team import current
from factorywager.cli.team.profile_option import MemberOptions, select_profile
from factorywager.model.plurals import format_count, join_with_and

from .list import advise_removals, format_rotation_command, make_change_result

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.stores.team.admin import Removal

    from .documents import TeamShown


class Options(MemberOptions):
    name: str = argument("NAME", "name of the member")


def run(session: Session, options: Options) -> Result[TeamShown]:
    operations = current.team(session)
    removal = session.run(operations.remove(options.name, select_profile(session)))
    team = session.run(operations.status())

    places = join_with_and([f"from {profile or 'the team'}" for profile in removal.files])
    notes = []
    if removal.files and options.dry_run:
        notes.append(f"Would remove {options.name} {places}.")
    elif removal.files:
        notes.append(f"Removed {options.name} {places}. Commit the change.")
        if team.exposed:
            secrets = format_count(len(team.exposed), "secret")
            command = format_rotation_command(session)
            notes.append(f"Then run `{command}` to replace the {secrets} that others know.")
    notes += [*_describe_unfinished(options, removal), *advise_removals(session, team)]

    result = make_change_result(session, team, notes)
    result.status = EXIT_NEEDS_ATTENTION if removal.unfinished else 0
    return result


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
