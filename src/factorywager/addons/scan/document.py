"""The JSON document of `scan` (docs/reference/cli.schema.json), and the sentences that summarize its coverage.

`append_gaps` adds everything that was skipped to a result. It reads the document, so that every form of a report makes
the same claim.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from factorywager.model import Ref
from factorywager.model.plurals import format_count

if TYPE_CHECKING:
    from .finding import Finding
    from .scan import ScanReport


def build_document(report: ScanReport) -> dict[str, Any]:
    """Everything in a report, which holds no value."""
    findings = [finding_document(finding) for finding in report.findings]
    for entry in (entry for finding in findings for entry in finding["entries"]):
        if (variable := report.variables.get(Ref(entry["service"], entry["name"]))) is not None:
            entry["variable"] = variable
    return {"found": findings, **coverage(report)}


def coverage(report: ScanReport) -> dict[str, Any]:
    """The document without the findings: everything that was searched, and everything that was left out."""
    return {
        "clean": report.is_clean,
        "accepted": report.accepted,
        "searched": {"values": report.values, "bytes": report.bytes, "places": report.searched},
        "earlier": report.earlier,
        "left_out": [
            {**_entry(left.ref, left.member), "why": left.why, "replaced": left.is_replaced} for left in report.left_out
        ],
        "passed_over": [{"path": skipped.path, "why": skipped.why} for skipped in report.skipped],
        "unsearched": [unsearched._asdict() for unsearched in report.unsearched],
        "excluded": [count._asdict() for count in report.excluded],
        "locked": report.locked,
        "seconds": round(report.seconds, 3),
        "fingerprint_key": report.key_id,
    }


def finding_document(finding: Finding) -> dict[str, Any]:
    """One finding."""
    target = finding.target
    return {
        "id": finding.id,
        "place": target.place,
        "path": target.path,
        "line": finding.line,
        "offset": finding.offset,
        "object": target.blob,
        "commits": list(finding.commits),
        "kind": finding.kind,
        "entries": [
            _entry(ref, member) | ({"source": source} if source else {})
            for ref, member, source in finding.list_entries()
        ],
        "fingerprint": finding.fingerprint,
        "more": finding.more,
        "revoke": finding.revoke,
        "replaced": finding.is_replaced,
        "revoked": finding.is_revoked,
        "exposure": finding.exposure,
    }


def _entry(ref: Ref, member: str) -> dict[str, Any]:
    return {**ref._asdict(), **({"member": member} if member else {})}


def describe_entry(entry: Mapping[str, Any]) -> str:
    """An entry of a document, as a report shows it: ``API_TOKEN (local.shop/api-token)``."""
    name = f"{entry['service']}/{entry['name']}" + (f" · {entry['member']}" if entry.get("member") else "")
    return f"{entry['variable']} ({name})" if "variable" in entry else name


_MAX_REASONS: Final = 4  # of one kind that are named

# Reasons in words of this program.  Others quote git or a store, whose words must not look like a result.
_OWN_REASON: Final = re.compile(r"[a-z][a-z0-9 ,'-]{0,60}")

# Scripts compare these values of `why`, and sealed reports contain them, so they are reworded for display only.
_REASONS: Final = {
    "a symbolic link": "symbolic link",
    "a virtual file system": "virtual file system",
    "a damaged history": "damaged git history",
    "a shallow clone": "shallow clone",
    "a partial clone": "partial clone",
    "vanished": "deleted during the scan",
    "does not lead to a repository": "broken git repository link",
    "an ordinary word": "common word",
    "not asked for": "not selected by --only",
    "excepted": "excluded by --except",
    "configuration": "setting",
    "too large to search for what is within it": "too large to search for its individual fields",
    "has leaked, was replaced, and is not kept": "leaked value is no longer stored",
}

_PLACES: Final = {
    "file": ("file", "files"),
    "staged": ("staged file", "staged files"),
    "message": ("commit message", "commit messages"),
    "archive": ("file in archives", "files in archives"),
    "git": ("git object", "git objects"),
    "history": ("history file", "history files"),
    "log": ("log file", "log files"),
    "editor": ("editor file", "editor files"),
    "trash": ("file in the trash", "files in the trash"),
    "process": ("process", "processes"),
    "journal": ("systemd journal", "systemd journals"),
}


def append_gaps(result: str, scanned: Mapping[str, Any]) -> str:
    """A result, and everything that it does not cover."""
    gaps = describe_gaps(scanned)
    return f"{result}; skipped: {', '.join(gaps)}" if gaps else result


def describe_places(searched: Mapping[str, int]) -> str:
    """How much was searched: ``21 files, 97 processes``."""
    nouns = {**_PLACES, **{place: (place, place) for place in searched if place not in _PLACES}}
    counts = [(searched[place], *noun) for place, noun in nouns.items() if searched.get(place)]
    return (
        ", ".join(f"{number:,} {singular if number == 1 else plural}" for number, singular, plural in counts)
        or "nothing"
    )


def describe_gaps(scanned: Mapping[str, Any]) -> list[str]:
    """The gaps of a search, by their reasons: ``2 secrets (too short)``."""
    return [*_describe_value_gaps(scanned), *_describe_path_gaps(scanned)]


def _describe_value_gaps(scanned: Mapping[str, Any]) -> Iterator[str]:
    """The gaps among values; the reports of earlier versions lack some members."""
    entries = scanned["left_out"]
    yield from _count_by_reason("secret", "secrets", [entry for entry in entries if not entry.get("replaced")])
    yield from _count_by_reason(
        "previous version", "previous versions", [entry for entry in entries if entry.get("replaced")]
    )
    if earlier := scanned.get("earlier"):
        yield f"previous versions of {format_count(earlier, 'secret')}"


def _describe_path_gaps(scanned: Mapping[str, Any]) -> Iterator[str]:
    yield from _count_by_reason("path", "paths", scanned["passed_over"])
    excluded = scanned.get("excluded", ())
    files, folders = (sum(exclusion[kind] for exclusion in excluded) for kind in ("files", "directories"))
    counts = ((files, "file", "files"), (folders, "directory", "directories"))
    chosen = [f"{number:,} {singular if number == 1 else plural}" for number, singular, plural in counts if number]
    if chosen:
        yield f"{' and '.join(chosen)} (excluded)"
    if any(exclusion["by"].startswith("--since") for exclusion in excluded):
        yield "everything older than --since"


def _count_by_reason(one: str, more: str, items: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    reasons = Counter(_reason(gap["why"]) for gap in items)
    others = sum(number for _, number in reasons.most_common()[_MAX_REASONS:])
    for reason, number in reasons.most_common(_MAX_REASONS):
        yield f"{number:,} {one if number == 1 else more} ({reason})"
    if others:
        yield f"{others:,} more {one if others == 1 else more}"


def _reason(why: str) -> str:
    first = why.partition(":")[0]
    return describe_reason(first) if _OWN_REASON.fullmatch(first) else "other reasons"


def describe_reason(why: str) -> str:
    """A reason for skipping something, as a message shows it."""
    first, colon, detail = why.partition(":")
    return _REASONS.get(first, first) + colon + detail
