"""Revoke leases that were left behind when `fw run` was killed.

The next `fw run` that obtains a lease also does this automatically.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session

from .common import open_lease_ledger, report_revocations

if TYPE_CHECKING:
    from .documents import LeasesRevoked


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[LeasesRevoked]:
    with open_lease_ledger(session) as leases:
        if options.dry_run:
            return report_revocations(
                [(journal, None) for journal in session.run(leases.list_orphaned())], dry_run=True
            )
        return report_revocations(session.run(leases.revoke_orphaned(session.operations.terms())), dry_run=False)
