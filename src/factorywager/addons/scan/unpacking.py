"""Recognize and unpack data that others made, within limits: each reader gives up at a limit, and reports it.

No decoder returns more than is asked for, whatever the data contains.  The standard library's `zipfile` returns all
that a piece of bzip2 or LZMA holds: 3 KB may be 8 GB.  zlib streams are also found among other data: in git's packs,
and in PDF.
"""

import bz2
import io
import lzma
import zlib
from collections.abc import Callable, Iterator
from typing import IO, Any, Final, NamedTuple
lazy from compression import zstd

MAX_IN_MEMORY: Final = 64 << 20  # bytes; a zip is read from its end, so a nested one is held in memory


class UnpackLimits(NamedTuple):
    """Limits for unpacking.

    Attributes:
        depth: the number of archives that may be nested.
        size: bytes that come out of one file in all.
        members: members of one file in all.
    """

    depth: int = 6
    size: int = 1 << 30
    members: int = 100_000


class LimitReached(Exception):  # noqa: N818 - not an error: a bomb, or just a large archive
    """An unpacking limit was reached; the message names it."""


# --- kinds ----------------------------------------------------------------------------------------

# They may be before the first frame of zstd (RFC 8878, 3.1.2), as in every file from pzstd.
_SKIPPABLE_FRAMES: Final = tuple(bytes((byte, 0x2A, 0x4D, 0x18)) for byte in range(0x50, 0x60))
_SHARED_BYTES: Final = b"PR]"  # zip, rar and lzma start with these too

# The first bytes of each kind of archive, by the very first: for almost every file that one decides.
_MAGIC: Final = {
    0x43: ("zip", (b"Cr24",)),  # extensions of Chromium
    0x50: ("zip", (b"PK\3\4", b"PK\5\6")),
    0x23: ("pack", (b"# v2 git bundle\n", b"# v3 git bundle\n")),
    0x1F: ("gz", (b"\x1f\x8b\x08",)),
    0xFD: ("xz", (b"\xfd7zXZ\0",)),
    0x28: ("zst", (b"\x28\xb5\x2f\xfd",)),
    0x42: ("bz2", (b"BZh",)),
    0x21: ("ar", (b"!<arch>\n",)),
    0x5D: ("lzma", (b"]\0\0",)),
    0x78: ("zlib", (b"x\x01", b"x\x5e", b"x\x9c", b"x\xda")),
    0x37: ("7z", (b"7z\xbc\xaf\x27\x1c",)),
    0x25: ("pdf", (b"%PDF-",)),
    0x52: ("rar", (b"Rar!\x1a\x07",)),
    0x04: ("lz4", (b"\x04\x22\x4d\x18",)),
    0x4C: ("lzip", (b"LZIP\1",)),
    0xED: ("rpm", (b"\xed\xab\xee\xdb",)),
    0x4D: ("cabinet", (b"MSCF\0\0\0\0",)),
    0x68: ("squashfs", (b"hsqs",)),
    0x89: ("lzop", (b"\x89LZO\0\r\n\x1a\n",)),
    0x6D: ("mozLz4", (b"mozLz40\0",)),  # Firefox's sessions and settings
    **{frame[0]: ("zst", (frame,)) for frame in _SKIPPABLE_FRAMES if frame[0] not in _SHARED_BYTES},
}
# Others that begin with the same byte as one of these.
_OTHERS: Final = (
    *((b"PACK\0\0\0", "pack"), (b"PGDMP\1", "postgresql"), (b"REDIS0", "redis"), (b"VALKEY0", "redis")),
    *((frame, "zst") for frame in _SKIPPABLE_FRAMES if frame[0] in _SHARED_BYTES),
)
_TAR_AT: Final = 257  # POSIX.1-2001 ustar: where "ustar" stands in the first header
# Looking for these kinds in git takes time.
UNSUPPORTED_KINDS: Final = ("lz4", "lzip", "lzop", "mozLz4", "rpm", "cabinet", "squashfs")
WEAK_MAGIC_KINDS: Final = ("zlib", "lzma")  # their beginnings are short
MAX_ZIP_TRAILER: Final = (1 << 16) + 22  # bytes of the record that ends a zip, with its comment (APPNOTE.TXT, 4.3.16)
_EXECUTABLE: Final = (b"MZ", b"\x7fELF", b"#!")  # a zip may stand at the end of a program

# For data in which archives may begin anywhere: a text, how many bytes of the archive are before it, and the kind.
ARCHIVE_SIGNATURES: Final = (
    *(
        (text, 0, kind)
        for kind, texts in _MAGIC.values()
        for text in texts
        if kind not in (*WEAK_MAGIC_KINDS, *UNSUPPORTED_KINDS)
    ),
    *((text, 0, kind) for text, kind in _OTHERS if kind != "pack"),
    (b"ustar", _TAR_AT, "tar"),
)


def may_end_as_zip(buffer: bytearray) -> bool:
    """Whether it is a program, at the end of which a zip may stand."""
    return buffer.startswith(_EXECUTABLE)


def detect_archive(buffer: bytearray, size: int, end: bytes = b"") -> str | None:
    """The kind of archive that begins with the first ``size`` bytes of the buffer; ``None`` if it is not one.

    Args:
        end: the last `MAX_ZIP_TRAILER` bytes of a program that goes on behind the buffer.
    """
    if b"PK\5\6" in end:
        return "zip"
    known = _MAGIC.get(buffer[0])
    if known is not None and size > 4 and buffer.startswith(known[1]):
        return known[0]
    if buffer.startswith(_EXECUTABLE) and buffer.rfind(b"PK\5\6", max(0, size - MAX_ZIP_TRAILER), size) >= 0:
        return "zip"
    if known is not None:
        for text, kind in _OTHERS:
            if buffer.startswith(text):
                return kind
    return "tar" if buffer.startswith(b"ustar", _TAR_AT, size) else None


# --- decoders -------------------------------------------------------------------------------------

_MAX_WINDOW_SIZE: Final = 128 << 20  # bytes of memory that xz, lzma and zstd may ask for
_CHUNK_SIZE: Final = 1 << 12  # bytes of compressed data


class ZlibDecompressor:
    """`zlib.decompressobj` with the interface of the other decoders; of damaged data, it gives out what is readable."""

    def __init__(self, window_bits: int) -> None:
        self._made = zlib.decompressobj(window_bits)
        self.is_damaged = False
        self.needs_input = True

    @property
    def eof(self) -> bool:
        """Whether the end was reached."""
        return self._made.eof

    @property
    def unused_data(self) -> bytes:
        """The data after the end."""
        return self._made.unused_data

    def decompress(self, data: bytes, max_length: int) -> bytes:
        """See `bz2.BZ2Decompressor.decompress`."""
        if self.is_damaged:
            raise zlib.error
        data = self._made.unconsumed_tail + data
        before = self._made.copy()
        try:
            out = self._made.decompress(data, max_length)
        except zlib.error:
            self.is_damaged = True
            return _inflate_until_damage(before, data)[:max_length]
        self.needs_input = not self._made.unconsumed_tail and len(out) < max_length
        return out


def _inflate_until_damage(decompressor: Any, data: bytes) -> bytes:
    """The data before the damage, byte for byte, because a call that fails returns nothing."""
    out = bytearray()
    try:
        for offset in range(len(data)):
            out += decompressor.decompress(data[offset : offset + 1])
    except zlib.error:
        pass
    return bytes(out)


class DecompressingReader(io.RawIOBase):
    """A stream that decompresses another one.

    Args:
        factory: makes a decoder, for the first stream and for each one that follows it.
        several: whether streams may follow one another, with padding between them.
    """

    def __init__(self, raw: IO[bytes], factory: Callable[[], Any], *, several: bool = True) -> None:
        self._raw = raw
        self._make = factory
        self._several = several
        self._made = factory()
        self._rest = b""
        self._is_first = True

    def readinto(self, into: Any) -> int:
        while True:
            if self._made.eof:
                self._rest = (self._made.unused_data or self._raw.read(_CHUNK_SIZE)).lstrip(b"\0")
                if not self._rest or not self._several:
                    return 0
                self._made = self._make()
                self._is_first = False

            data, self._rest = self._rest, b""
            if self._made.needs_input and not data:
                data = self._raw.read(_CHUNK_SIZE)
                if not data:
                    raise EOFError

            try:
                out = self._made.decompress(data, max_length=len(into))
            except OSError, zlib.error, lzma.LZMAError:
                if self._is_first:
                    raise
                return 0  # something else follows the end; it is searched as it is
            if out:
                into[: len(out)] = out
                return len(out)


class ZstdReader(io.RawIOBase):
    """A zstd stream. Damage in any frame raises `EOFError`, and only after the data before it has been read."""

    def __init__(self, raw: IO[bytes]) -> None:
        self._error = zstd.ZstdError
        window = _MAX_WINDOW_SIZE.bit_length() - 1
        self._stream = zstd.ZstdFile(raw, options={zstd.DecompressionParameter.window_log_max: window})

    def readinto(self, into: Any) -> int:
        try:
            return self._stream.readinto1(into)
        except self._error:
            raise EOFError from None


class SectionReader(io.RawIOBase):
    """A part of a file, from its current position on."""

    def __init__(self, raw: IO[bytes], size: int) -> None:
        self._raw = raw
        self._left = size

    def readinto(self, into: Any) -> int:
        data = self._raw.read(min(len(into), self._left))
        into[: len(data)] = data
        self._left -= len(data)
        return len(data)

    def drain(self) -> None:
        """Read the rest."""
        while self.read(1 << 16):
            pass


class ReplayReader:
    """A stream that returns some bytes that were already read, and then the rest."""

    def __init__(self, first: bytes, rest: Any) -> None:
        self._first = io.BytesIO(first)
        self._rest = rest

    def read(self, size: int) -> bytes:
        """Read as from a stream."""
        parts = [self._first.read(size)]
        left = size - len(parts[0])
        while left and (more := self._rest.read(left)):
            parts.append(more)
            left -= len(more)
        return b"".join(parts)


def make_xz_decompressor() -> Any:
    """A decoder of xz, and of LZMA alone (its older format)."""
    return lzma.LZMADecompressor(memlimit=_MAX_WINDOW_SIZE)


def open_zip_member(method: int, raw: IO[bytes]) -> Any:
    """A stream of what a member of a zip holds (APPNOTE.TXT, 4.4.5).

    Raises:
        NotImplementedError: the method is not known.
        MemoryError: it asks for more memory than is reasonable.
    """
    if method == 0:
        return raw
    if method == 8:
        return DecompressingReader(raw, lambda: ZlibDecompressor(-15), several=False)
    if method == 12:
        return DecompressingReader(raw, bz2.BZ2Decompressor, several=False)

    if method == 14:
        head = raw.read(9)  # two bytes of a version, two of a size, and that many of properties (APPNOTE.TXT, 5.8.8)
        if len(head) < 9 or head[2:4] != b"\5\0" or head[4] >= 225:
            raise EOFError
        window = int.from_bytes(head[5:9], "little")
        if window > _MAX_WINDOW_SIZE:
            raise MemoryError
        settings = {"id": lzma.FILTER_LZMA1, "dict_size": max(window, 4096), "lc": head[4] % 9,
                    "lp": head[4] // 9 % 5, "pb": head[4] // 45}  # fmt: skip
        decompressor = lzma.LZMADecompressor(lzma.FORMAT_RAW, filters=[settings])
        return DecompressingReader(raw, lambda: decompressor, several=False)
    if method in (20, 93):
        return ZstdReader(raw)
    raise NotImplementedError


# --- zlib streams among other data ---------------------------------------------------------------------

_READ_AHEAD: Final = 1 << 14  # bytes
_LONGEST_HEADER: Final = 1 << 20  # bytes of a bundle's; it names each branch and tag
_KINDS: Final = {1: "commit", 2: "tree", 3: "blob", 4: "tag", 6: "delta", 7: "delta"}  # gitformat-pack(5)


class LookaheadReader:
    """Reads a file in chunks into the buffer ``rest``, to which callers can return unused bytes."""

    def __init__(self, raw: IO[bytes]) -> None:
        self._raw = raw
        self.rest = b""

    def more(self) -> bool:
        """Read some more of it into ``rest``; returns whether there was any."""
        data = self._raw.read(_READ_AHEAD)
        self.rest += data
        return bool(data)

    def has(self, size: int) -> bool:
        """Read until ``rest`` has so many bytes; returns whether there are."""
        parts = [self.rest]
        left = size - len(self.rest)
        while left > 0 and (data := self._raw.read(max(left, _READ_AHEAD))):
            parts.append(data)
            left -= len(data)
        self.rest = b"".join(parts)
        return left <= 0

    def take(self, size: int) -> bytes:
        """The next bytes.

        Raises:
            EOFError: there are not so many.
        """
        if not self.has(size):
            raise EOFError
        taken, self.rest = self.rest[:size], self.rest[size:]
        return taken


class ChunkedDecoder(io.RawIOBase):
    """The base class of streams that decode data from a `LookaheadReader`, one chunk at a time."""

    def __init__(self, reader: LookaheadReader) -> None:
        self._ahead = reader
        self._data = b""  # not read yet

    def readinto(self, into: Any) -> int:
        self._data = self._data or self._piece()
        size = min(len(into), len(self._data))
        into[:size], self._data = self._data[:size], self._data[size:]
        return size

    def _piece(self) -> bytes:
        """Return the next chunk; empty only at the end."""
        raise NotImplementedError


class ZlibStream(io.RawIOBase):
    """The zlib stream that begins here; what follows it is given back."""

    def __init__(self, reader: LookaheadReader) -> None:
        self._ahead = reader
        self._made = ZlibDecompressor(15)

    def readinto(self, into: Any) -> int:
        while not self._made.eof:
            if self._made.is_damaged:
                raise ValueError
            data = b""
            if self._made.needs_input:
                if not self._ahead.rest and not self._ahead.more():
                    raise EOFError
                data, self._ahead.rest = self._ahead.rest, b""

            out = self._made.decompress(data, len(into))
            if self._made.is_damaged:
                self._ahead.rest = data + self._ahead.rest
            if self._made.eof:
                self._ahead.rest = self._made.unused_data
            if out:
                into[: len(out)] = out
                return len(out)
        return 0


def iter_pack_objects(raw: IO[bytes]) -> Iterator[tuple[str, ZlibStream]]:
    """The objects of a pack of git, or of a bundle, with their kinds; of a delta, the bytes that it inserts.

    Raises:
        EOFError: it ends too early, as a pack that was being received does.
        ValueError: it is damaged.
    """
    reader = LookaheadReader(raw)
    begin = reader.take(12)
    if not begin.startswith(b"PACK"):  # a bundle's header ends with an empty line (gitformat-bundle(5))
        while b"\n\n" not in reader.rest:
            if len(reader.rest) > _LONGEST_HEADER or not reader.more():
                raise ValueError
        reader.rest = reader.rest.partition(b"\n\n")[2]
        begin = reader.take(12)

    count = int.from_bytes(begin[8:], "big")
    for number in range(count):
        byte = reader.take(1)[0]
        kind = byte >> 4 & 7
        while byte & 0x80:
            byte = reader.take(1)[0]

        if kind == 6:  # an offset is before the data
            while reader.take(1)[0] & 0x80:
                pass
        elif kind == 7:  # or a name of SHA-1
            reader.take(20)
        elif kind not in _KINDS:
            raise ValueError
        yield f"{_KINDS[kind]} {number + 1}", ZlibStream(reader)
