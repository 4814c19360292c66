"""The encrypted ledger of the open leases of all runs on one store.

A run locks a file for as long as it has leases, and the system releases that lock however the run ends. So a lease
whose file is not locked is orphaned.
"""

from __future__ import annotations

import os
import time
from collections.abc import Mapping, Sequence
from functools import partial
from typing import TypeAlias

from ..errors import NotFoundError, StoreError, UnrevokedError
from ..flow import Flow, Work
from ..ledger.journal import Journal
from ..ledger.records import Records, lasting_records
from ..model import Secret
from ..operations import Operations
from ..stores.store import Terms
from ..stores.vault.translate import FAILURES
from ..transports.files.lock import FileLock
from ..transports.files.private import discard
from .lease import ROOM, Lease, Lender, lender_of

Open: TypeAlias = Journal[Lease]

_KEY = "key"  # what revokes it


class Register:
    """Records open leases, and revokes those whose run has ended.

    Args:
        operations: the store, which keeps the ledger's key.
        environment: for issuers; see `create_lease_issuer`.
    """

    def __init__(self, operations: Operations, environment: Mapping[str, str]) -> None:
        self._operations = operations
        self._environment = environment
        self._records: Records[Lease] | None = None
        self._holder: tuple[str, FileLock] | None = None

    def close(self) -> None:
        """Leases that are still open count as left over from now on."""
        if self._records is not None:
            self._records.close()
            self._records = None
        if self._holder is not None:
            name, lock = self._holder
            self._holder = None
            discard(name)
            lock.close()

    # --- looking: nothing is written --------------------------------------------------------------

    def open(self) -> Flow[list[Open]]:
        """The open leases, the earliest first."""
        return (yield from (yield from self._look()).journals())

    def is_left(self, journal: Open) -> Flow[bool]:
        """Whether the run that had the lease has ended."""
        records = yield from self._look()
        path = _path(records, journal.items[0].holder)
        free: bool = yield Work(partial(_is_free, path), self._operations.terms().deadline)
        return free

    def left(self) -> Flow[list[Open]]:
        """The leases of runs that have ended."""
        found = []
        for journal in (yield from self.open()):
            if (yield from self.is_left(journal)):
                found.append(journal)
        return found

    # --- changing -----------------------------------------------------------------------------------

    def enter(self, lease: Lease, key: Secret) -> Flow[Open]:
        """Write down a lease that this process is about to obtain."""
        ledger = yield from (yield from self._look()).hold()
        try:
            if self._holder is None:
                path = _path(ledger.records, f"run-{os.urandom(8).hex()}")
                self._holder = path, (yield Work(partial(_locked, path), ledger.records.terms().deadline))
            lease = lease._replace(holder=os.path.basename(self._holder[0]))
            return (yield from ledger.begin([lease], {_KEY: key}, int(time.time())))
        finally:
            ledger.close()

    def keep(self, journal: Open, key: Secret) -> Flow[None]:
        """Replace the key that revokes a lease."""
        ledger = yield from (yield from self._look()).hold()
        try:
            yield from ledger.keep(journal, _KEY, Secret(key.bytes))
        finally:
            ledger.close()

    def strike(self, *journals: Open) -> Flow[None]:
        """Forget leases that have ended."""
        ledger = yield from (yield from self._look()).hold()
        try:
            yield from ledger.drop(*journals)
        finally:
            ledger.close()

    def revoke(self, journal: Open, terms: Terms) -> Flow[None]:
        """Revoke a lease, whichever run has it, and forget it.

        Raises:
            UnrevokedError: see `Lender.revoke`; it stays in the ledger while its run goes on.
            StoreError: it is not known whether it has ended; it stays in the ledger.
        """
        key = yield from (yield from self._look()).kept(journal, _KEY)
        if key is None:
            raise NotFoundError("the lease is no longer active")
        lender: Lender = lender_of(journal.items[0], self._environment)
        try:
            yield from lender.revoke(key, terms)
        finally:
            key.wipe()
            lender.close()
        yield from self.strike(journal)

    def clean(self, terms: Terms) -> Flow[list[tuple[Open, StoreError | None]]]:
        """Revoke the leases that are left over; returns each with its failure, if it has one."""
        found: list[tuple[Open, StoreError | None]] = []
        for journal in (yield from self.left()):
            try:
                yield from self.revoke(journal, terms)
            except StoreError as error:
                found.append((journal, error))
                if not isinstance(error, UnrevokedError):
                    continue
                yield from self.strike(journal)  # nothing that anybody could do is left
            else:
                found.append((journal, None))
            discard(_path((yield from self._look()), journal.items[0].holder))
        return found

    def _look(self) -> Flow[Records[Lease]]:
        if self._records is None:
            self._records = yield from lasting_records(self._operations, ROOM)
        return self._records


def named(journals: Sequence[Open], name: str) -> list[Open]:
    """The leases with this number or source."""
    return [each for each in journals if name in (number(each), each.items[0].source)]


def number(journal: Open) -> str:
    """The short name of a lease, for people to type."""
    return journal.identity.rpartition("-")[2]


def _path(records: Records[Lease], name: str) -> str:
    return f"{records.directory}{os.sep}{name}"


def _locked(path: str) -> FileLock:
    lock = FileLock(path, FAILURES)
    lock.obtain()  # no other process knows its name
    return lock


def _is_free(path: str) -> bool:
    if not os.path.lexists(path):
        return True
    lock = FileLock(path, FAILURES)
    try:
        return lock.obtain()
    finally:
        lock.close()
