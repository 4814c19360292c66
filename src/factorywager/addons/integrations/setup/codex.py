"""The entry for `fw agent mcp` in Codex's ``config.toml``."""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Mapping, Sequence
from textwrap import wrap
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.formats.structured.toml_text import TomlWalk
from factorywager.model.agent_variables import FORWARDED_VARIABLES

from .change import ToolChange, setting_conflict_error

TOOL_TIMEOUT: Final = 3660  # seconds; a minute more than the longest `timeout` that the server's tools accept

_TABLE: Final = ("mcp_servers", "factorywager")
# With the empty line above it, and without the comments above the next table.
_OWN_TABLE: Final = re.compile(
    r"""^\n?[ \t]*\[mcp_servers\.["']?factorywager["']?[].].*\n?(?:(?:[ \t]*(?:#.*)?\n)*[ \t]*[^\s[#].*\n?)*""",
    re.MULTILINE,
)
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
    gap = "" if not text.strip() else "\n" if text.endswith("\n") else "\n\n"
    settings = _format_settings({"command": "factorywager", "args": ["mcp"], **_SETTINGS})
    new = text + _match_newlines(
        f"{gap}[{'.'.join(_TABLE)}]\n{settings}env_vars = [{_format_names(FORWARDED_VARIABLES)}]\n", text
    )
    try:
        load_toml(new, path)
    except CorruptError:
        raise setting_conflict_error(path, "servers are not defined as [mcp_servers.NAME] tables") from None
    return new


def remove_entry(text: str, path: str) -> str:
    """The text without our table and its subtables; unchanged if the server is defined in another way."""
    wanted, new = load_toml(text, path), _OWN_TABLE.sub("", text)
    del wanted[_TABLE[0]][_TABLE[1]]
    return new if {_TABLE[0]: {}} | load_toml(new, path) == wanted else text


def update_entry(text: str, entry: Mapping[str, Any], path: str) -> ToolChange:
    """Add the settings and variables that an existing entry lacks, and keep the values that it has."""
    listed = entry.get("env_vars", [])
    if not isinstance(listed, list):
        raise setting_conflict_error(path, "`env_vars` is not an array")
    known = [variable.get("name") if isinstance(variable, dict) else variable for variable in listed]
    names = [name for name in FORWARDED_VARIABLES if name not in known]
    keys = {*entry, *(["startup_timeout_sec"] if "startup_timeout_ms" in entry else [])}
    lines = _format_settings({key: value for key, value in _SETTINGS.items() if key not in keys})
    if not names and not lines:
        return ToolChange((text,))

    walk = TomlWalk(text.replace("\ufeff", " ", 1))
    for _ in walk.leaves():
        pass
    places = {key: walk.key_offsets[*_TABLE, key] for key in ("command", "env_vars") if key in entry}
    if any(text[text.rfind("\n", 0, offset) + 1 : offset].strip() for offset in places.values()):
        raise setting_conflict_error(
            path, f"the server factorywager is outdated, and is not defined as a [{'.'.join(_TABLE)}] table"
        )

    insertions = {}
    if "env_vars" not in places:
        lines += f"env_vars = [{_format_names(names)}]\n"
    elif names:
        offset = text.index("[", places["env_vars"]) + 1
        insertions[offset] = _format_names(names).removesuffix("\n" if text[offset] in "\r\n" else "")
    insertions[text.rfind("\n", 0, places["command"]) + 1] = lines

    new = text
    for offset in sorted(insertions, reverse=True):
        new = new[:offset] + _match_newlines(insertions[offset], text) + new[offset:]
    return ToolChange((new,), advice="The existing entry was out of date; restart codex in this project.")


def _format_settings(settings: Mapping[str, object]) -> str:
    return "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())


def _format_names(names: Sequence[str]) -> str:
    return "".join(f"\n  {line}" for line in wrap(" ".join(f'"{name}",' for name in names), 116)) + "\n"


def _match_newlines(added: str, text: str) -> str:
    return added.replace("\n", "\r\n") if "\r\n" in text else added
