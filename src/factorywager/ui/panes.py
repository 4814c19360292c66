"""Renders the summary line, an entry's details and the notes as styled text."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from ..cli.output import shown
from ..cli.spans import age, local
from ..model import Ref
from ..model.ref import describe_store
from ..overview.details import Details
from ..overview.overview import Overview
from ..overview.usage import DAYS, Usage
from ..overview.wording import counted, describe_outcome, unknown
from .actions import split_fix
from .rows import MARKS, Piece, Tone, day, wrap_text

_BARS: Final = "▁▂▃▄▅▆▇█"
_VERSIONS: Final = 5
_LABEL: Final = 11  # columns


def summary(overview: Overview, width: int = 78) -> list[Piece]:
    """The line at the top: how many there are, and how many need attention."""
    state: Piece = (describe_outcome(overview), Tone.SOON if overview.has_problems else Tone.GOOD)
    if overview.is_partial and not overview.has_problems:
        state = ("Loading…", Tone.QUIET)
    where = counted(len(overview.entries)) + ("" if overview.origins else f" in {overview.store}")
    project, rest = shown(overview.project), [(where, Tone.PLAIN), (" · ", Tone.QUIET), state]
    if not project:
        return rest
    does_fit = len(project) + 3 + sum(len(text) for text, _ in rest) <= width
    return [(project, Tone.HEAD), (" · " if does_fit else "\n", Tone.QUIET), *rest]


def about(overview: Overview, ref: Ref, found: Details | None, width: int) -> Iterator[list[Piece]]:
    """One entry: why it needs attention, its dates, its readers, its history, and what a rotation touches."""
    yield from _wrapped("", overview.get_name(ref), width, Tone.HEAD)
    for needy in overview.needy:
        if needy.ref == ref:
            mark, tone = MARKS[needy.why]
            reason, command = split_fix(needy)
            for number, line in enumerate(wrap_text(reason, width - 2)):
                yield [(f"{'' if number else mark:<2}", tone), (line, tone)]
            if command is not None:
                yield from _wrapped("  press f to run: ", f"fw {command}", width, Tone.PLAIN)
    head, where = ("from", overview.origins[ref].description) if ref in overview.origins else ("stored as", str(ref))
    yield from _wrapped(f"{head:<{_LABEL}}", where, width, Tone.PLAIN)
    info = next((each for each in overview.entries if Ref(each.service, each.name) == ref), None)
    if info is None:
        yield [(f"Not found in {describe_store(overview.store)}.", Tone.QUIET)]
        return
    yield _fact("changed", f"{local(info.modified)}, {age(info.modified, overview.now)} ago" if info.modified else "-")
    yield [*_fact("expires", "")[:1], day(info.expires, overview.now)]
    yield from _readers(overview, ref, width)
    if found is None:
        return
    if found.is_protected:
        yield _fact("protected", "yes")
    for number, version in enumerate(found.versions[:_VERSIONS]):
        now = "  current" if version.current else ""
        yield _fact("" if number else "history", f"{version.number:>3}  {local(version.written)}{now}")
    for head, lines in (("sources", found.sources), ("used in", found.places), ("rotation", found.rotation)):
        for number, text in enumerate(lines):
            yield from _wrapped(f"{'' if number else head:<{_LABEL}}", text, width, Tone.PLAIN)


def notes(overview: Overview, width: int) -> Iterator[list[Piece]]:
    """The warnings, and what is not known."""
    for warning in overview.warnings:
        yield from _wrapped("", warning, width, Tone.SOON)
    for note in unknown(overview):
        yield from _wrapped("", note, width, Tone.QUIET)


def _fact(label: str, text: str) -> list[Piece]:
    return [(f"{label:<{_LABEL}}", Tone.QUIET), (text, Tone.PLAIN)]


def _wrapped(before: str, text: str, width: int, tone: Tone) -> Iterator[list[Piece]]:
    for number, line in enumerate(wrap_text(text, max(8, width - len(before)))):
        yield [(" " * len(before) if number else before, Tone.QUIET), (line, tone)]


def _readers(overview: Overview, ref: Ref, width: int) -> Iterator[list[Piece]]:
    usage = overview.usage.get(ref)
    if usage is None:
        yield _fact("reads", "none recorded" if overview.usage or overview.unused is not None else "unknown")
        return
    bars = max(8, min(DAYS // 3, width - _LABEL))
    yield [*_fact("reads", "")[:1], (chart(usage, bars), Tone.GOOD)]
    yield _fact("", f"{DAYS} days ago{'today':>{max(6, bars - 11)}}")
    programs = sorted(usage.programs.items(), key=lambda each: (-each[1], each[0]))
    for program, times in programs[:3]:
        count = "once" if times == 1 else f"{times:,} times"
        yield from _wrapped(" " * _LABEL, f"{program}, {count}", width, Tone.PLAIN)


def chart(usage: Usage, bars: int) -> str:
    """The reads over time, the earliest first."""
    counts = usage.counts(bars)
    most = max(counts) or 1
    return "".join(_BARS[-(-count * (len(_BARS) - 1) // most)] if count else "·" for count in counts)
