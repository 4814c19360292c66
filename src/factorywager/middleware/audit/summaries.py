"""`summarize_log`: which programs used which entries, and when, without decoding any record twice.

Each segment has a `SegmentSummary`, which `summary_files` caches.  A summary depends only on its segment's bytes and
the log's seed, so it stays valid as the clock moves and as other segments come and go.  It does not show that the
records are intact: `verifying` checks that, and never reads a summary.
"""

import os
import sys
from array import array
from collections.abc import Iterator
from hashlib import sha256
from time import time_ns
from typing import Final, NamedTuple

from factorywager.model import Ref

from .format.event import AuditEvent
from .format.ratchet import RatchetStep, first_step
from .format.record import LogRecord, decode_record
from .reading import METADATA_OPS, LineKeys, find_window, read_processes, read_times
from .segments import Segment, find_segment_start, list_segments
from .summary_files import AuditAction, Occurrences, SegmentSummary, SummaryFiles, remove_orphans

# Two writes within one tick of a file system's clock get the same timestamp.
_SETTLE_NANOSECONDS: Final = 3 * 10**9
_MAX_TIME: Final = 253_402_214_400 * 10**6  # the last day that a `datetime` can hold, in microseconds since 1970


class AuditActivity(NamedTuple):
    """What a log has recorded since a certain time.

    Attributes:
        segments: the actions in each segment, in the log's order.
        has_older_records: whether the log has records from before that time.
    """

    segments: list[dict[AuditAction, Occurrences]]
    has_older_records: bool


def summarize_log(directory: str, seed: bytes, since: float, *, save: bool = True) -> AuditActivity:
    """Group the records that `LogReader.iter_newest_first` returns, as far as they refer to entries.

    Args:
        seed: the log's first.
        since: seconds since 1970.
        save: whether to update the cached summaries.

    Raises:
        StoreError: the log cannot be read.
    """
    files, start = SummaryFiles(directory, seed, is_writable=save), first_step(seed)
    segments = list_segments(directory)
    if save:
        remove_orphans(directory, segments)
    summaries = [_summarize_segment(segment, files, start) for segment in segments]
    first, line = find_window((summary.times for summary in summaries), since)
    actions = [summary.actions for summary in summaries[first:]]
    if line:
        actions[0] = dict(_drop_earlier(actions[0], line))
    return AuditActivity(actions, (first, line) != (0, 0))


def _drop_earlier(actions: dict[AuditAction, Occurrences], start: int) -> Iterator[tuple[AuditAction, Occurrences]]:
    for action, occurrences in actions.items():
        if pairs := [(time, line) for time, line in zip(*occurrences, strict=True) if line >= start]:
            yield action, _pack_occurrences(pairs)


def _summarize_segment(segment: Segment, files: SummaryFiles, start: RatchetStep) -> SegmentSummary:
    """Return a segment's summary, updating the cached one if the file has changed.

    Args:
        start: the keys of record 0.
    """
    stamp = _stamp_file(segment.path)  # before reading: a write in between must invalidate it
    cached = files.load(segment)
    if cached is not None and stamp and cached.stamp == stamp:
        return cached
    data = segment.data()
    summary = cached
    if summary is None or not summary.size or summary.digest != _hash_prefix(data, summary.size):
        summary = _begin_summary(data, start)
    end = data.rfind(b"\n") + 1  # an unfinished line may still grow, so it is read every time
    summary = _extend_summary(summary, data, end, start)
    summary = summary._replace(stamp=stamp if end == len(data) else "")
    if cached is None or (summary.digest, summary.stamp) != (cached.digest, cached.stamp):
        files.save(segment, summary)
    return _extend_summary(summary, data, len(data), start)


def _stamp_file(path: str) -> str:
    """A text that changes whenever the file does; empty if the file system cannot promise that."""
    if sys.platform == "win32":  # st_ctime is the creation time there, and programs can set st_mtime
        return ""
    try:
        status = os.lstat(path)
    except OSError:  # reading it raises the reason
        return ""
    if time_ns() - status.st_ctime_ns < _SETTLE_NANOSECONDS:
        return ""
    return f"{status.st_dev} {status.st_ino} {status.st_size} {status.st_mtime_ns} {status.st_ctime_ns}"


def _hash_prefix(data: bytes, size: int) -> str:
    return sha256(memoryview(data)[:size]).hexdigest()


def _begin_summary(data: bytes, start: RatchetStep) -> SegmentSummary:
    """Return an empty summary for a segment."""
    position = find_segment_start(data, start)
    return SegmentSummary(
        stamp="",
        size=0,
        digest=_hash_prefix(data, 0),
        step=start if position is None else position.step,
        times=array("q"),
        actions={},
        programs=b"{}",
    )


def _extend_summary(summary: SegmentSummary, data: bytes, end: int, start: RatchetStep) -> SegmentSummary:
    """Extend a summary to cover the segment's first ``end`` bytes."""
    if end == summary.size:
        return summary

    lines = data[summary.size : end].removesuffix(b"\n").split(b"\n")
    programs = summary.decode_programs()
    for who, members in read_processes(lines).items():
        program = str(members.get("program", ""))
        if programs.setdefault(who, program) != program:  # it applies to the earlier records too
            return _extend_summary(_begin_summary(data, start), data, end, start)

    added = _group_records(lines, summary, programs)
    actions = dict(summary.actions)
    for action, pairs in added.items():
        earlier = zip(*actions[action], strict=True) if action in actions else ()
        actions[action] = _pack_occurrences([*earlier, *pairs])

    times = summary.times + read_times(lines)
    return SegmentSummary(
        stamp="",
        size=end,
        digest=_hash_prefix(data, end),
        step=summary.step,
        times=times,
        actions=actions,
        programs=SegmentSummary.encode_programs(programs),
    )


def _group_records(
    lines: list[bytes], summary: SegmentSummary, programs: dict[str, str]
) -> dict[AuditAction, list[tuple[int, int]]]:
    """The time and line of each record that refers to entries.

    Args:
        summary: of the lines in front of these.
        programs: of each process; one without a description is added, so that a late description is noticed.
    """
    keys = LineKeys(summary.step)
    by_action: dict[AuditAction, list[tuple[int, int]]] = {}
    by_key: dict[str, list[tuple[int, int]]] = {}  # the same lists: most records repeat an earlier one
    for number, line in enumerate(lines, len(summary.times)):
        record = None if b',"op":"who",' in line[:64] else decode_record(line, keys.find_step(line))
        if record is None or record.op in METADATA_OPS or not 0 < record.time < _MAX_TIME:
            continue

        members = record.members
        program = programs.setdefault(str(members.get("who")), "")
        key = repr((record.op, members.get("by", ""), program, members.get("of")))
        if key not in by_key:
            action = _describe_record(record, program)
            by_key[key] = by_action.setdefault(action, []) if action.refs else []
        by_key[key].append((record.time, number))
    return by_action


def _describe_record(record: LogRecord, program: str) -> AuditAction:
    event = AuditEvent("", record, {"program": program})
    return AuditAction(record.op, str(record.members.get("by", "")), event.program, _list_refs(event))


def _list_refs(event: AuditEvent) -> tuple[Ref, ...]:
    """An event's entries, sorted; none if its unencrypted names were changed into something else."""
    try:
        refs = event.refs
    except AttributeError, TypeError, ValueError:
        return ()
    return tuple(sorted(refs)) if all(type(service) is type(name) is str for service, name in refs) else ()


def _pack_occurrences(pairs: list[tuple[int, int]]) -> Occurrences:
    times, lines = zip(*sorted(pairs), strict=True)
    return Occurrences(array("q", times), array("I", lines))
