"""Render a `prove` report as text lines, with untrusted text (paths, names) marked, or as an HTML page.

The page loads no resources, prints well, and embeds the report itself.
"""

import os
import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import groupby
from typing import Any, Final, NamedTuple
lazy from html import escape
lazy from json import dumps

from factorywager.model.plurals import format_count, join_first
from factorywager.model.ref import describe_store

from .document import append_gaps, describe_entry, describe_places, describe_reason

_MAX_PLACES: Final = 8  # of one entry that are listed; the JSON has all
_MAX_NAMED: Final = 3  # paths in the title
_MAX_LISTED: Final = 200  # findings, entries, and paths that were passed over; the JSON has all

_NAMED_ENTRIES: Final = ("an ordinary word", "too short", "cannot be read", "protected")


_READERS: Final = {
    "pushed": ", visible to anyone with access to a git remote",
    "users": ", readable by every user of the machine",
}


class ForeignText(str):
    """Text that others chose, such as a path: it must not look like a part of the report, nor reorder it."""

    __slots__ = ()


class PageLine(NamedTuple):
    """One line.

    Attributes:
        kind: ``title``, ``head``, ``line``, ``item``, or ``seal``.
        parts: its text, in pieces.
    """

    kind: str
    parts: tuple[str, ...]


def verdict(proof: Mapping[str, Any]) -> str:
    """The outcome in one sentence, with everything that it does not cover."""
    count = len(proof["scan"]["found"])
    if count:
        return append_gaps(f"Found {count:,} plaintext {'copy' if count == 1 else 'copies'}", proof["scan"])
    scanned = proof["scan"]
    if doubt := _find_doubt(proof):
        return f"Inconclusive: {doubt}"
    partly = "" if proof["complete"] else " in what was searched"
    return append_gaps(f"No plaintext copies found{partly}", scanned)


def is_proved(proof: Mapping[str, Any]) -> bool:
    """Whether a report is clean, and its search was conclusive."""
    return proof["clean"] and not _find_doubt(proof)


def _find_doubt(proof: Mapping[str, Any]) -> str | None:
    """Return why a search without findings shows nothing, as a clause."""
    scanned = proof["scan"]
    if scanned.get("unsearched"):  # a report from before version 1.4 has none
        return "some paths could not be searched"
    if not scanned["searched"]["values"] and not proof.get("plan", {}).get("unknown"):
        return "there were no secrets to search for"
    if scanned.get("excluded") and not sum(scanned["searched"]["places"].values()):
        return "everything was excluded"
    return None


def project(proof: Mapping[str, Any]) -> str:
    """The names of the folders that were searched: ``shop`` for ``/home/ada/shop``."""
    names = [os.path.basename(path) or path for path in proof["paths"]]  # of a report, not of a file
    return join_first(names, _MAX_NAMED)


def lines(proof: Mapping[str, Any]) -> Iterator[PageLine]:
    """Return the lines of the report page."""
    yield _line("title", f"{verdict(proof)} - ", ForeignText(project(proof)), f", {proof['made']}")
    yield from _scope_lines(proof)
    yield from _finding_lines(proof["scan"]["found"])

    yield _line("head", "Next steps")
    for step in proof["remains"]:
        yield from _step_lines(step)
    if not proof["remains"]:
        yield _line("line", "None")

    if proof.get("replaced"):
        yield _line("head", "Leaked secrets that have been replaced")
    for leak in proof.get("replaced", ()):
        since = "" if leak["changed"] is None else f", last changed on {leak['changed'][:10]}"
        revoked = " and has been revoked" if leak.get("revoked") else ""
        seen = f" has a new value{since}. The old value leaked on {leak['found'][:10]}{revoked}. Source: "
        yield _line("item", _entry(leak), seen, ForeignText(leak["where"]))

    if "signature" in proof:
        yield _line("seal", f"Seal {proof['seal']}, signed with key {proof['signer']}")
        yield _line(
            "seal", "Verify with `fw audit prove --verify FILE`. Without access to the store, add `--key PUBLIC-KEY`."
        )


def _line(kind: str, *parts: str) -> PageLine:
    return PageLine(kind, parts)


def _scope_lines(proof: Mapping[str, Any]) -> Iterator[PageLine]:
    scanned = proof["scan"]
    searched = scanned["searched"]
    yield _line("head", "Scope")
    if "host" in proof:  # a report from before version 1.4 has none
        yield _line(
            "line", "Host: ", ForeignText(proof["host"]), f" ({proof['system']}), FactoryWager {proof['version']}"
        )
    yield from _option_lines(proof.get("plan", {}))
    for omission in scanned.get("excluded", ()):
        yield _line("item", "EXCLUDED by ", ForeignText(omission["by"]), f": {_files(omission)}")

    values = format_count(searched["values"], "value")
    store = describe_store(proof["store"])
    yield _line("line", f"Searched for {values} from {store}, in all supported encodings, in:")
    for path in proof["paths"]:
        yield _line("item", ForeignText(path))
    for omission in scanned.get("unsearched", ()):
        yield _line("item", "NOT searched: ", ForeignText(omission["path"]), f" ({describe_reason(omission['why'])})")

    places = describe_places(searched["places"])
    yield _line("line", f"Searched {places} ({searched['bytes'] / 1e6:,.1f} MB in {scanned['seconds']:.1f} s)")
    yield from _entry_lines(proof)
    for why, number in Counter(skipped["why"] for skipped in scanned["passed_over"]).most_common():
        yield _line("line", f"Skipped {format_count(number, 'path')} (", ForeignText(describe_reason(why)), ")")
        for omission in _truncate([skipped for skipped in scanned["passed_over"] if skipped["why"] == why]):
            yield _line("item", omission if isinstance(omission, str) else ForeignText(omission["path"]))


def _entry_lines(proof: Mapping[str, Any]) -> Iterator[PageLine]:
    """The entries whose values were searched for, and those that were left out."""
    # An entry that could not be searched for, such as a protected one, is named. The others are only counted.
    named = []
    counts_by_reason: Counter[str] = Counter()
    for skipped in proof["scan"]["left_out"]:
        if skipped["why"].startswith(_NAMED_ENTRIES):
            named.append(skipped)
        else:
            counts_by_reason[skipped["why"]] += 1

    for entry in _truncate(named):
        if isinstance(entry, str):  # "and 5 more"
            yield _line("item", f"NOT searched for: {entry}")
        else:
            what = "a previous version of " if entry.get("replaced") else ""
            yield _line("item", f"NOT searched for: {what}", _entry(entry), f" ({describe_reason(entry['why'])})")
    for why, number in counts_by_reason.items():
        yield _line("item", f"not searched for: {format_count(number, 'secret')} ({describe_reason(why)})")
    if earlier := proof["scan"].get("earlier"):  # a report from before version 1.4 has none
        yield _line("item", f"not searched for: previous versions of {earlier:,} of these secrets")

    searched_for = proof.get("entries", ())
    if searched_for:
        yield _line("line", "Secrets searched for:")
    for entry in _truncate(searched_for):
        yield _line("item", entry if isinstance(entry, str) else _entry(entry))


def _finding_lines(findings: Sequence[Mapping[str, Any]]) -> Iterator[PageLine]:
    yield _line("head", "Findings")
    kinds = Counter((finding["place"], finding["kind"]) for finding in findings)
    for (place, kind), number in sorted(kinds.items()):
        yield _line("line", f"{number:,} in {place} ({kind})")
    if not kinds:
        yield _line("line", "None")

    for finding in _truncate(findings):
        if isinstance(finding, str):
            yield _line("item", finding)
            continue
        where = f", byte {finding['offset']:,}" if finding["line"] is None else f", line {finding['line']:,}"
        where += f" (and {finding['more']:,} more)" if finding["more"] else ""
        where += f", commit {finding['commits'][0][:12]}" if finding["commits"] else ""
        where += _READERS.get(str(finding.get("exposure")), "")
        names = [part for entry in finding["entries"] for part in (" ", _entry(entry))]
        yield _line("item", ForeignText(finding["path"]), f"{where}: {finding['kind']}", *names)


def _truncate(entries: Sequence[Mapping[str, Any]]) -> Iterator[Mapping[str, Any] | str]:
    """Return the first items, and a count of the rest."""
    yield from entries[:_MAX_LISTED]
    if len(entries) > _MAX_LISTED:
        yield f"and {len(entries) - _MAX_LISTED:,} more (see the JSON report)"


def _entry(entry: Mapping[str, Any]) -> ForeignText:
    return ForeignText(describe_entry(entry))


def _option_lines(plan: Mapping[str, Any]) -> Iterator[PageLine]:
    """The options that narrowed or widened the search."""
    if plan:
        yield _line("line", f"Places: {', '.join(['files', *plan['places']])}")
    for name, value in plan.items():
        if name != "places" and value not in (None, False, []):
            yield _line(
                "item", f"{name}: ", ForeignText(", ".join(map(str, value)) if isinstance(value, list) else value)
            )


def _files(excluded: Mapping[str, Any]) -> str:
    """The numbers of files and directories that were left out, in words."""
    counts = ((excluded["files"], "file", "files"), (excluded["directories"], "directory", "directories"))
    words = [f"{number:,} {singular if number == 1 else plural}" for number, singular, plural in counts if number]
    return " and ".join(words) or "older commits only"


def _step_lines(step: Mapping[str, Any]) -> Iterator[PageLine]:
    entry = _entry(step)
    if not step["name"]:
        yield _line("line", "Store each possible secret, rotate it if it may have leaked, and remove it from:")
    elif step["rotate"] and not step["command"]:
        yield _line("line", "Replace ", entry, ", which may have leaked, at its source, then remove it from:")
    elif step["rotate"]:
        command = ForeignText(step["command"])
        yield _line("line", "Rotate ", entry, ", which may have leaked: run `", command, "`,")
        yield _line("line", "then remove the old value from:")
    elif step.get("replaced") and step["command"]:
        yield _line("line", "Revoke the old value of ", entry, ": run `", ForeignText(step["command"]), "`,")
        yield _line("line", "then remove it from:")
    elif step.get("replaced"):
        yield _line("line", "Remove the old value of ", entry, " (already replaced) from:")
    else:
        yield _line("line", "Remove ", entry, " from:")

    for path in step["places"][:_MAX_PLACES]:
        yield _line("item", ForeignText(path))
    if len(step["places"]) > _MAX_PLACES:
        yield _line("item", f"and {format_count(len(step['places']) - _MAX_PLACES, 'more place')}")

    if step["rotate"] or step.get("replaced") or not step["name"]:
        for sentence in step["revoke"]:
            yield _line("line", f"To revoke it: {sentence}")


# The report inside the page, so that the page can be verified.
EMBEDDED_REPORT: Final = re.compile(rb'<script type="application/json" id="report">(.*?)</script>', re.DOTALL)

_STYLE: Final = (
    "body{font:15px/1.5 system-ui,sans-serif;max-width:52rem;margin:2rem auto;padding:0 1rem;color:#1b1b1f}"
    "h1{font-size:1.5rem}h2{font-size:1.1rem;margin-top:1.6rem}p{margin:.6em 0}ul{margin:.3em 0;padding-left:1.3em}"
    "h1,p,li{overflow-wrap:anywhere}bdi,code{font-family:ui-monospace,monospace;font-size:.9em;white-space:pre-wrap}"
    "h1 bdi{font:inherit}code bdi{font-size:inherit}code{background:#f2f2f5;padding:.1em .25em;border-radius:.2em}"
    ".clean{color:#176b3a}.found{color:#a3271f}.seal{font-size:.85em;color:#555}"
    "@page{margin:18mm}@media print{body{max-width:none;margin:0;padding:0;font-size:10pt;color:#000}"
    "h1,h2{break-after:avoid}li{break-inside:avoid}p,li{orphans:2;widows:2}.seal{color:#000}}"
)
_POLICY: Final = "default-src 'none'; style-src 'unsafe-inline'"

_COMMAND: Final = re.compile("`([^`]*)`")

_TAGS: Final = {"title": "h1", "head": "h2", "item": "li"}


def html(proof: Mapping[str, Any], shown: Callable[[str], str]) -> str:
    """The document.

    Args:
        shown: writes invisible characters, and those that reorder text, as escapes.
    """
    proved = is_proved(proof)
    classes = {"title": f' class="{"clean" if proved else "found"}"', "seal": ' class="seal"'}

    def element(line: PageLine) -> str:
        tag = _TAGS.get(line.kind, "p")
        text = _COMMAND.sub(r"<code>\1</code>", "".join(map(marked, line.parts)))
        return f"<{tag}{classes.get(line.kind, '')}>{text}</{tag}>"

    def marked(part: str) -> str:
        text = escape(shown(part))
        if not isinstance(part, ForeignText):
            return text
        # a name in Hebrew or Arabic must not reorder what stands around it (HTML, 4.5.24)
        return f"<bdi>{text.replace('`', '&#96;')}</bdi>"

    # inside a script element only `</script` and `<!--` matter (HTML, 4.12.1.3)
    carried = dumps(proof).replace("<", "\\u003c")
    return (
        '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width,initial-scale=1">'
        f'<meta http-equiv="Content-Security-Policy" content="{_POLICY}">'
        f"<title>{escape(shown(project(proof)))} - FactoryWager scan report</title>"
        f"<style>{_STYLE}</style></head><body>\n" + "\n".join(_group_items(proof, element)) + "\n"
        f'<script type="application/json" id="report">{carried}</script>\n</body></html>'
    )


def _group_items(proof: Mapping[str, Any], element: Callable[[PageLine], str]) -> Iterator[str]:
    for is_item, group in groupby(lines(proof), lambda line: line.kind == "item"):
        if is_item:
            yield "<ul>"
        yield from map(element, group)
        if is_item:
            yield "</ul>"
