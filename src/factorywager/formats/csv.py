"""CSV files with a header row, as written by spreadsheets, browsers, password managers and people.

A value's key consists of its row name and column name; see `parse_header_row`. A table without a header is rejected,
because its first line may already contain a secret. A title line may precede the header.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from html import escape, unescape
from typing import Final, NamedTuple

from .columns import (
    Columns,
    find_first_pair_row,
    is_header_row,
    make_numbered_columns,
    parse_header_row,
    parse_labelled_lines,
    parse_pair_row,
)
from .document import Document, KeyPath, check_value_limits, drop_unsafe_slots, join_key_path
from .found import FoundValue
from .nested import make_unique_paths
from .password_managers.items import (
    CARD_LABELS,
    SEED_LABELS,
    add_accounts_to_titles,
    find_account,
    fold_label,
    list_secret_labels,
    mark_seed,
)
from .table import Cell, Layout, preview_table, resolve_layout

name = "csv"

_ENTITY: Final = re.compile(r"&(?:amp|lt|gt|quot|apos|#0?39|#x27);")
_MARKUP: Final = re.compile(r"[&<>]")
_LASTPASS_COLUMNS: Final = frozenset({"grouping", "extra", "fav"})
# KeePass quotes every field, and escapes quotes and backslashes with a backslash (its KeePassCsv1x.cs).
_KEEPASS_COLUMNS: Final = ("Account", "Login Name", "Password", "Web Site", "Comments")
_HINT: Final = (
    "specify the password column by name (column=NAME) or number (column=3), or add a header row such as name,password"
)
_PADDED_REMARK: Final = "the value starts or ends with a space, which is stored as part of it"
_UNESCAPED_REMARK: Final = "the file escapes backslashes, so each pair of them is read as one"
_DOUBLED_BACKSLASH_REMARK: Final = (
    "the backslashes are stored as written, but KeePass doubles them in its exports; check this value"
)
_HTML_ENTITY_REMARK: Final = "the file was saved from a web page, so &amp; is read as &"


def recognizes(file: str) -> bool:
    """``.csv`` and ``.tsv``."""
    return file.lower().endswith((".csv", ".tsv"))


def read(raw: bytes, file: str, environment: Mapping[str, str], chosen: Sequence[str] = ()) -> list[FoundValue]:
    """Every field except the names: ``GitHub.password``, or ``[2].password`` in the third row if nothing names it.

    Args:
        chosen: the password columns, by their lower-case names or their numbers from 1.

    Raises:
        CorruptError: `csv` cannot read it, or nothing names the columns.
    """
    document = Document(raw, file, allow_utf16=True)
    values = list(_values(document, chosen))
    found_values = [
        FoundValue(
            key=join_key_path(value.path),
            value=value.field.text,
            line=document.line_number_at(value.field.begin),
            slots=(document.make_slot(value.field.begin, value.field.end, value.write),),
            remarks=value.remarks,
            secret=value.secret,
        )
        for value in values
    ]

    labels = [fold_label(next((part for part in value.path[:0:-1] if isinstance(part, str)), "")) for value in values]
    if any(value.secret for value in values) or not (SEED_LABELS | CARD_LABELS).isdisjoint(labels):
        secrets = list_secret_labels(labels)
        found_values = [
            _mark_item_field(found_value, label) if label in secrets else found_value
            for found_value, label in zip(found_values, labels, strict=True)
        ]

    rows: dict[KeyPath, dict[str, str]] = {}
    for value, label in zip(values, labels, strict=True):
        rows.setdefault(value.row, {}).setdefault(label, "" if value.secret else value.field.text)
    found_values = add_accounts_to_titles(found_values, {row: find_account(fields) for row, fields in rows.items()})
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment, chosen))


def _mark_item_field(found_value: FoundValue, label: str) -> FoundValue:
    if found_value.value.lower() in ("yes", "no", "true", "false"):  # a list of who has 2FA
        return found_value
    return mark_seed(found_value) if label in SEED_LABELS else found_value._replace(secret=True)


def read_values(raw: bytes, file: str, environment: Mapping[str, str], chosen: Sequence[str] = ()) -> Mapping[str, str]:
    """See `Format.read_values`."""
    return {
        join_key_path(value.path): value.field.text for value in _values(Document(raw, file, allow_utf16=True), chosen)
    }


def has_header(text: str) -> bool:
    """Whether a text's first line names the columns of a table."""
    return any(
        len(sketch.rows[0]) > 1 and is_header_row(sketch.rows[0]) for sketch in preview_table(text[:_MAX_HEADER_LENGTH])
    )


_MAX_HEADER_LENGTH: Final = 10_000  # characters


class _Value(NamedTuple):
    path: KeyPath
    field: Cell
    write: Callable[[str], bytes]
    secret: bool | None
    remarks: tuple[str, ...] = ()
    row: KeyPath = ()  # the start of the path


class _Table(NamedTuple):
    """A table's dialect, the index of its first data row, and its columns (``None`` for label/value pairs)."""

    layout: Layout
    first: int
    columns: Columns | None


def _values(document: Document, chosen: Sequence[str]) -> Iterator[_Value]:
    """Every field with its path; the fields that name columns and rows are only in the paths."""
    table = _detect_table(document, chosen)
    if table is None:
        return

    is_keepass = table.columns is not None and set(table.columns.names).issuperset(_KEEPASS_COLUMNS)
    is_escaped = is_keepass and f'"{_KEEPASS_COLUMNS[1]}"' in document.text  # a spreadsheet drops these quotes
    layout, rows = resolve_layout(document, table.layout._replace(is_escaped=is_escaped), max(table.first - 1, 0))
    backslash_remarks = (
        (_UNESCAPED_REMARK,) if layout.is_escaped else (_DOUBLED_BACKSLASH_REMARK,) if is_keepass else ()
    )

    rows = [row for row in rows[table.first :] if not _is_empty(document, row)]
    cells = _iter_pair_cells(rows, chosen) if table.columns is None else _iter_column_cells(rows, table.columns)
    is_encoded = table.columns is not None and _is_encoded(document.text, table.columns)

    count = 0
    for row, column, field, secret in cells:
        for part in _split_cell(document, layout, (*row, *column), field, secret):
            check_value_limits(part.path, count, document)
            count += 1
            is_doubled = "\\\\" in document.text[part.field.begin : part.field.end]
            value = part._replace(row=row, remarks=part.remarks + (backslash_remarks if is_doubled else ()))
            yield _unescape_html(value) if is_encoded else value


def _detect_table(document: Document, chosen: Sequence[str]) -> _Table | None:
    """Read the first rows; ``None`` for an empty table.

    Raises:
        CorruptError: no row names the columns.
    """
    previews = preview_table(document.text, tabs=document.file.lower().endswith(".tsv"))
    if not previews:
        return None

    # There is one preview for each possible separator. Enpass's `TITLE,FIELD,VALUE,…` rows need no header.
    for layout, rows in previews:
        if (first := find_first_pair_row(rows)) is not None:
            return _Table(layout, first, None)

    # With the wrong separator, every row is a single cell, so a header of several cells shows the right one.
    for layout, rows in previews:
        for index, row in enumerate(rows):
            if len(row) > 1 and is_header_row(row, chosen):
                _reject_data_above_header(document, layout, rows[:index])
                return _Table(layout, index + 1, _read_header(document, layout, row, chosen))

    # If no separator splits the first row, the table may have a single column, such as `password`.
    layout, rows = max(previews, key=lambda preview: len(preview.rows[0]))
    if len(rows[0]) == 1 and is_header_row(rows[0], chosen):
        return _Table(layout, 1, parse_header_row(rows[0], chosen))

    # Without a header, the user has to give the number of the password column.
    numbered_columns = make_numbered_columns(chosen)
    if numbered_columns is None:
        what = f"column not found: {', '.join(chosen)}" if chosen else "no header row found"
        document.reject(layout.begin, what, _HINT)
    return _Table(layout, 0, numbered_columns)


def _reject_data_above_header(document: Document, layout: Layout, rows_above: Sequence[Sequence[str]]) -> None:
    """Allow only title lines, which have one cell, because the rows above the header are not imported."""
    for row in rows_above:
        filled_cells = list(filter(str.strip, row))
        if len(filled_cells) > 1:
            document.reject(layout.begin, "unexpected data above the header row", "remove this line")


def _read_header(document: Document, layout: Layout, header: Sequence[str], chosen: Sequence[str]) -> Columns:
    """The columns of a header row, which must include all that the user has chosen by name."""
    columns = parse_header_row(header, chosen)
    header_names = [cell.strip().casefold() for cell in header]
    absent = [column for column in chosen if not column.isdecimal() and column not in header_names]
    if absent:
        hint = f"available columns: {', '.join(filter(None, columns.names))}"
        document.reject(layout.begin, f"column not found: {', '.join(absent)}", hint)
    return columns


def _is_empty(document: Document, row: Sequence[Cell]) -> bool:
    """Whether a row is empty. A value that `migrate` has blanked is quoted, so it does not count as empty."""
    return not any(field.text.strip() or document.text[field.begin : field.end].strip() for field in row)


def _iter_column_cells(
    rows: Sequence[Sequence[Cell]], columns: Columns
) -> Iterator[tuple[KeyPath, KeyPath, Cell, bool | None]]:
    names = make_unique_paths(columns.names)
    titles = [columns.find_row_title([field.text for field in row]) for row in rows]
    for title, (_, title_column), row in zip(
        make_unique_paths(title for title, _ in titles), titles, rows, strict=True
    ):
        for column, field in enumerate(row):
            if column != title_column:
                secret = True if column in columns.passwords else False if column in columns.password_metadata else None
                yield title, names[column] if column < len(names) else (column,), field, secret


def _iter_pair_cells(
    rows: Sequence[Sequence[Cell]], chosen: Sequence[str]
) -> Iterator[tuple[KeyPath, KeyPath, Cell, bool | None]]:
    for title, row in zip(make_unique_paths(row[0].text for row in rows), rows, strict=True):
        pairs = parse_pair_row([field.text for field in row])
        for path, pair in zip(make_unique_paths(pair.label for pair in pairs), pairs, strict=True):
            yield title, path, row[pair.begin], pair.secret or pair.label.casefold() in chosen or None


def _split_cell(
    document: Document, layout: Layout, path: KeyPath, field: Cell, secret: bool | None
) -> Iterator[_Value]:
    """A field, or the lines of a login that it contains."""
    written = document.text[field.begin : field.end]
    is_quoted = written.startswith('"')
    inner = written[1:-1] if is_quoted else written
    labelled = parse_labelled_lines(inner) if secret is None and ":" in inner else []
    if not labelled:
        remarks = (_PADDED_REMARK,) if secret and field.text != field.text.strip(" ") else ()
        yield _Value(path, field, layout.writer(is_quoted=is_quoted), secret, remarks)
        return
    for name, pair in zip(make_unique_paths(pair.label for pair in labelled), labelled, strict=True):
        part = inner[pair.begin : pair.end]
        begin = field.begin + is_quoted + pair.begin
        cell = Cell(layout.unescape(part) if is_quoted else part, begin, begin + len(part))
        yield _Value((*path, *name), cell, layout.line_writer(is_quoted=is_quoted), pair.secret or None)


def _is_encoded(text: str, columns: Columns) -> bool:
    """Whether this is LastPass's export as a web page shows it: each ``&`` is written ``&amp;``."""
    rest, count = _ENTITY.subn("", text)
    return (
        count > 0 and {column.lower() for column in columns.names} >= _LASTPASS_COLUMNS and _MARKUP.search(rest) is None
    )


def _unescape_html(value: _Value) -> _Value:
    text = unescape(value.field.text)
    if text == value.field.text:
        return value
    return value._replace(
        field=value.field._replace(text=text),
        write=lambda new: value.write(escape(new, quote=False)),
        remarks=(*value.remarks, _HTML_ENTITY_REMARK),
    )
