"""Restore a previous version of a secret.

The restored value is saved as a new version, so running `fw restore NAME` again undoes the restore. To restore a backup
file, use `fw vault restore`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import DryRunOptions, argument, optional, parse_version_number
from ...results import Result
from ...secrets.labels import label_secret
from ...secrets.naming import resolve_for_changing
from ...secrets.remaining_values import warn_if_unused
from ...session import Session
from .diff import find_latest_two_versions

if TYPE_CHECKING:
    from ...documents import Restored


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the secret")
    version: int | None = optional(
        "VERSION", "version number from `fw history` (default: the previous version)", read=parse_version_number
    )


def run(session: Session, options: Options) -> Result[Restored]:
    ref = resolve_for_changing(session, options.name)
    number = find_latest_two_versions(session, ref)[0] if options.version is None else options.version
    session.run(session.operations.restore(ref, number))
    warn_if_unused(session, ref)
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "restored": None if options.dry_run else number,
            "dry_run": options.dry_run,
        },
        note=f"{options.tense('restored', 'restore')} version {number} of {label_secret(session, ref)}",
    )
