"""Write keys, values and whole documents as TOML."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final

_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")


def write_document(table: Mapping[str, object]) -> str:
    """Return a table as TOML, with one line for each key. Nested tables are inline."""
    return "".join(f"{pair}\n" for pair in _list_pairs(table))


def format_toml_key(name: str) -> str:
    """Return a key as TOML, quoted if it must be."""
    return name if _BARE_KEY.fullmatch(name) else format_toml_value(name)


def format_toml_value(value: object) -> str:
    """Return a value as TOML, on one line."""
    if isinstance(value, Mapping):
        return f"{{ {', '.join(_list_pairs(value))} }}" if value else "{}"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")  # TOML escapes DEL, JSON does not
    if isinstance(value, Sequence):
        return f"[{', '.join(map(format_toml_value, value))}]"
    return str(value)


def _list_pairs(table: Mapping[str, object]) -> list[str]:
    return [f"{format_toml_key(key)} = {format_toml_value(value)}" for key, value in table.items()]
