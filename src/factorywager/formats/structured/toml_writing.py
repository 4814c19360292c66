"""Write keys, values and whole documents as TOML."""

import json
import re
from collections.abc import Mapping, Sequence
from typing import Final

from factorywager.errors import ArgumentValueError

_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")
_UNDECODED_BYTE: Final = re.compile(r"[\ud800-\udfff]")  # as Python decodes a path that is not UTF-8


class TomlSource:
    """A value that is already written as TOML, in a layout of the caller's choice."""

    def __init__(self, text: str) -> None:
        self._text = text

    def __str__(self) -> str:
        return self._text


def write_document(table: Mapping[str, object]) -> str:
    """Return a table as TOML, with one line for each key. Nested tables are inline."""
    return "".join(f"{pair}\n" for pair in _list_pairs(table))


def format_toml_header(table: Sequence[str]) -> str:
    """Return the line that opens a table, without a newline."""
    return f"[{'.'.join(map(format_toml_key, table))}]"


def format_toml_key(name: str) -> str:
    """Return a key as TOML, quoted if it must be."""
    return name if _BARE_KEY.fullmatch(name) else format_toml_value(name)


def format_toml_value(value: object) -> str:
    """Return a value as TOML, on one line.

    Raises:
        ArgumentValueError: it has a path that is not UTF-8.
    """
    if isinstance(value, Mapping):
        return f"{{ {', '.join(_list_pairs(value))} }}" if value else "{}"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, str):
        if _UNDECODED_BYTE.search(value):
            raise ArgumentValueError(
                f"cannot write the name {value!a} to a TOML file, because it is not valid UTF-8",
                hint="rename that file or folder, and run the command again",
            )
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")  # TOML escapes DEL, JSON does not
    if isinstance(value, Sequence):
        return f"[{', '.join(map(format_toml_value, value))}]"
    return str(value)


def _list_pairs(table: Mapping[str, object]) -> list[str]:
    return [f"{format_toml_key(key)} = {format_toml_value(value)}" for key, value in table.items()]
