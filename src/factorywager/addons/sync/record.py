"""The journal record of a change, written first so that it can be undone, and the marker of a sync in progress."""

import os
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.flow import Flow, Work
from factorywager.model.stored_format import StoredFormat
from factorywager.records.fingerprints import SHOWN_DIGITS, Fingerprints
from factorywager.records.journal import Codec
from factorywager.records.reader import JournalKind
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from factorywager.system.files.private import create_private, try_remove

from .merging import SyncedState

if TYPE_CHECKING:
    from factorywager.records.journal import Journal
    from factorywager.records.reader import JournalReader


class AppliedChange(NamedTuple):
    """One entry that a run changes in one of the two stores.

    Attributes:
        pairing: the remote's key.
        there: whether it is the other store that is changed.
        before, after: fingerprints of the value; ``None`` for no entry.
        known: the base before.
        key: the entry's name in the store that is changed, if it is spelled differently there.
    """

    pairing: str
    name: str
    there: bool
    before: str | None
    after: str | None
    known: SyncedState | None
    key: str | None = None


def _encode(item: AppliedChange) -> dict[str, Any]:
    return {field: value for field, value in item._asdict().items() if field != "key" or value is not None}


def _decode(document: dict[str, Any]) -> AppliedChange:
    known = document["known"]
    decoded: dict[str, Any] = {"known": None if known is None else SyncedState(*known)}
    return AppliedChange(**document | decoded)


FORMAT: Final = StoredFormat("the sync history", 1)
JOURNAL_KIND: Final = JournalKind("syncs", "sync", Codec(FORMAT, _encode, _decode))


class SyncAttempt:
    """Marks a sync as started, in a file beside the records, before it has read anything.

    A process that is killed leaves the file. Without it, `Syncer.undo` would not know of a sync that changed nothing,
    and would undo an earlier one than the user means.

    Args:
        records: the file is stored beside them; writing needs their lock.
        fingerprints: the records' fingerprints.
        remote_key: the remote's key.
    """

    def __init__(self, records: JournalReader[AppliedChange], fingerprints: Fingerprints, remote_key: str) -> None:
        self._path = (
            f"{records.directory}{os.sep}begun-{fingerprints.compute('attempt', remote_key.encode())[:SHOWN_DIGITS]}"
        )
        self._deadline = records.terms().deadline

    def begin(self, latest: Journal[AppliedChange] | None, now: int) -> Flow[None]:
        """Note a run that begins, and the one before it."""
        text = f"{now} {'' if latest is None else latest.identity}".encode()

        def work() -> None:
            try_remove(self._path)
            create_private(self._path, text, VAULT_FILE_ERRORS)

        yield Work(work, self._deadline)

    def end(self) -> None:
        """Clear the record once the run has ended or was reported. Synchronous, so a canceled task does it too."""
        try_remove(self._path)

    def find_aborted_start(self, latest: Journal[AppliedChange] | None) -> int | None:
        """The beginning of a run that was interrupted before it changed anything, if there was one since ``latest``."""
        try:
            with open(self._path, encoding="ascii") as file:
                started_at, _, before = file.read().partition(" ")
        except FileNotFoundError:
            return None
        return int(started_at) if before == ("" if latest is None else latest.identity) else None
