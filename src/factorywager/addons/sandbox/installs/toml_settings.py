"""Copies of the user's TOML configuration, without comments, proxies and secrets."""

from collections.abc import Callable, Mapping
from typing import Any
lazy import tomllib

from factorywager.errors import CorruptError
lazy from factorywager.formats.structured.toml_writing import write_document

from .registries import Registries, has_secret_name


def read_user_toml(registries: Registries, path: str) -> dict[str, Any]:
    """Return one of the user's files as a table.

    Raises:
        CorruptError: it is not TOML.
    """
    if not (text := registries.read_user_file(path)):
        return {}
    try:
        return tomllib.loads(text)
    except ValueError:
        raise CorruptError(f"{path} is not valid TOML", hint="fix the file, then try again") from None


def write_toml(table: Mapping[str, Any], conceal: Callable[[str, str], str]) -> str:
    """Return a table as TOML, without the texts whose keys look secret.

    Args:
        conceal: takes a key and its text, and returns the text to write.
    """

    def redact(key: str, value: Any) -> Any:
        if isinstance(value, dict):
            return {
                name: redact(name, member)
                for name, member in value.items()
                if not (has_secret_name(name) and (not isinstance(member, dict) or "value" in member))
            }
        if isinstance(value, list):
            return [redact(key, element) for element in value]
        return conceal(key, value) if isinstance(value, str) else value

    return write_document(redact("", dict(table)))
