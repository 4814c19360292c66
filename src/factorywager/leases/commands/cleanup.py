"""Revoke leases that were left behind when `fw run` was killed.

The next `fw run` that obtains a lease also does this automatically.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions
from ...cli.results import Result
from ...cli.session import Session
from .parts import register, revoked

if TYPE_CHECKING:
    from .documents import LeasesRevoked


class Options(RehearsedOptions):
    pass


def run(session: Session, options: Options) -> Result[LeasesRevoked]:
    with register(session) as leases:
        if options.dry_run:
            return revoked([(journal, None) for journal in session.run(leases.left())], dry_run=True)
        return revoked(session.run(leases.clean(session.operations.terms())), dry_run=False)
