"""`Row`: a line of a list, as pieces of text with a tone; what the lists of the screen show."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from enum import Enum
from functools import partial
from typing import Final, NamedTuple, TypeAlias

from ..cli.output import shown
from ..cli.spans import age
from ..cli.terminal.width import width as width_of
from ..health.attention import AttentionReason, Needy
from ..model import Info, Ref
from ..overview.overview import Overview

EVERYTHING: Final = ""  # the key of all services in their list
_SOON: Final = timedelta(days=14)


class Tone(Enum):
    """What a piece of text means; the screen gives each a look."""

    PLAIN = "plain"
    QUIET = "quiet"
    HEAD = "head"
    URGENT = "urgent"
    SOON = "soon"
    GOOD = "good"


Piece: TypeAlias = tuple[str, Tone]
Cells: TypeAlias = Sequence[tuple[str, Tone, int]]

MARKS: Final = {
    AttentionReason.DUE: ("●", Tone.SOON),
    AttentionReason.LEAKED: ("●", Tone.URGENT),
    AttentionReason.DIFFERS: ("●", Tone.SOON),
    AttentionReason.REFUSED: ("?", Tone.SOON),
    AttentionReason.UNUSED: ("○", Tone.QUIET),
}


class Row(NamedTuple):
    """
    Attributes:
        key: an entry, or a service; ``None`` for a line that cannot be selected.
        pieces: each with its least width; the last one takes what is left.  They may be made when it is drawn.
    """

    key: Ref | str | None
    pieces: Cells | Callable[[], Cells]

    def fitted(self, width: int) -> Iterator[Piece]:
        """The pieces for a line of this width."""
        left = width
        pieces = self.pieces() if callable(self.pieces) else self.pieces
        for at, (text, tone, wanted) in enumerate(pieces):
            room = left if at == len(pieces) - 1 else min(wanted, left)
            if room > 0:
                yield fitted(text, room), tone
            left -= room


def fitted(text: str, width: int) -> str:
    """``text`` without control characters, in exactly so many columns."""
    text = shown(text)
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


def service_rows(overview: Overview, width: int) -> list[Row]:
    """The services, those of this directory first, each with the number of its entries and of those in need."""
    entries = Counter(info.service for info in overview.entries)
    needy = Counter(ref.service for ref in {each.ref for each in overview.needy})
    own = [service for service in overview.services if service in entries]
    names = {EVERYTHING: "everything", **{service: service for service in [*own, *sorted(entries.keys() - set(own))]}}
    if own and overview.project:
        names[own[0]] = overview.project
    rows = []
    for service, name in names.items():
        count = entries.total() if service == EVERYTHING else entries[service]
        wants = needy.total() if service == EVERYTHING else needy[service]
        room = max(4, width - 8)
        mark = ("●", Tone.SOON, 2) if wants else ("", Tone.PLAIN, 2)
        rows.append(Row(service, (mark, (_end(name, room), Tone.PLAIN, room), (f"{count:>6,}", Tone.QUIET, 0))))
    return rows


def _end(name: str, width: int) -> str:
    """The end of a name that is too long: services begin alike, ``com.example.``."""
    return name if len(name) <= width or not name.isascii() else f"…{name[1 - width :]}"


def entry_rows(overview: Overview, width: int, service: str = EVERYTHING, text: str = "") -> list[Row]:
    """What needs somebody, with the reason; then all other entries, by service.

    Args:
        width: of the list, in columns.
        service: only its entries.
        text: only entries whose name or variable contains it.
    """

    def is_wanted(ref: Ref) -> bool:
        names = f"{ref.name}\n{overview.variables.get(ref, '')}".casefold()
        return service in (EVERYTHING, ref.service) and text.casefold() in names

    first: dict[Ref, Needy] = {}
    for each in overview.needy:
        if is_wanted(each.ref) and (each.ref not in first or each.why is AttentionReason.LEAKED):
            first[each.ref] = each
    infos = [info for info in overview.entries if is_wanted(Ref(info.service, info.name))]
    names = [shown(ref.name) for ref in [*first, *(Ref(each.service, each.name) for each in infos)]]
    groups = [_named(overview, each.service)[2:] for each in infos]  # their headings begin two columns earlier
    widest = max(map(width_of, {*names, *groups}), default=0)
    column = max(8, min(widest, width * 2 // 5)) + 2
    rows = []
    if first:
        rows += [_heading("needs you")]
        rows += [_needy_row(each, column) for each in first.values()]
        rows += [Row(None, ())]
    for number, (group, found) in enumerate(_by_service(overview, infos, first)):
        if number:
            rows += [Row(None, ())]
        rows += [_group_row(overview, group, column, () if number else _columns(width))]
        rows += [Row(Ref(info.service, info.name), partial(_cells, overview, info, column, width)) for info in found]
    if not (overview.entries or text):
        rows += [Row(None, (("there are no entries yet: + stores one", Tone.QUIET, 0),))]
    absent = [name for name in overview.absent if text.casefold() in name.casefold()]
    if absent and service in (EVERYTHING, *overview.services):
        rows += [Row(None, ()), _heading("required by the project, and not in this store")]
        rows += [Row(None, (("", Tone.PLAIN, 2), (name, Tone.QUIET, 0))) for name in absent]
    return rows


def _by_service(
    overview: Overview, infos: Iterable[Info], besides: Mapping[Ref, object]
) -> Iterator[tuple[str, list[Info]]]:
    found: dict[str, list[Info]] = {service: [] for service in overview.services}
    for info in infos:
        if Ref(info.service, info.name) not in besides:
            found.setdefault(info.service, []).append(info)
    return ((service, each) for service, each in found.items() if each)


def _heading(text: str) -> Row:
    return Row(None, ((text, Tone.HEAD, 0),))


def _group_row(overview: Overview, service: str, column: int, heads: Sequence[tuple[str, int]]) -> Row:
    return Row(
        None, ((_named(overview, service), Tone.HEAD, column + 2), *((head, Tone.QUIET, wide) for head, wide in heads))
    )


def _named(overview: Overview, service: str) -> str:
    return overview.project if service in overview.services and overview.project else service


def _columns(width: int) -> list[tuple[str, int]]:
    """The columns for which there is room, beside the name."""
    columns = [("age", 7)]
    if width >= 48:
        columns.append(("expires", 12))
    if width >= 58:
        columns.append(("last used", 0))
    return columns


def _needy_row(needy: Needy, column: int) -> Row:
    mark, tone = MARKS[needy.why]
    return Row(needy.ref, ((mark, tone, 2), (needy.ref.name, Tone.PLAIN, column), (reason(needy), tone, 0)))


def _cells(overview: Overview, info: Info, column: int, width: int) -> Cells:
    """The line of an entry that needs nobody."""
    usage = overview.usage.get(Ref(info.service, info.name))
    cells = {
        "age": (age(info.modified or info.created, overview.now), Tone.QUIET),
        "expires": day(info.expires, overview.now),
        "last used": (f"{age(usage.last, overview.now)}  {usage.program}" if usage else "-", Tone.QUIET),
    }
    pieces = [(*cells[head], wide) for head, wide in _columns(width)]
    return (("", Tone.PLAIN, 2), (info.name, Tone.PLAIN, column), *pieces)


def day(moment: datetime | None, now: datetime) -> Piece:
    """A date, and whether it is near."""
    if moment is None:
        return "-", Tone.QUIET
    return f"{moment.astimezone():%Y-%m-%d}", Tone.SOON if moment <= now + _SOON else Tone.PLAIN


def reason(needy: Needy) -> str:
    """The reason without the command, which a key runs."""
    _, found, rest = needy.detail.partition("; ")
    return rest if found and needy.detail.startswith("`") else needy.detail
