"""Find binary data embedded in text: Helm releases, Terraform's `base64gzip`, mail attachments, columns of dumps.

The data is compressed and written as base64, hex or a git binary patch, or it is a hex dump with offsets, as
`curl --trace` and `xxd` print. The search for values reports where such data may start.
"""

import io
import re
from base64 import b64decode, b85decode
from collections.abc import Iterator
from string import ascii_lowercase, ascii_uppercase
from typing import IO, Final

from .unpacking import ChunkedDecoder, LookaheadReader

# The first characters of gz, zip, PDF, xz, bzip2 and zst.  Kubernetes encodes once more what is encoded already.
_IN_BASE64: Final = (b"H4sI", b"SDRzS", b"UEsDB", b"JVBERi", b"/Td6WFoA", b"QlpoO", b"KLUv/")
_IN_DIGITS: Final = (b"1f8b08", b"1F8B08", b"504b0304", b"504B0304")  # gz and zip
_IN_LINES: Final = (b"0000: ", b"00000000  ")  # curl, xxd and tcpdump; hexdump
_IN_PATCH: Final = (b"GIT binary patch",)

_MARKER_GROUPS: Final = (_IN_DIGITS, _IN_LINES, _IN_PATCH, _IN_BASE64)
EMBEDDED_MARKERS: Final = tuple(text for group in _MARKER_GROUPS for text in group)
EMBEDDED_START: Final = re.compile(
    rb"(?P<digits>%s)|(?P<line>%s)|(?P<patch>%s)|%s" % tuple(b"|".join(group) for group in _MARKER_GROUPS)
)

_OVERLAP: Final = 64  # bytes of a line whose rest is not there yet
_LINE_BREAKS: Final = re.compile(rb"\s+|\\+[nr]")  # lines, also those of a string
_ENDS_BASE64: Final = re.compile(rb"[^A-Za-z0-9+/_=-]")
_ENDS_DIGITS: Final = re.compile(rb"[^0-9A-Fa-f]")
_LINE: Final = re.compile(rb"(?:0[xX])?[0-9A-Fa-f]{4,16}(?::| ) ?((?: {0,2}[0-9A-Fa-f]{2}){1,16})")
_LONGEST_OFFSET: Final = 16  # digits
_LONGEST_LINE: Final = 256  # bytes
_FROM_URL_SAFE: Final = bytes.maketrans(b"-_", b"+/")
# A binary patch has a hunk for the file after the change, and one for the file before it: each is a zlib stream in
# lines of base85, whose first letter is the number of bytes (git 2.39, ``emit_binary_diff_body`` in diff.c).
_LENGTHS: Final = (ascii_uppercase + ascii_lowercase).encode()
_HUNK: Final = re.compile(rb"\s+(literal|delta) \d+\r?\n")
_HUNK_LINE: Final = re.compile(rb"([A-Za-z])((?:[!#-&(-+0-9;-Z^-~-]{5}){1,13})(?:\r?\n|\Z)")


class EncodedTextStream(ChunkedDecoder):
    """Decodes base64 or hex text from the current position; the text that follows it is left unread.

    Args:
        in_digits: whether it is written in hexadecimal digits, not in base64.
    """

    def __init__(self, reader: LookaheadReader, *, in_digits: bool) -> None:
        super().__init__(reader)
        self._in_digits = in_digits
        self._ended = False
        self._text = b""  # not decoded yet

    def _piece(self) -> bytes:
        data = b""
        while not data and not self._ended:
            self._take_text()
            data = self._decoded()
        return data

    def _take_text(self) -> None:
        is_last = not self._ahead.more()
        text = self._ahead.rest
        cut = 0 if is_last else len(text) - len(text.rstrip(b"\\"))  # the beginning of a line's end
        text, kept = text[: len(text) - cut], text[len(text) - cut :]
        text = _LINE_BREAKS.sub(b"", text)
        end = (_ENDS_DIGITS if self._in_digits else _ENDS_BASE64).search(text)
        self._ended = is_last or end is not None
        self._ahead.rest = kept if end is None else text[end.start() :] + kept
        self._text += text if end is None else text[: end.start()]

    def _decoded(self) -> bytes:
        """Decode as much of the buffered text as possible."""
        if self._in_digits:
            size = len(self._text) // 2 * 2
            text, self._text = self._text[:size], self._text[size:]
            return bytes.fromhex(text.decode())
        *complete, last = re.split(rb"=+", self._text.translate(_FROM_URL_SAFE))  # each line may be encoded by itself
        size = len(last) if self._ended else len(last) // 4 * 4
        self._text = last[size:]
        return b"".join(
            b64decode(part[: len(part) - (len(part) % 4 == 1)] + b"==") for part in (*complete, last[:size])
        )


class HexDumpStream(ChunkedDecoder):
    """Decodes the lines of a hex dump from the current position.

    Args:
        column: where the offset stands in each line.
    """

    def __init__(self, reader: LookaheadReader, column: int) -> None:
        super().__init__(reader)
        self._column = column

    def _piece(self) -> bytes:
        while True:
            while len(self._ahead.rest) < _LONGEST_LINE and self._ahead.more():
                pass
            line, _, rest = self._ahead.rest.partition(b"\n")
            match = _LINE.match(line, self._column)
            if match is None and line[self._column :].rstrip() != b"*":  # in place of lines like the one before
                return b""
            self._ahead.rest = rest
            if match is not None:
                return bytes.fromhex(match[1].decode())


class PatchHunk(ChunkedDecoder):
    """The zlib stream in the lines of a binary patch from here on."""

    def _piece(self) -> bytes:
        has_more = self._ahead.has(2 * _LONGEST_LINE)
        text, offset, lines = self._ahead.rest, 0, []
        end = len(text) - _LONGEST_LINE if has_more else len(text)  # a line that begins later may not be whole
        while offset < end and (line := _HUNK_LINE.match(text, offset)) is not None:
            try:
                lines.append(b85decode(line[2])[: _LENGTHS.index(line[1]) + 1])
            except ValueError:  # a number of more than 32 bits: the stream ends too early, and is reported as damaged
                break
            offset = line.end()
        self._ahead.rest = text[offset:]
        return b"".join(lines)


class DeltaHunk(PatchHunk):
    """A binary patch hunk that holds a delta against another file."""


def _hunks(reader: LookaheadReader) -> Iterator[tuple[str, PatchHunk]]:
    while True:
        reader.has(_LONGEST_LINE)
        header = _HUNK.match(reader.rest)
        if header is None:
            return
        reader.rest = reader.rest[header.end() :]
        yield ("delta", DeltaHunk(reader)) if header[1] == b"delta" else ("patch", PatchHunk(reader))


def iter_embedded_streams(raw: IO[bytes]) -> Iterator[tuple[str, io.RawIOBase]]:
    """Yield the data streams embedded in a text."""
    reader = LookaheadReader(raw)
    number = 0
    while True:
        marker = EMBEDDED_START.search(reader.rest)
        if marker is None:
            reader.rest = reader.rest[-_OVERLAP:]
            if not reader.more():
                return
            continue

        start = marker.start()
        if marker["patch"] is not None:
            reader.rest = reader.rest[marker.end() :]
            for kind, hunk in _hunks(reader):
                number += 1
                yield f"{kind} {number}", hunk
            continue

        stream: ChunkedDecoder
        if marker["line"] is not None:
            reader.has(start + _LONGEST_LINE)
            zeros = reader.rest[max(0, start - _LONGEST_OFFSET) : start]
            start -= len(zeros) - len(zeros.rstrip(b"0xX"))
            if _LINE.match(reader.rest, start) is None:
                reader.rest = reader.rest[marker.end() :]
                continue
            begin = reader.rest.rfind(b"\n", 0, start) + 1
            reader.rest = reader.rest[begin:]
            kind, stream = "dump", HexDumpStream(reader, start - begin)
        else:
            reader.rest = reader.rest[start:]
            kind = "hex" if marker["digits"] is not None else "base64"
            stream = EncodedTextStream(reader, in_digits=kind == "hex")

        number += 1
        yield f"{kind} {number}", stream
