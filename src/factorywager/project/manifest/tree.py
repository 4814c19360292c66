"""Parse one manifest into its values and the position of each key."""

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Any, Final
lazy import datetime
lazy import tomllib
lazy from bisect import bisect_right

from factorywager.formats.structured.toml_text import TomlPath, describe_toml_error, walk_document
from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.formats.document import describe_encoding_error

from .problem import FilePosition, ManifestProblem

MAX_MANIFEST_BYTES: Final = 1 << 20  # bytes of one file; files written by hand have a hundredth of it
_MAX_DEPTH: Final = 12  # nested tables and lists; the grammar needs 7
_CONFLICT: Final = ("<<<<<<< ", "=======", ">>>>>>> ")  # git-merge(1), "How conflicts are presented"
_WHERE: Final = re.compile(r"\(at line ([0-9]+), column ([0-9]+)\)")


class ManifestTree(NamedTuple):
    """The values of one file.

    Attributes:
        file: its name, as errors have it.
        values: as `tomllib` reads them.
        places: the place of each key, by its path from the root of ``values``.
    """

    file: str
    values: Mapping[str, Any]
    places: Mapping[TomlPath, FilePosition]

    def place(self, path: TomlPath) -> FilePosition:
        """The place of a key, or of the nearest key above it that has one."""
        while path and path not in self.places:
            path = path[:-1]
        return self.places.get(path, FilePosition(self.file))

    def subtree(self, *keys: str) -> ManifestTree:
        """The table at these keys as a tree of its own; empty if there is none."""
        values: Any = self.values
        for key in keys:
            values = values.get(key) if isinstance(values, Mapping) else None
        size = len(keys)
        places = {path[size:]: place for path, place in self.places.items() if path[:size] == keys}
        return ManifestTree(self.file, values if isinstance(values, Mapping) else {}, places)


@lru_cache(maxsize=8)  # every app of a monorepo reads the root's manifest, which lists them all
def parse_manifest(raw: bytes, file: str) -> ManifestTree | ManifestProblem:
    """The values of a file, or the problem that prevents reading them."""
    if len(raw) > MAX_MANIFEST_BYTES:
        return ManifestProblem(FilePosition(file), f"the file is too large (limit: {MAX_MANIFEST_BYTES:,} bytes)")
    try:
        text = raw.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        return ManifestProblem(FilePosition(file, raw.count(b"\n", 0, error.start) + 1), *describe_encoding_error(raw))
    text = text.replace("\r\n", "\n")
    try:
        values = tomllib.loads(text)
    except RecursionError:
        return ManifestProblem(FilePosition(file), "tables or arrays are nested too deeply")
    except ValueError as error:  # TOMLDecodeError, and Python's limit on the digits of an integer
        return _describe_toml_error(str(error), text, file)
    if _measure_depth(values) > _MAX_DEPTH:
        return ManifestProblem(FilePosition(file), f"tables are nested too deeply (limit: {_MAX_DEPTH} levels)")
    values = _stringify_dates(values)
    walk = walk_document(text)
    line_starts = [0, *(newline.end() for newline in re.finditer("\n", text))]
    return ManifestTree(
        file, values, {path: _locate_offset(file, line_starts, offset) for path, offset in walk.key_offsets.items()}
    )


def _describe_toml_error(message: str, text: str, file: str) -> ManifestProblem:
    position = _WHERE.search(message)
    lines = text.count("\n") + 1
    place = FilePosition(file, int(position[1]), int(position[2])) if position else FilePosition(file, lines)
    if text.split("\n")[place.line - 1].startswith(_CONFLICT):
        return ManifestProblem(place, "unresolved git merge conflict")
    return ManifestProblem(place, f"invalid TOML: {describe_toml_error(message)}")


def _locate_offset(file: str, line_starts: list[int], offset: int) -> FilePosition:
    line = bisect_right(line_starts, offset)
    return FilePosition(file, line, offset - line_starts[line - 1] + 1)


def _stringify_dates(value: Any) -> Any:
    """Replace each date with a string, so that the result can be stored as JSON and users need not quote dates."""
    if isinstance(value, dict):
        return {key: _stringify_dates(child) for key, child in value.items()}
    if isinstance(value, list):
        return [_stringify_dates(child) for child in value]
    return value.isoformat() if isinstance(value, datetime.date | datetime.time) else value


def _measure_depth(value: object) -> int:
    """The depth of a value's nesting; iterative, as `tomllib` allows deep nesting."""
    deepest, stack = 0, [(value, 0)]
    while stack:
        node, depth = stack.pop()
        deepest = max(deepest, depth)
        inner = node.values() if isinstance(node, dict) else node if isinstance(node, list) else ()
        stack += [(child, depth + 1) for child in inner]
    return deepest
