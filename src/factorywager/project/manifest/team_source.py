"""Add the team file to a manifest's sources, without changing any other byte."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from factorywager.formats.structured.toml_text import TomlWalk
from factorywager.formats.structured.toml_writing import format_toml_key, format_toml_value

from .writing import UneditableManifestError, find_table_end, insert_lines, verify_edit

TEAM_SOURCE: Final = "team"
TEAM_CHAIN: Final = ("store", "env", TEAM_SOURCE)  # a CI job that is no member has the values in its environment

_COMMENT: Final = "# Secrets shared with the team are in factorywager.team.\n"


def add_team_source(text: str, parent_tables: Sequence[str] = ()) -> str:
    """Return the text with the team file as a source of all variables, and as a sync remote if none exists.

    Args:
        parent_tables: the tables above the project's own: those of ``pyproject.toml``.

    Raises:
        UneditableManifestError: nothing can be added to the file as it is written.
    """
    import tomllib

    edited = text.replace("\r\n", "\n")
    expected = table = tomllib.loads(edited)
    for name in parent_tables:
        table = table[name]
    if TEAM_SOURCE in table.setdefault("sources", {}):
        raise UneditableManifestError(f"a different source named {TEAM_SOURCE} already exists")
    table["sources"][TEAM_SOURCE] = {"kind": "team"}
    tables: list[tuple[tuple[str, ...], str]] = [(("sources", TEAM_SOURCE), 'kind = "team"')]
    if "sync" not in table:
        table["sync"] = {TEAM_SOURCE: {"store": "team"}}
        tables.append((("sync", TEAM_SOURCE), 'store = "team"'))
    chain = f"chain = {format_toml_value(TEAM_CHAIN)}"
    if "chain" in table.get("defaults", {}):
        table["defaults"]["chain"].append(TEAM_SOURCE)
        edited = _append_team_source(edited, (*parent_tables, "defaults", "chain"))
    elif "defaults" in table:
        table["defaults"]["chain"] = [*TEAM_CHAIN]
        edited = insert_lines(edited, find_table_end(edited, (*parent_tables, "defaults")), f"{chain}\n", gap="\n")
    else:
        table["defaults"] = {"chain": [*TEAM_CHAIN]}
        tables.append((("defaults",), chain))
    new_tables = "\n".join(
        f"[{'.'.join(map(format_toml_key, (*parent_tables, *names)))}]\n{line}\n" for names, line in tables
    )
    edited = insert_lines(
        edited, find_table_end(edited, (*parent_tables, "project")), f"{_COMMENT}{new_tables}", gap="\n\n"
    )
    return verify_edit(edited, expected, text)


def _append_team_source(text: str, path: tuple[str, ...]) -> str:
    """The text with one more name at the end of a list."""
    ends = [leaf.end for leaf in TomlWalk(text).leaves() if leaf.path[: len(path)] == path]
    if not ends:
        return text
    closed = re.compile(r"\s*\}|").match(text, ends[-1])  # of a chain item that is a table
    offset = closed.end() if closed else ends[-1]
    return f"{text[:offset]}, {format_toml_value(TEAM_SOURCE)}{text[offset:]}"
