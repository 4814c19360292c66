"""Revokes credentials that were created for a run, even if the run is still going on; its command is not informed.

`fw lease list` shows them.  Use `--forget` for a lease whose server will never answer again.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, flag, remaining
from ...cli.results import Result
from ...cli.session import Session
from ...errors import ArgumentValueError, NotFoundError, StoreError
from ..register import Open, named
from .parts import register, revoked

if TYPE_CHECKING:
    from .documents import LeasesRevoked


class Options(RehearsedOptions):
    forget: bool = flag("--forget", help="remove them from the list even if they cannot be revoked")
    leases: tuple[str, ...] = remaining("LEASE", "the lease's number, or the name of its source")


def run(session: Session, options: Options) -> Result[LeasesRevoked]:
    if not options.leases:
        raise ArgumentValueError("no lease is named", hint="`fw lease list` shows them")
    with register(session) as leases:
        every = session.run(leases.open())
        chosen: dict[str, Open] = {}
        for name in options.leases:
            found = named(every, name)
            if not found:
                raise NotFoundError(f"there is no lease {name!r}", hint="`fw lease list` shows them")
            chosen.update({each.identity: each for each in found})
        ended: list[tuple[Open, StoreError | None]] = []
        for journal in chosen.values():
            failure = None
            if not options.dry_run:
                try:
                    session.run(leases.revoke(journal, session.operations.terms()))
                except StoreError as error:
                    failure = error
                    if options.forget:
                        session.run(leases.strike(journal))
            ended.append((journal, failure))
    return revoked(ended, dry_run=options.dry_run)
