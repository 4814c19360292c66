"""Edit strings and arrays in a TOML document, and keep the rest: comments, layout and newlines."""

from __future__ import annotations

import re
from collections.abc import Sequence

from .toml_text import TomlPath, TomlWalk
from .toml_writing import format_toml_value

_OPENING = re.compile(r"=[ \t]*\[")


def replace_string(text: str, path: TomlPath, value: str) -> str:
    """Replace the string at a path."""
    leaf = next(leaf for leaf in TomlWalk(text).leaves() if leaf.path == path)
    return text[: leaf.begin] + format_toml_value(value) + text[leaf.end :]


def insert_strings(text: str, path: TomlPath, index: int, values: Sequence[str], sibling: str) -> str:
    """Insert strings into an array before the element at `index`, or into an empty or missing array.

    Args:
        sibling: the key of a string in the same table; a missing array is written after it.
    """
    walk = TomlWalk(text)
    leaves = {leaf.path: leaf for leaf in walk.leaves()}
    written = ", ".join(map(format_toml_value, values))
    if (offset := walk.key_offsets.get((*path, index))) is not None:
        return f"{text[:offset]}{written}, {text[offset:]}"
    if path in walk.key_offsets and (opening := _OPENING.search(text, walk.key_offsets[path])):
        return text[: opening.end()] + written + text[opening.end() :]
    key, end = walk.key_offsets[*path[:-1], sibling], leaves[*path[:-1], sibling].end
    start = text.rfind("\n", 0, key) + 1
    if re.match(r"[ \t]*[,}]", text[end:]):  # an inline table
        return f"{text[:end]}, {path[-1]} = [{written}]{text[end:]}"
    end += len(re.split(r"\r?\n", text[end:], maxsplit=1)[0])
    newline = "\r\n" if "\r\n" in text else "\n"
    return f"{text[:end]}{newline}{text[start:key]}{path[-1]} = [{written}]{text[end:]}"


def delete_strings(text: str, path: TomlPath, count: int) -> str:
    """Remove the first strings of an array."""
    spans = [leaf for leaf in TomlWalk(text).leaves() if leaf.path[:-1] == path]
    if count < len(spans):
        return text[: spans[0].begin] + text[spans[count].begin :]
    return text[: spans[0].begin] + re.sub(r"\A\s*,", "", text[spans[-1].end :])
