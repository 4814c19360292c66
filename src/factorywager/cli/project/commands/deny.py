"""Stop trusting this project's manifest.

Undoes `fw allow`, including `--shell`: the project can no longer run the commands in its manifest or load variables
into your shell. A shell that has already loaded them unloads them at its next prompt.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...options import DryRunOptions, ProjectOptions
from ...results import Result
from ...session import Session
from .. import current
from . import allow

if TYPE_CHECKING:
    from .documents import TrustResult


class Options(DryRunOptions, ProjectOptions):
    pass


def run(session: Session, options: Options) -> Result[TrustResult]:
    from ....project.trust import Trust

    trust = Trust()
    changed = trust.has_record(current.project(session)) if options.dry_run else trust.deny(current.project(session))
    return allow.build_trust_result(session, options, allowed=False, changed=changed)
