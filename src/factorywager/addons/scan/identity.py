"""Stable IDs for findings: one name per path however it was typed, and IDs for stores that have no key."""

import os
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final
lazy from hashlib import sha256

from factorywager.errors import StoreError
from factorywager.model.paths import identify_path, make_relative_path
from factorywager.operations.named_listing import list_modified_times
from factorywager.records.fingerprints import SHOWN_DIGITS

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import datetime

    from factorywager.flow import Flow
    from factorywager.model import Ref
    from factorywager.operations import Operations

    from .finding import Finding, Findings, ScanTarget

_ON_A_DISK: Final = frozenset({"file", "archive", "history", "editor", "log"})


_KEYLESS: Final = "entry-"


def make_keyless_id(ref: Ref, member: str, modified: datetime, kind: str, where: str) -> str:
    """The identity of an entry's value in a place, for a store without a key.

    It is made of the time of the entry's last change instead of the value, so it shows nothing about the value, and
    holds until the entry changes.
    """
    parts = (*ref, *([member] if member else []), modified.isoformat(), kind, where)
    return _KEYLESS + sha256("\0".join(parts).encode(errors="surrogateescape")).hexdigest()[:SHOWN_DIGITS]


def list_with_keyless_ids(findings: Findings, undated: Mapping[str, Operations]) -> Flow[list[Finding]]:
    """List the findings, and ask the stores that were listed without dates for those of the values that were found."""
    listed = findings.list_findings()
    dates: dict[tuple[str, Ref], datetime | None] = {}
    with suppress(StoreError):  # a keyring that has locked meanwhile must not cost the report
        for number, finding in enumerate(listed):
            if not finding.refs or finding.is_replaced:
                continue
            ref, member, source = next(iter(finding.list_entries()))
            if source in undated and (source, ref) not in dates:
                times = yield from list_modified_times(undated[source], ref.service, [ref.name])
                dates[source, ref] = times.get(ref.name)
            if modified := dates.get((source, ref)):
                identity = make_keyless_id(ref, member, modified, finding.kind, findings.locations[finding.id])
                listed[number] = finding._replace(id=identity)
    return listed


def is_keyless(identity: str) -> bool:
    """Whether `make_keyless_id` made it."""
    return identity.startswith(_KEYLESS)


class CanonicalPaths:
    """Gives each location one name: its path from the top of the work tree, so that a baseline works in every clone, or
    else its absolute path.

    `scan --staged` uses the same names, because git does.
    """

    def __init__(self) -> None:
        self._directories: dict[str, str] = {}

    def of(self, target: ScanTarget) -> str:
        """The name of one place."""
        if target.place not in _ON_A_DISK:
            return target.path
        file, mark, member = target.path.partition("!")
        directory, name = os.path.split(file)
        return f"{self._of_directory(directory)}{name}{mark}{member}"

    def _of_directory(self, directory: str) -> str:
        known = self._directories.get(directory)
        if known is None:
            real_path = Path(identify_path(directory or "."))
            top = next((path for path in (real_path, *real_path.parents) if (path / ".git").exists()), None)
            known = Path(real_path if top is None else make_relative_path(real_path, top)).as_posix()
            known = "" if known == "." else f"{known.rstrip('/')}/"
            self._directories[directory] = known
        return known
