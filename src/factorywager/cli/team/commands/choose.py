"""Resolve a conflict in the team file by keeping one member's value.

A secret with conflicting values cannot be read until the conflict is resolved. You can also resolve it by storing a
new value with `fw set --store team`. For a secret of another profile, add `--profile`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import list_candidates
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, argument
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.cli.team import current
from factorywager.project.team.file import TeamFileIndex
from factorywager.stores.team.file import STORE

from .list import describe_exposure, format_rotation_command, label_team_secret

if TYPE_CHECKING:
    from factorywager.cli.documents import StoreResult


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the secret")
    member: str = argument("MEMBER", "the member whose value to keep")

    def get_intent(self) -> Intent:
        return Intent(names_secrets=bool(self.name))


def run(session: Session, options: Options) -> Result[StoreResult]:
    team = current.team(session)
    exact, status = session.ref_to_write(options.name), session.run(team.status())
    conflicts = {ref for ref, _ in status.conflicts}
    candidates = list_candidates(session.switch_store(STORE, team.operations), options.name, reading=False)
    ref = next((candidate for candidate in (exact, *candidates) if candidate in conflicts), exact)
    session.run(team.resolve_conflict(ref, options.member))

    label = label_team_secret(session, ref)
    file = TeamFileIndex(status.path).name_file(ref.service)
    kept = f"{options.member}'s value of {label}"
    notes = [f"Would keep {kept}." if options.dry_run else f"Kept {kept}. Commit {file}."]
    if ref in status.exposed and ref in session.run(team.status()).exposed:  # perhaps only the other value was
        notes.append(f"{describe_exposure(status).capitalize()}. Replace it with `{format_rotation_command(session)}`.")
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
