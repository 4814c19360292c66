"""The line that Turborepo's or tox's configuration needs, because tasks get only the listed variables.

.. versionadded:: 1.4
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final, NamedTuple

from ...formats.json_text import without_comments


class PassingLine(NamedTuple):
    """The line, and the section to which it belongs; ``None`` for the whole file."""

    section: str | None
    line: str


def _turbo(text: str, variables: Sequence[str]) -> PassingLine | None:
    """Turborepo from 2.0 on; before, its file had a ``pipeline``, and its tasks every variable.

    The file of a package, which extends another, cannot name them.
    """
    document = json.loads(without_comments(text))
    if not isinstance(document, dict) or "tasks" not in document or "extends" in document:
        return None
    if document.get("envMode") == "loose":
        return None
    own = _texts(document.get("globalPassThroughEnv"))
    missing = _missing(variables, [*own, *_texts(document.get("globalEnv"))])
    return PassingLine(None, f'"globalPassThroughEnv": {json.dumps([*own, *missing])}') if missing else None


def _tox_ini(text: str, variables: Sequence[str]) -> PassingLine | None:
    from configparser import ConfigParser, Error

    parser = ConfigParser(strict=False, interpolation=None)
    try:
        parser.read_string(text)
    except Error as error:
        raise ValueError(str(error)) from None
    said = parser["testenv"] if parser.has_section("testenv") else {}
    own = re.findall(r"[^\s,]+", said.get("pass_env") or said.get("passenv") or "")
    missing = _missing(variables, own)
    return PassingLine("testenv", f"pass_env = {', '.join([*own, *missing])}") if missing else None


def _tox_toml(text: str, variables: Sequence[str]) -> PassingLine | None:
    import tomllib

    base = tomllib.loads(text).get("env_run_base")
    own = _texts(base.get("pass_env") if isinstance(base, dict) else None)
    missing = _missing(variables, own)
    return PassingLine("env_run_base", f"pass_env = {json.dumps([*own, *missing])}") if missing else None


def _texts(said: Any) -> list[str]:
    return [each for each in said if isinstance(each, str)] if isinstance(said, list) else []


def _missing(variables: Sequence[str], patterns: Sequence[str]) -> list[str]:
    return [name for name in variables if not any(fnmatchcase(name, pattern) for pattern in patterns)]


# By the tool's file: its command, and the reader.
_READERS: Final[Mapping[str, tuple[str, Callable[[str, Sequence[str]], PassingLine | None]]]] = {
    **dict.fromkeys(("turbo.json", "turbo.jsonc"), ("turbo", _turbo)),
    "tox.ini": ("tox", _tox_ini),
    "tox.toml": ("tox", _tox_toml),
}
FILES: Final = {file: tool for file, (tool, _) in _READERS.items()}


def passing(file: str, text: str, variables: Sequence[str]) -> PassingLine | None:
    """The line that a file needs; ``None`` if it needs none.

    Args:
        file: one of `FILES`.
        variables: those that the tool's tasks read.

    Raises:
        ValueError, RecursionError: the file is damaged.
    """
    return _READERS[file][1](text.removeprefix("\ufeff"), variables)
