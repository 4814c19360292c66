"""The output of `scan` for people: a table of the copies, advice, and everything that was left out."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from ...cli.results import Table
from ...project.naming import words
from ...transports.files.descriptor import BLOCKED_BY_MACOS
from ..document import coverage, stated
from ..exposure import Exposure
from ..finding import SEEN_BY_OTHERS, Finding, entry_of
from ..stored_values import (
    CONFIGURATION_ONLY,
    FORGOTTEN,
    ORDINARY,
    SHORTEST,
    TOO_SHORT,
    UNREADABLE,
    SkippedEntry,
)

if TYPE_CHECKING:
    from ...cli.session import Session
    from ...model import Ref
    from ..scan import Report

_MOST_NAMED: Final = 10  # entries in one note

_PLACES: Final = {"git": "git", "history": "history", "editor": "editor's copy"}
_READERS: Final = {Exposure.PUSHED: "pushed", Exposure.USERS: "all users"}


def table_of(findings: Sequence[Finding]) -> Table:
    """The copies, and who can read each."""
    heads = ["WHERE", "KIND", "EXPOSURE", "ENTRY", "FINGERPRINT"]
    return Table(heads, [_row(finding) for finding in findings], ("FINGERPRINT",))


def _row(finding: Finding) -> list[str]:
    where = finding.target.path if finding.line is None else f"{finding.target.path}:{finding.line}"
    commit = f" ({finding.commits[0][:12]})" if finding.commits else ""
    more = f" (and {finding.more} more)" if finding.more else ""
    return [where + commit + more, finding.kind, exposure_of(finding), _entries(finding) or "-", finding.fingerprint]


def exposure_of(finding: Finding) -> str:
    """The kind of place, and who can read it besides the owner."""
    place = finding.target.place
    readers = "" if finding.exposure is None else _READERS.get(Exposure(finding.exposure), "")
    return ", ".join(filter(None, (place, readers)))


def _entries(finding: Finding) -> str:
    members = finding.members or ("",) * len(finding.refs)
    named = ", ".join(entry_of(ref, member) for ref, member in zip(finding.refs, members, strict=True))
    old = "revoked value" if finding.is_revoked else "old value"
    return named + f" ({old})" * finding.is_replaced


def notes_of(session: Session, report: Report) -> Iterator[str]:
    """Advice about the findings, and at the end the result."""
    seen: set[Ref] = set()
    replaced: set[Ref] = set()
    ends: set[tuple[str, str]] = set()
    for finding in report.findings:
        if finding.is_replaced:
            replaced.update(() if finding.is_revoked else finding.refs)
            continue
        seen.update(finding.refs if finding.target.place in SEEN_BY_OTHERS else ())
        if finding.revoke is not None:
            ends.add((_entries(finding) or f"the {finding.kind}", finding.revoke))
    for ref in sorted(seen)[:_MOST_NAMED]:
        yield f"others may have seen {ref}: `fw rotate {words(session, ref)} --leaked` replaces it"
    for subject, sentence in sorted(ends):
        yield f"to revoke {subject}: {sentence}"
    for ref in sorted(replaced)[:_MOST_NAMED]:
        yield f"an old value of {ref} may still be valid: `fw revoke {words(session, ref)}` ends it"
    if report.findings and report.key_id is None:
        yield "the fingerprints are valid for this run only: they were made without the store's key"
    yield from _left_out(session, report)
    for by, files, directories in report.excluded:
        yield f"left out by {by}: {count(files, 'file')}, {count(directories, 'folder')}"
    yield from _explain_blocked(report)
    for each in report.unsearched:
        session.output.warning(f"{each.path} was not searched: {each.why}")
    yield result_of(report)


def _explain_blocked(report: Report) -> Iterator[str]:
    """Name the paths that macOS's privacy protection denied, except those that get a warning of their own."""
    warned = {each.path for each in report.unsearched}
    blocked = [each.path for each in report.skipped if each.why == BLOCKED_BY_MACOS and each.path not in warned]
    if blocked := list(dict.fromkeys(blocked)):
        more = f" and {len(blocked) - _MOST_NAMED:,} more" * (len(blocked) > _MOST_NAMED)
        yield f"not searched: {', '.join(blocked[:_MOST_NAMED])}{more} ({BLOCKED_BY_MACOS})"


def result_of(report: Report) -> str:
    """The result, with everything that it does not cover."""
    places = ", ".join(f"{place}: {number:,}" for place, number in sorted(report.searched.items()))
    accepted = f", and {report.accepted:,} accepted by the baseline" if report.accepted else ""
    return stated(
        f"searched {places or 'nothing'} ({report.bytes / 1e6:,.1f} MB) for {count(report.values, 'value')} "
        f"in {report.seconds:.1f} s: {len(report.findings):,} found{accepted}",
        coverage(report),
    )


def _left_out(session: Session, report: Report) -> Iterator[str]:
    """The entries that were not searched for, with advice."""
    by_reason: dict[str, list[SkippedEntry]] = {}
    for left in report.left_out:
        if left.is_secret or not left.is_replaced:
            by_reason.setdefault(left.why, []).append(left)
    for why, entries in by_reason.items():
        named = ", ".join(entry_of(left.ref, left.member) for left in entries[:_MOST_NAMED])
        named += f" and {len(entries) - _MOST_NAMED:,} more" * (len(entries) > _MOST_NAMED)
        if why == TOO_SHORT:
            session.output.warning(
                f"not searched for, because a value of fewer than {SHORTEST} characters occurs everywhere by chance "
                f"(a longer one can be found): {named}"
            )
        elif why == ORDINARY:
            session.output.warning(
                "not searched for, because the value is an ordinary word, which occurs everywhere by chance (a random "
                f"one can be found; --only NAME searches for it nevertheless): {named}"
            )
        elif why.startswith(UNREADABLE):
            session.output.warning(f"{named} was not searched for: it {why}")
        elif why == FORGOTTEN:
            session.output.warning(
                f"not searched for, because the store does not keep it: the leaked value of {named} (once it is "
                f"revoked, run `fw revoke {words(session, entries[0].ref)}`)"
            )
        elif why == CONFIGURATION_ONLY:
            yield f"not searched for, because it is configuration (--only NAME includes it): {named}"
    if report.earlier:
        yield "a server is asked for earlier values only with --earlier"
    if not report.values and report.needs_values:
        session.output.warning("no value was searched for: `fw list --all` shows what the store holds")


def count(number: int, noun: str) -> str:
    """A number of things."""
    return f"{number:,} {noun}" if number == 1 else f"{number:,} {noun}s"
