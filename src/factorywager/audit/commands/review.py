"""Show unusual activity in the audit log.

Lists failures, new programs, a program's first use of a secret, and access at unusual hours. Records from before
`--since` define what is normal.
"""

from __future__ import annotations

from datetime import UTC, datetime
from time import time
from typing import TYPE_CHECKING, Final

from ...cli.options import CommonOptions, option
from ...cli.output import shown
from ...cli.results import Result, Table
from ...cli.session import Session
from ...cli.spans import before_now, iso, local
from ..reviewing import Novelty, review
from .parts import events

if TYPE_CHECKING:
    from .documents import AuditRemark

_WEEK: Final = 7 * 86_400

# `why` is a value in JSON, so only the table shows these.
_LABELS: Final = {
    Novelty.ENTRY.value: "first use of this secret by this program",
    Novelty.HOUR.value: "unusual hour",
    Novelty.DAMAGED.value: "modified record",
}


class Options(CommonOptions):
    since: float | None = option(
        "--since", "WHEN", "review records newer than this date or duration (default: 7d)", read=before_now
    )


def run(session: Session, options: Options) -> Result[list[AuditRemark]]:
    since = time() - _WEEK if options.since is None else options.since
    found = [
        (remark.why.value, datetime.fromtimestamp(remark.event.record.time / 1e6, UTC), remark.event)
        for remark in review(events(session), since)
    ]
    rows = [
        (_LABELS.get(why, why), local(moment), event.record.op, shown(event.entries), event.end, shown(event.program))
        for why, moment, event in found
    ]
    return Result(
        lambda: [
            {
                "why": why,
                "time": iso(moment),
                "number": event.record.number,
                "operation": event.record.op,
                "service": event.service,
                "names": event.names,
                "end": event.end,
                "program": event.program,
            }
            for why, moment, event in found
        ],
        table=Table(("REASON", "TIME", "OPERATION", "SECRET", "RESULT", "PROGRAM"), rows) if rows else None,
        note=() if rows else "no unusual activity found",
    )
