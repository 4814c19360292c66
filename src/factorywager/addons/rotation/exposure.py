"""The rows of `fw status` for the secrets that `fw rotate --exposed` has not finished."""

from __future__ import annotations

from contextlib import closing
from typing import TYPE_CHECKING

from ...records.reader import JournalReader
from ...stores.team.profiles import find_profile
from .record import JOURNAL_KIND

if TYPE_CHECKING:
    from ...flow import Flow
    from ...model import Ref
    from ...operations import Operations
    from ...project.hints import HintBuilder
    from ...stores.team.admin import TeamStatus
    from .stray_values import StrayValues


def describe_exposed(
    team: Operations, status: TeamStatus, hints: HintBuilder, strays: StrayValues
) -> Flow[dict[Ref, str]]:
    """Return a clause for each entry that is still to replace, or whose old value is still valid."""
    advice = status.older or f"run `{hints.format_store_command('rotate', '--exposed')}`"
    restricted = {profile.name for profile in status.profiles}
    found = {}
    for ref in status.exposed:
        profile = find_profile(ref.service)
        who = f"somebody who is not a member of {profile}" if profile in restricted else "a removed team member"
        found[ref] = f"{who} had access; {advice}"
    with closing(JournalReader.from_operations(team, JOURNAL_KIND)) as reader:
        journals = yield from reader.journals()
    rotations = (journal.items[0] for journal in journals if journal.is_unfinished and journal.items[0].is_held)
    held = {ref for rotated in rotations for ref in rotated.refs}
    for ref in sorted(held):
        waiting = f"its exposed value is replaced, but may not be deployed or revoked yet; {advice}"
        found.setdefault(ref, describe_lost_access(status, ref) or waiting)
    if status.older is None:
        report = yield from strays.find(status, held)
        found |= {ref: text for ref, text in (report.deployed | report.stored).items() if ref not in held}
    return found


def describe_lost_access(status: TeamStatus, ref: Ref) -> str:
    """Return why the user cannot finish a rotation of theirs if they have since left its profile; else nothing."""
    for profile in status.profiles:
        if profile.name == find_profile(ref.service) and not profile.is_member:
            member = f"a member of {profile.name} ({', '.join(profile.members)})"
            return f"its old value may still be valid; to finish, ask {member} to add you to that profile"
    return ""
