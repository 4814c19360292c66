"""Revoke a lease, even if the command that uses it is still running.

The command is not notified. Run `fw store lease list` to see the active leases. If the server that issued a lease is
gone for good, use `--forget` to remove the lease from the list.
"""

from typing import TYPE_CHECKING

from factorywager.addons.leases.lease_ledger import LeaseJournal, find_leases
from factorywager.cli.options import DryRunOptions, flag, remaining
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import ArgumentValueError, NotFoundError, StoreError

from .common import open_lease_ledger, report_revocations

if TYPE_CHECKING:
    from .documents import LeasesRevoked


class Options(DryRunOptions):
    forget: bool = flag("--forget", help="remove the leases from the list even if they cannot be revoked")
    leases: tuple[str, ...] = remaining("LEASE", "lease ID, or the name of its source in factorywager.toml")


def run(session: Session, options: Options) -> Result[LeasesRevoked]:
    if not options.leases:
        raise ArgumentValueError(
            "specify the lease to revoke", hint="run `fw store lease list` to see the active leases"
        )

    with open_lease_ledger(session) as leases:
        open_leases = session.run(leases.list_open())
        chosen: dict[str, LeaseJournal] = {}
        for name in options.leases:
            matching = find_leases(open_leases, name)
            if not matching:
                raise NotFoundError(
                    f"lease {name!r} not found", hint="run `fw store lease list` to see the active leases"
                )
            chosen.update({journal.identity: journal for journal in matching})

        ended: list[tuple[LeaseJournal, StoreError | None]] = []
        for journal in chosen.values():
            failure = None
            if not options.dry_run:
                try:
                    session.run(leases.revoke(journal, session.operations.terms()))
                except StoreError as error:
                    failure = error
                    if options.forget:
                        session.run(leases.forget(journal))
            ended.append((journal, failure))

    return report_revocations(ended, dry_run=options.dry_run)
