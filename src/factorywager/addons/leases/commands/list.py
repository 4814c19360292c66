"""List active leases: the short-lived credentials that `fw run` has obtained.

The credentials themselves are not shown.
"""

from typing import TYPE_CHECKING

from factorywager.addons.leases.lease_ledger import get_lease_id
from factorywager.cli.options import CommonOptions
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso_seconds

from .common import open_lease_ledger

if TYPE_CHECKING:
    from .documents import LeaseShown


class Options(CommonOptions):
    pass


def run(session: Session, options: Options) -> Result[list[LeaseShown]]:
    with open_lease_ledger(session) as leases:
        documents: list[LeaseShown] = [
            {
                "lease": get_lease_id(journal),
                "source": journal.items[0].source,
                "project": journal.items[0].project,
                "place": journal.items[0].place,
                "begun": format_iso_seconds(journal.begun),
                "left": session.run(leases.is_orphaned(journal)),
            }
            for journal in session.run(leases.list_open())
        ]

    rows = [
        (
            lease["lease"],
            lease["source"],
            lease["project"],
            lease["place"],
            lease["begun"],
            "exited" if lease["left"] else "running",
        )
        for lease in documents
    ]

    return Result(
        lambda: documents,
        table=Table(("LEASE", "SOURCE", "PROJECT", "FROM", "STARTED", "COMMAND"), rows, ("FROM", "PROJECT"))
        if rows
        else None,
        note=() if rows else "No active leases.",
    )
