"""CSV files with a header row, as written by spreadsheets, browsers, password managers and people.

A value's key consists of its row name and column name; see `parse_header_row`. A table without a header is rejected,
because its first line may already contain a secret. A title line may precede the header.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from html import escape, unescape
from itertools import groupby
from typing import Final, NamedTuple

from .classification import find_suspicion
from .columns import (
    KIND_LABELS,
    Columns,
    LabelledValue,
    find_first_pair_row,
    is_header_row,
    is_password_name,
    make_numbered_columns,
    parse_header_row,
    parse_labelled_lines,
    parse_pair_row,
    strip_decoration,
)
from .document import Document, KeyPath, check_value_limits, drop_unsafe_slots, join_key_path
from .found import FoundValue
from .nested import make_unique_paths
from .password_managers import custom_fields
from .password_managers.items import (
    CARD_LABELS,
    FREE_TEXT_LABELS,
    NOTE_LABELS,
    SEED_LABELS,
    add_accounts_to_titles,
    find_account,
    fold_label,
    list_secret_labels,
    mark_exported,
    mark_seed,
)
from .password_managers.metadata import has_site_label, is_identity, is_list_of_users, is_metadata
from .table import Cell, Layout, format_row, preview_table, resolve_layout

name = "csv"

_ENTITY: Final = re.compile(r"&(?:amp|lt|gt|quot|apos|#0?39|#x27);")
_MARKUP: Final = re.compile(r"[&<>]")
_LASTPASS_COLUMNS: Final = frozenset({"grouping", "extra", "fav"})
# KeePass quotes every field, and escapes quotes and backslashes with a backslash (its KeePassCsv1x.cs).
_KEEPASS_COLUMNS: Final = ("Account", "Login Name", "Password", "Web Site", "Comments")
_ROBOFORM_COLUMN: Final = "RfFieldsV2"  # the last one; each cell from there on is a field
_HEADERS_WITHOUT_PASSWORDS: Final = (
    {"title", "note"},  # Dashlane's securenotes.csv
    {"title", "note", "category"},
    {"Secret Name", "Secret URL", "Notes"},  # Zoho's general export, whose other columns have no headings
)
_FIELD_LISTS: Final = frozenset({"fields", "customdata"})  # Bitwarden's and Zoho's columns of `LABEL: VALUE` lines
# A description is not among these, because it is often the title in a spreadsheet.
_CONTENT_LABELS: Final = NOTE_LABELS | SEED_LABELS | CARD_LABELS | _FIELD_LISTS | {"memo", "pin", "customfields"}
_HINT: Final = (
    "specify the password column by name (column=NAME) or number (column=3), or add a header row such as name,password"
)
_PADDED_REMARK: Final = "the value starts or ends with a space, which is stored as part of it"
_UNESCAPED_REMARK: Final = "the file escapes backslashes, so each pair of them is read as one"
_DOUBLED_BACKSLASH_REMARK: Final = (
    "the backslashes are stored as written, but KeePass doubles them in its exports; check this value"
)
_HTML_ENTITY_REMARK: Final = "the file was saved from a web page, so &amp; is read as &"
_ROBOFORM_REMARK: Final = "RoboForm adds a quote (') before this value, which is not stored"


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
    table = _detect_table(document, chosen)
    values = list(_values(document, table, chosen))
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
    if _has_items(table, values):
        is_export, secret_labels = _is_export(table, chosen), list_secret_labels(labels)
        identities = {value.row for value in values if is_identity(value.label, value.field.text)}
        found_values = [
            _mark_item_field(found_value, value, in_identity=value.row in identities)
            if is_export or value.secret or label in secret_labels
            else found_value
            for found_value, value, label in zip(found_values, values, labels, strict=True)
        ]

    rows: dict[KeyPath, dict[str, str]] = {}
    for value, label in zip(values, labels, strict=True):
        rows.setdefault(value.row, {}).setdefault(label, "" if value.secret else value.field.text)
    found_values = add_accounts_to_titles(found_values, {row: find_account(fields) for row, fields in rows.items()})
    return drop_unsafe_slots(raw, found_values, lambda changed: read_values(changed, file, environment, chosen))


def _has_items(table: _Table | None, values: Sequence[_Value]) -> bool:
    """Whether a table is a list of passwords, seeds or cards."""
    columns = None if table is None else table.columns
    if columns is not None and columns.passwords:
        return True
    if columns is not None and any(set(columns.headings) == header for header in _HEADERS_WITHOUT_PASSWORDS):
        return True
    if any(value.secret or value.label == "SecretData" for value in values):  # Zoho's column for any kind of item
        return True
    labels = SEED_LABELS | CARD_LABELS
    return any(fold_label(value.label) in labels and not is_metadata(value.label, value.field.text) for value in values)


def _is_export(table: _Table | None, chosen: Sequence[str]) -> bool:
    """Whether a list of passwords may be a password manager's, whose other fields are worth keeping too."""
    if table is None or table.columns is None or not table.columns.headings:
        return True
    headings = table.columns.headings
    # In a table that is no list of logins, `--column` means only that column.
    if chosen and not has_site_label(headings) and not any(map(is_password_name, headings)):
        return False
    return not is_list_of_users(headings)


def _mark_item_field(found_value: FoundValue, value: _Value, *, in_identity: bool) -> FoundValue:
    found_value = found_value._replace(item=join_key_path(value.row))
    if value.secret is False or (value.is_before_password and not value.secret):
        return found_value
    if not value.secret and is_metadata(
        value.label, found_value.value, is_custom=value.is_custom, in_identity=in_identity
    ):
        return found_value
    return mark_seed(found_value) if fold_label(value.label) in SEED_LABELS else mark_exported(found_value)


def read_values(raw: bytes, file: str, environment: Mapping[str, str], chosen: Sequence[str] = ()) -> Mapping[str, str]:
    """See `Format.read_values`."""
    document = Document(raw, file, allow_utf16=True)
    values = _values(document, _detect_table(document, chosen), chosen)
    return {join_key_path(value.path): value.field.text for value in values}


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
    label: str = ""  # as it is written; the path has none that may be a value
    is_custom: bool = False  # see `metadata.is_metadata_label`
    is_before_password: bool = False  # in a table without a header, which has its folder, title and user name there


class _RowCell(NamedTuple):
    """A cell with the paths of its row and column; the other attributes are those of `_Value`."""

    row: KeyPath
    column: KeyPath
    field: Cell
    secret: bool | None
    label: str
    is_custom: bool = False
    is_before_password: bool = False


class _Table(NamedTuple):
    """A table's dialect, the index of its first data row, and its columns (``None`` for label/value pairs)."""

    layout: Layout
    first: int
    columns: Columns | None


def _values(document: Document, table: _Table | None, chosen: Sequence[str]) -> Iterator[_Value]:
    """Every field with its path; the fields that name columns and rows are only in the paths."""
    if table is None:
        return

    columns = table.columns
    is_keepass = columns is not None and set(columns.names).issuperset(_KEEPASS_COLUMNS)
    is_escaped = is_keepass and f'"{_KEEPASS_COLUMNS[1]}"' in document.text  # a spreadsheet drops these quotes
    layout, rows = resolve_layout(document, table.layout._replace(is_escaped=is_escaped), max(table.first - 1, 0))
    rows = [row for row in rows[table.first :] if not _is_empty(document, row)]

    backslash_remarks = _list_backslash_remarks(layout, is_keepass=is_keepass)
    is_encoded = columns is not None and _is_encoded(document.text, columns)
    parts = _split_rows(document, layout, rows, columns, chosen)
    for count, part in enumerate(parts):
        check_value_limits(part.path, count, document)
        value = part
        if "\\\\" in document.text[part.field.begin : part.field.end]:
            value = part._replace(remarks=part.remarks + backslash_remarks)
        yield _unescape_html(value) if is_encoded else value


def _list_backslash_remarks(layout: Layout, *, is_keepass: bool) -> tuple[str, ...]:
    """The remarks on a field that has a doubled backslash."""
    if layout.is_escaped:
        return (_UNESCAPED_REMARK,)
    if is_keepass:
        return (_DOUBLED_BACKSLASH_REMARK,)
    return ()


def _split_rows(
    document: Document, layout: Layout, rows: Sequence[Sequence[Cell]], columns: Columns | None, chosen: Sequence[str]
) -> Iterator[_Value]:
    """The parts of every cell. Without ``columns``, each row is a name and its value."""
    if columns is None:
        for cell in _iter_pair_cells(rows, chosen):
            yield from _split_cell(document, layout, cell, has_passwords=True)
        return

    cells = _iter_column_cells(rows, columns)
    has_passwords = bool(columns.passwords)
    parts = (part for cell in cells for part in _split_cell(document, layout, cell, has_passwords=has_passwords))
    if _ROBOFORM_COLUMN not in columns.headings:
        yield from parts
        return

    for _, row in groupby(parts, lambda part: part.row):
        yield from _read_roboform_row(list(row))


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
        return _Table(layout, 1, parse_header_row(rows[0], chosen, _CONTENT_LABELS))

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
    columns = parse_header_row(header, chosen, _CONTENT_LABELS)
    header_names = [cell.strip().casefold() for cell in header]
    absent = [column for column in chosen if not column.isdecimal() and column not in header_names]
    if absent:
        hint = f"available columns: {', '.join(filter(None, columns.names))}"
        document.reject(layout.begin, f"column not found: {', '.join(absent)}", hint)
    return columns


def _is_empty(document: Document, row: Sequence[Cell]) -> bool:
    """Whether a row is empty. A value that `migrate` has blanked is quoted, so it does not count as empty."""
    return not any(field.text.strip() or document.text[field.begin : field.end].strip() for field in row)


def _iter_column_cells(rows: Sequence[Sequence[Cell]], columns: Columns) -> Iterator[_RowCell]:
    names = make_unique_paths(columns.names)
    titles = [columns.find_row_title([field.text for field in row]) for row in rows]
    for title, (_, title_column), row in zip(
        make_unique_paths(title for title, _ in titles), titles, rows, strict=True
    ):
        for column, field in enumerate(row):
            if column != title_column:
                secret = True if column in columns.passwords else False if column in columns.password_metadata else None
                path = names[column] if column < len(names) else (column,)
                heading = columns.headings[column] if column < len(columns.headings) else ""
                # 1Password 7 decorates the headings of the fields in an item's sections.
                is_custom = strip_decoration(heading) != heading
                is_before_password = not columns.headings and column < min(columns.passwords)
                yield _RowCell(title, path, field, secret, heading, is_custom, is_before_password)


def _iter_pair_cells(rows: Sequence[Sequence[Cell]], chosen: Sequence[str]) -> Iterator[_RowCell]:
    for title, row in zip(make_unique_paths(row[0].text for row in rows), rows, strict=True):
        pairs = parse_pair_row([field.text for field in row])
        for path, pair in zip(make_unique_paths(pair.label for pair in pairs), pairs, strict=True):
            secret = pair.secret or pair.label.casefold() in chosen or None
            yield _RowCell(title, path, row[pair.begin], secret, pair.label, is_custom=True)


def _split_cell(document: Document, layout: Layout, cell: _RowCell, *, has_passwords: bool) -> Iterator[_Value]:
    """A cell, or the fields that it contains."""
    field, column = cell.field, fold_label(cell.label)
    written = document.text[field.begin : field.end]
    is_quoted = written.startswith('"')
    inner = written[1:-1] if is_quoted else written
    whole = _Value(
        path=(*cell.row, *cell.column),
        field=field,
        write=layout.writer(is_quoted=is_quoted),
        secret=cell.secret,
        remarks=(_PADDED_REMARK,) if cell.secret and field.text != field.text.strip(" ") else (),
        row=cell.row,
        label=cell.label,
        is_custom=cell.is_custom,
        is_before_password=cell.is_before_password,
    )
    if cell.secret is not None or ":" not in inner:
        yield whole
        return
    if column == "customfields" and is_quoted and (nordpass_fields := _split_nordpass_cell(layout, whole)):
        yield from nordpass_fields
        return

    lines = parse_labelled_lines(inner)
    if not _is_list_of_fields(lines, column, has_passwords=has_passwords):
        yield whole._replace(secret=any(line.secret for line in lines) or None)
        return

    for name, line in zip(make_unique_paths(line.label for line in lines), lines, strict=True):
        part = inner[line.begin : line.end]
        begin = field.begin + is_quoted + line.begin
        yield whole._replace(
            path=(*whole.path, *name),
            field=Cell(layout.unescape(part) if is_quoted else part, begin, begin + len(part)),
            write=layout.line_writer(is_quoted=is_quoted),
            secret=line.secret or None,
            label=line.label,
            is_custom=line.label not in (*KIND_LABELS, "Language"),
        )


def _is_list_of_fields(lines: Sequence[LabelledValue], column: str, *, has_passwords: bool) -> bool:
    """Whether each of a cell's ``LABEL: VALUE`` lines is a field of its own."""
    if column in _FIELD_LISTS:
        return bool(lines)
    if not any(line.secret for line in lines):
        return False
    if lines[0].label in KIND_LABELS:
        return True
    # People write `PIN: …` into a note too, among lines that only make sense together.
    if column in FREE_TEXT_LABELS:
        return False
    return len(lines) == 1 or not has_passwords


def _split_nordpass_cell(layout: Layout, whole: _Value) -> list[_Value]:
    """The custom fields in a quoted cell; none if it is stored whole."""
    text = whole.field.text
    # JSON with a recognizable secret is one secret in any file, and programs refer to it by that name.
    if find_suspicion(whole.label, text) is not None:
        return []

    def locate(offset: int) -> int:
        return whole.field.begin + 1 + offset + text.count('"', 0, offset)  # each quote is escaped

    fields = custom_fields.parse_nordpass_fields(text)
    write = layout.line_writer(is_quoted=True)
    return [
        whole._replace(
            path=(*whole.path, *name),
            field=Cell(field.value, locate(field.begin), locate(field.end)),
            write=lambda new: write(custom_fields.escape_nordpass(new)),
            secret=field.is_hidden or None,
            label=field.label,
            is_custom=True,
        )
        for name, field in zip(make_unique_paths(field.label for field in fields), fields, strict=True)
    ]


def _read_roboform_row(row: Sequence[_Value]) -> Iterator[_Value]:
    """A row's values without RoboForm's escapes, and with its fields as ``Bank.fields.LABEL``."""
    fields = []
    for value in row:
        if value.label in ("Login", "Pwd"):
            yield _unescape_roboform(value)
        elif value.label in (_ROBOFORM_COLUMN, "") and (field := custom_fields.parse_roboform_field(value.field.text)):
            fields.append((value, field))
        else:
            yield value

    for name, (value, field) in zip(make_unique_paths(field.label for _, field in fields), fields, strict=True):
        yield _unescape_roboform(_narrow_to_field(value, field)._replace(path=(*value.row, "fields", *name)))


def _narrow_to_field(value: _Value, field: custom_fields.CustomField) -> _Value:
    before = value.field.text[: field.begin]
    return value._replace(
        field=value.field._replace(text=field.value),
        write=lambda new: value.write(before + format_row([new])),
        label=field.label,
        is_custom=True,
    )


def _unescape_roboform(value: _Value) -> _Value:
    text = custom_fields.unescape_roboform(value.field.text)
    return value._replace(
        field=value.field._replace(text=text),
        write=lambda new: value.write(custom_fields.escape_roboform(new)),
        remarks=value.remarks if text == value.field.text else (*value.remarks, _ROBOFORM_REMARK),
    )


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
