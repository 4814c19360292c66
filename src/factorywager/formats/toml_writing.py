"""Write what `tomllib` has read as a new TOML document."""

from __future__ import annotations

from collections.abc import Mapping

from .toml_editing import write_string


def write_document(table: Mapping[str, object]) -> str:
    """Return a table as TOML, with one line for each key. Nested tables are inline."""
    return "".join(f"{pair}\n" for pair in _list_pairs(table))


def _list_pairs(table: Mapping[str, object]) -> list[str]:
    return [f"{write_string(key)} = {_write_value(value)}" for key, value in table.items()]


def _write_value(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(_list_pairs(value)) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_write_value, value)) + "]"
    if isinstance(value, bool):
        return str(value).lower()
    return write_string(value) if isinstance(value, str) else str(value)
