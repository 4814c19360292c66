"""Cache which segments were verified, so that the next check only has to hash their bytes.

Checking each record takes ten times as long as hashing the segment. The cache has a MAC under a key derived from the
log's seed; a program that can forge it can forge the log too.
"""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Mapping
from hashlib import blake2b, sha256
from typing import Final, NamedTuple

from ...errors import StoreError
from ...system.files.private import read_private
from ...system.files.writing import write_atomically
from .format.checking import CheckedSegment, RecordPosition, SegmentLines, check_segment
from .format.ratchet import advance_to
from .writing import FILE_ERRORS

_MAX_FILE_SIZE: Final = 1 << 20  # bytes; a segment has some 200, and stands for 16 MiB
_NAME: Final = "checked"


class IntactSegment(NamedTuple):
    """A segment, or a prefix of one, that passed verification and has no notable events, such as gaps or pruning.

    Attributes:
        size: how many bytes it has.
        digest: their hash.
        first: the number of its first record.
        previous_mac: the MAC of the record before that.
        end: the number of the record after its last.
        last_mac: the MAC of its last record.
    """

    size: int
    digest: str
    first: int
    previous_mac: str
    end: int
    last_mac: str

    def begins_at(self, position: RecordPosition) -> bool:
        """Whether it begins there."""
        return (self.first, self.previous_mac.encode()) == (position.step.number, position.last_mac)


class VerifiedSegments:
    """The cache of segments that earlier checks found intact.

    Args:
        seed: the log's initial seed.
    """

    def __init__(self, directory: str, seed: bytes) -> None:
        self._path = f"{directory}{os.sep}{_NAME}"
        self._key = blake2b(b"checked segments", key=seed, digest_size=32).digest()
        self._known = self._read()
        self._found: dict[str, IntactSegment] = {}

    def check(
        self,
        name: str,
        data: bytes,
        decompress: Callable[[bytes], bytes] | None,
        position: RecordPosition,
        limit: Callable[[], int],
    ) -> CheckedSegment:
        """Check a segment, and remember it if it is intact.

        Args:
            data: the bytes of its file.
            decompress: decompresses them; ``None`` if they are not compressed.
            position: where the segment before it ends.
            limit: see `checking.check_segment`.
        """

        def check_all() -> CheckedSegment:
            return check_segment(_lines(data, decompress), position, limit())

        intact, known = self._known.get(name), None
        if intact is None or not _is_unchanged(intact, data, position):
            checked = check_all()
        else:
            known = SegmentLines(lambda: _lines(data[: intact.size], decompress), intact.end - intact.first)
            checked = check_segment(
                data[intact.size :],
                RecordPosition(advance_to(position.step, intact.end), intact.last_mac.encode()),
                limit(),
            )
            if checked.damaged_ranges or checked.log_events:  # whose places are counted from the segment's beginning
                checked = check_all()
            else:
                checked = checked._replace(valid_lines=[*known, *checked.valid_lines] if checked.valid_lines else known)
        if not checked.damaged_ranges and not checked.log_events:
            same = intact is not None and checked.valid_lines is known
            self._found[name] = (
                intact if intact is not None and same else summarize_intact(data, position, checked.end_position)
            )
        return checked

    def knows(self, name: str) -> bool:
        """Whether an earlier check found this segment intact."""
        return name in self._known

    def add_verified(
        self, name: str, intact: IntactSegment, position: RecordPosition, read: Callable[[], bytes]
    ) -> CheckedSegment:
        """Remember a segment that another process has just found intact, and return its check result.

        Args:
            read: returns its lines.
        """
        self._found[name] = intact
        end = RecordPosition(advance_to(position.step, intact.end), intact.last_mac.encode())
        return CheckedSegment(end, SegmentLines(read, intact.end - intact.first), [], {})

    def save(self) -> None:
        """Keep the results of this check, if possible."""
        if self._found == self._known:
            return
        text = json.dumps(self._found).encode()
        try:
            write_atomically(self._path, self._compute_mac(text) + text, 0o600, FILE_ERRORS)
        except StoreError:  # the next check takes longer
            return

    def _read(self) -> Mapping[str, IntactSegment]:
        block = bytearray(_MAX_FILE_SIZE)
        try:
            found = read_private(self._path, memoryview(block), FILE_ERRORS)
        except StoreError:
            return {}
        raw = b"" if found is None else bytes(block[: found.st_size])
        code, text = raw[:64], raw[64:]
        if not text or code != self._compute_mac(text):
            return {}
        try:
            return {name: IntactSegment(*each) for name, each in json.loads(text).items()}
        except (ValueError, TypeError, AttributeError):  # another version's
            return {}

    def _compute_mac(self, text: bytes) -> bytes:
        return blake2b(text, key=self._key, digest_size=32).hexdigest().encode()


def summarize_intact(data: bytes, position: RecordPosition, end: RecordPosition) -> IntactSegment:
    """Summarize a segment that is intact between two positions."""
    first, last = position.step.number, end.step.number
    return IntactSegment(len(data), _hash(data), first, position.last_mac.decode(), last, end.last_mac.decode())


def _is_unchanged(intact: IntactSegment, data: bytes, position: RecordPosition) -> bool:
    """Whether a segment at this position still begins with the bytes that were found intact."""
    return intact.begins_at(position) and intact.size <= len(data) and intact.digest == _hash(data[: intact.size])


def _lines(data: bytes, decompress: Callable[[bytes], bytes] | None) -> bytes:
    return data if decompress is None else decompress(data)


def _hash(data: bytes) -> str:
    return sha256(data).hexdigest()  # where the processor has instructions for it, three times as fast as BLAKE2b
