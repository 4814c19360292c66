"""Give a profile its own team file, which only you and the listed members can read.

The profile's secrets move to `factorywager.PROFILE.team`. Other members get an error for that profile, and everything
else works for them as before. They can still read the old values in git history, so run `fw rotate --exposed` next.

To change the profile's members later, or to add a server's key, use `fw team add` and `fw team remove` with
`--profile`. If the command is interrupted, run it again.
"""

import os
from collections.abc import Iterator
from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, argument, remaining
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.team import current
from factorywager.cli.team.restriction import RestrictionPlan, plan_restriction
from factorywager.errors import ConflictError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_with_and
from factorywager.model.ref import validate_name
from factorywager.stores.team.file import STORE
from factorywager.stores.team.profiles import find_profile, locate_profile_file
from factorywager.system.git import is_ignored

from .list import format_rotation_command

if TYPE_CHECKING:
    from .documents import ProfileRestricted


class Options(DryRunOptions):
    name: str = argument("PROFILE", "name of the profile")
    members: tuple[str, ...] = remaining("MEMBER", "the other members who keep access to it")


def run(session: Session, options: Options) -> Result[ProfileRestricted]:
    names = [validate_name(name) for name in options.members]
    team = current.team(session)
    before = session.run(team.status())
    plan = plan_restriction(session, before.path, options.name)
    path = locate_profile_file(before.path, options.name)
    _reject_ignored_file(session, path)
    for change in plan.changes:
        change.write(dry_run=True)
    if not options.dry_run:
        session.run(team.check_restriction(options.name, names))
        for change in plan.changes:  # first, so that no older version ever sees the moved secrets as missing
            change.write()
    moved = session.run(team.restrict(options.name, names))

    members = [before.me, *(name for name in dict.fromkeys(names) if name != before.me)]
    notes = [f"Only {join_with_and(members)} can read {options.name}."]
    notes += _describe_limits(options.name, plan)
    manifests = [change.path for change in plan.changes]
    if options.dry_run:
        notes.insert(0, "Dry run:")
    else:
        notes.append(f"Commit {join_with_and(['the team files', *map(format_path, manifests)])}.")
        notes += _advise_rotation(session, options.name)
    return Result(
        lambda: {
            "profile": options.name,
            "path": path,
            "members": sorted(members),
            "moved": [{"service": ref.service, "name": ref.name} for ref in moved],
            "manifests": manifests,
            "dry_run": options.dry_run,
        },
        note=notes,
    )


def _reject_ignored_file(session: Session, path: str) -> None:
    if session.run(is_ignored(path, session.start_deadline())):
        raise ConflictError(
            f"git ignores {format_path(path)}, so the secrets would be missing from your next commit",
            hint=f"add the line `!{os.path.basename(path)}` at the end of .gitignore, then try again",
            store=STORE,
        )


def _describe_limits(profile: str, plan: RestrictionPlan) -> Iterator[str]:
    for heir in plan.heirs:
        yield (
            f"The profile {heir} inherits from {profile}, so only those members can use the inherited values. "
            "Its own values are not moved."
        )
    if plan.shared:
        yield f"All profiles share the team's value of {join_with_and(plan.shared)}, so every member can still read it."


def _advise_rotation(session: Session, profile: str) -> Iterator[str]:
    exposed = session.run(current.team(session).status()).exposed
    if any(find_profile(ref.service) == profile for ref in exposed):
        command = format_rotation_command(session)
        yield f"Other members can still read the old values in git history, so then run `{command}`."
