"""Find unusual activity in the audit log, compared with its earlier records."""

from collections import Counter
from collections.abc import Iterable
from datetime import datetime
from enum import StrEnum
from typing import Final, NamedTuple

from factorywager.model import Ref

from .format.event import AuditEvent
from .reading import TimeCutoff

_MIN_BASELINE: Final = 200  # records, before an hour without any is remarkable


class UnusualReason(StrEnum):
    """The reason why a record is unusual."""

    PROGRAM = "new program"
    ENTRY = "first use of this entry by this program"
    HOUR = "an hour in which nothing was recorded before"
    FAILED = "failed"
    DAMAGED = "not as it was written"


class UnusualEvent(NamedTuple):
    """A record, and the first reason that applies to it."""

    reason: UnusualReason
    event: AuditEvent


def find_unusual_events(events: Iterable[tuple[AuditEvent, bool]], since: float) -> list[UnusualEvent]:
    """The remarkable records from ``since`` on, by `TimeCutoff`.

    Args:
        events: all records of the log, in order, and whether each is as it was written.
        since: seconds since 1970; earlier records define what is usual.
    """
    programs: set[str] = set()
    uses: set[tuple[str, Ref]] = set()
    hours: Counter[int] = Counter()
    cutoff, unusual = TimeCutoff(since), list[UnusualEvent]()
    for event, trusted in events:
        program = str(event.who.get("program", ""))
        hour = datetime.fromtimestamp(event.record.time / 1e6).hour
        entries = {(program, ref) for ref in event.refs}

        if cutoff.is_before(event.record.time):
            unusual.clear()
        elif not trusted:
            unusual.append(UnusualEvent(UnusualReason.DAMAGED, event))
        elif event.failed:
            unusual.append(UnusualEvent(UnusualReason.FAILED, event))
        elif program not in programs:
            unusual.append(UnusualEvent(UnusualReason.PROGRAM, event))
        elif not entries <= uses:
            unusual.append(UnusualEvent(UnusualReason.ENTRY, event))
        elif hours.total() >= _MIN_BASELINE and not hours[hour]:
            unusual.append(UnusualEvent(UnusualReason.HOUR, event))

        programs.add(program)
        uses |= entries
        hours[hour] += 1
    return unusual
