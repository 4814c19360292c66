"""Extract the compressed data from PostgreSQL and Redis dump files."""

import io
import re
from collections.abc import Iterator
from contextlib import suppress
from typing import IO, Any, Final

from .unpacking import LookaheadReader

# A piece of data (pg_backup_custom.c): a sign, which is 0, and its size; and the first bytes of zlib, zst or lz4.
_PIECE: Final = re.compile(rb"\0(..[\0-\x7f]\0)(?=x[\x01\x5e\x9c\xda]|\x28\xb5\x2f\xfd|\x04\x22\x4d\x18)", re.DOTALL)
_WIDTH: Final = 5  # bytes of a sign and a size

# A compressed string (rdb.c): its mark, and its sizes, compressed and not, of one, two or five bytes.
_MARK: Final = b"\xc3"
_SIZE: Final = rb"([\x00-\x3f]|[\x40-\x7f].|\x80.{4})"
_STRING: Final = re.compile(_MARK + _SIZE + _SIZE, re.DOTALL)
_MAX_HEADER_SIZE: Final = 11  # bytes of these
_MAX_WASTED_BYTES: Final = 1 << 28  # bytes decompressed from data that only starts like a string
_DISCARD_AFTER: Final = 1 << 16  # bytes that were looked at, and are dropped together
_MAX_STRING_SIZE: Final = 16 << 20  # bytes of a string; most have a few KB


class PgDumpChunks(io.RawIOBase):
    """Reads a table's data or a large object, which the dump stores in length-prefixed chunks."""

    def __init__(self, reader: LookaheadReader) -> None:
        self._ahead = reader
        self._left = 0
        self._ended = False

    def readinto(self, into: Any) -> int:
        while not self._left and not self._ended:
            self._left = int.from_bytes(self._ahead.take(_WIDTH)[1:], "little")
            self._ended = not self._left
        if self._ended or (not self._ahead.rest and not self._ahead.more()):
            return 0
        data = self._ahead.take(min(len(into), self._left, len(self._ahead.rest)))
        into[: len(data)] = data
        self._left -= len(data)
        return len(data)


def iter_postgresql_streams(raw: IO[bytes]) -> Iterator[tuple[str, PgDumpChunks]]:
    """The compressed data in what `pg_dump --format=custom` writes."""
    reader = LookaheadReader(raw)
    number = 0
    while True:
        header = _PIECE.search(reader.rest)
        if header is not None:
            number += 1
            reader.rest = reader.rest[header.start() :]
            yield f"data {number}", PgDumpChunks(reader)
            continue
        reader.rest = reader.rest[-_WIDTH - 4 :]
        if not reader.more():
            return


def iter_redis_strings(raw: IO[bytes]) -> Iterator[tuple[str, io.BytesIO]]:
    """The compressed strings in a dump of Redis or Valkey.

    Raises:
        ValueError: too much data only starts like a compressed string.
    """
    reader = LookaheadReader(raw)
    number = offset = wasted_bytes = 0
    while True:
        offset = reader.rest.find(_MARK, offset)
        if offset < 0 or offset > _DISCARD_AFTER:
            reader.rest = reader.rest[offset:] if offset > 0 else b""
            offset = 0
            if not reader.rest and not reader.more():
                return
            continue

        reader.has(offset + _MAX_HEADER_SIZE)
        header = _STRING.match(reader.rest, offset)
        offset += 1
        if (
            header is None
            or not 0 < (compressed_size := _size(header[1])) < (size := _size(header[2])) <= _MAX_STRING_SIZE
        ):
            continue

        end = header.end() + compressed_size
        if not reader.has(end):
            continue
        with memoryview(reader.rest)[header.end() : end] as data:
            text = decompress_lzf(data, size)
        if len(text) == size:
            number += 1
            reader.rest = reader.rest[end:]
            offset = 0
            yield f"string {number}", io.BytesIO(text)
        else:
            wasted_bytes += len(text)
            if wasted_bytes > _MAX_WASTED_BYTES:
                raise ValueError


def _size(written: bytes) -> int:
    return int.from_bytes(written[1:] if written[0] == 0x80 else bytes((written[0] & 0x3F,)) + written[1:], "big")


def decompress_lzf(data: memoryview, size: int) -> bytearray:
    """Decompress LZF (lzf_d.c). For other data, the result may be too short or too long."""
    out = bytearray()
    offset = 0
    with suppress(IndexError):
        while offset < len(data) and len(out) <= size:
            control = data[offset]
            offset += 1
            if control < 32:
                out += data[offset : offset + control + 1]
                offset += control + 1
                continue

            length = 2 + (control >> 5)
            if length == 9:
                length += data[offset]
                offset += 1
            begin = len(out) - ((control & 31) << 8) - data[offset] - 1
            offset += 1
            if begin < 0:
                break

            copied = out[begin : begin + length]
            out += (copied * (1 + length // len(copied)))[:length]  # a back-reference may overlap its own output
        else:
            return out
    return out[: size - 1]
