"""The width of the terminal, and text and tables that fit it."""

import os
from collections.abc import Iterator, Sequence
from typing import Final

lazy from wcwidth import wcswidth

_MIN_WIDTH, _MAX_WIDTH, _DEFAULT_WIDTH = 40, 200, 80  # columns
_READABLE: Final = 16  # columns that a text needs beside others if it is more than twice as long

_GAP: Final = 2
_NO_CONTROLS: Final = dict.fromkeys((*range(0x20), *range(0x7F, 0xA0)))  # `wcswidth` returns -1 for them


def terminal_width(descriptor: int = 1) -> int:
    """The width of the terminal at a descriptor, or ``$COLUMNS``; between 40 and 200."""
    try:
        width = int(os.environ.get("COLUMNS") or os.get_terminal_size(descriptor).columns or _DEFAULT_WIDTH)
    except OSError, ValueError:
        width = _DEFAULT_WIDTH
    return max(_MIN_WIDTH, min(width, _MAX_WIDTH))


def display_width(text: str) -> int:
    """Columns on a terminal: ideographs and emoji take two, combining marks and control characters none."""
    if text.isascii():
        return len(text)
    return wcswidth(text.translate(_NO_CONTROLS))


def wrap_lines(text: str, available: int, indent: int = 0, *, keeps_commands: bool = False) -> list[str]:
    """Lines of at most ``available`` columns, broken at spaces, the further ones ``indent`` columns to the right.

    A command in back quotes stays whole if one line can hold it, or with ``keeps_commands``.  A longer word is left for
    the terminal to break, so that it can be copied in one piece.
    """
    lines = [""]
    used = -1  # nothing stands before the first piece, not even a space
    for piece in _split_words(text, display_width(text) if keeps_commands else available - indent):
        size = display_width(piece)
        if used <= indent or used + 1 + size <= available:  # another line would have no more room
            lines[-1] += piece if used < 0 else f" {piece}"
            used += 1 + size
        elif piece:
            lines[-1] = lines[-1].rstrip(" ")
            lines.append(" " * indent + piece)
            used = indent + size
    return lines


def _split_words(text: str, available: int) -> Iterator[str]:
    """The words, with a command in back quotes as one of them if it fits."""
    pending: list[str] = []
    quoted = False
    for word in text.split(" "):
        pending.append(word)
        quoted ^= word.count("`") % 2 == 1
        if not quoted:
            whole = " ".join(pending)
            yield from [whole] if display_width(whole) <= available else pending
            pending = []
    yield from pending


def layout_table(
    rows: Sequence[Sequence[str]], available: int | None, droppable: Sequence[str] = ()
) -> list[list[str]]:
    """The lines of each row, its columns aligned; no word is broken.

    What is wider than ``available`` loses the columns with the heads ``droppable``, one after the other.  Then its
    cells go on below, broken at spaces.  If that is not enough, each row is a record: a line for each head and its
    cell.
    """
    columns = [list(column) for column in zip(*rows, strict=True)]
    widths = [max(map(display_width, column)) for column in columns]
    if available is None:
        return _layout_columns(columns, widths)

    for head in droppable:
        if _overflow(widths, available) <= 0:
            break
        kept = [number for number, column in enumerate(columns) if column[0] != head]
        columns = [columns[number] for number in kept]
        widths = [widths[number] for number in kept]

    if _overflow(widths, available) > 0:
        fits_when_shrunk = _shrink_columns(widths, columns, available)
        if not fits_when_shrunk:
            return _layout_as_records(list(zip(*columns, strict=True)), available)
    return _layout_columns(columns, widths)


def _layout_columns(columns: Sequence[Sequence[str]], widths: Sequence[int]) -> list[list[str]]:
    return [_layout_row(row, widths) for row in zip(*columns, strict=True)]


def _overflow(widths: Sequence[int], available: int) -> int:
    """The number of columns that the terminal lacks."""
    return sum(widths) + _GAP * (len(widths) - 1) - available


def _shrink_columns(widths: list[int], columns: Sequence[Sequence[str]], available: int) -> bool:
    """Shrink the widest columns until the table fits. Return ``False`` if long words or `_READABLE` prevent that."""
    min_widths = [
        max(
            _READABLE if size > 2 * _READABLE else 0,
            *(display_width(word) for cell in column for word in cell.split(" ")),
        )
        for size, column in zip(widths, columns, strict=True)
    ]
    if _overflow(min_widths, available) > 0:
        return False

    widths[:] = [max(minimum, min(size, available)) for minimum, size in zip(min_widths, widths, strict=True)]
    while _overflow(widths, available) > 0:
        widest = max(
            (number for number, size in enumerate(widths) if size > min_widths[number]), key=widths.__getitem__
        )
        widths[widest] -= 1
    return True


def _layout_as_records(rows: Sequence[Sequence[str]], available: int) -> list[list[str]]:
    headers, *rest = rows
    header_width = max(map(display_width, headers))
    result: list[list[str]] = [[]]
    for row in rest:
        lines = [] if len(result) == 1 else [""]
        for head, cell in zip(headers, row, strict=True):
            cell_width = available - _GAP - header_width
            if all(display_width(word) <= cell_width for word in cell.split(" ")):
                lines += _layout_row((head, cell), (header_width, cell_width))
            else:
                lines += [head, *wrap_lines(cell, available)]
        result.append(lines)
    return result


def _layout_row(row: Sequence[str], widths: Sequence[int]) -> list[str]:
    cells = [wrap_lines(cell, limit) for cell, limit in zip(row, widths, strict=True)]
    result = []
    for number in range(max(map(len, cells))):
        parts = [cell[number] if number < len(cell) else "" for cell in cells]
        padded = (part + " " * (limit - display_width(part)) for part, limit in zip(parts, widths, strict=True))
        result.append((" " * _GAP).join(padded).rstrip())
    return result
