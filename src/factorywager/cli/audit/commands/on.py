"""Turn on audit logging: record which secret was accessed, when, and by which program.

The log is kept in the vault's directory and never contains values. Secret names are encrypted, and the records are
chained so that `fw audit verify` detects tampering. The key for both is saved in your store. Processes that are already
running start logging within five seconds.

If an operation cannot be logged, for example because the disk is full, it still runs, and the next record says how many
were missed. With `--required`, the operation fails instead.
"""

from typing import TYPE_CHECKING

from factorywager.cli.options import DryRunOptions, flag
from factorywager.cli.results import Result
from factorywager.cli.session import Session
from factorywager.errors import AccessDeniedError
from factorywager.middleware.audit.format.state import CLEAR_NAMES, DURABLE, ON, REQUIRED, LogState
from factorywager.model.ref import describe_store, escape_text
from factorywager.model.settings import is_behind_broker
lazy from factorywager.middleware.audit.switching import get_log_directory, turn_on
lazy from factorywager.middleware.audit.writing import read_log_state

if TYPE_CHECKING:
    from .documents import AuditState


class Options(DryRunOptions):
    required: bool = flag("--required", help="fail operations that cannot be logged")
    clear_names: bool = flag("--clear-names", help="do not encrypt secret names")
    durable: bool = flag("--durable", help="flush the record of each change to disk before continuing")


def run(session: Session, options: Options) -> Result[AuditState]:
    chosen = {REQUIRED: options.required, CLEAR_NAMES: options.clear_names, DURABLE: options.durable}
    flags = sum((switch for switch, is_set in chosen.items() if is_set), 0)
    path = get_log_directory()
    if is_behind_broker():
        _reject_weaker_flags(read_log_state(path), flags)
    state = session.run(turn_on(session.operations, flags))
    verb = options.past_or_would("turned on", "turn on").capitalize()
    note = (
        f"{verb} audit logging in {escape_text(path)} (its key is in {describe_store(state.store)}). View it with "
        "`fw audit show`."
    )
    return Result(lambda: build_state_document(state, path), note=note)


def _reject_weaker_flags(state: LogState | None, flags: int) -> None:
    """The new options replace the earlier ones, so omitting one would turn it off."""
    if state is not None and state.flags & ON and state.flags & (REQUIRED | DURABLE) & ~flags:
        raise AccessDeniedError(
            "turning off --required or --durable is disabled under `fw agent run`",
            hint="run it in another terminal; if you are an agent, ask the user to do so",
        )


def build_state_document(state: LogState, path: str) -> AuditState:
    return {
        "path": path,
        "on": bool(state.flags & ON),
        "store": state.store,
        "records": state.step.number,
        "required": bool(state.flags & REQUIRED),
        "clear_names": bool(state.flags & CLEAR_NAMES),
        "durable": bool(state.flags & DURABLE),
    }
