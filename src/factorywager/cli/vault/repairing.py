"""Check and repair the internal vaults that hold FactoryWager's records.

There is one for each store and kind of record: undo data, previous versions, leaks and offline copies. Its key is kept
in the store that the records are about.
"""

import os
import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import AuthenticationError, CorruptError, FactoryWagerError, NotFoundError
from factorywager.flow import Flow
from factorywager.middleware.offline.copies import RECORD_KIND as OFFLINE
from factorywager.records.journal import JOURNAL_SERVICE, is_saved_value
from factorywager.records.vaults import KeyStore, list_record_directories, open_record_vault
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.provider import is_system_keyring, is_user_store
from factorywager.stores.registry import PROVIDERS, Registry, open_provider, open_user_store
from factorywager.stores.store import LostValueError
from factorywager.stores.team import storage
from factorywager.stores.team.file import STORE as TEAM
from factorywager.stores.vault.examine import examine_contents
from factorywager.stores.vault.translate import REPAIR_HINT

if TYPE_CHECKING:
    from factorywager.model.settings import Settings
    from factorywager.operations import Operations
    from factorywager.stores.vault.salvage import RepairResult
    from factorywager.stores.vault.store import VaultStore


# Marks the same store at another address; see `records.vaults.find_record_directory`.
_NUMERIC_SUFFIX: Final = re.compile(r"-\d+$")


class RecordVaultLocation(NamedTuple):
    """The location of one internal vault, which holds one kind of record for one store.

    Attributes:
        name: the kind and the store, such as ``rotations/vault``.
        store: the store that holds its key; empty for the user's own store.
    """

    name: str
    directory: str
    store: str


class RecordsRepairResult(NamedTuple):
    """The outcome of repairing one internal vault, ``records``. ``failure`` is set if it could not be opened."""

    records: RecordVaultLocation
    result: RepairResult | None
    failure: FactoryWagerError | None = None


def list_store_records(names: Sequence[str]) -> list[RecordVaultLocation]:
    """List the records of every store.

    Args:
        names: the names of the known stores.
    """
    locations = []
    for directory in list_record_directories():
        kind, name = directory.rsplit(os.sep, 2)[1:]
        store = "" if kind == OFFLINE else name if name in names else _NUMERIC_SUFFIX.sub("", name)
        locations.append(RecordVaultLocation(f"{kind}/{name}", directory, store))
    return locations


def examine(operations: Operations, settings: Settings, registry: Registry = PROVIDERS) -> Flow[list[Diagnosis]]:
    """Find the records that cannot be read."""
    findings = []
    for records in list_store_records(registry.names()):
        if records.store == TEAM and not os.path.lexists(storage.find("")):
            findings.append(
                Diagnosis("ok", records.name, "not checked: run this in the project that has the team file")
            )
            continue

        def examine_vault(vault: VaultStore) -> Flow[list[Diagnosis]]:
            return examine_contents(vault.access, operations.terms())

        try:
            diagnoses = yield from _with_vault(records, operations, settings, registry, examine_vault)
        except FactoryWagerError as error:
            diagnoses = [_diagnose_error(records, error)]
        # the repair names permanent losses, and no user can set them again
        damage = [diagnosis for diagnosis in diagnoses if diagnosis.hint == REPAIR_HINT or diagnosis.state == "note"]
        findings += [diagnosis._replace(what=records.name) for diagnosis in damage] or [
            Diagnosis("ok", records.name, "integrity check passed")
        ]
    return findings


def _diagnose_error(records: RecordVaultLocation, error: FactoryWagerError) -> Diagnosis:
    if is_system_keyring(records.store) and isinstance(error, NotFoundError | LostValueError):
        return Diagnosis("note", "", "set aside, because the keyring no longer has the key")
    if _is_lost(records, error):
        return Diagnosis("problem", "", error.message, REPAIR_HINT, True)
    return Diagnosis("note", "", f"cannot be checked: {error.message}", error.hint)


def repair(
    operations: Operations, settings: Settings, registry: Registry = PROVIDERS, *, start_anew: bool = False
) -> Flow[list[RecordsRepairResult]]:
    """Save what can be read of damaged records; the others are left as they are.

    Args:
        start_anew: set aside the records that can no longer be opened.
    """
    results = []
    for records in list_store_records(registry.names()):

        def repair_vault(vault: VaultStore) -> Flow[RepairResult]:
            return _repair_vault(vault, operations)

        def set_aside(vault: VaultStore) -> Flow[str | None]:
            return vault.admin.move_aside(operations.terms())

        try:
            results.append(
                RecordsRepairResult(
                    records, (yield from _with_vault(records, operations, settings, registry, repair_vault))
                )
            )
        except FactoryWagerError as error:
            if _is_lost(records, error):
                if start_anew:
                    yield from _with_vault(records, operations, settings, registry, set_aside)
                results.append(RecordsRepairResult(records, None, error))
    return results


def _is_lost(records: RecordVaultLocation, error: FactoryWagerError) -> bool:
    """Whether the records can never be opened again, rather than their store being unavailable."""
    is_users_store = not records.store or is_user_store(records.store)
    return isinstance(error, CorruptError) or (
        is_users_store and isinstance(error, (NotFoundError, AuthenticationError))
    )


def _repair_vault(vault: VaultStore, operations: Operations) -> Flow[RepairResult]:
    result = yield from vault.admin.repair(operations.terms())
    for lost in result.lost:
        # What a run has kept stays as an entry without a value, so that undoing the run reports the loss.
        if not (lost.ref.service == JOURNAL_SERVICE and is_saved_value(lost.ref.name)):
            yield from vault.delete(lost.ref, operations.terms())
    return result


def _with_vault[T](
    records: RecordVaultLocation,
    operations: Operations,
    settings: Settings,
    registry: Registry,
    action: Callable[[VaultStore], Flow[T]],
) -> Flow[T]:
    """Run a function on the vault of some records, and close the store that has its key."""
    store = open_provider(registry.provider(records.store), settings) if records.store else open_user_store()
    key_operations = operations.on(store)
    vault = open_record_vault(records.directory, KeyStore(key_operations))
    try:
        return (yield from action(vault))
    finally:
        vault.close()
        key_operations.close()
