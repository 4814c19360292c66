"""Renders an `Overview` as a self-contained HTML page, with light, dark and print styles."""

import os
import re
from collections.abc import Callable, Iterator
from datetime import datetime, timedelta
from html import escape
from itertools import groupby
from typing import Final

from factorywager.addons.diagnostics.attention import AttentionItem, AttentionReason
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Info, Ref
from factorywager.system.files.writing import check_can_write, write_atomically

from .overview import Overview
from .summary import LABELS, describe_missing, format_summary, list_unchecked
from .usage import CHART_DAYS, EntryUsage

_WRITE_TIMEOUT: Final = 10.0  # seconds for the file
_BARS: Final = 30
_EXPIRY_WARNING: Final = timedelta(days=14)
_COMMAND: Final = re.compile("`([^`]*)`")

_STYLE: Final = (
    ":root{color-scheme:light dark;--ink:#1b1b1f;--quiet:#63636e;--line:#dcdce3;--paper:#fff;--code:#f2f2f5;"
    "--urgent:#a3271f;--soon:#8a5a00;--good:#176b3a}"
    "@media(prefers-color-scheme:dark){:root{--ink:#e4e4ea;--quiet:#9a9aa6;--line:#3a3a44;--paper:#17171b;"
    "--code:#26262d;--urgent:#ff8f85;--soon:#e5b454;--good:#7fcf9b}}"
    "body{font:15px/1.5 system-ui,sans-serif;max-width:60rem;margin:2rem auto;padding:0 1rem;color:var(--ink);"
    "background:var(--paper)}h1{font-size:1.5rem;margin-bottom:0}h2{font-size:1.1rem;margin-top:2rem}"
    "p{margin:.4em 0}.quiet,th{color:var(--quiet)}.urgent{color:var(--urgent)}.soon{color:var(--soon)}"
    ".good{color:var(--good)}table{border-collapse:collapse;width:100%}"
    ".all{table-layout:fixed}"
    "th{font-weight:normal;text-align:left;font-size:.85em}td,th{padding:.3em .8em .3em 0;vertical-align:top}"
    "tr+tr td,thead+tbody td{border-top:1px solid var(--line)}td:first-child{overflow-wrap:anywhere;min-width:9rem}"
    "td{font-variant-numeric:tabular-nums}bdi,code{font-family:ui-monospace,monospace;font-size:.92em}"
    "code{background:var(--code);padding:.1em .25em;border-radius:.2em;white-space:pre-wrap}"
    "svg{width:7.5rem;height:1.2rem;fill:var(--good);vertical-align:middle}"
    "@page{margin:18mm}@media print{:root{--ink:#000;--quiet:#444;--line:#bbb;--paper:#fff;--code:#fff;--urgent:#000;"
    "--soon:#000;--good:#000}body{max-width:none;margin:0;padding:0;font-size:10pt}tr{break-inside:avoid}"
    "h2{break-after:avoid}thead{display:table-header-group}}"
)
_POLICY: Final = "default-src 'none'; style-src 'unsafe-inline'"
_TONES: Final = {AttentionReason.LEAKED: "urgent", AttentionReason.UNUSED: "quiet"}


def write_page(path: str, page: str) -> Flow[None]:
    """Write the page, replacing the file's contents.

    Raises:
        ArgumentValueError, AccessDeniedError, StorageFullError, PlatformError: as `write_atomically`.
    """
    yield Work(lambda: write_atomically(os.path.abspath(path), page.encode(), 0o644), Deadline(_WRITE_TIMEOUT))


def check_page_path(path: str) -> Flow[None]:
    """Raise the errors that `write_page` would raise."""
    yield Work(lambda: check_can_write(os.path.abspath(path)), Deadline(_WRITE_TIMEOUT))


def render_html(overview: Overview, shown: Callable[[str], str]) -> str:
    """Return the overview as an HTML page.

    Args:
        shown: writes invisible characters, and those that reorder text, as escapes.
    """
    return "\n".join(_Page(overview, shown).lines()) + "\n"


class _Page:
    def __init__(self, overview: Overview, shown: Callable[[str], str]) -> None:
        self._overview = overview
        self._shown = shown

    def lines(self) -> Iterator[str]:
        overview = self._overview
        title = overview.project or overview.store
        attention_items = overview.needing_attention

        yield '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        yield '<meta name="viewport" content="width=device-width,initial-scale=1">'
        yield f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">'
        yield f"<title>{self._escape(title)} - fw status</title><style>{_STYLE}</style></head><body>"

        yield f"<h1>{self._render_name(title)}</h1>"
        yield f'<p class="{"soon" if overview.has_problems else "good"}">{self._escape(format_summary(overview))}</p>'
        yield f'<p class="quiet">{overview.now.astimezone():%Y-%m-%d %H:%M}. This report contains no secret values.</p>'
        yield from (f"<p>{self._render_sentence(note)}</p>" for note in (*describe_missing(overview), *overview.causes))

        if attention_items:
            yield "<h2>Needs attention</h2><table><thead><tr><th>secret<th>problem<th>details</tr></thead><tbody>"
            yield from map(self._render_finding, attention_items)
            yield "</tbody></table>"

        for service, infos in groupby(overview.entries, lambda info: info.service):
            yield f"<h2>{self._render_name(service)}</h2><table class='all'><thead>"
            yield (
                f"<tr><th>secret<th>last changed<th>expires<th>reads in {CHART_DAYS} days"
                "<th>last read</tr></thead><tbody>"
            )
            yield from map(self._render_entry, infos)
            yield "</tbody></table>"

        if notes := list_unchecked(overview):
            yield "<h2>Not checked</h2>"
            yield from (f'<p class="quiet">{self._render_sentence(note)}</p>' for note in notes)
        yield "</body></html>"

    def _render_finding(self, item: AttentionItem) -> str:
        tone = _TONES.get(item.why, "soon")
        why = f'<td class="{tone}">{LABELS[item.why]}'
        return (
            f"<tr><td>{self._render_name(self._overview.get_name(item.ref))}{why}"
            f"<td>{self._render_sentence(item.detail)}</tr>"
        )

    def _render_entry(self, info: Info) -> str:
        overview = self._overview
        ref = Ref(info.service, info.name)
        name = self._render_name(overview.get_name(ref))
        is_near = info.expires is not None and info.expires <= overview.now + _EXPIRY_WARNING
        expires = f'<td class="{"soon" if is_near else ""}">{_format_day(info.expires)}'
        usage = overview.usage.get(ref)
        reads = (
            "<td><td>"
            if usage is None
            else f"<td>{_render_chart(usage)}<td>{_format_day(usage.last)}, {self._escape(usage.program)}"
        )
        return f"<tr><td>{name}<td>{_format_day(info.modified or info.created)}{expires}{reads}</tr>"

    def _escape(self, text: str) -> str:
        return escape(self._shown(text))

    def _render_name(self, text: str) -> str:
        """Render a name so that it cannot reorder the surrounding text (HTML, 4.5.24)."""
        return f"<bdi>{self._escape(text)}</bdi>"

    def _render_sentence(self, text: str) -> str:
        return _COMMAND.sub(r"<code>\1</code>", self._escape(text))


def _format_day(moment: datetime | None) -> str:
    return "" if moment is None else f"{moment.astimezone():%Y-%m-%d}"


def _render_chart(usage: EntryUsage) -> str:
    counts = usage.counts(_BARS)
    most = max(counts) or 1
    bars = "".join(
        f'<rect x="{4 * index}" y="{16 - 16 * count / most:.1f}" width="3" height="{16 * count / most:.1f}"/>'
        for index, count in enumerate(counts)
        if count
    )
    total = f"{sum(counts):,} reads"
    return f'<svg viewBox="0 0 {4 * _BARS} 16" role="img" aria-label="{total}"><title>{total}</title>{bars}</svg>'
