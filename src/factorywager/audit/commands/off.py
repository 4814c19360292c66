"""Turn off audit logging, including for processes that are already running.

Existing records are kept and can still be verified. `fw audit on` resumes the same log, which shows when it was off.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions
from ...cli.results import Result
from ...cli.session import Session
from .on import document

if TYPE_CHECKING:
    from .documents import AuditState


class Options(RehearsedOptions):
    pass


def run(session: Session, options: Options) -> Result[AuditState]:
    from ..switching import directory, turn_off
    from ..writing import look

    state = session.run(turn_off(rehearsing=options.dry_run))
    if state is None:
        before = look(directory())
        return Result(before and (lambda: document(before, directory())), note="audit logging is already off")
    return Result(
        lambda: document(state, directory()),
        note=f"{options.done('turned', 'turn')} off audit logging after {state.step.number:,} records",
    )
