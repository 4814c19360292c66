"""Turn off audit logging, including for processes that are already running.

Existing records are kept and can still be verified. `fw audit on` resumes the same log, which shows when it was off.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.model.plurals import format_count
lazy from factorywager.middleware.audit.switching import get_log_directory, turn_off
lazy from factorywager.middleware.audit.writing import read_log_state

from .on import build_state_document

if TYPE_CHECKING:
    from .documents import AuditState


class Options(DryRunOptions):
    pass


def run(session: Session, options: Options) -> Result[AuditState]:
    state = session.run(turn_off(dry_run=options.dry_run))
    if state is None:
        before = read_log_state(get_log_directory())
        return Result(
            before and (lambda: build_state_document(before, get_log_directory())), note="Audit logging is already off."
        )
    return Result(
        lambda: build_state_document(state, get_log_directory()),
        note=f"{options.past_or_would('turned', 'turn').capitalize()} off audit logging "
        f"after {format_count(state.step.number, 'record')}.",
    )
