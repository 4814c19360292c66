"""Read the streams of a PDF, and its text as a reader sees it.

Writers cut text into pieces, to set each letter in its place, and write the numbers of glyphs instead of letters.  A
table in each font leads from the numbers back to the letters (ISO 32000-1, 9.10.3).
"""

import errno
import io
import re
from base64 import a85decode
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import IO, Any, Final, NamedTuple

from .unpacking import ChunkedDecoder, DecompressingReader, LookaheadReader, ZlibDecompressor, ZlibStream

# The beginning of a deflated stream, also in the digits of base 85 (7.3.8, 7.4.3).
_STREAM: Final = re.compile(
    rb"(?<!end)stream\r?\n(?:(?=[\x08\x18\x28\x38\x48\x58\x68\x78])|\s*(?P<digits>(?=G[QR\[\\ab-i])))"
)
_OVERLAP: Final = 16  # bytes that decide whether a stream begins
_MAX_STREAM_SIZE: Final = 4 << 20  # bytes of a stream that may be text; a page has some 10 KB
_MAX_TEXT_SIZE: Final = 64 << 20  # bytes of these, and of what is outside of streams
_MAX_CODES: Final = 1 << 16  # of a font
_MAX_FONTS: Final = 16  # that have one name, on different pages

_LONGEST_HEAD: Final = 4096  # bytes before a stream, or a part of an object, that hold the object's number
_RAW_STREAM: Final = re.compile(rb"(?<!end)stream\r?\n")
_OBJECT: Final = re.compile(rb"(\d{1,10})\s\d{1,5}$")
_FIRST: Final = re.compile(rb"/First\s+(\d{1,10})")
_REFERENCE: Final = re.compile(rb"/([^\s/<>()\[\]{}%]{1,127})\s+(\d{1,10})\s+\d{1,5}\s+R\b")
_TABLE: Final = re.compile(rb"/ToUnicode\s+(\d{1,10})\s")
_CHARACTER: Final = re.compile(rb"<([0-9A-Fa-f]{1,8})>()\s*<([0-9A-Fa-f\s]*)>()")  # a code, and its letters
# The first and the last code, then the letters of the first code, or an array with those of each code.
_RANGE: Final = re.compile(
    rb"<([0-9A-Fa-f]{1,8})>\s*<([0-9A-Fa-f]{1,8})>\s*(?:<([0-9A-Fa-f\s]*)>|\[([0-9A-Fa-f\s<>]*)\])"
)
# The choice of a font, or a string; parentheses may be within others.
_FONT_OR_STRING: Final = re.compile(
    rb"/([^\s/<>()\[\]{}%]+)\s+[-+0-9.]+\s+Tf\b"
    rb"|/ActualText\s*(?:\((?:[^()\\]|\\.)*+\)|<[0-9A-Fa-f\s]*+>)"  # not drawn: it repeats the glyphs that follow
    rb"|\(((?:[^()\\]|\\.|\((?:[^()\\]|\\.|\((?:[^()\\]|\\.)*+\))*+\))*+)\)|<([0-9A-Fa-f\s]*+)>",
    re.DOTALL,
)
_TEXT_OPERATOR: Final = re.compile(rb"[)>\]]\s*(?:T[jJ]|'|\")\s")
_ESCAPE: Final = re.compile(rb"\\([0-7]{1,3}|\r\n|.)", re.DOTALL)
_ESCAPED: Final = dict(zip(b"nrtbf\n\r", (b"\n", b"\r", b"\t", b"\b", b"\f", b"", b""), strict=True))  # 7.3.4.2
# Many fonts draw these letters as one glyph, which has a character of its own.
_LIGATURES: Final = dict(enumerate(("ff", "fi", "fl", "ffi", "ffl", "st", "st"), 0xFB00))


class _CharacterMap(NamedTuple):
    """What the codes of a font stand for; each code has one byte or two."""

    width: int
    by_code: Mapping[int, str]


_IDENTITY_MAP: Final = _CharacterMap(1, {})


class _Base85Stream(ChunkedDecoder):
    """Decodes an ASCII85 stream."""

    def __init__(self, reader: LookaheadReader) -> None:
        super().__init__(reader)
        self._text = b""
        self._ended = False

    def _piece(self) -> bytes:
        data = b""
        while not data and not self._ended:
            if not self._ahead.rest and not self._ahead.more():
                raise EOFError
            text, end, self._ahead.rest = self._ahead.rest.partition(b"~")
            self._ended = bool(end)
            self._text += b"".join(text.replace(b"z", b"!!!!!").split())
            size = len(self._text) if end else len(self._text) // 5 * 5
            data, self._text = a85decode(self._text[:size]), self._text[size:]
        return data


class _PrefixedStream(io.RawIOBase):
    """A stream of which the beginning was read already."""

    def __init__(self, first: bytes, rest: io.RawIOBase) -> None:
        self._first = first
        self._rest = rest

    def readinto(self, into: Any) -> int:
        size = min(len(into), len(self._first))
        into[:size], self._first = self._first[:size], self._first[size:]
        return size or self._rest.readinto(into) or 0


def iter_pdf_streams(raw: IO[bytes]) -> Iterator[tuple[str, io.RawIOBase | io.BytesIO]]:
    """The streams of a PDF that are deflated, as most are; of a page, the text.

    Raises:
        OSError: it is encrypted, or has more text than is read.
    """
    reader = LookaheadReader(raw)
    text = _TextExtractor()
    number = 0
    while True:
        marker = _STREAM.search(reader.rest)
        if marker is None:
            text.add_non_stream(reader.rest[:-_OVERLAP])
            reader.rest = reader.rest[-_OVERLAP:]
            if not reader.more():
                break
            continue

        number += 1
        text.add_non_stream(reader.rest[: marker.start()])
        reader.rest = reader.rest[marker.end() :]
        stream: io.RawIOBase = ZlibStream(reader)
        if marker["digits"] is not None:
            stream = DecompressingReader(_Base85Stream(reader), lambda: ZlibDecompressor(15), several=False)  # type: ignore[arg-type]
        first = _read(stream)
        if not text.add_stream(f"stream {number}", first, bytes(text.between[-_LONGEST_HEAD:])):
            yield f"stream {number}", _PrefixedStream(first, stream)

    yield from text.pages()
    if b"/Encrypt" in text.between:
        raise OSError(errno.EACCES, "encrypted")
    if text.is_cut:
        raise OSError(errno.EFBIG, "too much text to extract")


def _read(stream: io.RawIOBase) -> bytes:
    """The beginning of a stream; of damaged data, what is readable."""
    data = bytearray()
    with suppress(ValueError, EOFError, OSError):
        while len(data) < _MAX_STREAM_SIZE and (more := stream.read(1 << 16)):
            data += more
    return bytes(data)


class _TextExtractor:
    """Collects a document's pages and fonts, and extracts their text.

    Attributes:
        between: everything outside of streams, but for images.
        is_cut: whether there was more than is kept.
    """

    def __init__(self) -> None:
        self.between = bytearray()
        self.is_cut = False
        self._size = 0
        self._pages: list[tuple[str, bytes]] = []
        self._letters: dict[int, _CharacterMap] = {}  # by the numbers of the tables
        self._objects: list[tuple[int, bytes]] = []  # that stand in streams, with their numbers

    def add_non_stream(self, data: bytes) -> None:
        """Process the data between streams."""
        if b" obj" in data or b"\0" not in data:
            self.between += data[: _MAX_TEXT_SIZE - len(self.between)]
            self.is_cut = self.is_cut or len(self.between) == _MAX_TEXT_SIZE

    def add_stream(self, name: str, data: bytes, before: bytes) -> bool:
        """Collect a stream if it is a page. Any other is searched as it is."""
        self._size += len(data)
        if self._size > _MAX_TEXT_SIZE:
            self.is_cut = True
            return False
        head = before[before.rfind(b" obj") + 1 :]
        if b"beginbf" in data:
            self._letters[_find_object_number(before, len(before))] = _parse_character_map(data)
        elif b"/ObjStm" in head:
            self._objects += _parse_object_stream(data, _FIRST.findall(head))
        elif len(data) < _MAX_STREAM_SIZE and b" Tf" in data and _TEXT_OPERATOR.search(data):
            self._pages.append((name, data))
            return True
        return False

    def pages(self) -> Iterator[tuple[str, io.BytesIO]]:
        """The text of each page, in each way in which its fonts may be read."""
        self._take_unpacked(bytes(self.between))
        fonts = self._fonts()
        for name, page in self._pages:
            chosen = {match[1] for match in _FONT_OR_STRING.finditer(page) if match[1]}
            variants = max((len(fonts[font]) for font in chosen), default=1)
            self.is_cut = self.is_cut or variants > _MAX_FONTS
            written = {_extract_page_text(page, fonts, variant) for variant in range(min(max(variants, 1), _MAX_FONTS))}
            yield name, io.BytesIO("\n".join(sorted(written)).encode("utf-8", "replace"))

    def _take_unpacked(self, between: bytes) -> None:
        number = offset = 0
        while (marker := _RAW_STREAM.search(between, offset)) is not None:
            number += 1
            end = between.find(b"endstream", marker.end(), marker.end() + _MAX_STREAM_SIZE)
            offset = end if end >= 0 else marker.end() + _MAX_STREAM_SIZE
            if end >= 0:
                before = between[max(0, marker.start() - _LONGEST_HEAD) : marker.start()]
                self.add_stream(f"text {number}", between[marker.end() : end], before)

    def _fonts(self) -> Mapping[bytes, list[_CharacterMap]]:
        """Return the fonts' character maps, by the names that pages use for them."""
        between = bytes(self.between)
        tables = {_find_object_number(between, match.start()): int(match[1]) for match in _TABLE.finditer(between)}
        for number, written in self._objects:
            if table := _TABLE.search(written):
                tables[number] = int(table[1])
        fonts: defaultdict[bytes, list[_CharacterMap]] = defaultdict(list)
        for text in (between, *(written for _, written in self._objects)):
            for name, number in _REFERENCE.findall(text):
                character_map = self._letters.get(tables.get(int(number), -2))
                if character_map is not None and character_map not in fonts[name]:
                    fonts[name].append(character_map)
        return fonts


def _find_object_number(data: bytes, position: int) -> int:
    """The number of the object that a position is in; -1 if it is not known."""
    begin = data.rfind(b" obj", max(0, position - _LONGEST_HEAD), position)
    number = _OBJECT.search(data, max(0, begin - 16), max(0, begin))
    return int(number[1]) if number else -1


def _parse_object_stream(data: bytes, firsts: list[bytes]) -> Iterator[tuple[int, bytes]]:
    """The objects of a stream of objects, with their numbers (7.5.7)."""
    first = int(firsts[-1]) if firsts else 0
    with suppress(ValueError):
        numbers = [int(word) for word in data[:first].split()]
        begins = [first + begin for begin in numbers[1::2]]
        for number, begin, end in zip(numbers[::2], begins, [*begins[1:], len(data)], strict=False):
            yield number, data[begin:end]


def _parse_character_map(table: bytes) -> _CharacterMap:
    """Parse a font's character map (9.10.3)."""
    by_code: dict[int, str] = {}
    width = 1
    for part in table.split(b"beginbf")[1:]:
        entry = _RANGE if part.startswith(b"range") else _CHARACTER
        for first, last, letters, array in entry.findall(part.partition(b"endbf")[0]):
            code = int(first, 16)
            width = max(width, len(first) // 2)
            if array:
                by_code.update(enumerate(map(_decode_utf16_hex, re.findall(rb"<([^>]*)>", array)), code))
            elif text := _decode_utf16_hex(letters):
                for more in range(min(int(last or first, 16) - code, _MAX_CODES - len(by_code)) + 1):
                    by_code[code + more] = text[:-1] + chr(min(ord(text[-1]) + more, 0x10FFFF))
    return _CharacterMap(width, by_code)


def _decode_utf16_hex(digits: bytes) -> str:
    return _decode_hex(digits).decode("utf-16-be", "replace")


def _decode_hex(digits: bytes) -> bytes:
    """What hexadecimal digits stand for; the last one may be missing (7.3.4.3)."""
    digits = b"".join(digits.split())
    return bytes.fromhex((digits + b"0" * (len(digits) % 2)).decode())


def _extract_page_text(page: bytes, fonts: Mapping[bytes, list[_CharacterMap]], variant: int) -> str:
    """All strings of a page, joined.

    Args:
        variant: of several fonts with one name, the one to choose.
    """
    character_map = _IDENTITY_MAP
    parts = []
    for font, string, digits in _FONT_OR_STRING.findall(page):
        if font:
            known = fonts.get(font)
            character_map = known[variant % len(known)] if known else _IDENTITY_MAP
            continue
        codes = _decode_hex(digits) if digits else _ESCAPE.sub(_unescape, string) if b"\\" in string else string
        text = codes.decode("utf-16-be", "replace") if character_map.width == 2 else codes.decode("latin-1")
        parts.append(text.translate(character_map.by_code))
    return "".join(parts).translate(_LIGATURES)


def _unescape(match: re.Match[bytes]) -> bytes:
    escape = match[1]
    return bytes((int(escape, 8) & 0xFF,)) if escape[0] in b"01234567" else _ESCAPED.get(escape[0], escape)
