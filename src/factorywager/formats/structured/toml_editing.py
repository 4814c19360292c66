"""Set, append and delete in a TOML document, and keep the rest: comments, layout and newlines.

Each edit is verified by parsing the result and comparing it with the expected values.
It raises `UneditableTomlError` if the document has a form that does not allow it.
"""

import re
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import groupby
from typing import Any, Final
lazy import tomllib

from .toml_text import TomlPath, TomlStatement, TomlWalk, walk_document
from .toml_writing import format_toml_header, format_toml_key, format_toml_value, write_document

_AFTER_LAST_ITEM: Final = re.compile(r"[ \t]*(,?)[ \t]*(?:#[^\r\n]*)?(?=\r?\n)")  # if its line ends there
_SEPARATOR: Final = re.compile(r"[ \t]*,[ \t]*")
_COMMA_ON_LATER_LINE: Final = re.compile(r"\A((?:\s|#.*)*+),")
_NEWLINES: Final = ("\n", "\r\n")
_CANNOT_EDIT: Final = "cannot edit the file automatically because of the way it is formatted"


class UneditableTomlError(ValueError):
    """The document is formatted in a way that cannot be edited automatically."""

    def __init__(self, message: str = _CANNOT_EDIT) -> None:
        super().__init__(message)


def set_value(text: str, path: TomlPath, value: object, *, after: str | None = None) -> str:
    """Replace a value, or add a key to an existing table.

    Args:
        after: the key of the same table that a new one follows; by default its last.
    """
    written = format_toml_value(value)
    expected = parse_document(text)
    get_value(expected, path[:-1])[path[-1]] = _parse_value(written)

    walk = walk_document(text)
    if path in walk.spans:
        return verify_edit(splice(text, *walk.spans[path], written), expected)
    return verify_edit(_add_pair(text, walk, path, written, after), expected)


def _add_pair(text: str, walk: TomlWalk, path: TomlPath, written: str, after: str | None) -> str:
    table = path[:-1]
    previous = _find_last_statement(walk, table, table if after is None else (*table, after))
    if previous.path == table and table in walk.spans:  # NAME = {}
        return splice(text, *walk.spans[table], f"{{ {format_toml_key(str(path[-1]))} = {written} }}")

    # A table without a header of its own has dotted keys.
    key = ".".join(map(format_toml_key, map(str, path[len(previous.table) :])))
    if previous.table in walk.spans:  # an inline table
        return splice(text, previous.end, previous.end, f", {key} = {written}")

    indent = text[_skip_indent(text, previous.begin) : previous.begin]
    end = _find_line_end(text, previous.end)
    last_newline = "\n" if end == len(text) else ""
    return splice(text, end, end, f"\n{indent}{key} = {written}{last_newline}")


def _find_last_statement(walk: TomlWalk, table: TomlPath, path: TomlPath) -> TomlStatement:
    """The last statement about ``path`` after which a key of ``table`` can be written."""
    for statement in sorted(walk.statements, reverse=True):
        if _starts_with(table, statement.table) and _starts_with(statement.path, path):
            return statement
    raise UneditableTomlError  # only the headers of its subtables name the table


def add_table(
    text: str, path: tuple[str, ...], keys: Mapping[str, object], *, after: TomlPath = (), comment: str = ""
) -> str:
    """Add a table under its own header, between empty lines.

    Args:
        after: the table that it follows. Without that table, it goes to the end.
        comment: whole lines to write above the header.
    """
    pairs = write_document(keys)
    expected = parse_document(text)
    get_value(expected, path).update(parse_document(pairs))

    lines = f"{comment}{format_toml_header(path)}\n{pairs}"
    if after:
        return verify_edit(insert_lines(text, find_table_end(text, after), lines), expected)

    # The empty lines at the end stay, so that `delete_value` gives the same text back.
    gap = "\n" if text.endswith("\n") else "\n\n"
    return verify_edit(splice(text, len(text), len(text), f"{gap}{lines}") if text else lines, expected)


def insert_items(text: str, path: TomlPath, values: Sequence[object], index: int | None = None) -> str:
    """Insert values into an existing array before the item at ``index``, or append them."""
    spans = walk_document(text).spans
    if path not in spans:  # an array of tables, [[NAME]]
        raise UneditableTomlError

    written = ", ".join(map(format_toml_value, values))
    expected = parse_document(text)
    items = get_value(expected, path)
    count = len(items)
    index = count if index is None else index
    items[index:index] = _parse_value(f"[{written}]")

    if index < count:
        begin, _ = spans[*path, index]
        return verify_edit(splice(text, begin, begin, f"{written}, "), expected)
    if count:
        return verify_edit(_append_after(text, *spans[*path, count - 1], written), expected)
    inside = spans[path][0] + 1
    return verify_edit(splice(text, inside, inside, written), expected)


def _append_after(text: str, begin: int, end: int, written: str) -> str:
    """Write after an array's last item. If that has a line of its own, so has the new one, and a comment stays."""
    indent = text[text.rfind("\n", 0, begin) + 1 : begin]
    rest = _AFTER_LAST_ITEM.match(text, end)
    if indent.strip() or rest is None:
        return splice(text, end, end, f", {written}")

    comma = rest[1]
    ending = rest[0] if comma else f",{rest[0]}"
    return splice(text, end, rest.end(), f"{ending}\n{indent}{written}{comma}")


def delete_value(text: str, path: TomlPath) -> str:
    """Delete an array's item, or a key or table that shares no line with others. Comments around it stay."""
    expected = parse_document(text)
    parent = get_value(expected, path[:-1])
    del parent[path[-1]]

    walk = walk_document(text)
    if path[:-1] in walk.spans and isinstance(parent, list):
        return verify_edit(_cut_item(text, *walk.spans[path]), expected)

    on_own_lines = [statement for statement in walk.statements if statement.table not in walk.spans]
    for is_deleted, group in groupby(reversed(on_own_lines), lambda statement: _starts_with(statement.path, path)):
        if is_deleted:
            statements = list(group)
            text = _cut_lines(text, statements[-1].begin, statements[0].end)

    # A table that only the deleted lines have named goes with them.
    if path[:-1] and path[:-1] not in walk_document(text).key_offsets:
        del get_value(expected, path[:-2])[path[-2]]
    return verify_edit(text, expected)


def _cut_item(text: str, begin: int, end: int) -> str:
    """Remove an item with its comma, and with its line if nothing else is on it."""
    before, after = text[:begin], text[end:]
    if separator := _SEPARATOR.match(after):
        after = after[separator.end() :]
    elif before.rstrip(" \t").endswith(","):
        before = before.rstrip(" \t")[:-1]
    else:
        after = _COMMA_ON_LATER_LINE.sub(r"\1", after)
    if after.startswith(_NEWLINES):
        before = _remove_newline(before.rstrip(" \t"))
    return before + after


def _cut_lines(text: str, begin: int, end: int) -> str:
    """Remove whole lines, and the empty line above them if no other line needs it."""
    before = text[: _skip_indent(text, begin)]
    after = text[end:].partition("\n")[2]
    if before.endswith(("\n\n", "\n\r\n")) and after[:1] in ("", "\r", "\n"):
        before = _remove_newline(before)
    return before + after


def has_header(text: str, path: TomlPath) -> bool:
    """Whether a table is written as ``[NAME]``, and not inline or as dotted keys."""
    return any(statement.table == statement.path == path for statement in walk_document(text).statements)


# --- for an edit that chooses its own place ------------------------------------------------------


def parse_document(text: str) -> dict[str, Any]:
    """The values of a document, in a form that `verify_edit` can compare.

    Raises:
        ValueError: it is not valid TOML.
    """
    return tomllib.loads(text.removeprefix("\ufeff"), parse_float=_parse_float)


def get_value(document: dict[str, Any], path: TomlPath) -> Any:
    """The value at a path of a parsed document, to which any missing tables are added."""
    value: Any = document
    for key in path:
        value = value[key] if isinstance(key, int) else value.setdefault(key, {})
    return value


def verify_edit(edited: str, expected: Mapping[str, Any]) -> str:
    """Return the edited text if it has the expected values."""
    with suppress(ValueError):
        if parse_document(edited) == expected:
            return edited
    raise UneditableTomlError


def splice(text: str, begin: int, end: int, new: str) -> str:
    """Replace a part of the text. The new part gets the text's newlines."""
    newline = "\r\n" if "\r\n" in text else "\n"
    return text[:begin] + new.replace("\n", newline) + text[end:]


def insert_lines(text: str, offset: int, lines: str) -> str:
    """Insert lines at an offset, with one empty line between them and any text on either side."""
    before, after = text[:offset].rstrip("\r\n"), text[offset:].lstrip("\r\n")
    above = "\n\n" if before else ""
    below = "\n" if after else ""
    return splice(text, len(before), len(text) - len(after), f"{above}{lines}{below}")


def find_table_end(text: str, path: TomlPath) -> int:
    """The end of a table's last key, before the comment of the next table; the text's end if there is no such table."""
    key_offsets = walk_document(text).key_offsets
    last = max((offset for key, offset in key_offsets.items() if _starts_with(key, path)), default=len(text))
    following = [offset for offset in key_offsets.values() if offset > last]
    if not following:
        return len(text)
    return find_comment_start(text, text.rfind("\n", 0, min(following)) + 1)


def find_comment_start(text: str, line_start: int) -> int:
    """The start of the comment directly above a line, unless that is the file's opening comment."""
    start = line_start
    while start:
        previous = text.rfind("\n", 0, start - 1) + 1
        if not text[previous:start].lstrip().startswith("#"):
            return start
        start = previous
    return line_start


def _parse_value(written: str) -> Any:
    return parse_document(f"value = {written}")["value"]


def _parse_float(written: str) -> float | str:
    return written if written.endswith("nan") else float(written)  # as a float, it would not equal itself


def _starts_with(path: TomlPath, start: TomlPath) -> bool:
    return path[: len(start)] == start


def _skip_indent(text: str, offset: int) -> int:
    """The start of the spaces before an offset."""
    return len(text[:offset].rstrip(" \t"))


def _find_line_end(text: str, offset: int) -> int:
    return offset + len(re.split(r"\r?\n", text[offset:], maxsplit=1)[0])


def _remove_newline(text: str) -> str:
    return text.removesuffix("\n").removesuffix("\r")
