"""Suggest the pass-through setting for Turborepo and tox, whose tasks get only the variables that are listed."""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final, NamedTuple

from factorywager.formats.structured.json_text import blank_comments


class PassThroughLine(NamedTuple):
    """The line, and the section to which it belongs; ``None`` for the whole file."""

    section: str | None
    line: str


def _check_turbo(text: str, variables: Sequence[str]) -> PassThroughLine | None:
    """Check a turbo.json of version 2.0 or later; older ones have a ``pipeline``, and pass on every variable.

    A package's file, which extends another, cannot list the variables.
    """
    document = json.loads(blank_comments(text))
    if not isinstance(document, dict) or "tasks" not in document or "extends" in document:
        return None
    if document.get("envMode") == "loose":
        return None
    listed = _select_strings(document.get("globalPassThroughEnv"))
    missing = _list_unmatched(variables, [*listed, *_select_strings(document.get("globalEnv"))])
    return PassThroughLine(None, f'"globalPassThroughEnv": {json.dumps([*listed, *missing])}') if missing else None


def _check_tox_ini(text: str, variables: Sequence[str]) -> PassThroughLine | None:
    from configparser import ConfigParser, Error

    parser = ConfigParser(strict=False, interpolation=None)
    try:
        parser.read_string(text)
    except Error as error:
        raise ValueError(str(error)) from None
    setting = parser["testenv"] if parser.has_section("testenv") else {}
    listed = re.findall(r"[^\s,]+", setting.get("pass_env") or setting.get("passenv") or "")
    missing = _list_unmatched(variables, listed)
    return PassThroughLine("testenv", f"pass_env = {', '.join([*listed, *missing])}") if missing else None


def _check_tox_toml(text: str, variables: Sequence[str]) -> PassThroughLine | None:
    import tomllib

    base = tomllib.loads(text).get("env_run_base")
    listed = _select_strings(base.get("pass_env") if isinstance(base, dict) else None)
    missing = _list_unmatched(variables, listed)
    return PassThroughLine("env_run_base", f"pass_env = {json.dumps([*listed, *missing])}") if missing else None


def _select_strings(setting: Any) -> list[str]:
    return [element for element in setting if isinstance(element, str)] if isinstance(setting, list) else []


def _list_unmatched(variables: Sequence[str], patterns: Sequence[str]) -> list[str]:
    return [name for name in variables if not any(fnmatchcase(name, pattern) for pattern in patterns)]


# By the tool's file: its command, and the reader.
_READERS: Final[Mapping[str, tuple[str, Callable[[str, Sequence[str]], PassThroughLine | None]]]] = {
    **dict.fromkeys(("turbo.json", "turbo.jsonc"), ("turbo", _check_turbo)),
    "tox.ini": ("tox", _check_tox_ini),
    "tox.toml": ("tox", _check_tox_toml),
}
TOOL_BY_CONFIG_FILE: Final = {file: tool for file, (tool, _) in _READERS.items()}


def find_pass_through_line(file: str, text: str, variables: Sequence[str]) -> PassThroughLine | None:
    """The line that a file needs; ``None`` if it needs none.

    Args:
        file: one of `TOOL_BY_CONFIG_FILE`.
        variables: those that the tool's tasks read.

    Raises:
        ValueError, RecursionError: the file is damaged.
    """
    return _READERS[file][1](text.removeprefix("\ufeff"), variables)
