"""`LogReader`: read the records of an audit log, and decrypt their secret names with the log's seed."""

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from time import time
from typing import Any, Final, NamedTuple

from .format.checking import RecordPosition
from .format.event import AuditEvent
from .format.ratchet import RatchetStep, RecordKeys, first_step
from .format.record import INITIAL_MAC, MAC_SLICE, LogRecord, decode_record, peek_number, peek_time, verify_lines
from .segments import find_segment_start, list_segments

METADATA_OPS: Final = frozenset({"head", "who"})  # operations of records that only help to read the others

_MAX_SEGMENT_RECORDS: Final = 1 << 20  # records of a segment, whatever a line claims: 16 MiB have 150,000
_MAX_TIME: Final = 2**63 - 1  # stands for any later time that a line claims


class AuditEntry(NamedTuple):
    """A record, and the process that wrote it.

    Attributes:
        who: the log's description of the process; empty if that is missing.
        trusted: whether the record is as it was written.
    """

    record: LogRecord
    who: Mapping[str, Any]
    trusted: bool


class LogReader:
    """Reads the log in a directory.

    Args:
        seed: the log's initial seed.
    """

    def __init__(self, directory: str, seed: bytes) -> None:
        self._directory = directory
        self._first = first_step(seed)

    def iter_newest_first(self, since: float = 0) -> Iterator[AuditEntry]:
        """Every record, the latest first.

        Args:
            since: only those from then on, in seconds since 1970; see `find_window`.

        Raises:
            StoreError: the log cannot be read.
        """
        segments = list_segments(self._directory)
        times = (read_times(segment.data().split(b"\n")) for segment in segments)
        first, line = find_window(times, since) if since else (0, 0)
        for index in range(len(segments) - 1, first - 1, -1):
            yield from self._read(segments[index].data(), line if index == first else 0)

    def iter_from(self, number: int) -> Iterator[AuditEntry]:
        """Every record from this number on, in order.

        Raises:
            StoreError: the log cannot be read.
        """
        for segment in list_segments(self._directory):
            data = segment.data()
            last = data.rfind(b"\n", 0, -1) + 1
            if (peek_number(data[last:]) or 0) >= number:
                yield from (entry for entry in reversed([*self._read(data)]) if entry.record.number >= number)

    def read_tail(self, number: int) -> list[AuditEntry]:
        """The records from this number on, in order; found from the end, which suits repeated calls.

        Raises:
            StoreError: the log cannot be read.
        """
        return [*takewhile(lambda entry: entry.record.number >= number, self.iter_newest_first())][::-1]

    def _read(self, data: bytes, start: int = 0) -> Iterator[AuditEntry]:
        """The records of one segment from this line on, the latest first."""
        lines = data.split(b"\n")
        segment_start = find_segment_start(data, self._first) or RecordPosition(self._first, INITIAL_MAC)
        keys, processes = LineKeys(segment_start.step), read_processes(lines)
        for index in range(len(lines) - 1, start - 1, -1):
            line, step = lines[index], keys.find_step(lines[index])
            record = decode_record(line, step)
            if record is not None:
                previous_mac = lines[index - 1][MAC_SLICE] if index else segment_start.last_mac
                trusted = step is not None and verify_lines([line], 0, step, previous_mac)[0] == 1
                yield AuditEntry(record, processes.get(str(record.members.get("who")), {}), trusted)


class LineKeys:
    """Random access to the keys of a segment's lines.

    Args:
        step: the keys of the segment's first record.
    """

    def __init__(self, step: RatchetStep) -> None:
        self._keys = RecordKeys(step)
        self._numbers = range(step.number, step.number + _MAX_SEGMENT_RECORDS)

    def find_step(self, line: bytes) -> RatchetStep | None:
        """The keys of the number that a line claims; ``None`` if the segment cannot have that number."""
        number = peek_number(line)
        return self._keys.at(number) if number is not None and number in self._numbers else None


def read_processes(lines: Iterable[bytes]) -> dict[str, Mapping[str, Any]]:
    """The descriptions of processes among these lines, by the ``who`` of their records."""
    return {
        str(record.members.get("who")): record.members
        for line in lines
        if b',"op":"who",' in line and (record := decode_record(line, None)) is not None
    }


def read_times(lines: Iterable[bytes]) -> array[int]:
    """The time that each line claims, as `peek_time` returns it."""
    return array("q", [moment if (moment := peek_time(line)) < _MAX_TIME else _MAX_TIME for line in lines])


def iter_events(log: str, entries: Iterable[AuditEntry]) -> Iterator[tuple[AuditEvent, bool]]:
    """The events of a log's records, and whether each is as it was written.

    Args:
        log: the log's identity.
    """
    for record, who, trusted in entries:
        if record.op not in METADATA_OPS:
            yield AuditEvent(log, record, who), trusted


class TimeCutoff:
    """Decides which records precede a point in time, although their timestamps may be out of order.

    A program's clock can be faked (faketime(1)) or set back. So a record counts as being before the cutoff only if its
    time is not earlier than that of the preceding records. A backdated record then hides neither itself nor them.

    Args:
        since: seconds since 1970.
    """

    def __init__(self, since: float) -> None:
        self._since = since * 1e6
        self._now = time() * 1e6
        self._latest = 0

    def is_before(self, moment: int) -> bool:
        """Whether the next record, which has this timestamp, and all records before it precede the cutoff."""
        before = self._latest <= moment < self._since
        if moment <= self._now:
            self._latest = max(self._latest, moment)
        return before

    @property
    def has_passed(self) -> bool:
        """Whether no further record can be from before."""
        return self._latest >= self._since

    def is_past(self, moment: int) -> bool:
        """Whether this time is earlier than both ``since`` and the present."""
        return moment < min(self._since, self._now)


def find_window(times: Iterable[Sequence[int]], since: float) -> tuple[int, int]:
    """The segment, and its line, where the records since then begin, by `TimeCutoff`; both from 0.

    Args:
        times: of each segment, as `read_times` returns them.
        since: seconds since 1970.
    """
    cutoff, start = TimeCutoff(since), (0, 0)
    for index, moments in enumerate(times):
        lines: Iterable[tuple[int, int]] = enumerate(moments, 1)
        if moments and cutoff.is_past(latest := max(moments)):  # only the last line with that time can matter
            lines = [(len(moments) - moments[::-1].index(latest), latest)]
        for number, moment in lines:
            if moment and cutoff.is_before(moment):
                start = (index, number)
            if cutoff.has_passed:
                return start
    return start
