"""Remove strings from an array in a manifest, keeping its layout and comments."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Any, Final

from factorywager.formats.structured.toml_text import TomlWalk
from factorywager.project.manifest.writing import verify_edit

_SEPARATOR: Final = re.compile(r"[ \t]*,[ \t]*")


def remove_from_list(text: str, path: tuple[str, ...], items: Collection[str]) -> str:
    """Return the text without these items of an array. An array that loses its last item stays, empty.

    Raises:
        UneditableManifestError: the array has a form that cannot be edited.
    """
    import tomllib

    edited = text.replace("\r\n", "\n")
    expected = tomllib.loads(edited)
    values: Any = expected
    for key in path:
        values = values[key]
    leaves = [leaf for leaf in TomlWalk(edited).leaves() if leaf.path[:-1] == path]
    for leaf, value in reversed(list(zip(leaves, values, strict=True))):
        if value in items:
            edited = _cut_item(edited[: leaf.begin], edited[leaf.end :])
    values[:] = [value for value in values if value not in items]
    return verify_edit(edited, expected, text)


def _cut_item(before: str, after: str) -> str:
    """Join the text around an item, without its comma, and without its line if nothing else is on it."""
    if separator := _SEPARATOR.match(after):
        after = after[separator.end() :]
    elif before.rstrip(" \t").endswith(","):
        before = before.rstrip(" \t")[:-1]
    if after.startswith("\n"):
        before = before.rstrip(" \t").removesuffix("\n")
    return before + after
