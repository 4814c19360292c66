"""`purge`: remove a secret, its versions, and the copies in the undo data of imports, rotations and other runs."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from contextlib import closing
from typing import Any, Final, NamedTuple

from ..errors import ArgumentValueError, ConflictError, PlatformError
from ..flow import Flow
from ..history import ROOM
from ..ledger import leaks
from ..ledger.exposure import SHORTEST, ValueSearch, has_moved_login, is_about
from ..ledger.journal import Journal
from ..ledger.ledger import Ledger
from ..ledger.records import Records, Room
from ..ledger.sealed import KeyStore, SealedVault
from ..migration.notes import MIGRATIONS
from ..model import Ref, Secret
from ..model.home import records_home
from ..model.secret import is_protected
from ..offline import Offline
from ..operations import Operations
from ..rotation.rotated import ROOM as ROTATIONS
from ..sync.applied import ROOM as SYNCS
from ..tools.integrations.integrations import INTEGRATIONS

ROOMS: Final[tuple[Room[Any], ...]] = (MIGRATIONS, ROTATIONS, SYNCS, INTEGRATIONS)

UNREACHED: Final = (
    "the issuer still accepts the value until you revoke it",
    "processes that have already read the value still have it",
    "stores that you synced or copied the secret to still have it",
    "existing backups of this machine still contain it",
    "plaintext copies remain, and `fw scan` can no longer find them",
    "the audit log keeps the secret's name, but never its value",
)
"""The places from which this program cannot remove a value."""


class Purged(NamedTuple):
    """What a purge removed.

    Attributes:
        versions: how many versions the secret had.
        runs: by journal kind, how many migrations, rotations, … held one of them. These can no longer be undone.
    """

    versions: int
    runs: Mapping[str, int]


class _Kept:
    """The journals of one kind that hold a copy of a secret.

    Attributes:
        writer: holds the journals' lock; ``None`` while there is nothing to change.
        journals: the runs that involve the secret or contain one of its values.
    """

    def __init__(self, operations: Operations, room: Room[Any]) -> None:
        self.room = room
        self.records: Records[Any] = Records.of(operations, room)
        self.ledger: Ledger[Any] | None = None
        self.journals: list[Journal[Any]] = []

    def close(self) -> None:
        """Let other processes go on."""
        self.records.close()
        if self.ledger is not None:
            self.ledger.close()


def purge(operations: Operations, ref: Ref, *, rehearsing: bool = False) -> Flow[Purged]:
    """Remove an entry with everything that this program keeps of it; what was interrupted can be repeated.

    What is left of the records gets a new key; older copies of them open only with the store's own.

    Args:
        rehearsing: find out only.

    Raises:
        NotFoundError: there is nothing of such an entry.
        ConflictError: a migration or a rotation of it is not finished, and needs what it has kept.
        DeadlineError: another process migrates, rotates or syncs, and did not end; nothing was changed.
        PlatformError: former values could not be removed.

    .. versionadded:: 1.4
    """
    operations = operations.stored()
    values = yield from _values(operations, ref)
    rooms = [_Kept(operations, room) for room in ROOMS]
    try:
        for each in rooms:
            yield from _find(operations, each, ref, values, rehearsing=rehearsing)
        if not values and not any(each.journals for each in rooms):
            raise operations.missing(ref)
        if not rehearsing:
            for each in rooms:
                if each.ledger is not None and each.journals:
                    yield from each.ledger.forget(each.journals)
            yield from leaks.forget(operations, ref)
            yield from _forget_copy(operations, ref)
            # last: as long as the entry is there, the next call finds what has kept its values
            yield from operations.delete(ref, for_good=True)
            if (yield from _has_one(operations, ref, values)):  # a deletion only warns of what its history has kept
                raise operations.error(
                    PlatformError, "some previous versions could not be removed", ref, hint="try again"
                )
            yield from renew_history(operations)
    finally:
        for value in values:
            value.wipe()
        for each in rooms:
            each.close()
    return Purged(len(values), {each.room.name: len(each.journals) for each in rooms if each.journals})


def find_runs(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[dict[str, list[str]]]:
    """Return the IDs of the runs that `forget_runs` would drop, by room."""
    return _visit_runs(operations, ref, values, rehearsing=True)


def forget_runs(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[dict[str, list[str]]]:
    """Drop the undo records that are about an entry or contain one of these values.

    Raises:
        ConflictError, DeadlineError: as `purge`.
    """
    return _visit_runs(operations, ref, values, rehearsing=False)


def _visit_runs(
    operations: Operations, ref: Ref, values: Sequence[Secret], *, rehearsing: bool
) -> Flow[dict[str, list[str]]]:
    found = {}
    for room in ROOMS if values else (INTEGRATIONS,):  # the others encrypt what they keep of a protected entry
        with closing(_Kept(operations, room)) as kept:
            yield from _find(operations, kept, ref, values, rehearsing=rehearsing)
            if kept.journals:
                found[room.name] = [journal.identity for journal in kept.journals]
                if kept.ledger is not None:
                    yield from kept.ledger.forget(kept.journals)
    return found


def runs_about(operations: Operations, ref: Ref) -> Flow[dict[str, int]]:
    """The numbers of migrations, rotations, … of an entry that can still be undone, by room.

    Raises:
        ConflictError: one of them is not finished.

    .. versionadded:: 1.4
    """
    found: dict[str, int] = {}
    for room in ROOMS:
        kept = _Kept(operations, room)
        try:
            journals = yield from kept.records.journals()
            journals = [each for each in journals if is_about(room.name, map(room.codec.encode, each.items), ref)]
        finally:
            kept.close()
        for journal in journals:
            _demand_finished(operations, room, journal, ref)
        if journals:
            found[room.name] = len(journals)
    return found


def _demand_finished(operations: Operations, room: Room[Any], journal: Journal[Any], ref: Ref) -> None:
    if journal.unfinished:
        raise operations.error(
            ConflictError,
            f"an unfinished {room.one} still holds a value of this secret",
            ref,
            hint=f"resume or undo the {room.one} first",
        )


def _values(operations: Operations, ref: Ref) -> Flow[list[Secret]]:
    """Every value of the entry that is kept."""
    found = []
    try:
        versions = yield from operations.versions(ref)
    except ArgumentValueError:  # this store keeps none
        value = yield from operations.get(ref)
        return [] if value is None else [value]
    for version in versions:
        value = yield from operations.get_version(ref, version.number)
        if value is not None:
            found.append(value)
    return found


def _has_one(operations: Operations, ref: Ref, values: Sequence[Secret]) -> Flow[bool]:
    """Whether the entry has one of these values; another program may have stored a new one by now."""
    left = yield from _values(operations, ref)
    try:
        return any(value in values for value in left)
    finally:
        for value in left:
            value.wipe()


def _find(operations: Operations, kept: _Kept, ref: Ref, values: Sequence[Secret], *, rehearsing: bool) -> Flow[None]:
    """Find the runs of a room that are about the entry, or have kept one of its values.

    Until it is closed, no other process begins, resumes or undoes one.
    """
    journals = yield from kept.records.journals()
    if journals and not rehearsing:
        kept.ledger = yield from kept.records.hold()
        journals = yield from kept.ledger.sweep(int(time.time()))
    search = ValueSearch(bytes(value.bytes) for value in values if journals and not is_protected(value))
    for journal in journals:
        items = [kept.room.codec.encode(item) for item in journal.items]
        if not is_about(kept.room.name, items, ref):
            held = yield from kept.records.all_kept(journal)
            has_moved = kept.room is INTEGRATIONS and has_moved_login(items, held, ref)
            if not has_moved and not search.occurs_in(held.values()):
                continue
        _demand_finished(operations, kept.room, journal, ref)
        kept.journals.append(journal)


def contains_value(value: Secret, held: bytes) -> bool:
    """Return whether a value that is long enough to be recognized occurs in ``held``."""
    with value.bytes as view:
        return len(view) >= SHORTEST and bytes(view) in held


def renew_history(operations: Operations) -> Flow[None]:
    """A new key for the former values of other entries, if there are any."""
    sealed = SealedVault(
        records_home(ROOM, operations.name), KeyStore(operations), "previous versions", "they are lost"
    )
    try:
        yield from sealed.renew(operations.terms())
    finally:
        sealed.close()


def _forget_copy(operations: Operations, ref: Ref) -> Flow[None]:
    """Remove it from the offline copy of a server, whether or not that is in use now."""
    offline, terms = Offline(0, serves=False), operations.terms()
    try:
        copy = offline.copy((yield from operations.serving(terms)), terms)
        if copy is not None:
            yield from copy.forget(ref.service, [ref.name], terms, renewing=True)
    finally:
        offline.close()
