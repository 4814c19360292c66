"""Shared by the `lease` commands: opening the ledger, and reporting revoked leases."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING

from factorywager.addons.leases.lease_ledger import LeaseJournal, LeaseLedger, get_lease_id
from factorywager.cli.results import Result
from factorywager.errors import StoreError

if TYPE_CHECKING:
    from factorywager.cli.session import Session

    from .documents import LeasesRevoked


@contextmanager
def open_lease_ledger(session: Session) -> Iterator[LeaseLedger]:
    """The leases that were obtained while this store was in use."""
    lease_ledger = LeaseLedger(session.operations, os.environ)
    try:
        yield lease_ledger
    finally:
        lease_ledger.close()


def report_revocations(
    outcomes: Sequence[tuple[LeaseJournal, StoreError | None]], *, dry_run: bool
) -> Result[LeasesRevoked]:
    """The result of revoking these leases; the command ends with the first failure, once all are reported."""
    done = [journal for journal, failure in outcomes if failure is None]
    failures = {get_lease_id(journal): failure for journal, failure in outcomes if failure is not None}
    names = ", ".join(f"{journal.items[0].source} ({get_lease_id(journal)})" for journal in done)
    what = "Would revoke" if dry_run else "Revoked"
    return Result(
        lambda: {"revoked": list(map(get_lease_id, done)), "failed": list(failures), "dry_run": dry_run},
        note=f"{what} {names}." if done else () if failures else "No leases to revoke.",
        failure=next(iter(failures.values()), None),
    )
