"""Stop trusting this project's manifest.

Undoes `fw allow`, including `--shell`: the project can no longer run the commands in its manifest, use another
repository's secrets, or load variables into your shell. A shell that has already loaded them unloads them at its next
prompt.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, ProjectOptions
from factorywager.cli.project import current
from factorywager.cli.results import Result
from factorywager.cli.session import Session
lazy from factorywager.project.ownership.claims import unshare_services
lazy from factorywager.project.trust import Trust

from . import allow

if TYPE_CHECKING:
    from .documents import TrustResult


class Options(DryRunOptions, ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[TrustResult]:
    project = current.project(session)
    unshared = unshare_services(project.root, dry_run=options.dry_run)
    was_allowed = Trust().has_record(project) if options.dry_run else Trust().deny(project)
    verb = "would no longer" if options.dry_run else "can no longer"
    notes = [f"It {verb} use the secrets in {service}." for service in unshared]
    return allow.build_trust_result(session, options, allowed=False, changed=was_allowed or bool(unshared), notes=notes)
