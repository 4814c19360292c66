"""Restore a previous version of a secret.

The restored value is saved as a new version, so running `fw secret restore NAME` again undoes the restore. To restore a
backup file, use `fw store restore`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.history.versions import restore_version
from factorywager.cli.intent import Intent
from factorywager.cli.options import DryRunOptions, argument, optional, parse_version_number
from factorywager.cli.results import Result
from factorywager.cli.session import Session

if TYPE_CHECKING:
    from factorywager.cli.documents import RestoreResult


class Options(DryRunOptions):
    name: str = argument("NAME", "name of the secret")
    version: int | None = optional(
        "VERSION", "version number from `fw secret history` (default: the previous value)", read=parse_version_number
    )

    def get_intent(self) -> Intent:
        return Intent(names_secrets=True, chooses_value=True)


def run(session: Session, options: Options) -> Result[RestoreResult]:
    return restore_version(session, options, options.name, options.version)
