"""`SummaryFiles`: cache the `SegmentSummary` of each segment in a file beside it, ``00000001.summary``.

A file is a nonce and one AES-GCM message, under a key derived from the log's seed and from the layout's version.  So
a file that is damaged, belongs to another log, or was written in another layout fails to decrypt, and is rebuilt.
"""

import json
import os
import re
import sys
from array import array
from collections.abc import Mapping, Sequence
from contextlib import suppress
from hashlib import blake2b
from io import BytesIO
from typing import Final, NamedTuple

lazy from cryptography.exceptions import InvalidTag
lazy from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from factorywager.errors import FactoryWagerError
from factorywager.model import Ref
from factorywager.system.files.private import read_private, try_remove
from factorywager.system.files.writing import write_atomically

from .format.ratchet import RatchetStep
from .segments import Segment
from .writing import FILE_ERRORS

_VERSION: Final = 1  # increase it whenever the layout changes, or what `summaries` derives from a record
_NAME: Final = re.compile(r"(\d{8})\.summary(\.[0-9a-f]+)?")  # with the suffix, the draft of a process that was killed
_NONCE_BYTES: Final = 12
_LENGTH_BYTES: Final = 4
_BLOCK: Final = 4096  # bytes: names are padded to a multiple, so that a file's size says little about them
_MAX_FILE_SIZE: Final = 1 << 27  # bytes, eight times a segment


class AuditAction(NamedTuple):
    """An operation by a program on some secrets. Records that differ only in time and outcome share one.

    Attributes:
        command: the `fw` subcommand; empty for the library.
        program: as `AuditEvent.program`.
    """

    op: str
    command: str
    program: str
    refs: tuple[Ref, ...]


class Occurrences(NamedTuple):
    """The records of one action in a segment, sorted by time and then by line.

    Attributes:
        times: microseconds since 1970.
        lines: line numbers, from 0.
    """

    times: array[int]
    lines: array[int]


class SegmentSummary(NamedTuple):
    """The decoded contents of a segment's first lines.

    Attributes:
        stamp: identifies the file that had these lines and no others; empty if there is no reliable one.
        size: the uncompressed size of the lines, in bytes.
        digest: their SHA-256.
        step: the keys of the segment's first record.
        times: the time of each line, as `read_times` returns them.
        programs: the program of each process, as JSON: it can be long, and only new lines need it.
    """

    stamp: str
    size: int
    digest: str
    step: RatchetStep
    times: array[int]
    actions: dict[AuditAction, Occurrences]
    programs: bytes

    def decode_programs(self) -> dict[str, str]:
        return dict(json.loads(self.programs))

    @staticmethod
    def encode_programs(programs: Mapping[str, str]) -> bytes:
        return json.dumps(programs).encode()


class SummaryFiles:
    """Loads and saves the encrypted summary of each segment.

    Args:
        seed: the log's initial seed.
        is_writable: whether `save` has an effect.
    """

    def __init__(self, directory: str, seed: bytes, *, is_writable: bool) -> None:
        self._directory = directory
        self._is_writable = is_writable
        layout = f"segment summaries {_VERSION} {sys.byteorder}".encode()
        self._cipher = AESGCM(blake2b(layout, key=seed, digest_size=32).digest())

    def load(self, segment: Segment) -> SegmentSummary | None:
        """The cached summary, which may be out of date; ``None`` if there is no usable one."""
        path = self._find_path(segment)
        try:
            block = memoryview(bytearray(min(os.lstat(path).st_size, _MAX_FILE_SIZE)))
            read_private(path, block, FILE_ERRORS)
            return _decode_summary(self._cipher.decrypt(block[:_NONCE_BYTES], block[_NONCE_BYTES:], None))
        except OSError, FactoryWagerError, InvalidTag, ValueError:
            return None

    def save(self, segment: Segment, summary: SegmentSummary) -> None:
        """Replace the cached summary atomically, if possible."""
        if not self._is_writable:
            return
        path, nonce = self._find_path(segment), os.urandom(_NONCE_BYTES)
        if os.path.islink(path):  # `write_atomically` would replace its target
            return
        with suppress(FactoryWagerError):  # the next call takes longer
            write_atomically(
                path, nonce + self._cipher.encrypt(nonce, _encode_summary(summary), None), 0o600, FILE_ERRORS
            )

    def _find_path(self, segment: Segment) -> str:
        return f"{self._directory}{os.sep}{segment.name[:8]}.summary"


def remove_orphans(directory: str, segments: Sequence[Segment]) -> None:
    """Remove the summaries of all segments but these, if possible."""
    numbers = {segment.name[:8] for segment in segments}
    with suppress(OSError):
        for name in os.listdir(directory):
            if (match := _NAME.fullmatch(name)) and match[1] not in numbers:
                try_remove(f"{directory}{os.sep}{name}")


def _encode_summary(summary: SegmentSummary) -> bytes:
    """The length of a JSON header, the header, the arrays, and the programs."""
    stamp, size, digest, (number, seed, keys), times, actions, programs = summary
    refs = {ref: index for index, ref in enumerate({ref for action in actions for ref in action.refs})}
    rows = [
        [*action[:3], [refs[ref] for ref in action.refs], len(occurrences.times)]
        for action, occurrences in actions.items()
    ]
    header = json.dumps([stamp, size, digest, number, seed.hex(), keys.hex(), len(times), [*refs], rows]).encode()
    header = header.ljust(len(header) + -len(header) % _BLOCK)
    columns = [column for occurrences in actions.values() for column in occurrences]
    return b"".join([len(header).to_bytes(_LENGTH_BYTES), header, times, *columns, programs])


def _decode_summary(data: bytes) -> SegmentSummary:
    stream = BytesIO(data)

    def read_array(kind: str, length: int) -> array[int]:
        return array(kind, stream.read(length * array(kind).itemsize))

    header = stream.read(int.from_bytes(stream.read(_LENGTH_BYTES)))
    stamp, size, digest, number, seed, keys, lines, names, rows = json.loads(header)
    refs = [Ref(*name) for name in names]
    times = read_array("q", lines)
    actions = {
        AuditAction(op, command, program, tuple(refs[index] for index in indexes)): Occurrences(
            read_array("q", length), read_array("I", length)
        )
        for op, command, program, indexes, length in rows
    }
    step = RatchetStep(number, bytes.fromhex(seed), bytes.fromhex(keys))
    return SegmentSummary(stamp, size, digest, step, times, actions, stream.read())
