"""Add the team file to a manifest's sources, without changing any other byte."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from ...formats.toml_text import TomlWalk
from .writing import UnwritableError, end_of, inserted, key, proved, value

SOURCE: Final = "team"
CHAIN: Final = ("store", "env", SOURCE)  # a CI job that is no member has the values in its environment

_ABOUT: Final = "# Secrets shared with the team are in factorywager.team.\n"


def with_team(text: str, below: Sequence[str] = ()) -> str:
    """Return the text with the team file as a source of all variables, and as a sync remote if none exists.

    Args:
        below: the tables above the project's own: those of ``pyproject.toml``.

    Raises:
        UnwritableError: nothing can be added to the file as it is written.
    """
    import tomllib

    made = text.replace("\r\n", "\n")
    expected = own = tomllib.loads(made)
    for name in below:
        own = own[name]
    if SOURCE in own.setdefault("sources", {}):
        raise UnwritableError(f"a different source named {SOURCE} already exists")
    own["sources"][SOURCE] = {"kind": "team"}
    tables: list[tuple[tuple[str, ...], str]] = [(("sources", SOURCE), 'kind = "team"')]
    if "sync" not in own:
        own["sync"] = {SOURCE: {"store": "team"}}
        tables.append((("sync", SOURCE), 'store = "team"'))
    chain = f"chain = {value(CHAIN)}"
    if "chain" in own.get("defaults", {}):
        own["defaults"]["chain"].append(SOURCE)
        made = _lengthened(made, (*below, "defaults", "chain"))
    elif "defaults" in own:
        own["defaults"]["chain"] = [*CHAIN]
        made = inserted(made, end_of(made, (*below, "defaults")), f"{chain}\n", gap="\n")
    else:
        own["defaults"] = {"chain": [*CHAIN]}
        tables.append((("defaults",), chain))
    said = "\n".join(f"[{'.'.join(map(key, (*below, *names)))}]\n{line}\n" for names, line in tables)
    made = inserted(made, end_of(made, (*below, "project")), f"{_ABOUT}{said}", gap="\n\n")
    return proved(made, expected, text)


def _lengthened(text: str, path: tuple[str, ...]) -> str:
    """The text with one more name at the end of a list."""
    ends = [leaf.end for leaf in TomlWalk(text).leaves() if leaf.path[: len(path)] == path]
    if not ends:
        return text
    closed = re.compile(r"\s*\}|").match(text, ends[-1])  # of a link that is a table
    at = closed.end() if closed else ends[-1]
    return f"{text[:at]}, {value(SOURCE)}{text[at:]}"
