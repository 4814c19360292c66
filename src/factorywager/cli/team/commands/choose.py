"""Resolve a conflict in the team file by keeping one member's value.

A secret with conflicting values cannot be read until the conflict is resolved. You can also resolve it by storing a
new value with `fw set --store team`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ....stores.team.file import STORE
from ...options import DryRunOptions, argument
from ...results import Result
from ...secrets.hints import format_entry_command
from ...secrets.naming import list_candidates
from ...session import Session
from .. import current
from .list import label_team_secret

if TYPE_CHECKING:
    from ...documents import StoreResult


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the secret")
    member: str = argument("MEMBER", "the member whose value to keep")


def run(session: Session, options: Options) -> Result[StoreResult]:
    team = current.team(session)
    exact, status = session.ref_to_write(options.name), session.run(team.status())
    conflicts = {ref for ref, _ in status.conflicts}
    candidates = list_candidates(session.switch_store(STORE, team.operations), options.name, reading=False)
    ref = next((each for each in (exact, *candidates) if each in conflicts), exact)
    session.run(team.resolve_conflict(ref, options.member))
    label = label_team_secret(session, ref)
    notes = [f"{options.past_or_would('kept', 'keep').capitalize()} {options.member}'s value of {label}."]
    if ref in status.exposed:
        rotate = format_entry_command(session, "rotate", ref, "--leaked", store=STORE)
        notes.append(f"A removed member may know this value. Replace it with `{rotate}`.")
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
