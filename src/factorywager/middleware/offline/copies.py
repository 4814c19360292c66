"""`OfflineCache`: an encrypted local copy of a remote store's values."""

import hashlib
import time
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.partial_values import PartialValues
from factorywager.model.ref import OFFLINE_SERVICE
from factorywager.records.vaults import KeyStore, RecordVault

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations
    from factorywager.stores.store import Terms
    from factorywager.stores.vault.entries import VaultEntries

RECORD_KIND: Final = "offline"

_ABSENT: Final = b""  # no entry has an empty value


class CachedValues(NamedTuple):
    """The result of reading from the offline cache.

    Attributes:
        values: the values of the entries that existed.
        fetched_at: when the first of them was read, in seconds since 1970.
    """

    values: PartialValues[Secret]
    fetched_at: float


class OfflineCache:
    """The cached values of one server, in a record vault.

    Args:
        store: the store's name.
        address: the server's address, from the store's ``where()``.
        keys: the local store that keeps the vault's key; it is closed with the cache.
    """

    def __init__(self, store: str, address: str, keys: BaseOperations) -> None:
        digest = hashlib.sha256(address.encode()).hexdigest()[:16]
        self.directory = records_directory(RECORD_KIND, f"{store}-{digest}")
        self._key_store = keys
        self._vault = RecordVault(
            self.directory, KeyStore(self._key_store), "the offline cache", "values are fetched from the server again"
        )

    def close(self) -> None:
        """Close the copy, and the store that keeps its key."""
        self._vault.close()
        self._key_store.close()

    def save(self, service: str, names: Sequence[str], values: PartialValues[Secret], terms: Terms) -> Flow[None]:
        """Keep values that were just read.

        Args:
            names: the entries that were asked for; none for the whole service.
            values: the values of those that exist.
        """

        def write(entries: VaultEntries) -> None:
            if not names:
                _drop(entries, service, ())
                entries.set(Ref(OFFLINE_SERVICE, service), Secret("-"), None, max_versions=1)
            for name in names or values:
                if name in values.unreadable:
                    _drop(entries, service, [name])
                else:
                    entries.set(
                        Ref(service, name), values[name] if name in values else Secret(_ABSENT), None, max_versions=1
                    )

        return self._vault.write(write, terms)

    def read_fresh(self, service: str, names: Sequence[str], seconds: float, terms: Terms) -> Flow[CachedValues | None]:
        """The copies of these entries, or of the whole service; ``None`` unless all are younger than ``seconds``."""

        def read(entries: VaultEntries) -> CachedValues | None:
            refs = [Ref(service, name) for name in names]
            required = refs or [Ref(OFFLINE_SERVICE, service)]
            since = min(entries.modified(ref) / 1e6 for ref in required)
            if not 0 <= _now() - since < seconds:
                return None
            values = entries.get_many(service, names or None)
            return CachedValues(
                PartialValues({name: value for name, value in values.items() if not value.empty}), since
            )

        return self._vault.read(read, terms, None)

    def forget(self, service: str | None, names: Sequence[str], terms: Terms, *, rekey: bool = False) -> Flow[None]:
        """Remove the copies of these entries, of a whole service, or all of them.

        Args:
            rekey: whether the rest gets a new key, so that older copies of the file cannot be opened.
        """
        if (yield from self._vault.read(lambda entries: entries.count(), terms, 0)):
            yield from self._vault.write(lambda entries: _drop(entries, service, names), terms)
            if rekey:
                yield from self._vault.rekey(terms)

    def read_stats(self, terms: Terms) -> Flow[tuple[int, float]]:
        """The number of entries, and the time when the last one was written."""

        def read(entries: VaultEntries) -> tuple[int, float]:
            dates = [info.modified.timestamp() for info in entries.list(None) if info.modified is not None]
            return len(dates), max(dates, default=0.0)

        return self._vault.read(read, terms, (0, 0.0))


def _drop(entries: VaultEntries, service: str | None, names: Sequence[str]) -> None:
    for info in entries.list(service):
        if not names or info.name in names:
            entries.delete(Ref(info.service, info.name))
    if service is not None:
        entries.delete(Ref(OFFLINE_SERVICE, service))


def _now() -> float:
    return time.time()
