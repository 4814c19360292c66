"""Choose the lines of a repaired team file. No I/O."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from .file import LineNames, TeamFileContents, TeamLine, is_successor, parse_line_names
from .profiles import is_entry
from .unlocked_file import UnlockedTeamFile


def restore_lines(opened: UnlockedTeamFile, committed: TeamFileContents) -> tuple[TeamFileContents, list[str]]:
    """Return the contents with the damaged lines taken from a commit, and the entries and lines that are lost.

    An entry whose newest line is lost is dropped, or it would get back the value that this line has replaced.
    """
    # There are two kinds of damage: a row cannot be parsed, and an altered line can be parsed but not decrypted.
    contents = opened.contents
    rows = {number: row for number, row in contents.damaged.items() if row and not row.startswith(b'{"keys"')}
    altered = [line for lines in contents.lines.values() for line in lines if not opened.is_intact([line])]

    repaired, restored = _combine_intact_lines(opened, committed, has_damage=bool(rows or altered))
    outdated, doubtful = _find_outdated_entries(opened, repaired, rows.values(), altered)

    # If only a line's name was damaged, the line is back under its real name, and the wrong name is no loss.
    kept_ids = {line.identity for lines in repaired.values() for line in lines}
    wrong_names = {line.names for line in altered if line.identity in kept_ids}

    names_by_row = {number: parse_line_names(row) for number, row in rows.items()}
    damaged_names = {*filter(None, names_by_row.values()), *(line.names for line in altered)}
    without_lines = damaged_names - repaired.keys() - wrong_names
    lost = without_lines | outdated | (doubtful - restored)

    # Each entry that came back although no damaged line has its name accounts for one row whose name is unreadable.
    nameless_rows = [f"line {number}" for number, names in names_by_row.items() if names is None]
    lost_rows = nameless_rows[len(restored - damaged_names) :]

    for names in outdated:
        del repaired[names]
    return TeamFileContents(contents.envelopes, repaired), [*map("/".join, lost), *lost_rows]


def _combine_intact_lines(
    opened: UnlockedTeamFile, committed: TeamFileContents, *, has_damage: bool
) -> tuple[dict[LineNames, Sequence[TeamLine]], set[LineNames]]:
    """Return the lines to keep for each member and entry, and the names that have got a line from the commit."""
    combined: dict[LineNames, Sequence[TeamLine]] = {}
    restored = set()
    for names in {*opened.contents.lines, *committed.lines}:
        present = opened.contents.lines.get(names, ())
        intact = [line for line in present if opened.is_intact([line])]
        absent = [line for line in committed.lines.get(names, ()) if line not in intact and opened.is_intact([line])]

        if not intact or len(intact) < len(present):
            from_commit = absent
        elif has_damage:
            # The entry looks whole, but a merge keeps replaced lines, so the damaged line may have been its newest.
            intact_ids = {line.identity for line in intact}
            from_commit = [line for line in absent if intact_ids.intersection(line.replaces)]
        else:
            from_commit = []

        if from_commit:
            restored.add(names)
        if lines := (*intact, *from_commit):
            combined[names] = lines
    return combined, restored


def _find_outdated_entries(
    opened: UnlockedTeamFile,
    repaired: dict[LineNames, Sequence[TeamLine]],
    rows: Collection[bytes],
    altered: Sequence[TeamLine],
) -> tuple[set[LineNames], set[LineNames]]:
    """Return the entries whose remaining line a damaged one has replaced, and those for which that is uncertain."""
    contents = TeamFileContents(opened.contents.envelopes, repaired)
    replaced_ids = {identity for line in altered for identity in line.replaces}

    outdated, doubtful = set(), set()
    for names in filter(is_entry, repaired):
        for line in contents.current_lines(names, next(iter(opened.keys))):
            verdicts = {is_successor(row, line) for row in rows}
            if line.identity in replaced_ids or True in verdicts:
                outdated.add(names)
            elif None in verdicts:  # a row has the entry's name, but too little is left to tell which is newer
                doubtful.add(names)
    return outdated, doubtful
