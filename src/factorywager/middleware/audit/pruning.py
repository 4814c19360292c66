"""Delete the oldest segments of the audit log, keeping the rest verifiable, and compress finished segments."""

import sys
from collections.abc import Sequence
from time import time
from typing import Final, NamedTuple
lazy import gzip

from factorywager.flow import Flow
from factorywager.system.files.private import remove
from factorywager.system.files.writing import write_atomically

from .format.record import decode_record, draft_record, peek_time
from .format.tree import MerkleTree
from .log import AuditLog
from .segments import COMPRESSED_SUFFIX, Segment, list_segments
from .summary_files import remove_orphans
from .verifying import check_segments
from .writing import FILE_ERRORS

_LEVEL: Final = 6  # of zlib; codes and encrypted names leave it half of the bytes at best


class PrunableSegments(NamedTuple):
    """Segments that can be removed.

    Attributes:
        segments: these files.
        tree: the Merkle tree of their records and of all those that were pruned earlier.
    """

    segments: list[Segment]
    tree: MerkleTree


def find_prunable(directory: str, seed: bytes, before: float) -> PrunableSegments:
    """The segments whose records are all older than ``before``; never the one that is being written.

    Args:
        seed: the log's first.
        before: seconds since 1970.

    Raises:
        StoreError: the log cannot be read.
    """
    old: list[Segment] = []
    tree = read_pruned_tree(directory)
    active = list_segments(directory)[-1:]
    now = time() * 1e6
    for segment, checked in check_segments(directory, seed):
        if checked.end_position.step.number > tree.size:  # otherwise a killed prune left it behind
            times = [peek_time(line) for line in checked.valid_lines]
            # a clock that was wrong for a while does not decide about the other records
            is_old = any(timestamp < before * 1e6 for timestamp in times)
            if segment in active or not is_old or any(before * 1e6 <= timestamp <= now for timestamp in times):
                break
            tree.add(checked.valid_lines)
        old.append(segment)
    return PrunableSegments(old, tree)


def prune(directory: str, old: PrunableSegments) -> Flow[None]:
    """Remove segments, after writing a record of it, even if the log is off: a check expects the rest to begin where
    that record ends.

    Raises:
        StoreError: the record cannot be written, and nothing is removed; or a file cannot be: the next call does it.
    """
    log = AuditLog(directory)
    writer = yield from log.acquire()
    try:
        state = writer.state()
        assert state is not None  # the log has segments
        peaks = [peak.hex() for peak in old.tree.subtree_roots]
        log.append(writer, state, [draft_record("pruned", {"who": log.writer_id, "to": old.tree.size, "peaks": peaks})])
    finally:
        log.release()
        log.close()
    for segment in old.segments:
        remove(segment.path, FILE_ERRORS)
        remove(segment.path + COMPRESSED_SUFFIX, FILE_ERRORS)  # left by a process that was killed while compressing
    remove_orphans(directory, list_segments(directory))


def compress_segments(directory: str, *, dry_run: bool = False) -> list[str]:
    """Compress the finished segments; returns their names.

    Raises:
        StoreError: one cannot be read, written or removed; the next call compresses it.
    """
    old = [segment for segment in list_segments(directory)[:-1] if not segment.is_compressed]
    names = [segment.name for segment in old]
    if dry_run:
        return names
    for segment in old:
        write_atomically(
            segment.path + COMPRESSED_SUFFIX, gzip.compress(segment.data(), _LEVEL, mtime=0), 0o600, FILE_ERRORS
        )
        remove(segment.path, FILE_ERRORS)
    return names


def build_tree(directory: str, seed: bytes, size: int | None = None) -> MerkleTree:
    """The tree of the log's records, or of its first ``size`` ones.

    Raises:
        StoreError: the log cannot be read.
    """
    return build_trees(directory, seed, [sys.maxsize if size is None else size])[0]


def build_trees(directory: str, seed: bytes, sizes: Sequence[int]) -> list[MerkleTree]:
    """The trees of the log's first records, for each of several sizes.

    In place of a tree that the log does not have, it is that of all its records, or of all that were pruned.

    Raises:
        StoreError: the log cannot be read.
    """
    tree = read_pruned_tree(directory)
    pruned = tree.copy()
    trees = {size: pruned for size in sizes if size <= pruned.size}
    for _, checked in check_segments(directory, seed):
        if checked.end_position.step.number <= pruned.size:
            continue
        first, lines = tree.size, checked.valid_lines
        for size in sorted(size for size in {*sizes} if first < size <= first + len(lines)):
            tree.add(lines[tree.size - first : size - first])
            trees[size] = tree.copy()
        tree.add(lines[tree.size - first :])
    return [trees.get(size, tree) for size in sizes]


def read_pruned_tree(directory: str) -> MerkleTree:
    """The tree of the pruned records, from the latest record of a removal."""
    for segment in reversed(list_segments(directory)):
        data = segment.data()
        offset = data.rfind(b',"op":"pruned",')
        if offset >= 0:
            record = decode_record(data[data.rfind(b"\n", 0, offset) + 1 : data.find(b"\n", offset)], None)
            if record is not None:
                return MerkleTree(record.members["to"], [bytes.fromhex(peak) for peak in record.members["peaks"]])
    return MerkleTree()
