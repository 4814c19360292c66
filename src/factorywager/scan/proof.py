"""`prove`: a report of the search, its findings and the remaining steps; `sealing` seals and signs it."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from ..flow import Flow
from ..flow.progress import OnProgress, ignore
from ..ledger import keys, leaks, signing
from ..ledger.fingerprints import Fingerprints
from ..model.shell import quote_argument
from .document import document
from .finding import NOT_STORES, SEEN_BY_OTHERS, words_of
from .scan import Report, Scope, scan, scan_with
from .sealing import FORMAT, seal
from .stored_values import CONFIGURATION_ONLY

if TYPE_CHECKING:
    from datetime import datetime

    from ..operations import Operations


def prove(operations: Operations, scope: Scope, version: str, on_progress: OnProgress = ignore) -> Flow[dict[str, Any]]:
    """Scan, seal the report with the store's key, and sign it with another, which are created if there are none.

    Args:
        version: of this program.

    Raises:
        as `scan.scan` does.

    .. versionadded:: 1.4
    """
    seals = yield from keys.obtain(operations)
    try:
        signer = yield from signing.obtain(operations)
        try:
            report = yield from scan_with(Fingerprints(seals.key()), operations, scope, on_progress)
            replaced = yield from _replaced(operations, scope)
            return seal(seals, signer, _described(operations.name, scope, report, version, replaced))
        finally:
            signer.wipe()
    finally:
        seals.wipe()


def review(
    operations: Operations, scope: Scope, version: str, on_progress: OnProgress = ignore
) -> Flow[dict[str, Any]]:
    """Make the same report with neither seal nor signature.  Writes nothing.

    .. versionadded:: 1.4
    """
    report = yield from scan(operations, scope, on_progress)
    return _described(operations.name, scope, report, version, (yield from _replaced(operations, scope)))


def rehearse(operations: Operations) -> Flow[bool]:
    """Refuse what sealing a report would refuse; returns whether the store has both keys by now.

    .. versionadded:: 1.4
    """
    there = True
    for module in (keys, signing):
        found = yield from module.find(operations)
        if found is None:
            there = False
            found = yield from module.obtain(operations)  # `operations` are those of a rehearsal
        found.wipe()
    return there


def _replaced(operations: Operations, scope: Scope) -> Flow[list[dict[str, Any]]]:
    """The entries that others may have seen, and that have had a different value since."""
    return [
        {
            **leak.ref._asdict(),
            "where": leak.where,
            "found": _moment(leak.found),
            "changed": _moment(leak.changed),
            "revoked": leak.is_revoked,
        }
        for leak in (yield from leaks.known(operations))
        if not leak.is_open and scope.service in (None, leak.ref.service)
    ]


def _moment(moment: datetime | None) -> str | None:
    return None if moment is None else moment.isoformat(timespec="seconds")


def _described(
    store: str, scope: Scope, report: Report, version: str, replaced: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    from platform import machine, node, release, system

    scanned = document(report)
    places = scope.places - {place for place in ("process", "journal") if not report.searched.get(place)}
    return {
        "format": FORMAT.number,
        "made": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "version": version,
        "host": node(),
        "system": f"{system()} {release()} {machine()}",
        "store": store,
        "paths": report.said[: len(scope.paths)],
        "plan": _plan(scope._replace(places=places, exclude=report.said[len(scope.paths) :])),
        "entries": [ref._asdict() for ref in report.searched_for],
        "clean": report.is_clean,
        "complete": _is_complete(report),
        "scan": scanned,
        "remains": remains(scanned["found"]),
        "replaced": replaced,
    }


def _plan(scope: Scope) -> dict[str, Any]:
    since = scope.limits.since
    return {
        "places": sorted(scope.places),
        "unknown": scope.unknown,
        "service": scope.service,
        "only": list(scope.only),
        "excepted": list(scope.excepted),
        "earlier": scope.earlier,
        "exclude": list(scope.exclude),
        "fwignore": scope.fwignore,
        "gitignore": scope.gitignore,
        "since": None if since is None else time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since)),
        "largest": scope.limits.largest,
    }


def _is_complete(report: Report) -> bool:
    """Whether everything was searched, for every value that is a secret, and nothing was left out by choice either."""
    left_out = [left for left in report.left_out if left.why != CONFIGURATION_ONLY]
    return bool(report.values) and not (report.skipped or report.excluded or left_out or report.earlier)


def remains(found: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """The remaining steps for each entry: rotate what others may have seen, revoke old values, and remove the rest."""
    steps: dict[tuple[str, str, str, bool, bool], dict[str, Any]] = {}
    for finding in found:
        replaced, revoked = finding["replaced"], finding["revoked"]
        for entry in finding["entries"] or ({"service": "", "name": ""},):
            service, name = entry["service"], entry["name"]
            begun = {"rotate": False, "replaced": replaced, "command": None, "revoke": [], "places": []}
            key = (service, name, entry.get("source", ""), replaced, revoked)
            step = steps.setdefault(key, {"service": service, "name": name, **begun})
            step["rotate"] = step["rotate"] or (finding["place"] in SEEN_BY_OTHERS and not replaced)
            if finding["path"] not in step["places"]:
                step["places"].append(finding["path"])
            if finding["revoke"] not in (None, *step["revoke"]) and not revoked:
                step["revoke"].append(finding["revoke"])
    for (service, name, source, replaced, revoked), step in steps.items():
        if name and not revoked and source not in NOT_STORES:
            entry = words_of(service, name) + (source and f" --store {quote_argument(source)}")
            leaked = f"factorywager rotate {entry} --leaked" if step["rotate"] else f"factorywager set {entry}"
            step["command"] = f"factorywager revoke {entry}" if replaced else leaked
    return list(steps.values())
