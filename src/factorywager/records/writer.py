"""`JournalWriter`: write journals while holding their lock."""

import json
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import TYPE_CHECKING, Any, Final

from factorywager.flow import Flow
from factorywager.flow.abandoned_calls import run_after_abandoned_calls
from factorywager.model import Ref, Secret
from factorywager.stores.store import Options
from factorywager.stores.vault.wire import Mode

from .fingerprints import Fingerprints
from .journal import (
    FINGERPRINT_KEY_REF,
    HOME_NAME,
    JOURNAL_SERVICE,
    PROTECTED_NAME,
    Journal,
    Stage,
    create_journal,
    encode_current_home,
    encode_item,
    encode_journal,
    get_owning_ref,
    item_name,
    journal_name,
    saved_value_name,
)

if TYPE_CHECKING:
    from factorywager.system.files.lock import FileLock

    from .reader import JournalReader

UNDO_SECONDS: Final = 30 * 86_400  # seconds for which a run can be undone

_MAX_IDLE_SECONDS: Final = 86_400  # seconds without a run, after which it is not certain that the clock is right


class JournalWriter[Item]:
    """Exclusive write access to the journals of one kind. `JournalReader.open_writer` creates it.

    Every method that writes is one atomic transaction in the record vault.

    Attributes:
        fingerprints: uses the vault's fingerprint key. Before the first `begin`, this is a new key, which
            `ensure_vault` saves.
        changed_ids: the IDs of the journals that were written or dropped. A caller that caches journals clears it.
    """

    def __init__(self, records: JournalReader[Item], lock: FileLock, fingerprints: Fingerprints | None) -> None:
        self.reader = records
        self.fingerprints = fingerprints or Fingerprints()
        self.changed_ids: set[str] = set()
        self._has_key = fingerprints is not None
        self._vault = records.vault
        self._admin = records.vault.admin
        self._lock = lock

    # --- one run ------------------------------------------------------------------------------

    def begin(
        self, items: Sequence[Item], saved: Mapping[str, Secret], now: int, protected: Mapping[str, Ref] | None = None
    ) -> Flow[Journal[Item]]:
        """Record a run's plan before any of it is done. From then on, the run can be resumed and undone.

        Args:
            saved: the values that undoing needs, by names of the caller's choice; see `read_saved`.
            now: seconds since 1970.
            protected: if the run is about protected entries, the names in ``saved`` to encrypt, each with one of those
                entries. A stored form must be given with its own entry.
        """
        yield from self.ensure_vault()
        journal = create_journal(items, now, UNDO_SECONDS, (yield from self.reader.find_latest_identity()))
        if protected:
            saved = {**saved, PROTECTED_NAME: Secret(json.dumps(protected))}
            for name, ref in protected.items():
                saved[name] = yield from self._encrypt(ref, saved[name])
        values = {saved_value_name(journal, name): value for name, value in saved.items()}
        if self.reader.kind.relocate is not None:
            values[saved_value_name(journal, HOME_NAME)] = encode_current_home()
        values[journal_name(journal)] = Secret(encode_journal(journal, self.reader.kind.codec))
        self.changed_ids.add(journal.identity)
        yield from self._vault.set_many(JOURNAL_SERVICE, values, self.reader.terms(), Options())
        return journal

    def ensure_vault(self) -> Flow[None]:
        """Make the records' vault, with the key of the fingerprints, unless it exists."""
        if not self._has_key:
            yield from self._admin.ensure(Mode.SEALED, self.reader.terms())
            yield from self._vault.set(
                FINGERPRINT_KEY_REF, self.fingerprints.copy_key(), self.reader.terms(), Options()
            )
            self._has_key = True

    def update_item(self, journal: Journal[Item], number: int, item: Item) -> Flow[Journal[Item]]:
        """Record an item's progress: the intent before a step, and the outcome after it.

        Args:
            number: the item's index in `Journal.items`.
            item: replaces it.
        """
        yield from self._put(journal, item_name(journal, number), encode_item(item, self.reader.kind.codec))
        return journal._replace(items=(*journal.items[:number], item, *journal.items[number + 1 :]))

    def set_stage(self, journal: Journal[Item], stage: Stage) -> Flow[Journal[Item]]:
        """Write down the progress of the run."""
        journal = journal._replace(stage=stage)
        yield from self._put(journal, journal_name(journal), encode_journal(journal, self.reader.kind.codec))
        return journal

    def read_saved(self, journal: Journal[Item], name: str) -> Flow[Secret | None]:
        """See `JournalReader.read_saved`."""
        return self.reader.read_saved(journal, name)

    def save_value(self, journal: Journal[Item], name: str, value: Secret, *, is_secret: bool = True) -> Flow[None]:
        """Keep one more value with a run; a secret one is encrypted if the run is about protected entries."""
        if is_secret and (protected := (yield from self.reader.read_protected(journal))):
            value = yield from self._encrypt(get_owning_ref(protected, name), value)
        with value.lease() as view:
            yield from self._put(journal, saved_value_name(journal, name), bytes(view))

    def drop(self, *journals: Journal[Item]) -> Flow[None]:
        """Forget these runs, as one change."""
        if not journals:
            return
        names = []
        for journal in journals:
            self.changed_ids.add(journal.identity)
            names += yield from self.reader.list_names(journal.identity)
        yield from self._vault.delete_many(JOURNAL_SERVICE, names, self.reader.terms())

    # --- all of them --------------------------------------------------------------------------

    def journals(self) -> Flow[list[Journal[Item]]]:
        """See `JournalReader.journals`; under the lock no other process changes them."""
        return self.reader.journals()

    def drop_expired(self, now: int, journals: list[Journal[Item]] | None = None) -> Flow[list[Journal[Item]]]:
        """Forget the runs that are done and can no longer be undone; returns the journals that are left.

        A clock that is far ahead makes all of them seem old.  So none is forgotten by the first run after a long time,
        but by the next one.

        Args:
            now: seconds since 1970.
            journals: all of them, the earliest first, if the caller has read them already.
        """
        if journals is None:
            journals = yield from self.journals()
        # A date in the future says nothing about the time that has passed.
        dated = [journal for journal in journals if journal.begun <= now]
        if dated and now - max(journal.begun for journal in dated) > _MAX_IDLE_SECONDS:
            return journals

        # A run that a slow clock has dated is no older than the runs before it.
        old = takewhile(lambda journal: journal.undo_until <= now, dated)
        expired = [journal for journal in old if not journal.is_unfinished]
        yield from self.drop(*expired)
        return [journal for journal in journals if journal not in expired]

    def drop_and_rekey(self, journals: Sequence[Journal[Item]]) -> Flow[None]:
        """Drop these runs and rekey the vault.

        An old copy of a dropped record can then only be opened with the store's own key, like the store's secrets.
        """
        yield from self.drop(*journals)
        if (yield from self._admin.status(self.reader.terms())).exists:
            yield from self._admin.rekey(None, self.reader.terms())

    def close(self) -> None:
        """Release the lock, once all calls that were made under it have ended."""
        run_after_abandoned_calls(self._lock.close)

    def _encrypt(self, ref: Ref, value: Secret) -> Flow[Secret]:
        assert self.reader.operations is not None
        return self.reader.operations.encrypt(ref, value)

    def _put(self, journal: Journal[Item], name: str, raw: bytes) -> Flow[Any]:
        self.changed_ids.add(journal.identity)
        return self._vault.set(Ref(JOURNAL_SERVICE, name), Secret(raw), self.reader.terms(), Options())
