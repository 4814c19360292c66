"""Removes an entry with everything that FactoryWager keeps of it, and lists the copies that it cannot reach.

What `delete` removes can be brought back on some servers (AWS, Azure, OpenBao); what `purge` removes cannot.  `purge`
also removes the copies that migrations, rotations, syncs and integrations keep for undoing; they can no longer be
undone.  Run `scan` first if you want to find copies in plain text: once the value is gone, nothing can search for it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import ConfirmedOptions, argument
from ...cli.output import shown
from ...cli.results import Result
from ...cli.session import Session
from ...migration.reference_warnings import warn_of_files
from ...project.demands import warn_of_need
from ...project.leftovers import warn_of_leftover
from ...project.naming import to_change
from ..purging import UNREACHED, purge

if TYPE_CHECKING:
    from ...history.commands.documents import Purged


class Options(ConfirmedOptions):
    name: str = argument("NAME", "the entry")


def run(session: Session, options: Options) -> Result[Purged]:
    ref = to_change(session, options.name)
    warn_of_need(session, ref)
    warn_of_files(session, ref, purging=True)
    if session.may_confirm(ref):
        session.confirm(
            ref, f"Remove {shown(str(ref))} with its history? After that, nothing can search for copies of it."
        )
    purged = session.run(purge(session.operations, ref, rehearsing=options.dry_run))
    warn_of_leftover(session, options.name, ref)
    runs = "".join(f", {number} of its {name}" for name, number in purged.runs.items())
    versions = f"{purged.versions} version{'' if purged.versions == 1 else 's'}"
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "versions": purged.versions,
            "runs": dict(purged.runs),
            "unreached": list(UNREACHED),
            "dry_run": options.dry_run,
        },
        text="\n".join(["Not reached:", *(f"  {each}" for each in UNREACHED)]),
        note=f"{options.done('removed', 'remove')} {ref} from the {session.store} store: {versions}{runs}",
    )
