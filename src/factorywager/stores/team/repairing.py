"""Choose the lines of a repaired team file. No I/O."""

from __future__ import annotations

from collections.abc import Sequence

from .file import LineNames, TeamFileContents, TeamLine, is_successor, parse_line_names
from .profiles import is_entry
from .unlocked_file import UnlockedTeamFile


def restore_lines(opened: UnlockedTeamFile, committed: TeamFileContents) -> tuple[TeamFileContents, list[str]]:
    """Return the contents with the damaged lines taken from a commit, and the entries and lines that are lost.

    An entry whose newest line is lost is dropped, or it would get back the value that this line has replaced.
    """
    contents = opened.contents
    rows = {number: row for number, row in contents.damaged.items() if row and not row.startswith(b'{"keys"')}
    altered = [line for lines in contents.lines.values() for line in lines if not opened.is_intact([line])]
    replaced_ids = {identity for line in altered for identity in line.replaces}
    repaired: dict[LineNames, Sequence[TeamLine]] = {}
    restored = set()
    for names in {*contents.lines, *committed.lines}:
        intact = [line for line in contents.lines.get(names, ()) if line not in altered]
        absent = [line for line in committed.lines.get(names, ()) if line not in intact and opened.is_intact([line])]
        if intact and opened.is_intact(contents.lines[names]):  # a merge keeps the line before a damaged one
            intact_ids = {line.identity for line in intact if rows or altered}
            absent = [line for line in absent if intact_ids.intersection(line.replaces)]
        if absent:
            restored.add(names)
        if intact or absent:
            repaired[names] = (*intact, *absent)

    result = TeamFileContents(contents.envelopes, repaired)
    names_by_row = {number: parse_line_names(row) for number, row in rows.items()}
    named = {*filter(None, names_by_row.values()), *(line.names for line in altered)}
    kept_ids = {line.identity for lines in repaired.values() for line in lines}
    misnamed = {line.names for line in altered if line.identity in kept_ids}
    lost = named - repaired.keys() - misnamed
    for names in list(filter(is_entry, repaired)):
        for line in result.current_lines(names, next(iter(opened.keys))):
            verdicts = {is_successor(row, line) for row in rows.values()}
            if line.identity in replaced_ids or True in verdicts:
                repaired.pop(names, None)
                lost.add(names)
            elif None in verdicts and names not in restored:
                lost.add(names)
    nameless = [f"line {number}" for number, names in names_by_row.items() if names is None]
    return result, [*map("/".join, lost), *nameless[len(restored - named) :]]
