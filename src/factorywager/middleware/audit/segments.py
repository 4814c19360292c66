"""`Segment`: read the files that contain a log's records."""

import os
import re
from typing import Final, NamedTuple
lazy import gzip
lazy import zlib

from factorywager.system.files.reading import read_regular_file

from .format.checking import RecordPosition
from .format.ratchet import RatchetStep, advance_to
from .format.record import MAC_SLICE, decode_record, peek_number
from .writing import FILE_ERRORS

COMPRESSED_SUFFIX: Final = ".gz"  # ends the name of a compressed segment

_NAME: Final = re.compile(r"\d{8}\.jsonl(\.gz)?")


class Segment(NamedTuple):
    """One file of records."""

    name: str
    path: str

    @property
    def is_compressed(self) -> bool:
        """Whether it is compressed; the one that is written never is."""
        return self.name.endswith(COMPRESSED_SUFFIX)

    def data(self) -> bytes:
        """Its lines.

        Raises:
            StoreError: it cannot be read.
        """
        return _decompress_segment(self._read_file()) if self.is_compressed else self._read_file()

    def _read_file(self) -> bytes:
        """The bytes of its file; none if it has been pruned since it was found.

        Raises:
            StoreError: it cannot be read.
        """
        try:
            return read_regular_file(self.path, os.lstat(self.path).st_size)
        except FileNotFoundError:
            return (
                b""
                if self.is_compressed
                else Segment(self.name + COMPRESSED_SUFFIX, self.path + COMPRESSED_SUFFIX).data()
            )
        except OSError as error:
            raise FILE_ERRORS.translate(error, self.path, "read", follows_links=False) from None


def list_segments(directory: str) -> list[Segment]:
    """The existing segments, in order.

    Raises:
        StoreError: the directory cannot be read.
    """
    try:
        names = sorted(os.listdir(directory))
    except FileNotFoundError:
        return []
    except OSError as error:
        raise FILE_ERRORS.translate(error, directory, "read") from None
    # If a segment was being compressed, the uncompressed file counts.
    plain = {name for name in names if not name.endswith(COMPRESSED_SUFFIX)}
    wanted = [
        name
        for name in names
        if _NAME.fullmatch(name) and (name in plain or name[: -len(COMPRESSED_SUFFIX)] not in plain)
    ]
    return [Segment(name, f"{directory}{os.sep}{name}") for name in wanted]


def find_record_mac(directory: str, number: int) -> bytes | None:
    """The code of a record in the files; ``None`` if they do not have the record."""
    mark = b'{"n":%d,' % number
    for segment in reversed(list_segments(directory)):
        data = segment.data()
        if (peek_number(data) or 0) <= number:
            offset = data.find(mark)
            return data[offset : data.find(b"\n", offset)][MAC_SLICE] if offset >= 0 else None
    return None


def _decompress_segment(raw: bytes) -> bytes:
    """The lines of a compressed segment; none of a damaged one, whose records are missing then."""
    try:
        return gzip.decompress(raw)
    except OSError, EOFError, zlib.error:
        return b""


def find_segment_start(data: bytes, start: RatchetStep) -> RecordPosition | None:
    """The place where a segment begins, from its first record; ``None`` without that record.

    Args:
        start: the keys of record 0.
    """
    line = data[: data.find(b"\n")]
    record = decode_record(line, None)
    number = peek_number(line)
    if record is None or number is None or record.op != "head":
        return None
    return RecordPosition(advance_to(start, number), str(record.members.get("after")).encode())
