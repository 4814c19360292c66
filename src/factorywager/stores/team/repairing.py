"""Choose the lines of a repaired team file. No I/O."""

from collections.abc import Collection, Sequence

from .file import LineNames, TeamFileContents, TeamLine, has_line, is_separator_row, is_successor, parse_line_names
from .profiles import is_entry
from .unlocked_file import UnlockedTeamFile


def restore_lines(opened: UnlockedTeamFile, committed: TeamFileContents) -> tuple[TeamFileContents, list[str]]:
    """Return the contents with the damaged lines taken from a commit, and the entries and lines that are lost.

    An entry whose newest line is lost is dropped, or it would get back the value that this line has replaced.
    """
    # There are two kinds of damage: a row cannot be parsed, and an altered line can be parsed but not decrypted.
    contents = _omit_separators(opened.contents)
    rows = {number: row for number, row in contents.damaged.items() if row and not row.startswith(b'{"keys"')}
    altered = [line for lines in contents.lines.values() for line in lines if not opened.is_intact([line])]

    repaired, restored = _combine_intact_lines(
        opened._replace(contents=contents), _omit_separators(committed), has_damage=bool(rows or altered)
    )
    outdated, doubtful = _find_outdated_entries(opened, repaired, rows.values(), altered)

    # If only a line's name was damaged, the line is back under its real name, and the wrong name is no loss.
    kept_ids = {line.identity for lines in repaired.values() for line in lines}
    wrong_names = {line.names for line in altered if line.identity in kept_ids}

    names_by_row = {number: parse_line_names(row) for number, row in rows.items()}
    damaged_names = {*filter(None, names_by_row.values()), *(line.names for line in altered)}
    without_lines = damaged_names - repaired.keys() - wrong_names

    for names in outdated:
        del repaired[names]
    restored_separators = _add_separators(opened, committed, repaired)
    lost = without_lines | outdated | (doubtful - restored - {line.names for line in restored_separators})

    # Each line that came back although no damaged line has its name accounts for one row whose name is unreadable.
    nameless_rows = [f"line {number}" for number, names in names_by_row.items() if names is None]
    explained = [*(restored - damaged_names), *(line for line in restored_separators if _is_erased(opened, line))]
    lost_rows = nameless_rows[len(explained) :]
    return TeamFileContents(contents.envelopes, repaired), [*map("/".join, lost), *lost_rows]


def _is_erased(opened: UnlockedTeamFile, separator: TeamLine) -> bool:
    """Whether no row can be recognized as this separator, by its ID or by its names."""
    has_named_row = separator.names in map(parse_line_names, opened.contents.damaged.values())
    return not has_named_row and not has_line(opened.raw, separator.identity)


def _omit_separators(contents: TeamFileContents) -> TeamFileContents:
    """Return the contents without the separators, whether intact or damaged: they hold nothing that could be lost."""
    lines = {names: [line for line in group if not line.is_separator] for names, group in contents.lines.items()}
    damaged = {number: row for number, row in contents.damaged.items() if not is_separator_row(row)}
    return contents._replace(lines={names: group for names, group in lines.items() if group}, damaged=damaged)


def _add_separators(
    opened: UnlockedTeamFile, committed: TeamFileContents, repaired: dict[LineNames, Sequence[TeamLine]]
) -> list[TeamLine]:
    """Put the repaired lines between their separators, and return those that are from the commit."""
    restored = []
    for names, lines in repaired.items():
        present = [line for line in opened.contents.lines.get(names, ()) if opened.is_intact([line])]
        in_commit = committed.lines.get(names, ())

        # An earlier release drops the separators of a line that it replaces, which is no damage.
        had_separators = any(line.is_separator for line in present) or any(line in in_commit for line in lines)
        candidates = [*in_commit, *present] if had_separators else present

        separators = _select_separators(opened, lines, candidates)
        repaired[names] = (*separators[:1], *lines, *separators[1:])
        restored += [line for line in separators if line not in present]
    return restored


def _select_separators(
    opened: UnlockedTeamFile, lines: Sequence[TeamLine], candidates: Sequence[TeamLine]
) -> list[TeamLine]:
    """Return the intact separators whose IDs an entry's lines list, each once."""
    listed_ids = {identity for line in lines for identity in line.replaces}
    separators = {
        line.identity: line
        for line in candidates
        if line.is_separator and line.identity in listed_ids and opened.is_intact([line])
    }
    return list(separators.values())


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
