"""The sentences that sum up an `Overview`, the same wherever one is shown."""

from __future__ import annotations

from collections import Counter
from datetime import timedelta
from typing import Final

from ..health.attention import AttentionReason
from ..project.location import here, may_have_project
from .overview import Overview

_MOST_SERVICES: Final = 3  # named in a note
_MANY: Final = 10  # entries; fewer are soon made anew
_OLD: Final = timedelta(days=30)  # since the last backup


def answer(overview: Overview) -> str:
    """The number of entries, and of those that need attention, as far as that is known."""
    where = f"the {overview.store} store"
    if not overview.is_everywhere:
        where = f"{' and '.join(overview.services)} ({overview.store})"
    needy = len({each.ref for each in overview.needy})
    outcome = "nothing needs you" if not needy else f"{needy} {'needs' if needy == 1 else 'need'} you"
    known = {"copies": overview.is_searched, "unused entries": overview.unused is not None}
    unknown = [what for what, is_known in known.items() if not is_known]
    missing = f"; not looked for: {', '.join(unknown)}" if unknown else ""
    return f"{counted(len(overview.entries))} in {where}: {outcome}{missing}"


def notes(overview: Overview) -> list[str]:
    """What else is worth a line."""
    return [*_free(overview), *_elsewhere(overview), *_unsaved(overview), *unknown(overview)]


def unknown(overview: Overview) -> list[str]:
    """What could not be found out, and why."""
    report = overview.report
    unsearched = [] if report is None else [f"{each.path} was not searched: {each.why}" for each in report.unsearched]
    if not overview.is_searched:
        unsearched = [f"copies in plain text were not searched for: `fw status .{overview.option}` does"]
    return [*unsearched, *overview.unknown]


def counted(entries: int) -> str:
    """``1 entry``, ``2 entries``."""
    return f"{entries:,} {'entry' if entries == 1 else 'entries'}"


def _free(overview: Overview) -> list[str]:
    """A note on the entries that never become due."""
    entries = sum(each.why is AttentionReason.FREE for each in overview.found)
    if not entries:
        return []
    how = f"`fw set NAME --expires 90d{overview.option}` sets one"
    if may_have_project(here()):
        how = "rotate_after under [defaults] in the project's file sets one"
    return [f"{counted(entries)} without a date for {'its' if entries == 1 else 'their'} replacement: {how}"]


def _elsewhere(overview: Overview) -> list[str]:
    """A note on the entries of other services; none for a server's, which may be very many."""
    entries = Counter(overview.elsewhere)
    if overview.is_everywhere or not entries:
        return []
    named = ", ".join(f"{service} ({number})" for service, number in entries.most_common(_MOST_SERVICES))
    more = len(entries) - _MOST_SERVICES
    also = f" and {more} more" if more > 0 else ""
    everything = f"`fw status --all{overview.option}`"
    return [f"{counted(entries.total())} in other services: {named}{also}; {everything} reports on all"]


def _unsaved(overview: Overview) -> list[str]:
    """A note on lost entries; else a reminder, if there are many entries and some changed after an old backup."""
    if overview.spared is not None:
        return [f"later backups lack entries of {overview.spared}: `fw vault restore` it, or delete it"]
    saved = overview.saved
    if saved is not None and saved > overview.now - _OLD:
        return []
    if overview.listed < _MANY or not overview.unsaved:
        return []
    why = "have no backup" if saved is None else f"changed after the last backup, of {saved.astimezone():%Y-%m-%d}"
    return [f"{counted(overview.unsaved)} {why}: `fw vault backup FILE{overview.option}` makes one"]
