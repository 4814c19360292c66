"""`EntryUsage`: which programs have read an entry, and when, by the audit log."""

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Final, NamedTuple

from factorywager.addons.diagnostics.attention import is_use
from factorywager.flow import Flow
from factorywager.middleware.audit.summaries import AuditActivity, summarize_log
from factorywager.middleware.audit.switching import get_log_directory, read_seed
from factorywager.middleware.audit.writing import read_log_state
from factorywager.model import Ref
from factorywager.operations import Operations

CHART_DAYS: Final = 90  # that a chart shows
_DAY: Final = 86_400 * 10**6  # microseconds


class EntryUsage(NamedTuple):
    """The reads of one entry.

    Attributes:
        last: aware, UTC.
        program: the one that read it last.
        days: the number of reads, by the days that have passed since.
        programs: the number of reads of each program.
    """

    last: datetime
    program: str
    days: Mapping[int, int]
    programs: Mapping[str, int]

    def counts(self, number: int) -> list[int]:
        """The reads of the last `CHART_DAYS`, in so many parts, the earliest first."""
        buckets = [0] * number
        for ago, reads in self.days.items():
            if ago < CHART_DAYS:
                buckets[number - 1 - ago * number // CHART_DAYS] += reads
        return buckets


def count_usage(activity: AuditActivity, now: datetime) -> dict[Ref, EntryUsage]:
    """The reads of each entry that has any.

    Args:
        now: aware.
    """
    moment = round(now.timestamp() * 1e6)

    # A project's entries are read together, so each set of entries is counted once, and then shared out.
    days: dict[tuple[Ref, ...], dict[int, int]] = defaultdict(dict)
    programs: dict[tuple[Ref, ...], Counter[str]] = defaultdict(Counter)
    last: dict[tuple[Ref, ...], tuple[int, int, int, str]] = {}
    for segment, actions in enumerate(activity.segments):
        for (op, command, program, refs), (times, lines) in actions.items():
            if is_use(op, command):
                _add_days(days[refs], times, moment)
                programs[refs][program] += len(times)
                latest = (times[-1], segment, lines[-1], program)
                last[refs] = max(latest, last.get(refs, latest))

    sets: dict[Ref, list[tuple[Ref, ...]]] = defaultdict(list)
    for refs in last:
        for ref in refs:
            sets[ref].append(refs)

    usage = {}
    for ref, groups in sets.items():
        time, _, _, program = max(last[refs] for refs in groups)
        by_day, by_program = Counter[int](), Counter[str]()
        for refs in groups:
            by_day.update(days[refs])
            by_program.update(programs[refs])
        usage[ref] = EntryUsage(datetime.fromtimestamp(time / 1e6, UTC), program, by_day, by_program)
    return usage


def _add_days(days: dict[int, int], times: Sequence[int], now: int) -> None:
    """Count sorted times by the days that have passed since; a time in the future counts for today."""
    start = 0
    while start < len(times):
        ago = max(0, (now - times[start]) // _DAY)
        end = bisect_right(times, now - ago * _DAY, start) if ago else len(times)
        days[ago] = days.get(ago, 0) + end - start
        start = end


def read_activity(
    open_key_store: Callable[[str], Operations], since: float, *, save: bool
) -> Flow[AuditActivity | None]:
    """What the user's audit log has recorded from then on; ``None`` if there is no log.

    Args:
        open_key_store: the operations on the store of that name, which has the log's key; they are closed here.
        since: seconds since 1970.
        save: as in `summarize_log`.

    Raises:
        StoreError: the log, or its key, cannot be read.
    """
    path = get_log_directory()
    state = read_log_state(path)
    if state is None:
        return None
    key_store = open_key_store(state.store)
    try:
        seed = yield from read_seed(key_store, state)
    finally:
        key_store.close()
    return summarize_log(path, seed, since, save=save)
