"""Detect a CSV file's delimiter, padding and quoting, and read its cells with their positions.

The `csv` module parses the rows but reports no offsets, so `Layout.rows` computes them.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from io import StringIO
from itertools import chain, islice, repeat
from typing import TYPE_CHECKING, Any, Final, NamedTuple
lazy import csv

from factorywager.errors import CorruptError

from .document import make_unwritable_error

if TYPE_CHECKING:
    from .document import Document

DELIMITERS: Final = (",", "\t", ";", "|")

_BREAK: Final = re.compile(r"\r\n|\n|\r")
_SEPARATOR: Final = re.compile(r"\s*\"?sep=(?P<delimiter>[^\r\n\"])\"?[^\S\r\n]*(?:\r\n|\n|\r)", re.IGNORECASE)
_SAFE_UNQUOTED: Final = re.compile(r"[^\s\"',;\t|\\]+")
_SPACED_QUOTE: Final = re.compile(r" +\"")
_QUOTES_HINT: Final = "check for an unclosed quote, and double any quote inside a field"
_MAX_PREVIEW_ROWS: Final = 10  # rows that are looked at for the names of the columns


class Cell(NamedTuple):
    """One field: its text, and its span with its quotes."""

    text: str
    begin: int
    end: int


class Layout(NamedTuple):
    """The CSV dialect of a table.

    Attributes:
        begin: the offset of the first row, after Excel's ``sep=;`` line.
        is_spaced: whether spaces around a field are ignored, as in handwritten lists.
        is_escaped: whether quotes and backslashes inside quotes are backslash-escaped, as in KeePass and 1Password 7.
    """

    delimiter: str
    begin: int = 0
    is_spaced: bool = False
    is_escaped: bool = False

    def rows(self, document: Document) -> list[list[Cell]]:
        """The rows that are not empty.

        Raises:
            CorruptError: `csv` cannot read them.
        """
        text = document.text[self.begin :]
        reader = csv.reader(StringIO(text, newline=""), strict=True, **self._dialect())
        places = self._places(document.text)
        rows: list[list[Cell]] = []
        while True:
            try:
                row = next(reader, None)
            except csv.Error:
                line = document.line_number_at(self.begin) + (reader.line_num or 1) - 1
                document.reject_line(line, "invalid CSV", _QUOTES_HINT)
            if row is None:
                return rows
            spans = next(places, [])
            if row:
                # a field without a place gets an empty one, which `drop_unsafe_slots` drops
                fields = zip(row, chain(spans, repeat((0, 0))), strict=False)
                rows.append([self._field(document, text, *span) for text, span in fields])

    def unescape(self, written: str) -> str:
        """The text within quotes, without its escapes."""
        return re.sub(r'\\(["\\])', r"\1", written) if self.is_escaped else written.replace('""', '"')

    def writer(self, *, is_quoted: bool) -> Callable[[str], bytes]:
        """Writes a field."""
        return lambda text: self.format_field(text, is_quoted=is_quoted and self.is_spaced).encode()

    def line_writer(self, *, is_quoted: bool) -> Callable[[str], bytes]:
        """Writes a part of a field, which is a line or the end of one."""

        def write(text: str) -> bytes:
            if "\n" in text or "\r" in text or text != text.strip():
                raise make_unwritable_error("one line of a CSV field", "with a newline or surrounding spaces")
            if text and not is_quoted and not _SAFE_UNQUOTED.fullmatch(text):
                raise make_unwritable_error("an unquoted field", "with spaces or separators")
            return (self._within_quotes(text) if is_quoted else text).encode()

        return write

    def _dialect(self) -> dict[str, Any]:
        escape = {"escapechar": "\\", "doublequote": False} if self.is_escaped else {}
        return {"delimiter": self.delimiter, "skipinitialspace": self.is_spaced, **escape}

    def _field(self, document: Document, text: str, begin: int, end: int) -> Cell:
        """A field; its spaces at the end are no part of it if `is_spaced`."""
        if self.is_escaped:  # `csv` drops every backslash, and accepts text after a closing quote
            written = document.text[begin:end]
            if not end or document.text[end : end + 1] not in ("", "\r", "\n", self.delimiter):
                document.reject(begin, "invalid CSV", _QUOTES_HINT)
            return Cell(self.unescape(written[1:-1]) if written.startswith('"') else written, begin, end)
        if not self.is_spaced:
            return Cell(text, begin, end)
        return Cell(text.strip(" "), begin, max(begin, end - len(text) + len(text.rstrip(" "))))

    def format_field(self, text: str, *, is_quoted: bool = False) -> str:
        """A field, in quotes if it needs them, or if they are asked for."""
        return text if _SAFE_UNQUOTED.fullmatch(text) and not is_quoted else f'"{self._within_quotes(text)}"'

    def _within_quotes(self, text: str) -> str:
        return re.sub(r'(["\\])', r"\\\1", text) if self.is_escaped else text.replace('"', '""')

    def _places(self, text: str) -> Iterator[list[tuple[int, int]]]:
        """The span of each field of each record, including its quotes; an empty line has one empty field."""
        quoted = r'"(?:[^"\\]|\\.)*"' if self.is_escaped else r'"(?:[^"]|"")*"'
        bare = rf"[^{re.escape(self.delimiter)}\r\n]*"
        field = re.compile(rf"({quoted}|{bare})" if not self.is_spaced else rf" *({quoted}|{bare})", re.DOTALL)
        offset = self.begin
        while offset < len(text):
            spans: list[tuple[int, int]] = []
            while not spans or text.startswith(self.delimiter, offset):
                match = field.match(text, offset + bool(spans))
                begin, offset = match.span(1) if match else (offset, offset)
                spans.append((begin, offset))
            line_end = _BREAK.search(text, offset)
            offset = line_end.end() if line_end else len(text)
            yield spans


def format_row(fields: Sequence[str]) -> str:
    """A line of CSV."""
    return ",".join(Layout(",").format_field(field) for field in fields)


def read_row(line: str) -> list[str]:
    """The fields of a line of CSV."""
    return next(csv.reader([line]), [])


class TablePreview(NamedTuple):
    """The dialect and first rows of a table, for one candidate delimiter."""

    layout: Layout
    rows: Sequence[Sequence[str]]


def preview_table(text: str, *, tabs: bool = False) -> list[TablePreview]:
    """The first rows of a table, by each separator that it may have; none of an empty table.

    Args:
        tabs: whether the file's name promises tabs.
    """
    line = _SEPARATOR.match(text)
    begin = line.end() if line else 0
    delimiters = (line["delimiter"],) if line else ("\t",) if tabs else DELIMITERS
    previews = [
        TablePreview(Layout(delimiter, begin), _first_rows(text, Layout(delimiter, begin))) for delimiter in delimiters
    ]
    return [preview for preview in previews if preview.rows]


def _first_rows(text: str, layout: Layout) -> list[list[str]]:
    rows: list[list[str]] = []
    reader = csv.reader(StringIO(text[layout.begin :], newline=""), delimiter=layout.delimiter, skipinitialspace=True)
    with suppress(csv.Error):  # the whole table is read again later, and rejected there
        rows.extend(islice(filter(None, reader), _MAX_PREVIEW_ROWS))
    return rows


def resolve_layout(document: Document, layout: Layout, head: int) -> tuple[Layout, list[list[Cell]]]:
    """The layout with its spaces and quotes as the table has them, and the rows.

    Args:
        head: the number of the row that names the columns, or of the first one.

    Raises:
        CorruptError: see `Layout.rows`.
    """
    if layout.is_escaped:
        with suppress(CorruptError):
            return layout, layout.rows(document)
        layout = layout._replace(is_escaped=False)  # another program has saved the file again

    try:
        rows = layout.rows(document)
    except CorruptError:
        candidates = [layout._replace(is_spaced=True)]
        if '\\"' in document.text:
            candidates.append(layout._replace(is_escaped=True))
        for candidate in candidates:
            with suppress(CorruptError):
                return candidate, candidate.rows(document)
        raise

    if _has_padding(document, rows, head):
        layout = layout._replace(is_spaced=True)
        rows = layout.rows(document)
    return layout, rows


def _has_padding(document: Document, rows: Sequence[Sequence[Cell]], head: int) -> bool:
    """Whether a space follows a separator in the row that names the columns, or stands before a quote."""
    names = rows[head] if head < len(rows) else ()
    if any(field.text.startswith(" ") and document.text[field.begin] == " " for field in names):
        return True
    return any(_SPACED_QUOTE.match(field.text) for row in rows for field in row)
