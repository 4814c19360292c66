"""Give a profile its own team file, which only you and the listed members can read.

The profile's secrets move to `factorywager.PROFILE.team`. Other members get an error for that profile, and everything
else works for them as before. They can still read the old values in git history, so run `fw rotate --exposed` next.

The manifest then requires FactoryWager 1.6, so upgrade every member and CI job first. To change the profile's members
later, use `fw team add` and `fw team remove` with `--profile`. If the command is interrupted, run it again.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from ....errors import ConflictError
from ....model.paths import format_path
from ....model.plurals import format_count, join_with_and
from ....model.ref import validate_name
from ....stores.team.file import STORE
from ....stores.team.profiles import find_profile, locate_profile_file
from ....system.git import is_ignored
from ...options import DryRunOptions, argument, remaining
from ...results import Result
from ...session import Session
from .. import current
from ..restriction import REQUIRED_VERSION, RestrictionPlan, plan_restriction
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
    verb = options.past_or_would("moved", "move").capitalize()
    notes = [f"{verb} {format_count(len(moved), 'secret')} to {format_path(path)}, for {join_with_and(members)}."]
    if any(profile.name == options.name for profile in before.profiles):
        notes = [f"The profile {options.name} is in {format_path(path)}, for {join_with_and(members)}."]
    notes += _describe_plan(options, plan)
    if not options.dry_run:
        notes += _advise_next_step(session, options.name)
    return Result(
        lambda: {
            "profile": options.name,
            "path": path,
            "members": sorted(members),
            "moved": [{"service": ref.service, "name": ref.name} for ref in moved],
            "manifests": [change.path for change in plan.changes],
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


def _describe_plan(options: Options, plan: RestrictionPlan) -> Iterator[str]:
    if plan.changes:
        files = join_with_and([format_path(change.path) for change in plan.changes])
        verb = options.past_or_would("updated", "update").capitalize()
        yield f"{verb} {files} to require FactoryWager {REQUIRED_VERSION}."
    for heir in plan.heirs:
        yield (
            f"The profile {heir} inherits from {options.name}, so only those members can use the inherited values. "
            "Its own values are not moved."
        )
    if plan.shared:
        yield f"All profiles share the team's value of {join_with_and(plan.shared)}, so every member can still read it."


def _advise_next_step(session: Session, profile: str) -> Sequence[str]:
    exposed = session.run(current.team(session).status()).exposed
    if not any(find_profile(ref.service) == profile for ref in exposed):
        return ["Commit the team files and the manifest."]
    return [
        "Other members can still read the old values in git history.",
        f"Commit, then run `{format_rotation_command(session)}`.",
    ]
