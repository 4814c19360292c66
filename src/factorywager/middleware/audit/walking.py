"""`check_segments`: verify a log's segments in order, or in parallel if many have never been verified.

A segment records its starting position, so it can be checked independently. That position is compared with the end of
the previous segment afterwards.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final, NoReturn

from .format.checking import CheckedSegment, RecordPosition, check_segment
from .format.ratchet import RatchetStep, first_step
from .format.record import INITIAL_MAC, peek_number
from .segments import Segment, decompress_segment, find_segment_start, list_segments
from .verified_segments import IntactSegment, VerifiedSegments, summarize_intact
from .writing import read_log_state

# One process checks this many bytes faster than it can start workers and collect their results.
_PARALLEL_THRESHOLD: Final = 1 << 25


def check_segments(directory: str, seed: bytes) -> Iterator[tuple[Segment, CheckedSegment]]:
    """Check the segments in order. Of those found intact before, check only that the bytes are the same.

    Args:
        seed: the log's first.

    Raises:
        StoreError: a file cannot be read.
    """

    def limit() -> int:  # asked after the data was read: no record there has a higher number
        state = read_log_state(directory)
        return 0 if state is None else state.step.number

    start, checks = first_step(seed), VerifiedSegments(directory, seed)
    segments = list_segments(directory)
    new = [segment for segment in segments if not checks.knows(segment.name)]
    found = (
        _check_in_parallel(new, start, limit()) if sum(segment.size for segment in new) > _PARALLEL_THRESHOLD else {}
    )
    position = RecordPosition(start, INITIAL_MAC)
    for segment in segments:
        intact = found.get(segment.name)
        if intact is not None and intact.begins_at(position):
            checked = checks.add_verified(segment.name, intact, position, segment.data)
        else:
            checked = checks.check(
                segment.name, segment.raw(), decompress_segment if segment.is_compressed else None, position, limit
            )
        yield segment, checked
        position = checked.end_position
    checks.save()


def _check_in_parallel(segments: Sequence[Segment], start: RatchetStep, limit: int) -> Mapping[str, IntactSegment]:
    """Return the intact segments, with each core checking a share of them.

    The share of a process that was killed is missing, and is checked afterwards.
    """
    cores = 1
    if sys.platform == "linux":  # elsewhere a fork is not safe, or not there
        cores = len(os.sched_getaffinity(0))
    count = min(cores, len(segments))
    if count < 2:
        return {}
    shares = [segments[len(segments) * at // count : len(segments) * (at + 1) // count] for at in range(count)]
    workers: list[_CheckWorker] = []
    try:
        for share in shares[1:]:
            workers.append(_CheckWorker(share, start, limit))
        found = _check(shares[0], start, limit)
        for worker in workers:
            found.update(worker.read_results())
        return found
    except OSError:  # the system allows no further process
        return {}
    finally:
        for worker in workers:
            worker.end()


class _CheckWorker:
    """A forked process that checks some of the segments."""

    def __init__(self, share: Sequence[Segment], start: RatchetStep, limit: int) -> None:
        from ...system.supervision.child import fork_child

        self._read, write = os.pipe()

        def work() -> NoReturn:
            with os.fdopen(write, "w") as pipe:
                json.dump(_check(share, start, limit), pipe)
            os._exit(0)

        try:
            self._pid = fork_child(work)
        except BaseException:
            os.close(self._read)
            raise
        finally:
            os.close(write)

    def read_results(self) -> dict[str, IntactSegment]:
        with os.fdopen(self._read, closefd=False) as pipe, suppress(ValueError):  # of one that was killed, half of it
            return {name: IntactSegment(*each) for name, each in json.load(pipe).items()}
        return {}

    def end(self) -> None:
        os.close(self._read)
        if sys.platform != "win32":
            os.kill(self._pid, signal.SIGKILL)
        os.waitpid(self._pid, 0)


def _check(segments: Sequence[Segment], step: RatchetStep, limit: int) -> dict[str, IntactSegment]:
    """Return those segments that are intact, assuming that they begin where they claim to.

    Args:
        step: the keys of a record before them all.
        limit: no record has this number yet.
    """
    found = {}
    for segment in segments:
        raw = segment.raw()
        data = decompress_segment(raw) if segment.is_compressed else raw
        number = peek_number(data)
        position = find_segment_start(data, step) if number is not None and step.number <= number < limit else None
        if position is not None:
            checked = check_segment(data, position, limit)
            step = checked.end_position.step
            if not checked.damaged_ranges and not checked.log_events:
                found[segment.name] = summarize_intact(raw, position, checked.end_position)
    return found
