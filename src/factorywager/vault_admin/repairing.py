"""Check and repair the internal vaults that hold FactoryWager's records.

There is one for each store and kind of record: undo data, previous versions, leaks and offline copies. Its key is kept
in the store that the records are about.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple, TypeVar

from ..errors import AuthenticationError, CorruptError, FactoryWagerError, NotFoundError
from ..flow import Flow
from ..ledger.records import SERVICE, is_kept
from ..ledger.sealed import KeyStore, directories, vault_of
from ..offline.copies import ROOM as OFFLINE
from ..stores.abilities import Diagnosis
from ..stores.provider import is_alone
from ..stores.registry import PROVIDERS, Registry, open_own, opened
from ..stores.team import place
from ..stores.team.file import STORE as TEAM
from ..stores.vault.examine import contents
from ..stores.vault.translate import REPAIR

if TYPE_CHECKING:
    from ..model.settings import Settings
    from ..operations import Operations
    from ..stores.vault.salvage import Saved
    from ..stores.vault.store import VaultStore

T = TypeVar("T")

_LATER: Final = re.compile(r"-\d+$")  # the same store at another address: see `ledger.sealed.directory_of`


class StoreRecords(NamedTuple):
    """Records of one store.

    Attributes:
        name: as ``rotations/vault``.
        store: has the key; empty for the user's own store.
    """

    name: str
    directory: str
    store: str


class Repaired(NamedTuple):
    """The outcome of repairing one internal vault, ``room``. ``failure`` is set if it could not be opened."""

    room: StoreRecords
    saved: Saved | None
    failure: FactoryWagerError | None = None


def rooms(names: Sequence[str]) -> list[StoreRecords]:
    """All of them.

    Args:
        names: of the stores that there are.
    """
    found = []
    for directory in directories():
        room, name = directory.rsplit(os.sep, 2)[1:]
        store = "" if room == OFFLINE else name if name in names else _LATER.sub("", name)
        found.append(StoreRecords(f"{room}/{name}", directory, store))
    return found


def examine(operations: Operations, settings: Settings, registry: Registry = PROVIDERS) -> Flow[list[Diagnosis]]:
    """Find the records that cannot be read."""
    findings = []
    for room in rooms(registry.names()):
        if room.store == TEAM and not os.path.lexists(place.find("")):
            findings.append(Diagnosis("ok", room.name, "not checked: run this in the project that has the team file"))
            continue

        def look(vault: VaultStore) -> Flow[list[Diagnosis]]:
            return contents(vault.access, operations.terms())

        try:
            found = yield from _with_vault(room, operations, settings, registry, look)
        except FactoryWagerError as error:
            found = [
                Diagnosis("problem", "", error.message, REPAIR, True)
                if _is_lost(room, error)
                else Diagnosis("note", "", f"cannot be checked: {error.message}", error.hint)
            ]
        # the repair names permanent losses, and no user can set them again
        damage = [each for each in found if each.hint == REPAIR or each.state == "note"]
        findings += [each._replace(what=room.name) for each in damage] or [
            Diagnosis("ok", room.name, "integrity check passed")
        ]
    return findings


def repair(
    operations: Operations, settings: Settings, registry: Registry = PROVIDERS, *, start_anew: bool = False
) -> Flow[list[Repaired]]:
    """Save what can be read of damaged records; the others are left as they are.

    Args:
        start_anew: move those aside that nothing opens.
    """
    done = []
    for room in rooms(registry.names()):

        def mend(vault: VaultStore) -> Flow[Saved]:
            return _repaired(vault, operations)

        def give_up(vault: VaultStore) -> Flow[str | None]:
            return vault.admin.start_anew(operations.terms())

        try:
            done.append(Repaired(room, (yield from _with_vault(room, operations, settings, registry, mend))))
        except FactoryWagerError as error:
            if _is_lost(room, error):
                if start_anew:
                    yield from _with_vault(room, operations, settings, registry, give_up)
                done.append(Repaired(room, None, error))
    return done


def _is_lost(room: StoreRecords, error: FactoryWagerError) -> bool:
    """Whether nothing opens the records any more.  Else their store is out of reach, or is at another place now."""
    alone = not room.store or is_alone(room.store)
    return isinstance(error, CorruptError) or (alone and isinstance(error, (NotFoundError, AuthenticationError)))


def _repaired(vault: VaultStore, operations: Operations) -> Flow[Saved]:
    saved = yield from vault.admin.repair(operations.terms())
    for lost in saved.lost:
        # What a run has kept stays as an entry without a value, so that undoing the run reports the loss.
        if not (lost.ref.service == SERVICE and is_kept(lost.ref.name)):
            yield from vault.delete(lost.ref, operations.terms())
    return saved


def _with_vault(
    room: StoreRecords,
    operations: Operations,
    settings: Settings,
    registry: Registry,
    act: Callable[[VaultStore], Flow[T]],
) -> Flow[T]:
    """Run ``act`` on the vault of some records, and close the store that has its key."""
    store = opened(registry.provider(room.store), settings) if room.store else open_own()
    keeper = operations.on(store)
    vault = vault_of(room.directory, KeyStore(keeper))
    try:
        return (yield from act(vault))
    finally:
        vault.close()
        keeper.close()
