"""Merges the contents of a backup into a store."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from itertools import groupby
from typing import TYPE_CHECKING, Final, cast

from ...errors import AccessDeniedError, FactoryWagerError, StoreError
from ...flow import Flow
from ...flow.blocking import run
from ...middleware.audit.switching import get_log_directory as audit_directory
from ...middleware.protection.keys import KeyRecords, read_records
from ...middleware.verbs.protecting import can_protect
from ...model import Ref, Secret
from ...model.home import default_home, user_home
from ...model.operation import Verb
from ...model.ref import AUDIT, PROTECTION, VAULT
from ...model.secret import is_protected
from ...operations.checked import overwrite, overwrite_many
from ...project.folder_services import find_folder_service, plan_service_record
from ...records import journal as ledger
from ...stores.abilities import Former, KeepsVersions, RevisesMany
from ...stores.full_entry import FullEntry, TransfersFullEntries
from ...stores.provider import is_native
from ...stores.store import Options
from ...stores.vault.home import VaultDirectory
from .collector import read_previous_versions
from .lines import BackupEntry, BackupFolder, BackupItem, is_user_entry
from .merging import RestoreOutcome, is_superseded, merge_entry
from .protected import (
    encrypt_entry,
    find_exposing_runs,
    find_protected_refs,
    get_run_id,
    is_protected_entry,
    is_reencrypted,
)
from .records import RecordStore

if TYPE_CHECKING:
    from ...middleware.history.store import HistoryStore
    from ...operations import Operations
    from ...stores.store import Store, Terms
    from .file import Backup

_MAX_BATCH_ENTRIES: Final = 200  # entries of one change
_MAX_BATCH_BYTES: Final = 4 << 20  # bytes of one change; more if one entry has more


class BackupRestorer:
    """Puts a backup into a store, and reports the outcome for everything in it.

    A process that is killed leaves whole entries, and can simply be started again.

    Args:
        operations: on the store; a `DryRunOperations` if nothing is to be changed.

    Attributes:
        outcomes: of each entry, without the program's own.
        runs: how many of each kind were not there.
        failed: what could not be written, an entry or a kind of runs; all others were.
        keeps_history: whether the store keeps the values that an entry had.
        skipped_runs: the IDs of those that were left out, because they contain a value that is protected now.
        newly_protected: the entries that were not protected here, and are now.
        has_other_key: whether the backup has added a protection key to the store's own.
    """

    def __init__(self, operations: Operations) -> None:
        self._operations = operations.internally("restoring a backup").declared().stored()
        self._is_dry_run = operations.caller.rehearsing
        self._record_stores: dict[str, RecordStore] = {}
        self._now = datetime.now(UTC)
        self._store_sets_dates = False  # whether the store gives every value the time at which it arrives
        self.outcomes: dict[Ref, RestoreOutcome] = {}
        self.runs: Counter[str] = Counter()
        self.failed: list[StoreError] = []
        self.keeps_history = True
        self.skipped_runs: set[str] = set()
        self.newly_protected: list[Ref] = []
        self.has_other_key = False
        self._keys = KeyRecords((), (), ())

    def restore(self, backup: Backup) -> None:
        """Verify the whole backup, then merge it into the store.

        Raises:
            CorruptError: some of it is damaged or missing; nothing was changed.
            UnavailableError: a later version wrote it; likewise.
            StoreError: the store cannot be written.
        """
        keys, protection_keys = [], []
        for piece in backup.read_items():
            if isinstance(piece, BackupEntry):
                _check_record_format(piece)
                if piece.whole.ref.service == VAULT:
                    keys.append(piece.whole)
                elif piece.whole.ref.service == PROTECTION:
                    protection_keys.append(piece.whole)
        store = run(self._operations.serving(self._operations.terms()))
        self.keeps_history = is_native(store.name) or isinstance(store, KeepsVersions)
        self._store_sets_dates = not isinstance(store, TransfersFullEntries)
        needed = _list_needed_vault_keys()
        # first the keys that open the records on this computer
        self._merge(store, VAULT, [each for each in keys if each.ref.name in needed])
        if can_protect(store.name):
            self._prepare_protection(store, backup, protection_keys)
        try:
            for (room, service), pieces in groupby(backup.read_items(), _get_group_key):
                for batch in _split_into_batches(
                    pieces, None if room == "" and isinstance(store, RevisesMany) else _MAX_BATCH_ENTRIES
                ):
                    if room is None:
                        self._restore_folders(batch)
                    elif room:
                        self._restore_records(room, batch)
                    elif service not in (VAULT, PROTECTION) and (service != AUDIT or os.path.isdir(audit_directory())):
                        self._merge(store, service, [each.whole for each in batch if isinstance(each, BackupEntry)])
        finally:
            for each in self._record_stores.values():
                each.close()

    def _prepare_protection(self, store: Store, backup: Backup, keys: Sequence[FullEntry]) -> None:
        """Restore the protection keys before any value that needs them, and find the runs to leave out."""
        own = self._read_keys()
        if (own.active or own.damaged) and (protected := find_protected_refs(self._operations)):
            self.skipped_runs = find_exposing_runs(backup.read_items(), protected)
        # a key that `fw protect --rekey` has replaced must not come back with its old passphrase
        replaced = {f"key-{key_id}" for record in own.active for key_id in record.retired}
        self._merge(store, PROTECTION, [each for each in keys if each.ref.name not in replaced])
        self._keys = self._read_keys() if keys else own
        self.has_other_key = len(self._keys.active) > len(own.active) > 0

    def _read_keys(self) -> KeyRecords:
        return run(self._operations.administer(Verb.GET_MANY, read_records, PROTECTION))

    # --- entries ------------------------------------------------------------------------------

    def _merge(self, store: Store, service: str, given: Sequence[FullEntry]) -> None:
        if not can_protect(store.name):
            given = self._reject_protected(store, given)
        if not given:
            return
        if not isinstance(store, TransfersFullEntries):
            self._merge_each(store, service, given)
            return
        names = [each.ref.name for each in given]
        if self._is_dry_run:

            def look(store: Store, terms: Terms) -> Flow[Sequence[FullEntry | None]]:
                return cast("TransfersFullEntries", store).get_full_entries([each.ref for each in given], terms)

            present = run(self._operations.administer(Verb.VERSIONS, look, service, *names))
            for here, there in zip(present, given, strict=True):
                self._decide(here, there)
            return

        def combine(store: Store, terms: Terms) -> Flow[None]:
            return cast("TransfersFullEntries", store).merge_entries(given, self._decide, terms)

        run(self._operations.administer(Verb.RESTORE, combine, service, *names))

    def _reject_protected(self, store: Store, given: Sequence[FullEntry]) -> list[FullEntry]:
        """Return what a store without protection can take; the other entries fail."""
        for each in filter(is_protected_entry, given):
            error = AccessDeniedError(
                f"the secret is protected, which the {store.name} store does not support",
                hint="restore the backup with `--store vault` too; `fw protect --undo` lets you copy it from there",
            )
            self.failed.append(_attach_entry(error, store, each.ref))
        return [
            each._replace(former=[old for old in each.former if not is_protected(old.value)])
            for each in given
            if not is_protected_entry(each)
        ]

    def _decide(self, here: FullEntry | None, there: FullEntry) -> FullEntry | None:
        fate, made = merge_entry(here, _drop_future_dates(there, self._now))
        if (
            fate is RestoreOutcome.CONFLICT
            and here is not None
            and not is_protected_entry(here)
            and is_reencrypted(there, here)
        ):
            assert here.present is not None
            assert here.present.written is not None
            older = here.present._replace(written=here.present.written - timedelta(seconds=1))
            fate, made = merge_entry(here._replace(present=older), there)
        if fate is RestoreOutcome.REPLACED and not self.keeps_history:
            fate, made = RestoreOutcome.CONFLICT, None  # the value here would be lost
        if fate is RestoreOutcome.NEWER and here is not None and _drop_future_dates(here, self._now) is not here:
            fate = RestoreOutcome.CONFLICT  # a wrong clock has dated the value here
        if fate is RestoreOutcome.NEWER and self._store_sets_dates and here is not None and is_superseded(here, there):
            fate = RestoreOutcome.CONFLICT  # the date here may only be that of restoring an earlier backup
        if fate is RestoreOutcome.CONFLICT and here is not None and is_reencrypted(here, there):
            fate = RestoreOutcome.NEWER
        if is_user_entry(there.ref):
            self.outcomes[there.ref] = fate
        if made is not None and there.ref.service == PROTECTION:
            return made._replace(former=())  # a former passphrase would open those
        like = here if is_protected_entry(here) else made
        if made is None or like is None or like.present is None or not is_protected_entry(like):
            return made
        if here is not None and like is made and here.present is not None:
            self.newly_protected.append(there.ref)
        return made if self._is_dry_run else encrypt_entry(made, like.present.value, self._keys)

    def _merge_each(self, store: Store, service: str, given: Sequence[FullEntry]) -> None:
        """Merge entries one by one, for stores without transactions. A failure does not stop the others."""
        operations, names = self._operations, [each.ref.name for each in given]
        infos = {info.name: info for info in run(operations.list(service))}
        found = run(operations.get_readable(service, [name for name in names if name in infos]))
        former = read_previous_versions(operations, store, service, names)
        changes = []
        for there in given:
            info, value = infos.get(there.ref.name), found.get(there.ref.name)
            here = None
            if info is not None:
                present = None if value is None else Former(value, info.modified or info.created)
                here = FullEntry(there.ref, present, former.get(info.name, ()), info.created, info.expires)
            made = self._decide(here, there)
            if made is not None:
                changes.append((here, made))
        if len(changes) > 1 and isinstance(store, RevisesMany):
            with suppress(FactoryWagerError):  # trying each shows which of them cannot be written
                self._put_many(service, changes)
                return
        for here, made in changes:
            try:
                self._put(store, here, made)
            except FactoryWagerError as error:
                if not isinstance(error, StoreError) and not given[1:]:
                    raise
                self.outcomes.pop(made.ref, None)
                self.failed.append(_attach_entry(error, store, made.ref))

    def _put_many(self, service: str, changes: Sequence[tuple[FullEntry | None, FullEntry]]) -> None:
        """Like `_put`, with one write for each expiry date, for a store that keeps no previous versions."""
        by_expiry: dict[datetime | None, dict[str, Secret]] = {}
        for here, made in changes:
            assert made.present is not None
            if here is None or here.present is None or here.present.value != made.present.value:
                by_expiry.setdefault(made.expires, {})[made.ref.name] = made.present.value
        for expires, values in by_expiry.items():
            if self._is_dry_run:
                copies = {name: Secret(value.bytes) for name, value in values.items()}
                run(self._operations.set_many(service, copies, Options(expires)))
            else:
                run(overwrite_many(self._operations, service, values, Options(expires)))

    def _put(self, store: Store, here: FullEntry | None, made: FullEntry) -> None:
        assert made.present is not None
        operations, ref, value = self._operations, made.ref, made.present.value
        keeps_expiry = is_native(store.name) or getattr(store, "keeps_expiry", False)
        options = Options(expires=made.expires if keeps_expiry else None)
        if here is None or here.present is None or here.present.value != value:
            if self._is_dry_run:
                run(operations.set(ref, Secret(value.bytes), options))
            else:
                run(overwrite(operations, ref, value, options))
        if is_native(store.name) and not self._is_dry_run and (made.former or (here is not None and here.former)):

            def arrange(store: Store, terms: Terms) -> Flow[None]:
                return cast("HistoryStore", store).arrange(ref, made.former, terms)

            run(operations.administer(Verb.SET, arrange, *ref))
        written = made.present.written
        is_new = here is None or made.present is not here.present
        if is_native(store.name) and not self._is_dry_run and is_new and written is not None and is_user_entry(ref):

            def backdate(store: Store, terms: Terms) -> Flow[None]:
                return cast("HistoryStore", store).backdate(ref, written, terms)

            run(operations.administer(Verb.SET, backdate, *ref))

    # --- what belongs to them -----------------------------------------------------------------

    def _restore_records(self, name: str, batch: Sequence[BackupItem]) -> None:
        room = self._record_stores.setdefault(name, RecordStore(self._operations, name))
        wholes = [each.whole for each in batch if isinstance(each, BackupEntry)]
        wholes = [each for each in wholes if get_run_id(each.ref.name) not in self.skipped_runs]
        if not wholes:
            return
        try:
            self.runs[name] += run(room.add(wholes, rehearses=self._is_dry_run))
        except StoreError as error:
            self.failed.append(
                type(error)(f"could not restore the backup's records of {name}: {error.message}", hint=error.hint)
            )

    def _restore_folders(self, batch: Sequence[BackupItem]) -> None:
        """Record the services of folders that have none yet."""
        for each in batch:
            if isinstance(each, BackupFolder) and not self._is_dry_run:
                path = each.path
                if path.startswith("~"):
                    path = f"{user_home() or ''}{path[1:]}"
                if (
                    find_folder_service(path, above=False) is None
                    and (change := plan_service_record(path, each.service)) is not None
                ):
                    change.write()


def _drop_future_dates(there: FullEntry, now: datetime) -> FullEntry:
    """An entry without dates in the future, from a wrong clock, which would make it newer than any here."""

    def dated(date: datetime | None) -> datetime | None:
        return None if date is None or date > now else date

    if there.present is None or dated(there.present.written) == there.present.written:
        return there
    former = [each._replace(written=each.written and min(each.written, now)) for each in there.former]
    return there._replace(
        present=there.present._replace(written=None), former=tuple(former), created=dated(there.created)
    )


def _get_group_key(piece: BackupItem) -> tuple[str | None, str]:
    """A key for pieces that are restored together: records of one kind, entries of one service, folders."""
    return (
        (None, "") if isinstance(piece, BackupFolder) else (piece.room, "" if piece.room else piece.whole.ref.service)
    )


def _split_into_batches(pieces: Iterator[BackupItem], most: int | None) -> Iterator[list[BackupItem]]:
    batch: list[BackupItem] = []
    weight = 0
    for piece in pieces:
        batch.append(piece)
        if isinstance(piece, BackupEntry):
            weight += sum(len(each.value) for each in (*piece.whole.former, piece.whole.present) if each is not None)
        if len(batch) == most or weight > _MAX_BATCH_BYTES:
            yield batch
            batch, weight = [], 0
    if batch:
        yield batch


def _check_record_format(piece: BackupEntry) -> None:
    """Raises:
    UnavailableError: a later version recorded these runs.
    """
    if piece.room and piece.whole.ref == Ref(ledger.SERVICE, "format") and piece.whole.present is not None:
        ledger.FORMAT.check_version_record(piece.whole.present.value)


def _list_needed_vault_keys() -> set[str]:
    """The names of the keys that open a vault on this computer: the main one, or records."""
    home = default_home()
    folders = [f"{home}{os.sep}{name}" for name in os.listdir(home)] if os.path.isdir(home) else []
    found = [f"{folder}{os.sep}{name}" for folder in folders if os.path.isdir(folder) for name in os.listdir(folder)]
    names = set()
    for directory in (home, *found):
        if os.path.exists(f"{directory}{os.sep}vault.header"):
            with suppress(StoreError):
                in_force = VaultDirectory(directory).read()
                if in_force is not None:
                    names.add(in_force.header.entry)
    return names


def _attach_entry(error: FactoryWagerError, store: Store, ref: Ref) -> StoreError:
    error.store, error.service, error.name = store.name, *ref
    return cast("StoreError", error)
