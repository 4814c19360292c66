"""Copies of the user's TOML configuration, without comments, proxies and secrets."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any

from ...errors import CorruptError
from .registries import Registries, has_secret_name


def read_user_toml(registries: Registries, path: str) -> dict[str, Any]:
    """Return one of the user's files as a table.

    Raises:
        CorruptError: it is not TOML.
    """
    if not (text := registries.read_user_file(path)):
        return {}
    import tomllib

    try:
        return tomllib.loads(text)
    except ValueError:
        raise CorruptError(f"{path} is not valid TOML", hint="fix the file, then try again") from None


def write_toml(table: Mapping[str, Any], conceal: Callable[[str, str], str]) -> str:
    """Return a table as TOML, without the texts whose keys look secret.

    Args:
        conceal: takes a key and its text, and returns the text to write.
    """

    def list_pairs(table: Mapping[str, Any]) -> list[str]:
        return [
            f"{json.dumps(key, ensure_ascii=False)} = {write(key, value)}"
            for key, value in table.items()
            if not (has_secret_name(key) and (not isinstance(value, dict) or "value" in value))
        ]

    def write(key: str, value: object) -> str:
        if isinstance(value, dict):
            return f"{{ {', '.join(list_pairs(value))} }}"
        if isinstance(value, list):
            return f"[{', '.join(write(key, each) for each in value)}]"
        return json.dumps(conceal(key, value) if isinstance(value, str) else value, ensure_ascii=False, default=str)

    return "".join(f"{pair}\n" for pair in list_pairs(table))
