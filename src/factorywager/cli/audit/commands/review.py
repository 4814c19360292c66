"""Show unusual activity in the audit log.

Lists failures, new programs, a program's first use of a secret, and access at unusual hours. Records from before
`--since` define what is normal.
"""

import os
from datetime import UTC, datetime
from time import time
from typing import TYPE_CHECKING, Final

from factorywager.cli.audit.display import is_audit_key_read, label_entries, label_program
from factorywager.cli.audit_log import read_events
from factorywager.cli.options import CommonOptions, option
from factorywager.cli.output import STDOUT
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.cli.times import format_iso, format_local, parse_past_time
from factorywager.middleware.audit.reviewing import UnusualReason, find_unusual_events
from factorywager.model.ref import escape_text

if TYPE_CHECKING:
    from .documents import AuditFinding

_WEEK: Final = 7 * 86_400

# `why` is a value in JSON, so only the table shows these.
_LABELS: Final = {
    UnusualReason.ENTRY.value: "first use",
    UnusualReason.HOUR.value: "unusual hour",
    UnusualReason.DAMAGED.value: "modified record",
}


class Options(CommonOptions):
    since: float | None = option(
        "--since", "WHEN", "review records newer than this date or duration (default: 7d)", read=parse_past_time
    )


def run(session: Session, options: Options) -> Result[list[AuditFinding]]:
    since = time() - _WEEK if options.since is None else options.since
    events = ((event, trusted) for event, trusted in read_events(session) if not (trusted and is_audit_key_read(event)))
    findings = [
        (remark.reason.value, datetime.fromtimestamp(remark.event.record.time / 1e6, UTC), remark.event)
        for remark in find_unusual_events(events, since)
    ]

    rows = [
        (
            _LABELS.get(reason, reason),
            format_local(timestamp),
            event.record.op,
            escape_text(label_entries(session, event) if os.isatty(STDOUT) else event.entries_label),
            event.outcome,
            escape_text(label_program(event)),
        )
        for reason, timestamp, event in findings
    ]
    spare = ("OPERATION",) if any(event.failed for *_, event in findings) else ("RESULT", "OPERATION")

    return Result(
        lambda: [
            {
                "why": reason,
                "time": format_iso(timestamp),
                "number": event.record.number,
                "operation": event.record.op,
                "service": event.service,
                "names": event.names,
                "end": event.outcome,
                "program": event.program,
            }
            for reason, timestamp, event in findings
        ],
        table=Table(("REASON", "TIME", "OPERATION", "SECRET", "RESULT", "PROGRAM"), rows, spare) if rows else None,
        note=() if rows else "No unusual activity found.",
    )
