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

from ..errors import StoreError
from ..transports.files.private import read_private
from ..transports.files.writing import write_over
from .format.checking import CheckedSegment, RecordPlace, SegmentLines, check
from .format.ratchet import at
from .writing import FAILURES

_LARGEST: Final = 1 << 20  # bytes; a segment has some 200, and stands for 16 MiB
_NAME: Final = "checked"


class WholeSegment(NamedTuple):
    """A segment, or a prefix of one, that has all its records and none that need reporting.

    Attributes:
        size: how many bytes it has.
        sum: their hash.
        first: the number of its first record.
        before: the code of the record before that.
        end: the number of the record after its last.
        last: the code of its last record.
    """

    size: int
    sum: str
    first: int
    before: str
    end: int
    last: str

    def begins(self, place: RecordPlace) -> bool:
        """Whether it begins there."""
        return (self.first, self.before.encode()) == (place.step.number, place.before)


class Checks:
    """The cache of segments that earlier checks found intact.

    Args:
        seed: the log's initial seed.
    """

    def __init__(self, directory: str, seed: bytes) -> None:
        self._path = f"{directory}{os.sep}{_NAME}"
        self._key = blake2b(b"checked segments", key=seed, digest_size=32).digest()
        self._known = self._read()
        self._found: dict[str, WholeSegment] = {}

    def check(
        self,
        name: str,
        data: bytes,
        unpack: Callable[[bytes], bytes] | None,
        place: RecordPlace,
        limit: Callable[[], int],
    ) -> CheckedSegment:
        """Check a segment, and remember it if it is whole.

        Args:
            data: the bytes of its file.
            unpack: decompresses them; ``None`` if they are not compressed.
            place: where the segment before it ends.
            limit: see `checking.check`.
        """

        def anew() -> CheckedSegment:
            return check(_lines(data, unpack), place, limit())

        whole, known = self._known.get(name), None
        if whole is None or not _is_of(whole, data, place):
            checked = anew()
        else:
            known = SegmentLines(lambda: _lines(data[: whole.size], unpack), whole.end - whole.first)
            checked = check(data[whole.size :], RecordPlace(at(place.step, whole.end), whole.last.encode()), limit())
            if checked.damages or checked.notable:  # whose places are counted from the segment's beginning
                checked = anew()
            else:
                checked = checked._replace(whole=[*known, *checked.whole] if checked.whole else known)
        if not checked.damages and not checked.notable:
            same = whole is not None and checked.whole is known
            self._found[name] = whole if whole is not None and same else whole_of(data, place, checked.place)
        return checked

    def knows(self, name: str) -> bool:
        """Whether a segment was whole before."""
        return name in self._known

    def take(self, name: str, whole: WholeSegment, place: RecordPlace, read: Callable[[], bytes]) -> CheckedSegment:
        """Remember a segment that another process has just found whole; returns what `check` would.

        Args:
            read: returns its lines.
        """
        self._found[name] = whole
        end = RecordPlace(at(place.step, whole.end), whole.last.encode())
        return CheckedSegment(end, SegmentLines(read, whole.end - whole.first), [], {})

    def save(self) -> None:
        """Keep the results of this check, if possible."""
        if self._found == self._known:
            return
        text = json.dumps(self._found).encode()
        try:
            write_over(self._path, self._code(text) + text, 0o600, FAILURES)
        except StoreError:  # the next check takes longer
            return

    def _read(self) -> Mapping[str, WholeSegment]:
        block = bytearray(_LARGEST)
        try:
            found = read_private(self._path, memoryview(block), FAILURES)
        except StoreError:
            return {}
        raw = b"" if found is None else bytes(block[: found.st_size])
        code, text = raw[:64], raw[64:]
        if not text or code != self._code(text):
            return {}
        try:
            return {name: WholeSegment(*each) for name, each in json.loads(text).items()}
        except (ValueError, TypeError, AttributeError):  # another version's
            return {}

    def _code(self, text: bytes) -> bytes:
        return blake2b(text, key=self._key, digest_size=32).hexdigest().encode()


def whole_of(data: bytes, place: RecordPlace, end: RecordPlace) -> WholeSegment:
    """The summary of a segment that is whole from one place to another."""
    first, last = place.step.number, end.step.number
    return WholeSegment(len(data), _sum(data), first, place.before.decode(), last, end.before.decode())


def _is_of(whole: WholeSegment, data: bytes, place: RecordPlace) -> bool:
    """Whether a segment that begins at this place still begins with the bytes that were found whole."""
    return whole.begins(place) and whole.size <= len(data) and whole.sum == _sum(data[: whole.size])


def _lines(data: bytes, unpack: Callable[[bytes], bytes] | None) -> bytes:
    return data if unpack is None else unpack(data)


def _sum(data: bytes) -> str:
    return sha256(data).hexdigest()  # where the processor has instructions for it, three times as fast as BLAKE2b
