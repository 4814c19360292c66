"""Find the modified or missing records in a segment of the audit log.

A record that was changed, removed, inserted or moved leaves a line with a wrong MAC (``code``). The check then resumes
at the next valid line, which is possible because each line contains its number, and any number's key can be derived.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from functools import cached_property
from hashlib import blake2b
from typing import Any, Final

from factorywager.model.named_tuple import NamedTuple

from .ratchet import KEY_BYTES, RatchetStep, advance_to, derive_key_batch
from .record import (
    AFTER_MAC,
    BEFORE_MAC,
    DIGEST_BYTES,
    MAC_HEX_LENGTH,
    MAC_SLICE,
    LogRecord,
    decode_record,
    peek_number,
    verify_lines,
)

# Records about the log itself, which must be reported although their MACs are valid.
_NOTABLE: Final = re.compile(rb',"op":"(?:lost|torn|gap|off|pruned|replaced|accepted)"')

_CHUNK_SIZE: Final = 1 << 15  # bytes that are split at once: they stay in the processor's cache


class RecordPosition(NamedTuple):
    """A position between two records.

    Attributes:
        step: the keys of the next record.
        last_mac: the MAC of the previous record.
    """

    step: RatchetStep
    last_mac: bytes


class DamagedRange(NamedTuple):
    """A range of lines in which records were modified, inserted or removed.

    Attributes:
        line: the first of these lines in the segment, from 1; if records are missing without a trace, the next one.
        lines: how many there are.
        first: the number of the record that should be there.
        missing: how many records are missing or cannot be trusted; 0 if the lines were put between two records.
    """

    line: int
    lines: int
    first: int
    missing: int


class SegmentLines(Sequence[bytes]):
    """A segment's lines, loaded lazily because most checks only need their count.

    Args:
        read: returns the text.
    """

    def __init__(self, read: Callable[[], bytes], number: int) -> None:
        self._read = read
        self._number = number

    def __len__(self) -> int:
        return self._number

    def __getitem__(self, index: Any) -> Any:
        return self._lines[index]

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._lines)

    @cached_property
    def _lines(self) -> list[bytes]:
        return self._read().split(b"\n")[:-1]


class CheckedSegment(NamedTuple):
    """The result of checking one segment.

    Attributes:
        end_position: the position after its last record.
        valid_lines: the lines that are intact records.
        log_events: the records about the log itself, by line number, from 1.
    """

    end_position: RecordPosition
    valid_lines: Sequence[bytes]
    damaged_ranges: list[DamagedRange]
    log_events: dict[int, LogRecord]


def check_segment(data: bytes, position: RecordPosition, limit: int) -> CheckedSegment:
    """Check a segment.

    Args:
        position: where the segment before it ends.
        limit: no record has this number yet, nor a higher one, whatever a line claims.
    """
    end = verify_intact(data, position)
    if end is not None:
        records = SegmentLines(lambda: data, end.step.number - position.step.number)
        return CheckedSegment(end, records, [], _find_notable(data, records))
    return _check_each(data, position, limit)


def verify_intact(data: bytes, position: RecordPosition) -> RecordPosition | None:
    """The fast path: return the end position of a fully intact segment, or ``None`` for any other.

    A code covers the bytes between the previous code and itself, which lie in one piece, so nothing is put together
    here.  That takes half the time of `verify_lines`, but does not show where a fault is.
    """
    (number, seed, rest), previous_mac = position
    keys = _split_keys(rest)
    offset = 0
    while offset < len(data):
        end = data.find(b"\n", offset + _CHUNK_SIZE) + 1 or len(data)
        *parts, last = data[offset:end].split(BEFORE_MAC)
        if not parts:
            return None
        parts[0] = previous_mac + AFTER_MAC + b"\n" + parts[0]

        while len(keys) <= len(parts):
            seed, more = derive_key_batch(seed)
            keys += _split_keys(more)
        codes = b"".join(
            [blake2b(part, key=key, digest_size=DIGEST_BYTES).digest() for part, key in zip(parts, keys, strict=False)]
        )
        previous_mac = last[:MAC_HEX_LENGTH]
        if last[MAC_HEX_LENGTH:] != AFTER_MAC + b"\n":
            return None
        if codes.hex().encode() != b"".join([part[:MAC_HEX_LENGTH] for part in parts[1:]]) + previous_mac:
            return None

        del keys[: len(parts)]
        number += len(parts)
        offset = end
    return RecordPosition(RatchetStep(number, seed, b"".join(keys)), previous_mac)


def _split_keys(keys: bytes) -> list[bytes]:
    return [keys[offset : offset + KEY_BYTES] for offset in range(0, len(keys), KEY_BYTES)]


def _check_each(data: bytes, position: RecordPosition, limit: int) -> CheckedSegment:
    """Check a segment line by line."""
    *lines, rest = data.split(b"\n")
    if rest:  # the last line has no newline
        lines.append(rest)

    damages: list[DamagedRange] = []
    records: list[bytes] = []
    line = 0
    while True:
        end, step, previous_mac = verify_lines(lines, line, *position)
        position = RecordPosition(step, previous_mac)
        records += lines[line:end]
        if end == len(lines):
            return CheckedSegment(position, records, damages, _find_notable(data, lines))
        expected = position.step.number
        line, position = _find_next_valid(lines, end, position, limit)
        damages.append(DamagedRange(end + 1, line - end, expected, position.step.number - expected))


def _find_next_valid(
    lines: list[bytes], start: int, position: RecordPosition, limit: int
) -> tuple[int, RecordPosition]:
    """The next line that is a record, and the place before it; the end of the lines if there is none."""
    for index in range(start, len(lines)):
        number = peek_number(lines[index])
        if number is None or not position.step.number <= number < limit:
            continue
        step = advance_to(position.step, number)
        previous_macs = {lines[index - 1][MAC_SLICE]} if index else set()
        record = decode_record(lines[index], None) if b',"after":"' in lines[index] else None
        if record is not None:  # it contains the code before it, whose record may be missing
            previous_macs.add(str(record.members.get("after")).encode())
        for previous_mac in previous_macs:
            if verify_lines(lines[index : index + 1], 0, step, previous_mac)[0]:
                return index, RecordPosition(step, previous_mac)
    return len(lines), position


def _find_notable(data: bytes, lines: Sequence[bytes]) -> dict[int, LogRecord]:
    if not _NOTABLE.search(data):
        return {}
    marked = {number: line for number, line in enumerate(lines, 1) if _NOTABLE.search(line)}
    return {number: record for number, line in marked.items() if (record := decode_record(line, None)) is not None}
