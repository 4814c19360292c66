"""The entry for `fw agent mcp` in Codex's ``config.toml``."""

import tomllib
from collections.abc import Mapping, Sequence
from textwrap import wrap
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.formats.structured.toml_editing import (
    UneditableTomlError,
    add_table,
    delete_value,
    has_header,
    insert_items,
    set_value,
)
from factorywager.formats.structured.toml_writing import TomlSource
from factorywager.model.agent_variables import FORWARDED_VARIABLES

from .change import ToolChange, setting_conflict_error

TOOL_TIMEOUT: Final = 3660  # seconds; a minute more than the longest `timeout` that the server's tools accept

_TABLE: Final = ("mcp_servers", "factorywager")
# Without `required`, Codex waits only one second for the server before it sends its first request.
_SETTINGS: Final = {"required": True, "startup_timeout_sec": 30, "tool_timeout_sec": TOOL_TIMEOUT}


def load_toml(text: str, path: str) -> dict[str, Any]:
    """Parse the text of a TOML file.

    Raises:
        CorruptError: the text is not valid TOML.
    """
    try:
        return tomllib.loads(text.removeprefix("\ufeff"))
    except tomllib.TOMLDecodeError:
        raise CorruptError(f"{path} is not valid TOML", hint="fix the file, then try again") from None


def add_entry(text: str, path: str) -> str:
    """The text with our table at its end.

    Raises:
        ConflictError: the servers are in an inline table, which cannot be extended.
    """
    entry = {"command": "factorywager", "args": ["mcp"], **_SETTINGS, "env_vars": _format_array(FORWARDED_VARIABLES)}
    try:
        return add_table(text, _TABLE, entry)
    except UneditableTomlError:
        raise setting_conflict_error(path, "servers are not defined as [mcp_servers.NAME] tables") from None


def remove_entry(text: str) -> str:
    """The text without our table and its subtables; unchanged if the server is defined in another way."""
    return delete_value(text, _TABLE) if has_header(text, _TABLE) else text


def update_entry(text: str, entry: Mapping[str, Any], path: str) -> ToolChange:
    """Add the settings and variables that an existing entry lacks, and keep the values that it has."""
    listed = entry.get("env_vars", [])
    if not isinstance(listed, list):
        raise setting_conflict_error(path, "`env_vars` is not an array")
    known = [variable.get("name") if isinstance(variable, dict) else variable for variable in listed]
    names = [name for name in FORWARDED_VARIABLES if name not in known]
    keys = {*entry, *(["startup_timeout_sec"] if "startup_timeout_ms" in entry else [])}
    settings = {key: value for key, value in _SETTINGS.items() if key not in keys}
    if not names and not settings:
        return ToolChange((text,))
    if not has_header(text, _TABLE):
        raise setting_conflict_error(
            path, f"the server factorywager is outdated, and is not defined as a [{'.'.join(_TABLE)}] table"
        )

    for key, value in settings.items():
        text = set_value(text, (*_TABLE, key), value)
    if "env_vars" not in entry:
        text = set_value(text, (*_TABLE, "env_vars"), _format_array(names))
    elif names:
        try:
            text = insert_items(text, (*_TABLE, "env_vars"), [TomlSource(_wrap_names(names))], index=0)
        except UneditableTomlError:
            raise setting_conflict_error(path, "`env_vars` is not written as `env_vars = […]`") from None
    return ToolChange((text,), advice="The existing entry was out of date; restart codex in this project.")


def _format_array(names: Sequence[str]) -> TomlSource:
    return TomlSource(f"[\n  {_wrap_names(names)},\n]")


def _wrap_names(names: Sequence[str]) -> str:
    """The items of an array, without a last comma. There are too many for one line."""
    return "\n  ".join(wrap(" ".join(f'"{name}",' for name in names), 116)).removesuffix(",")
