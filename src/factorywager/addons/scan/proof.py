"""`prove`: a report of the search, its findings and the remaining steps; `sealing` seals and signs it."""

import time
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any
lazy from platform import machine, node, release, system

from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.model.reference import format_entry_arguments
from factorywager.model.shell import quote_argument
from factorywager.operations import leaks
from factorywager.records import keys, signing
from factorywager.records.fingerprints import Fingerprints

from .document import build_document
from .finding import NOT_STORES, SEEN_BY_OTHERS
from .scan import ScanReport, Scope, scan, scan_with_key
from .sealing import FORMAT, seal
from .stored_values import CONFIGURATION_ONLY

if TYPE_CHECKING:
    from datetime import datetime

    from factorywager.operations import Operations


def prove(
    operations: Operations, scope: Scope, version: str, on_progress: OnProgress = ignore_progress
) -> Flow[dict[str, Any]]:
    """Scan, seal the report with the store's key, and sign it with another, which are created if there are none.

    Args:
        version: of this program.

    Raises:
        StoreError, UnavailableError, ArgumentValueError: see `scan.scan`.
    """
    sealer = yield from keys.get_or_create(operations)
    try:
        signer = yield from signing.get_or_create(operations)
        try:
            report = yield from scan_with_key(Fingerprints(sealer.copy_key()), operations, scope, on_progress)
            replaced = yield from _list_replaced_leaks(operations, scope)
            return seal(sealer, signer, _build_report(operations.name, scope, report, version, replaced))
        finally:
            signer.wipe()
    finally:
        sealer.wipe()


def build_unsealed_report(
    operations: Operations, scope: Scope, version: str, on_progress: OnProgress = ignore_progress
) -> Flow[dict[str, Any]]:
    """Make the same report with neither seal nor signature.  Writes nothing."""
    report = yield from scan(operations, scope, on_progress)
    return _build_report(operations.name, scope, report, version, (yield from _list_replaced_leaks(operations, scope)))


def check_sealing(operations: Operations) -> Flow[bool]:
    """Raise the errors that sealing a report would raise; returns whether the store has both keys by now."""
    has_key = True
    for module in (keys, signing):
        key = yield from module.find(operations)
        if key is None:
            has_key = False
            key = yield from module.get_or_create(operations)  # `operations` are those of a dry run
        key.wipe()
    return has_key


def _list_replaced_leaks(operations: Operations, scope: Scope) -> Flow[list[dict[str, Any]]]:
    """The entries that others may have seen, and that have had a different value since."""
    return [
        {
            **leak.ref._asdict(),
            "where": leak.where,
            "found": _format_time(leak.found),
            "changed": _format_time(leak.changed),
            "revoked": leak.is_revoked,
        }
        for leak in (yield from leaks.list_leaks(operations))
        if not leak.is_current and scope.service in (None, leak.ref.service)
    ]


def _format_time(moment: datetime | None) -> str | None:
    return None if moment is None else moment.isoformat(timespec="seconds")


def _build_report(
    store: str, scope: Scope, report: ScanReport, version: str, replaced: Sequence[Mapping[str, Any]]
) -> dict[str, Any]:
    scanned = build_document(report)
    places = scope.places - {place for place in ("process", "journal") if not report.searched.get(place)}
    return {
        "format": FORMAT.number,
        "made": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "version": version,
        "host": node(),
        "system": f"{system()} {release()} {machine()}",
        "store": store,
        "paths": report.said[: len(scope.paths)],
        "plan": _describe_scope(scope._replace(places=places, exclude=report.said[len(scope.paths) :])),
        "entries": [ref._asdict() for ref in report.searched_for],
        "clean": report.is_clean,
        "complete": _is_complete(report),
        "scan": scanned,
        "remains": list_remaining_steps(scanned["found"]),
        "replaced": replaced,
    }


def _describe_scope(scope: Scope) -> dict[str, Any]:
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


def _is_complete(report: ScanReport) -> bool:
    """Whether everything was searched, for every value that is a secret, and nothing was left out by choice either."""
    left_out = [left for left in report.left_out if left.why != CONFIGURATION_ONLY]
    return bool(report.values) and not (report.skipped or report.excluded or left_out or report.earlier)


def list_remaining_steps(findings: Sequence[Mapping[str, Any]]) -> list[dict[str, Any]]:
    """The remaining steps for each entry: rotate what others may have seen, revoke old values, and remove the rest."""
    steps: dict[tuple[str, str, str, bool, bool], dict[str, Any]] = {}
    for finding in findings:
        replaced, revoked = finding["replaced"], finding["revoked"]
        # A possible secret that is in no store gets a step without a name.
        entries = finding["entries"] or ({"service": "", "name": ""},)
        for entry in entries:
            service, name = entry["service"], entry["name"]
            template = {"rotate": False, "replaced": replaced, "command": None, "revoke": [], "places": []}
            key = (service, name, entry.get("source", ""), replaced, revoked)
            step = steps.setdefault(key, {"service": service, "name": name, **template})

            # One copy of the current value that others may have seen is enough to require a rotation.
            if not step["rotate"]:
                step["rotate"] = finding["place"] in SEEN_BY_OTHERS and not replaced
            if finding["path"] not in step["places"]:
                step["places"].append(finding["path"])
            if finding["revoke"] not in (None, *step["revoke"]) and not revoked:
                step["revoke"].append(finding["revoke"])

    for (service, name, source, replaced, revoked), step in steps.items():
        # No command can change a value from an environment variable or a file, and a revoked value needs none.
        is_stored = name and source not in NOT_STORES
        if not is_stored or revoked:
            continue

        arguments = format_entry_arguments(service, name)
        if source:
            arguments += f" --store {quote_argument(source)}"
        if replaced:
            step["command"] = f"factorywager revoke {arguments}"
        elif step["rotate"]:
            step["command"] = f"factorywager rotate {arguments} --leaked"
        else:
            step["command"] = f"factorywager set {arguments}"
    return list(steps.values())
