"""`SyncBase`: the last synced state of each entry. It is stored in the encrypted records, never in git."""

from collections.abc import Mapping
from json import dumps, loads
from typing import Final

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.stored_format import StoredFormat
from factorywager.records.reader import JournalReader
from factorywager.stores.store import PLAIN

from .merging import SyncedState
from .record import AppliedChange

FORMAT: Final = StoredFormat("the sync state", 1)
FORMAT_REF: Final = Ref("base", "format")


class SyncBase:
    """The merge base for one remote.

    Args:
        records: whose vault holds it; writing needs their lock.
    """

    def __init__(self, records: JournalReader[AppliedChange], remote_key: str) -> None:
        self.records = records
        self._service = f"base/{remote_key}"
        self._place = Ref("places", remote_key)

    def read(self) -> Flow[dict[str, SyncedState]]:
        """The entries in sync, by name; none before the first run."""
        stored = yield from self.records.vault.get_many(self._service, None, self.records.terms())
        return {name: SyncedState(*loads(value.reveal())) for name, value in stored.items()}

    def place(self) -> Flow[str | None]:
        """Where the remote's entries were at the last sync, as `SyncPlace.format` has it; ``None`` if unknown."""
        stored = yield from self.records.vault.get(self._place, self.records.terms())
        return None if stored is None else stored.reveal()

    def set_place(self, place: str) -> Flow[None]:
        """Record a new location. The state synced with the old one must already be cleared."""
        terms = self.records.terms()
        yield from self.records.vault.set(FORMAT_REF, Secret(str(FORMAT.number)), terms, PLAIN)
        yield from self.records.vault.set(self._place, Secret(place), terms, PLAIN)

    def write(self, name: str, known: SyncedState | None) -> Flow[None]:
        """Remember that an entry is in sync, or that it is in neither store."""
        ref, terms = Ref(self._service, name), self.records.terms()
        if known is None:
            yield from self.records.vault.delete(ref, terms)
        else:
            yield from self.records.vault.set(ref, Secret(dumps(known)), terms, PLAIN)

    def write_many(self, known: Mapping[str, SyncedState | None]) -> Flow[None]:
        """Do the same as `write`, for many."""
        if not known:
            return
        values = {name: Secret(dumps(state)) for name, state in known.items() if state is not None}
        terms = self.records.terms()
        if values:
            yield from self.records.vault.set_many(self._service, values, terms, PLAIN)
        yield from self.records.vault.delete_many(self._service, [name for name in known if name not in values], terms)


def check_format(records: JournalReader[AppliedChange]) -> Flow[None]:
    """Check that the format of the sync records is supported.

    Raises:
        UnavailableError: a later version wrote the records.
    """
    FORMAT.check_version_record((yield from records.vault.get(FORMAT_REF, records.terms())))
