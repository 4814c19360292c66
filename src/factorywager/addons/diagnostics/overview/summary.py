"""The summary line and notes for an `Overview`, shared by every place that shows one."""

from collections import Counter
from datetime import timedelta
from typing import Final

from factorywager.addons.diagnostics.attention import AttentionReason
from factorywager.model.paths import get_current_directory
from factorywager.model.plurals import format_count, join_first
from factorywager.model.ref import describe_store
from factorywager.project.location import may_have_project

from .overview import Overview

_MAX_LISTED: Final = 3  # services or variables in a note
BACKUP_REMINDER_AGE: Final = timedelta(days=30)  # since the last backup

LABELS: Final = {**{why: why.value for why in AttentionReason}, AttentionReason.REFUSED: "blocked"}  # JSON has `value`


def format_summary(overview: Overview) -> str:
    """The result in one line: ``shop: 5 secrets, no problems found.``"""
    store = describe_store(overview.store).removeprefix("the ")
    where = store + (f" and {overview.project}" if overview.origins else "")
    if not overview.is_everywhere:
        where = overview.project if overview.service in overview.services else " and ".join(overview.services)
        where += f" in {describe_store(overview.store)}" if overview.option else ""
    gaps = ", but the scan was incomplete" if overview.report is not None and overview.report.has_gaps else ""
    return f"{where}: {format_count(len(overview.entries), 'secret')}, {describe_outcome(overview)}{gaps}."


def describe_outcome(overview: Overview) -> str:
    """``no problems found``, or ``2 need attention, 1 missing``."""
    attention_count = len({item.ref for item in overview.needing_attention})
    problems = {
        f"{attention_count} {'needs' if attention_count == 1 else 'need'} attention": attention_count,
        f"{len(overview.missing)} missing": overview.missing,
        format_count(len(overview.causes), "warning"): overview.warnings,
        "some could not be checked": overview.failures,
    }
    return ", ".join(text for text, is_present in problems.items() if is_present) or "no problems found"


def list_notes(overview: Overview, *, verbose: bool = False) -> list[str]:
    """The lines after the result.  Optional checks that did not run share one line, unless ``verbose``."""
    if verbose:
        lines = [*_describe_no_policy(overview), *_describe_other_services(overview), *list_unchecked(overview)]
    else:
        lines = [*_list_unscanned(overview), *overview.failures, *overview.unknown, *_summarize_unchecked(overview)]
    if overview.is_everywhere:
        lines.append(f"This covers only the store. Run `fw checkup{overview.option}` to find plaintext credentials.")
    return [*describe_missing(overview), *_describe_unshared(overview), *_describe_backup_state(overview), *lines]


def describe_missing(overview: Overview) -> list[str]:
    """A note on the required variables that have no value."""
    names = join_first(overview.missing, _MAX_LISTED)
    return [f"Missing: {names}. Run `{overview.setup_command}` to enter the values."] if names else []


def _describe_unshared(overview: Overview) -> list[str]:
    names = join_first([overview.get_label(ref) for ref in overview.unshared], _MAX_LISTED)
    return [f"Not shared with the team: {names}. Run `{overview.push_command}`."] if names else []


def _summarize_unchecked(overview: Overview) -> list[str]:
    others = 0 if overview.is_everywhere else sum(overview.elsewhere.values())
    checks = {
        "plaintext copies": overview.is_searched,
        "unused secrets": overview.unused is not None,
        "the rest of the store": not others,
    }
    skipped = [what for what, is_done in checks.items() if not is_done]
    return [f"Not checked: {', '.join(skipped)} (see --verbose)."] if skipped else []


def _list_unscanned(overview: Overview) -> list[str]:
    report = overview.report
    return [] if report is None else [f"{skipped.path} was not scanned: {skipped.why}" for skipped in report.unsearched]


def list_unchecked(overview: Overview) -> list[str]:
    """Return what could not be checked, and why."""
    unsearched = _list_unscanned(overview)
    if not overview.is_searched:
        unsearched = [f"plaintext copies were not checked: run `fw status .{overview.option}` to scan this directory"]
    unused = [f"unused secrets were not checked: {overview.unused_obstacle}"] if overview.unused_obstacle else []
    return [*unsearched, *overview.failures, *overview.unknown, *unused]


def _describe_no_policy(overview: Overview) -> list[str]:
    """A note on the entries that never become due."""
    entries = sum(finding.why is AttentionReason.FREE for finding in overview.findings)
    if not entries:
        return []
    how = f"run `fw set NAME --expires 90d{overview.option}` to set one"
    if may_have_project(get_current_directory()):
        how = "set rotate_after under [defaults] in factorywager.toml"
    return [f"no expiry or rotation date for {format_count(entries, 'secret')}: {how}"]


def _describe_other_services(overview: Overview) -> list[str]:
    """A note on the entries of other services; none for a server's, which may be very many."""
    entries = Counter(overview.elsewhere)
    if overview.is_everywhere or not entries:
        return []
    listing = join_first([f"{service} ({number})" for service, number in entries.most_common()], _MAX_LISTED)
    all_command = f"`fw status --all{overview.option}`"
    return [
        f"{format_count(entries.total(), 'secret')} in other services: {listing}; run {all_command} to include them"
    ]


def _describe_backup_state(overview: Overview) -> list[str]:
    """A note on lost entries; else a reminder, if some changed after an old backup, or there is none."""
    if overview.spared is not None:
        return [
            f"The backup {overview.spared} has secrets that newer backups lack. Restore it with `fw store restore`, "
            f"or delete it."
        ]

    saved = overview.saved
    if saved is not None and saved > overview.now - BACKUP_REMINDER_AGE:
        return []
    if not overview.unsaved:
        return []

    why = "not backed up" if saved is None else f"changed since the last backup on {saved.astimezone():%Y-%m-%d}"
    return [
        f"{format_count(overview.unsaved, 'secret')} {why}. Run `fw store backup FILE{overview.option}` to "
        "create a backup."
    ]
