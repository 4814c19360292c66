"""Compare two versions of a secret without showing their values.

By default, the current version is compared with the previous one. Values are compared by fingerprint, and JSON
documents and URLs field by field. Equal values have the same fingerprint, here and in the output of `fw scan`.
"""

from typing import TYPE_CHECKING

from factorywager.cli.entries.naming import resolve_for_reading
from factorywager.cli.history.versions import find_latest_two_versions, list_version_numbers
from factorywager.cli.options import CommonOptions, argument, optional, parse_version_number
from factorywager.cli.results import Result, Table
from factorywager.cli.session import Session
from factorywager.middleware.history.comparing import compare
from factorywager.model import Ref, Secret
from factorywager.records import keys
from factorywager.records.fingerprints import SHOWN_DIGITS, Fingerprints
from factorywager.stores.abilities import no_version

if TYPE_CHECKING:
    from .documents import VersionDiff


class Options(CommonOptions):
    name: str = argument("NAME", "name of the secret")
    version: int | None = optional(
        "VERSION", "version number from `fw secret history` (default: the previous version)", read=parse_version_number
    )
    other: int | None = optional(
        "OTHER", "version to compare it with (default: the current version)", read=parse_version_number
    )


def run(session: Session, options: Options) -> Result[VersionDiff]:
    ref = resolve_for_reading(session, options.name)
    first, second = _choose_versions(session, ref, options)
    session.allow_protected([ref])
    operations = session.operations
    before, after = _value(session, ref, first), _value(session, ref, second)

    key = session.run(keys.find(operations))
    fingerprints = key or Fingerprints()
    parts = compare(before, after, fingerprints)
    fingerprints.wipe()

    rows = [
        (part.name, part.outcome, (part.left or "-")[:SHOWN_DIGITS], (part.right or "-")[:SHOWN_DIGITS])
        for part in parts
    ]
    return Result(
        lambda: {
            "service": ref.service,
            "name": ref.name,
            "store": session.store,
            "versions": [first, second],
            "same": all(part.outcome == "same" for part in parts),
            "parts": [
                {
                    "part": part.name,
                    "outcome": part.outcome,
                    "fingerprints": [digest and digest[:SHOWN_DIGITS] for digest in (part.left, part.right)],
                }
                for part in parts
            ],
        },
        table=Table(("PART", "OUTCOME", f"VERSION {first}", f"VERSION {second}"), rows),
        note=() if key else "These fingerprints will differ next time, because the store has no fingerprint key yet.",
    )


def _value(session: Session, ref: Ref, number: int) -> Secret:
    value = session.run(session.operations.get_version(ref, number))
    if value is None:
        raise no_version(session.store, ref, number)
    return value


def _choose_versions(session: Session, ref: Ref, options: Options) -> tuple[int, int]:
    """The two versions to compare.

    Raises:
        NotFoundError: there is no such entry, or nothing to compare it with.
    """
    if options.version is not None and options.other is not None:
        return options.version, options.other
    if options.version is not None:
        return options.version, list_version_numbers(session, ref)[-1]
    return find_latest_two_versions(session, ref)
