"""Rewrite a setting's line so that it yields to a profile, and put its literal back."""

import os
from collections.abc import Callable, Collection, Iterator
from functools import partial
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.overriding import explain_misreading
from factorywager.project.dotenv.syntax.lines import index_lines, make_yielding, restore_literals
from factorywager.project.dotenv.syntax.loaders import TURBO
from factorywager.system.files.reading import decode_losslessly, encode_losslessly

from .untracked import edit_file, may_edit_file

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout


def may_make_yield(layout: DotenvLayout, file: DotenvFile) -> Flow[bool]:
    """Whether a file is the user's own, and nothing in the whole project would misread a yielding line."""
    is_own = yield from may_edit_file(layout, file)
    return is_own and layout.nearby.find_literal_reader(file.path) is None


def make_lines_yield(layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[bool]:
    """Rewrite these variables' lines, and return whether this call did."""
    has_changed = yield from edit_file(file, partial(_add_variables, names=names, turbo=TURBO in layout.table.loaders))
    layout.reload()  # also if a command that started at the same time was first
    return has_changed


def _add_variables(raw: bytes, names: Collection[str], *, turbo: bool) -> bytes:
    text = decode_losslessly(raw)
    lines = [line for line in index_lines(text).values() if line.name in names and line.form == "value"]
    for line in sorted(lines, key=lambda line: line.span, reverse=True):
        end = line.span[1]
        text = text[: end - len(line.text)] + (make_yielding(line, turbo=turbo) or line.text) + text[end:]
    return encode_losslessly(text, like=raw)


def restore_for_reader(layout: DotenvLayout, file: DotenvFile, reader: str, tell: Callable[[str], None]) -> Flow[None]:
    """Put a file's literals back, and tell the user why.

    Raises:
        ConflictError: the file cannot be written.
    """
    names = join_first(list(file.yielding))
    if (yield from edit_file(file, remove_variables)):
        tell(f"{format_path(file.path)} has plain values for {names} again, because of {_format_reader(reader)}")
    layout.reload()
    if any(other.yielding == file.yielding for other in layout.base_files):
        raise make_misread_error(file, reader, "replace each ${FW_…:-VALUE} there with its VALUE")


def make_misread_error(file: DotenvFile, reader: str, hint: str) -> ConflictError:
    """Return the error for yielding lines that a reader would take for their text."""
    lines = f"the lines of {join_first(list(file.yielding))} in {format_path(file.path)}"
    return ConflictError(f"{_format_reader(reader)} would misread {lines}", hint=hint)


def remove_variables(raw: bytes) -> bytes:
    """Return a file's contents with the literal of each yielding line."""
    return encode_losslessly(restore_literals(decode_losslessly(raw)), like=raw)


def find_misread_files(layout: DotenvLayout) -> Iterator[tuple[DotenvFile, str]]:
    """Yield each file whose yielding lines something in the whole project would misread, and what that is."""
    for file in layout.base_files:
        if not file.yielding:
            continue
        reader = explain_misreading(layout, file, "", may_start_scripts=True)
        if reader := reader or layout.nearby.find_literal_reader(file.path):
            yield file, reader


def _format_reader(reader: str) -> str:
    """Return a loader's title as it is, and a path as the user would type it."""
    return format_path(reader) if os.path.isabs(reader) else reader
