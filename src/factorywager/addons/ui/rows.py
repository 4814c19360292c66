"""Builds the rows of the terminal UI's lists of services and secrets."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from enum import Enum
from functools import partial
from typing import Final, NamedTuple

from rich.cells import chop_cells

from factorywager.addons.diagnostics.attention import AttentionItem, AttentionReason
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.cli.times import format_age
from factorywager.model import Info, Ref
from factorywager.model.ref import escape_text
from factorywager.model.suggestions import fold_text
from factorywager.system.terminal.width import display_width as width_of
from factorywager.system.terminal.width import wrap_lines

from .actions import split_fix

ALL_SERVICES: Final = ""  # the key of all services in their list
_EXPIRY_WARNING: Final = timedelta(days=14)
_COLUMNS: Final = (("age", 6), ("expires", 12), ("last read", 9))  # after the name, with their widths
_GAP: Final = 2  # columns after a name
_MIN_NAME_WIDTH: Final = 8


class Tone(Enum):
    """What a piece of text means; the screen gives each a look."""

    PLAIN = "plain"
    QUIET = "quiet"
    HEAD = "head"
    URGENT = "urgent"
    SOON = "soon"
    GOOD = "good"


type StyledText = tuple[str, Tone]
type Cells = Sequence[tuple[str, Tone, int]]

_NO_MARK: Final = ("", Tone.PLAIN)
MARKS: Final = {
    AttentionReason.DUE: ("●", Tone.SOON),
    AttentionReason.LEAKED: ("●", Tone.URGENT),
    AttentionReason.DIFFERS: ("●", Tone.SOON),
    AttentionReason.REFUSED: ("?", Tone.SOON),
    AttentionReason.UNUSED: ("○", Tone.QUIET),
}


class ListRow(NamedTuple):
    """One line of a list, made of styled cells.

    Attributes:
        key: a secret, a service or a missing variable; ``None`` for a line that cannot be selected.
        pieces: the cells, each with its width; the last takes the rest. May be a function, called when drawn.
        is_continued: whether it continues the row above.
    """

    key: Ref | str | None
    pieces: Cells | Callable[[], Cells]
    is_continued: bool = False

    def fit(self, width: int) -> Iterator[StyledText]:
        """The pieces for a line of this width."""
        left = width
        pieces = self.pieces() if callable(self.pieces) else self.pieces
        for index, (text, tone, wanted) in enumerate(pieces):
            available = left if index == len(pieces) - 1 else min(wanted, left)
            if available > 0:
                yield fit_to_width(text, available), tone
            left -= available


def fit_to_width(text: str, width: int) -> str:
    """``text`` without control characters, in exactly so many columns."""
    text = escape_text(text)
    if (wide := width_of(text)) <= width:
        return text + " " * (width - wide)
    kept, left = "", width - 1
    for character in text:
        left -= width_of(character)
        if left < 0:
            left += width_of(character)
            break
        kept += character
    return f"{kept}…{' ' * left}"


def wrap_text(text: str, width: int) -> list[str]:
    """``text`` without control characters, in lines that fit; a longer word is broken."""
    width = max(2, width)
    lines: list[str] = []
    for line in wrap_lines(escape_text(text), width):
        lines += chop_cells(line, width) if width_of(line) > width else [line]
    return lines


def _wrap_row(key: Ref | str | None, mark: StyledText, text: StyledText, width: int) -> list[ListRow]:
    """A row with one text after its mark, on as many lines as it needs."""
    return [
        ListRow(key, (("" if number else mark[0], mark[1], 2), (line, text[1], 0)), number > 0)
        for number, line in enumerate(wrap_text(text[0], width - 2))
    ]


def build_service_rows(overview: Overview, width: int) -> list[ListRow]:
    """The services, those of this directory first, each with its number of secrets and a mark for problems."""
    entries = Counter(info.service for info in overview.entries)
    flagged = {item.ref.service for item in overview.needing_attention}
    listed = [service for service in overview.services if service in entries]
    available = max(4, width - 8)
    rows = []
    for service in [ALL_SERVICES, *listed, *sorted(entries.keys() - set(listed))]:
        is_all = service == ALL_SERVICES
        mark = "●" if service in flagged or (is_all and flagged) else ""
        count = f"{entries.total() if is_all else entries[service]:>6,}"
        first, *more = wrap_text("All secrets" if is_all else _get_service_label(overview, service), available)
        rows.append(ListRow(service, ((mark, Tone.SOON, 2), (first, Tone.PLAIN, available), (count, Tone.QUIET, 0))))
        rows += [ListRow(service, (("", Tone.PLAIN, 2), (line, Tone.PLAIN, 0)), True) for line in more]
    return rows


def build_entry_rows(overview: Overview, width: int, service: str = ALL_SERVICES, text: str = "") -> list[ListRow]:
    """The secrets that need attention, with the reason; then all others, by service.  Long texts wrap.

    Args:
        width: of the list, in columns.
        service: only its entries.
        text: only entries whose name, variable or service contains it.
    """

    def matches_filter(ref: Ref) -> bool:
        names = fold_text(f"{ref.name}\n{overview.get_name(ref)}\n{_get_service_label(overview, ref.service)}")
        return service in (ALL_SERVICES, ref.service) and fold_text(text) in names

    # A secret has only one row, which shows a leak rather than any other problem.
    problems: dict[Ref, AttentionItem] = {}
    for item in overview.needing_attention:
        if matches_filter(item.ref) and (item.ref not in problems or item.why is AttentionReason.LEAKED):
            problems[item.ref] = item
    infos = [info for info in overview.entries if matches_filter(Ref(info.service, info.name))]
    column = _measure_name_column(overview, problems, infos, width)

    sections = []
    if problems:
        rows = [row for item in problems.values() for row in _attention_rows(overview, item, column, width)]
        sections.append([*_heading("Needs attention", width), *rows])
    sections += _build_service_sections(overview, _by_service(overview, infos, problems), column, width)

    missing = [name for name in overview.missing if fold_text(text) in fold_text(name)]
    if missing and service in (ALL_SERVICES, *overview.services):
        rows = [row for name in missing for row in _wrap_row(name, _NO_MARK, (name, Tone.SOON), width)]
        sections.append([*_heading("Missing", width), *rows])

    if not sections:
        empty = "No matches. Press Esc to clear the filter." if text else "No secrets yet. Press + to add one."
        return _wrap_row(None, _NO_MARK, (empty, Tone.QUIET), width)
    return _join_sections(sections)


def _measure_name_column(overview: Overview, with_problems: Iterable[Ref], infos: Iterable[Info], width: int) -> int:
    """Return the width of the column of names, with the gap after it."""
    names = {_mark_protected(overview, ref, overview.get_label(ref)) for ref in with_problems}
    for info in infos:
        ref = Ref(info.service, info.name)
        names.add(_mark_protected(overview, ref, overview.get_name(ref)))

    # The names get at most half of the list. A longer name has lines of its own, and does not widen the column.
    available = width - 2 - _GAP - sum(column_width for _, column_width in _COLUMNS)
    limit = max(_MIN_NAME_WIDTH, min(width // 2, available))
    fitting = [name_width for name in names if (name_width := width_of(escape_text(name))) <= limit]
    return _GAP + max([_MIN_NAME_WIDTH, *fitting])


def _build_service_sections(
    overview: Overview, services: Iterable[tuple[str, list[Info]]], column: int, width: int
) -> Iterator[list[ListRow]]:
    """Yield each service's heading and secrets. Only the first heading has the column titles."""
    for number, (service, infos) in enumerate(services):
        if number == 0:
            rows = _head_columns(overview, service, column, width)
        else:
            rows = _heading(_get_service_label(overview, service), width)
        for info in infos:
            ref = Ref(info.service, info.name)
            name = _mark_protected(overview, ref, overview.get_name(ref))
            cells = partial(_cells, overview, info, width - 2 - column)
            rows += _name_rows(ref, _NO_MARK, name, [cells], column, width)
        yield rows


def _join_sections(sections: Sequence[Sequence[ListRow]]) -> list[ListRow]:
    """Return the rows of one or more sections, with a blank line between the sections."""
    rows = list(sections[0])
    for section in sections[1:]:
        rows += [ListRow(None, ()), *section]
    return rows


def _mark_protected(overview: Overview, ref: Ref, name: str) -> str:
    return f"{name} (protected)" if ref in overview.protected else name


def _by_service(
    overview: Overview, infos: Iterable[Info], excluded: Mapping[Ref, object]
) -> Iterator[tuple[str, list[Info]]]:
    by_service: dict[str, list[Info]] = {service: [] for service in overview.services}
    for info in infos:
        if Ref(info.service, info.name) not in excluded:
            by_service.setdefault(info.service, []).append(info)
    return ((service, group) for service, group in by_service.items() if group)


def _heading(text: str, width: int) -> list[ListRow]:
    return [ListRow(None, ((line, Tone.HEAD, 0),)) for line in wrap_text(text, width)]


def _head_columns(overview: Overview, service: str, column: int, width: int) -> list[ListRow]:
    """The heading of a service with the column titles; a long name gets lines of its own."""
    name = _get_service_label(overview, service)
    heads = [(head, Tone.QUIET, wide) for head, wide in _COLUMNS]
    if width_of(escape_text(name)) <= column:
        return [ListRow(None, ((name, Tone.HEAD, column + 2), *heads))]
    return [*_heading(name, width), ListRow(None, (("", Tone.PLAIN, column + 2), *heads))]


def _get_service_label(overview: Overview, service: str) -> str:
    """The project's name for its own service, and the profile or the app's folder for each of the others."""
    return overview.project if service == overview.service else overview.service_labels.get(service, service)


def _name_rows(
    ref: Ref, mark: StyledText, name: str, lines: Sequence[Callable[[], Cells]], column: int, width: int
) -> list[ListRow]:
    """A secret's name and the lines of cells next to it; they start below a name that is wider than its column."""

    def join(mark: StyledText, name: str, cells: Callable[[], Cells]) -> Cells:
        return ((*mark, 2), (name, Tone.PLAIN, column), *cells())

    if width_of(escape_text(name)) + _GAP <= column:
        rows, lines = [ListRow(ref, partial(join, mark, name, lines[0]))], lines[1:]
    else:
        rows = _wrap_row(ref, mark, (name, Tone.PLAIN), width)
    return rows + [ListRow(ref, partial(join, _NO_MARK, "", cells), True) for cells in lines]


def _attention_rows(overview: Overview, item: AttentionItem, column: int, width: int) -> list[ListRow]:
    mark = MARKS[item.why]
    reason = "differs from the team's value" if item.why is AttentionReason.DIFFERS else split_fix(item)[0]
    lines = [partial(tuple, [(line, mark[1], 0)]) for line in wrap_text(reason, width - 2 - column)]
    name = _mark_protected(overview, item.ref, overview.get_label(item.ref))
    return _name_rows(item.ref, mark, name, lines, column, width)


def _cells(overview: Overview, info: Info, width: int) -> Cells:
    """The `_COLUMNS` of a secret without problems; its last reader is named if there is room."""
    read = "-"
    if (usage := overview.usage.get(Ref(info.service, info.name))) is not None:
        read = format_age(usage.last, overview.now)
        longer = f"{read:<3}  {escape_text(usage.program)}"
        read = longer if width_of(longer) <= width - sum(wide for _, wide in _COLUMNS[:-1]) else read
    changed = format_age(info.modified or info.created, overview.now)
    cells = ((changed, Tone.QUIET), render_date(info.expires, overview.now), (read, Tone.QUIET))
    return [(*cell, wide) for cell, (_, wide) in zip(cells, _COLUMNS, strict=True)]


def render_date(moment: datetime | None, now: datetime) -> StyledText:
    """A date, and whether it is near."""
    if moment is None:
        return "-", Tone.QUIET
    return f"{moment.astimezone():%Y-%m-%d}", Tone.SOON if moment <= now + _EXPIRY_WARNING else Tone.PLAIN
