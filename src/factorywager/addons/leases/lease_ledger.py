"""The encrypted ledger of the open leases of all runs on one store.

A run locks a file for as long as it has leases, and the system releases that lock however the run ends. So a lease
whose file is not locked is orphaned.
"""

import os
import time
from collections.abc import Mapping, Sequence
from functools import partial

from factorywager.errors import NotFoundError, StoreError, UnrevokedError
from factorywager.flow import Flow, Work
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.project.sources.lease_record import LeaseRecord
from factorywager.records.journal import Journal
from factorywager.records.reader import JournalReader, open_persistent_journals
from factorywager.stores.store import Terms
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from factorywager.system.files.lock import FileLock
from factorywager.system.files.private import try_remove

from .issuers import create_lease_issuer
from .lease import JOURNAL_KIND, LeaseIssuer

type LeaseJournal = Journal[LeaseRecord]

_KEY = "key"  # what revokes it


class LeaseLedger:
    """Records open leases, and revokes those whose run has ended.

    Args:
        operations: the store, which keeps the ledger's key.
        environment: for issuers; see `create_lease_issuer`.
    """

    def __init__(self, operations: Operations, environment: Mapping[str, str]) -> None:
        self._operations = operations
        self._environment = environment
        self._records: JournalReader[LeaseRecord] | None = None
        self._holder: tuple[str, FileLock] | None = None

    def close(self) -> None:
        """Close the records. Leases that are still open count as orphaned from now on."""
        if self._records is not None:
            self._records.close()
            self._records = None
        if self._holder is not None:
            name, lock = self._holder
            self._holder = None
            try_remove(name)
            lock.close()

    # --- read-only methods ------------------------------------------------------------------------

    def list_open(self) -> Flow[list[LeaseJournal]]:
        """The open leases, the earliest first."""
        return (yield from (yield from self._open_reader()).journals())

    def is_orphaned(self, journal: LeaseJournal) -> Flow[bool]:
        """Whether the run that had the lease has ended."""
        records = yield from self._open_reader()
        path = _get_lock_path(records, journal.items[0].holder)
        free: bool = yield Work(partial(_is_unlocked, path), self._operations.terms().deadline)
        return free

    def list_orphaned(self) -> Flow[list[LeaseJournal]]:
        """The leases of runs that have ended."""
        orphaned = []
        for journal in (yield from self.list_open()):
            if (yield from self.is_orphaned(journal)):
                orphaned.append(journal)
        return orphaned

    # --- changing -----------------------------------------------------------------------------------

    def add(self, lease: LeaseRecord, key: Secret) -> Flow[LeaseJournal]:
        """Record a lease that this process is about to obtain."""
        writer = yield from (yield from self._open_reader()).open_writer()
        try:
            if self._holder is None:
                path = _get_lock_path(writer.reader, f"run-{os.urandom(8).hex()}")
                self._holder = path, (yield Work(partial(_acquire_lock, path), writer.reader.terms().deadline))
            lease = lease._replace(holder=os.path.basename(self._holder[0]))
            return (yield from writer.begin([lease], {_KEY: key}, int(time.time())))
        finally:
            writer.close()

    def replace_key(self, journal: LeaseJournal, key: Secret) -> Flow[None]:
        """Replace the key that revokes a lease."""
        writer = yield from (yield from self._open_reader()).open_writer()
        try:
            yield from writer.save_value(journal, _KEY, Secret(key.bytes))
        finally:
            writer.close()

    def forget(self, *journals: LeaseJournal) -> Flow[None]:
        """Forget leases that have ended."""
        writer = yield from (yield from self._open_reader()).open_writer()
        try:
            yield from writer.drop(*journals)
        finally:
            writer.close()

    def revoke(self, journal: LeaseJournal, terms: Terms) -> Flow[None]:
        """Revoke a lease, whichever run has it, and forget it.

        Raises:
            UnrevokedError: see `LeaseIssuer.revoke`; it stays in the ledger while its run goes on.
            StoreError: it is not known whether it has ended; it stays in the ledger.
        """
        key = yield from (yield from self._open_reader()).read_saved(journal, _KEY)
        if key is None:
            raise NotFoundError("the lease is no longer active")
        issuer: LeaseIssuer = create_lease_issuer(journal.items[0], self._environment)
        try:
            yield from issuer.revoke(key, terms)
        finally:
            key.wipe()
            issuer.close()
        yield from self.forget(journal)

    def revoke_orphaned(self, terms: Terms) -> Flow[list[tuple[LeaseJournal, StoreError | None]]]:
        """Revoke the orphaned leases. Returns each with its error, if any."""
        outcomes: list[tuple[LeaseJournal, StoreError | None]] = []
        for journal in (yield from self.list_orphaned()):
            try:
                yield from self.revoke(journal, terms)
            except StoreError as error:
                outcomes.append((journal, error))
                if not isinstance(error, UnrevokedError):
                    continue
                yield from self.forget(journal)  # the lease cannot be revoked, so there is nothing left to do
            else:
                outcomes.append((journal, None))
            try_remove(_get_lock_path((yield from self._open_reader()), journal.items[0].holder))
        return outcomes

    def _open_reader(self) -> Flow[JournalReader[LeaseRecord]]:
        if self._records is None:
            self._records = yield from open_persistent_journals(self._operations, JOURNAL_KIND)
        return self._records


def find_leases(journals: Sequence[LeaseJournal], name: str) -> list[LeaseJournal]:
    """The leases with this number or source."""
    return [journal for journal in journals if name in (get_lease_id(journal), journal.items[0].source)]


def get_lease_id(journal: LeaseJournal) -> str:
    """The short name of a lease, for people to type."""
    return journal.identity.rpartition("-")[2]


def _get_lock_path(records: JournalReader[LeaseRecord], name: str) -> str:
    return f"{records.directory}{os.sep}{name}"


def _acquire_lock(path: str) -> FileLock:
    lock = FileLock(path, VAULT_FILE_ERRORS)
    lock.try_acquire()  # no other process knows its name
    return lock


def _is_unlocked(path: str) -> bool:
    if not os.path.lexists(path):
        return True
    lock = FileLock(path, VAULT_FILE_ERRORS)
    try:
        return lock.try_acquire()
    finally:
        lock.close()
