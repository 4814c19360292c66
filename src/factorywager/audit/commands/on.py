"""Starts the audit log: every operation on your stores is recorded, with its entry, time and program.

The records are in files below the vault's directory, and never contain a value.  Names in them are encrypted, and
each record confirms all earlier ones, so `audit verify` detects changes.  One entry of the store holds the key for
both.  Programs that are already running are recorded within five seconds.

If an operation cannot be recorded, for example because the disk is full, it is carried out all the same, and the next
record says how many are missing.  With `--required` it is refused instead.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...cli.options import RehearsedOptions, flag
from ...cli.output import shown
from ...cli.results import Result
from ...cli.session import Session
from ..format.state import CLEAR, ON, REQUIRED, SYNCED, LogState

if TYPE_CHECKING:
    from .documents import AuditState


class Options(RehearsedOptions):
    required: bool = flag("--required", help="refuse operations that cannot be recorded")
    clear_names: bool = flag("--clear-names", help="do not encrypt the names of entries")
    durable: bool = flag("--durable", help="write the record of each change to the disk before the command continues")


def run(session: Session, options: Options) -> Result[AuditState]:
    from ..switching import directory, turn_on

    chosen = {REQUIRED: options.required, CLEAR: options.clear_names, SYNCED: options.durable}
    switches = sum((switch for switch, given in chosen.items() if given), 0)
    state = session.run(turn_on(session.operations, switches))
    path = directory()
    done = options.done("everything is recorded", "record everything")
    note = f"{done} from now on, in {shown(path)}; the key is in {state.store} (`fw audit show`)"
    return Result(lambda: document(state, path), note=note)


def document(state: LogState, path: str) -> AuditState:
    return {
        "path": path,
        "on": bool(state.switches & ON),
        "store": state.store,
        "records": state.step.number,
        "required": bool(state.switches & REQUIRED),
        "clear_names": bool(state.switches & CLEAR),
        "durable": bool(state.switches & SYNCED),
    }
