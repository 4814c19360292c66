"""Add the team file to a manifest's sources, without changing any other byte."""

from collections.abc import Sequence
from typing import Final

from factorywager.formats.structured.toml_editing import (
    UneditableTomlError,
    add_table,
    get_value,
    insert_items,
    parse_document,
    set_value,
)

TEAM_SOURCE: Final = "team"
TEAM_CHAIN: Final = ("store", "env", TEAM_SOURCE)  # a CI job that is no member has the values in its environment

_COMMENT: Final = "# Secrets shared with the team are in factorywager.team.\n"


def add_team_source(text: str, parent_tables: Sequence[str] = ()) -> str:
    """Return the text with the team file as a source of all variables, and as a sync remote if none exists.

    Args:
        parent_tables: the tables above the project's own: those of ``pyproject.toml``.

    Raises:
        UneditableTomlError: nothing can be added to the file as it is written.
    """
    manifest = get_value(parse_document(text), tuple(parent_tables))
    if TEAM_SOURCE in manifest.get("sources", {}):
        raise UneditableTomlError(f"a different source named {TEAM_SOURCE} already exists")

    source = (*parent_tables, "sources", TEAM_SOURCE)
    text = add_table(text, source, {"kind": "team"}, after=(*parent_tables, "project"), comment=_COMMENT)

    defaults = (*parent_tables, "defaults")
    if "defaults" not in manifest:
        text = add_table(text, defaults, {"chain": TEAM_CHAIN}, after=source)
    elif "chain" in manifest["defaults"]:
        text = insert_items(text, (*defaults, "chain"), [TEAM_SOURCE])
    else:
        text = set_value(text, (*defaults, "chain"), TEAM_CHAIN)

    if "sync" in manifest:
        return text
    return add_table(text, (*parent_tables, "sync", TEAM_SOURCE), {"store": "team"}, after=source)
