"""Renders the summary line, an entry's details and the notes as styled text."""

from collections.abc import Iterator
from typing import Final

from factorywager.addons.diagnostics.overview.details import EntryDetails
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.diagnostics.overview.summary import describe_outcome, list_unchecked
from factorywager.addons.diagnostics.overview.usage import CHART_DAYS, EntryUsage
from factorywager.cli.times import format_age, format_local
from factorywager.model import Ref
from factorywager.model.plurals import format_count
from factorywager.model.ref import describe_store, escape_text

from .actions import split_fix
from .rows import MARKS, StyledText, Tone, render_date, wrap_text

_BARS: Final = "▁▂▃▄▅▆▇█"
_MAX_VERSIONS: Final = 5
_LABEL_WIDTH: Final = 11  # columns


def render_summary(overview: Overview, width: int = 78) -> list[StyledText]:
    """The line at the top: how many there are, and how many need attention."""
    state: StyledText = (describe_outcome(overview), Tone.SOON if overview.has_problems else Tone.GOOD)
    if overview.is_partial and not overview.has_problems:
        state = ("Loading…", Tone.QUIET)
    where = format_count(len(overview.entries), "secret") + (
        "" if overview.origins else f" in {describe_store(overview.store)}"
    )
    project, rest = escape_text(overview.project), [(where, Tone.PLAIN), (" · ", Tone.QUIET), state]
    if not project:
        return rest
    does_fit = len(project) + 3 + sum(len(text) for text, _ in rest) <= width
    return [(project, Tone.HEAD), (" · " if does_fit else "\n", Tone.QUIET), *rest]


def render_details(
    overview: Overview, ref: Ref, details: EntryDetails | None, width: int
) -> Iterator[list[StyledText]]:
    """One entry: why it needs attention, its dates, its readers, its history, and what a rotation touches."""
    yield from _wrap_field("", overview.get_name(ref), width, Tone.HEAD)
    for item in overview.needing_attention:
        if item.ref == ref:
            mark, tone = MARKS[item.why]
            reason, command = split_fix(item)
            for number, line in enumerate(wrap_text(reason, width - 2)):
                yield [(f"{'' if number else mark:<2}", tone), (line, tone)]
            if command is not None:
                yield from _wrap_field("  press f to run: ", f"fw {command}", width, Tone.PLAIN)

    head, where = ("from", overview.origins[ref].description) if ref in overview.origins else ("stored as", str(ref))
    yield from _wrap_field(f"{head:<{_LABEL_WIDTH}}", where, width, Tone.PLAIN)
    info = next((entry for entry in overview.entries if Ref(entry.service, entry.name) == ref), None)
    if info is None:
        yield [(f"Not found in {describe_store(overview.store)}.", Tone.QUIET)]
        return

    yield _render_field(
        "changed",
        f"{format_local(info.modified)}, {format_age(info.modified, overview.now)} ago" if info.modified else "-",
    )
    yield [*_render_field("expires", "")[:1], render_date(info.expires, overview.now)]
    yield from _render_usage(overview, ref, width)

    if details is None:
        return
    if details.is_protected:
        yield _render_field("protected", "yes")
    for number, version in enumerate(details.versions[:_MAX_VERSIONS]):
        now = "  current" if version.current else ""
        yield _render_field("" if number else "history", f"{version.number:>3}  {format_local(version.written)}{now}")
    for head, lines in (("sources", details.sources), ("used in", details.places), ("rotation", details.rotation)):
        for number, text in enumerate(lines):
            yield from _wrap_field(f"{'' if number else head:<{_LABEL_WIDTH}}", text, width, Tone.PLAIN)


def render_notes(overview: Overview, width: int) -> Iterator[list[StyledText]]:
    """The warnings, and what is not known."""
    for warning in overview.causes:
        yield from _wrap_field("", warning, width, Tone.SOON)
    for note in list_unchecked(overview):
        yield from _wrap_field("", note, width, Tone.QUIET)


def _render_field(label: str, text: str) -> list[StyledText]:
    return [(f"{label:<{_LABEL_WIDTH}}", Tone.QUIET), (text, Tone.PLAIN)]


def _wrap_field(before: str, text: str, width: int, tone: Tone) -> Iterator[list[StyledText]]:
    for number, line in enumerate(wrap_text(text, max(8, width - len(before)))):
        yield [(" " * len(before) if number else before, Tone.QUIET), (line, tone)]


def _render_usage(overview: Overview, ref: Ref, width: int) -> Iterator[list[StyledText]]:
    usage = overview.usage.get(ref)
    if usage is None:
        yield _render_field("reads", "none recorded" if overview.usage or overview.unused is not None else "unknown")
        return
    bars = max(8, min(CHART_DAYS // 3, width - _LABEL_WIDTH))
    yield [*_render_field("reads", "")[:1], (render_sparkline(usage, bars), Tone.GOOD)]
    yield _render_field("", f"{CHART_DAYS} days ago{'today':>{max(6, bars - 11)}}")
    programs = sorted(usage.programs.items(), key=lambda pair: (-pair[1], pair[0]))
    for program, times in programs[:3]:
        count = "once" if times == 1 else f"{times:,} times"
        yield from _wrap_field(" " * _LABEL_WIDTH, f"{program}, {count}", width, Tone.PLAIN)


def render_sparkline(usage: EntryUsage, bars: int) -> str:
    """The reads over time, the earliest first."""
    counts = usage.counts(bars)
    peak = max(counts) or 1
    return "".join(_BARS[-(-count * (len(_BARS) - 1) // peak)] if count else "·" for count in counts)
