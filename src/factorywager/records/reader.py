"""`JournalReader`: read the encrypted vault that holds the data for resuming and undoing runs.

Each `JournalKind` has one vault per store, in ``KIND/STORE`` below the main vault's directory. Its key is kept in that
store, so only users who can read the secrets can resume and undo. The vault holds the journals, the values saved with
them (original files, previous versions), and the key of their fingerprints, so that none of these can be lost without
the others. None of it appears among the user's secrets.

The names inside the vault are a stored format too. The record ``format`` holds its version, and is absent for version
1. Every later format keeps that record's name and service, so that this release always notices a newer one.
"""

import json
import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Final, NamedTuple, Protocol

from factorywager.errors import ArgumentValueError, CorruptError
from factorywager.flow import Flow, Work
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.partial_values import PartialValues
from factorywager.model.secret import is_protected
from factorywager.model.stored_format import StoredFormat
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from factorywager.system.files import lock
lazy from factorywager.stores.abilities import Lasting

from .fingerprints import Fingerprints
from .journal import (
    FINGERPRINT_KEY_REF,
    HOME_NAME,
    JOURNAL_PREFIX,
    JOURNAL_SERVICE,
    PREVIOUS_FINGERPRINT_KEY_REF,
    PROTECTED_NAME,
    Codec,
    HomeRelocation,
    Journal,
    decode_item,
    decode_journal,
    get_owning_ref,
    item_name,
    saved_value_name,
)
from .vaults import (
    KeyStore,
    check_record_directory,
    explain_vault_errors,
    find_record_directory,
    make_record_directory,
    open_record_vault,
)
lazy from .writer import JournalWriter

if TYPE_CHECKING:
    from factorywager.model import Info
    from factorywager.stores.store import Store, Terms
    from factorywager.stores.vault.store import VaultStore
    from factorywager.system.files.lock import FileLock

    from .store_access import StoreAccess

FORMAT: Final = StoredFormat("the records of earlier runs", 1)


_FORMAT_REF: Final = Ref(JOURNAL_SERVICE, "format")
_HOME_SUFFIX: Final = f"/kept/{HOME_NAME}"


class LegacyRecords(Protocol):
    """Presents journals in a legacy layout as if they had the current one."""

    def list(self, service: str, terms: Terms) -> Flow[list[Info]]: ...

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]: ...

    def get_many(self, service: str, names: Sequence[str], terms: Terms) -> Flow[dict[str, Secret]]: ...

    def convert(self, terms: Terms) -> Flow[None]:
        """Convert the journals to the current layout atomically. The caller must hold the writer's lock."""
        ...


class LegacyJournalKind(NamedTuple):
    """The legacy layout of a `JournalKind` that predates this module.

    Attributes:
        service: the service under which the legacy records are stored.
        open: imports and returns the reader.
    """

    service: str
    open: Callable[[VaultStore], LegacyRecords]


class JournalKind[Item](NamedTuple):
    """A kind of run that has its own journals, such as migrations.

    Attributes:
        name: a plural noun, for the directory and for messages: ``migrations``.
        singular: its singular, for messages: ``migration``.
        codec: how its items are serialized.
        legacy: its legacy layout, or ``None`` if it never had one.
        relocate: updates an item's paths after the home directory has moved; ``None`` if items have no paths.
        list_states: returns the state of each secret in an unfinished run, for `fw list`; ``None`` if it shows none.
    """

    name: str
    singular: str
    codec: Codec[Item]
    legacy: LegacyJournalKind | None = None
    relocate: Callable[[Item, HomeRelocation], Item] | None = None
    list_states: Callable[[Journal[Item]], Mapping[Ref, str]] | None = None


class JournalReader[Item]:
    """Reads the journals of one kind for one store. `JournalWriter` writes them, under the lock.

    Args:
        store: the store that the runs work on; it keeps the key that opens the records.
        terms: returns the deadline and prompt permission for an operation that starts now.
        operations: that store's operations, which encrypt and decrypt the saved values of protected entries.
    """

    def __init__(
        self,
        store: Store,
        kind: JournalKind[Item],
        terms: Callable[[], Terms],
        operations: StoreAccess | None = None,
    ) -> None:
        self.operations = operations
        self.kind = kind
        self.terms = terms
        self.directory = records_directory(kind.name, store.name)
        self.vault = open_record_vault(self.directory, store)
        self._store = store
        self._is_located = False
        self._source: VaultStore | LegacyRecords = self.vault

    @classmethod
    def from_operations(cls, operations: StoreAccess, kind: JournalKind[Item]) -> JournalReader[Item]:
        """Create a reader for one kind of journal on the store of these operations, which also keeps its key."""
        return cls(KeyStore(operations), kind, operations.terms, operations)

    def locate(self) -> Flow[None]:
        """Find the directory of this store's journals. The methods that are used first call this themselves."""
        if not self._is_located:
            with self._explain_errors():
                directory = yield from find_record_directory(self.kind.name, self._store, self.terms())
            if directory != self.directory:
                self.directory = directory
                self.vault = open_record_vault(directory, self._store)
            with self._explain_errors():
                legacy = yield from self._open_legacy()
            self._source = legacy or self.vault
            self._is_located = True

    def journals(self) -> Flow[list[Journal[Item]]]:
        """All journals, the earliest first; none if there are no records yet.

        Raises:
            NotFoundError, AuthenticationError, CorruptError: the records cannot be opened.
        """
        yield from self.locate()
        with self._explain_errors():
            infos = yield from self._source.list(JOURNAL_SERVICE, self.terms())
        return (yield from self.read_journals(info.name for info in infos))

    def list_names(self, identity: str) -> Flow[list[str]]:
        """Return the names of one run's records. The caller must hold the writer's lock."""
        names = yield from self._list_prefixed(f"{identity}/")
        return [*names, JOURNAL_PREFIX + identity]

    def find_latest_identity(self) -> Flow[str]:
        """Return the ID of the latest run; empty if there is none. The caller must hold the writer's lock."""
        names = yield from self._list_prefixed(JOURNAL_PREFIX)
        return max(names, default="").removeprefix(JOURNAL_PREFIX)

    def read_journals(self, names: Iterable[str]) -> Flow[list[Journal[Item]]]:
        """The journals among these records, the earliest first."""
        names = [name for name in names if name.startswith(JOURNAL_PREFIX) or _is_journal_part(name)]
        with self._explain_errors():
            # if a record were skipped, a run would seem less advanced than it is, or disappear
            records = _require_readable(
                (yield from self._source.get_many(JOURNAL_SERVICE, [*names, _FORMAT_REF.name], self.terms()))
            )
        FORMAT.check_version_record(records.pop(_FORMAT_REF.name, None))

        raw = {name: _consume_bytes(value) for name, value in records.items() if not name.endswith(_HOME_SUFFIX)}
        journals = [
            decode_journal(text, self.kind.codec) for name, text in raw.items() if name.startswith(JOURNAL_PREFIX)
        ]
        journals = [
            self._apply_updates(journal, raw) for journal in sorted(journals, key=lambda journal: journal.identity)
        ]

        if (relocate := self.kind.relocate) is None:
            return journals
        # Includes only the paths that can be read.
        homes = {name: value for name, value in records.items() if name.endswith(_HOME_SUFFIX)}
        relocations = [
            HomeRelocation.from_saved_home(homes.get(saved_value_name(journal, HOME_NAME))) for journal in journals
        ]
        return [
            journal._replace(items=tuple(relocate(item, relocation) for item in journal.items))
            for journal, relocation in zip(journals, relocations, strict=True)
        ]

    def read_saved(self, journal: Journal[Item], name: str) -> Flow[Secret | None]:
        """The value that `JournalWriter.begin` or `JournalWriter.save_value` kept with a run under this name.

        Raises:
            LockedError: the run is about a protected entry, and nobody can be asked to unlock it.
        """
        with self._explain_errors():
            value = yield from self._source.get(Ref(JOURNAL_SERVICE, saved_value_name(journal, name)), self.terms())
        return None if value is None else (yield from self._decrypt(journal, name, value))

    def read_protected(self, journal: Journal[Item]) -> Flow[dict[str, Ref]]:
        """Return the ``protected`` argument of `JournalWriter.begin`; it is empty for most runs."""
        value = yield from self.read_saved(journal, PROTECTED_NAME)
        return {} if value is None else {name: Ref(*ref) for name, ref in json.loads(value.reveal()).items()}

    def unlock(self, journal: Journal[Item]) -> Flow[set[Ref]]:
        """Prompt now, before anything is changed, if the run is about protected entries; returns those."""
        protected = yield from self.read_protected(journal)
        for value in (yield from self.read_saved_many(journal, list(protected))).values():
            value.wipe()
        return set(protected.values())

    def read_relocation(self, journal: Journal[Item]) -> Flow[HomeRelocation]:
        """A function that finds the files whose paths a run has kept."""
        try:
            return HomeRelocation.from_saved_home((yield from self.read_saved(journal, HOME_NAME)))
        except CorruptError:
            return HomeRelocation.from_saved_home(None)  # as `journals` has it

    def read_saved_many(self, journal: Journal[Item], names: Sequence[str]) -> Flow[dict[str, Secret]]:
        """The values of several names, as `read_saved` returns them; those that were not kept are left out."""
        names_by_record = {saved_value_name(journal, name): name for name in names}
        with self._explain_errors():
            records = _require_readable(
                (yield from self._source.get_many(JOURNAL_SERVICE, list(names_by_record), self.terms()))
            )
        values = {}
        for name, value in records.items():
            values[names_by_record[name]] = yield from self._decrypt(journal, names_by_record[name], value)
        return values

    def read_all_saved(self, journal: Journal[Item]) -> Flow[dict[str, bytes]]:
        """Everything that was kept with a run, by name; what is encrypted stays so."""
        prefix = saved_value_name(journal, "")
        with self._explain_errors():
            names = [info.name for info in (yield from self._source.list(JOURNAL_SERVICE, self.terms()))]
            names = [name for name in names if name.startswith(prefix)]
            records = _require_readable((yield from self._source.get_many(JOURNAL_SERVICE, names, self.terms())))
        return {name.removeprefix(prefix): _consume_bytes(value) for name, value in records.items()}

    def fingerprints(self) -> Flow[Fingerprints | None]:
        """Fingerprints under the records' key; ``None`` if there are no records yet.  Writes nothing.

        Raises:
            NotFoundError, AuthenticationError, CorruptError: the records cannot be opened.
        """
        yield from self.locate()
        with self._explain_errors():
            legacy = yield from self._list_prefixed(PREVIOUS_FINGERPRINT_KEY_REF.name)
            records = yield from self._source.get_many(
                JOURNAL_SERVICE, [FINGERPRINT_KEY_REF.name, _FORMAT_REF.name, *legacy], self.terms()
            )
        FORMAT.check_version_record(records.get(_FORMAT_REF.name))
        key = records.get(FINGERPRINT_KEY_REF.name)
        return None if key is None else Fingerprints(key, *(records[name] for name in legacy if name in records))

    def check_writable(self) -> Flow[None]:
        """For a dry run: raise the errors that `open_writer` would, where possible, without creating anything.

        Raises:
            AccessDeniedError, PlatformError: the records cannot be written.
        """
        yield from self.locate()
        yield Work(lambda: check_record_directory(self.directory), self.terms().deadline)

    def open_writer(self) -> Flow[JournalWriter[Item]]:
        """Take the lock and return the writer, which holds it until it is closed.

        Raises:
            DeadlineError: another process holds the lock and did not end.
        """
        yield from self.locate()
        terms = self.terms()
        writer_lock = yield from lock_records(
            self.directory,
            terms,
            busy=f"another {self.kind.singular} did not finish",
            hint="wait for it to finish, or increase the timeout (timeout=)",
        )
        try:
            with self._explain_errors():
                legacy = yield from self._open_legacy()
                if legacy is not None:
                    yield from legacy.convert(self.terms())
            self._source = self.vault
            fingerprints = yield from self.fingerprints()
        except BaseException:
            writer_lock.close()
            raise
        return JournalWriter(self, writer_lock, fingerprints)

    def close(self) -> None:
        """Close the records' vault; it opens again when it is next used."""
        self.vault.close()

    def _list_prefixed(self, prefix: str) -> Flow[Sequence[str]]:
        """Return the sorted names of the records that begin with a prefix."""
        if self._source is not self.vault:
            infos = yield from self._source.list(JOURNAL_SERVICE, self.terms())
            return [info.name for info in infos if info.name.startswith(prefix)]
        no_names: list[str] = []
        return (
            yield from self.vault.access.read(
                lambda entries: sorted(entries.list_names(JOURNAL_SERVICE, prefix)), self.terms(), no_names
            )
        )

    def _decrypt(self, journal: Journal[Item], name: str, value: Secret) -> Flow[Secret]:
        if not is_protected(value) or not (protected := (yield from self.read_protected(journal))):
            return value
        assert self.operations is not None
        self.operations.expect_refs(protected.values())
        return (yield from self.operations.decrypt(get_owning_ref(protected, name), value))

    def _open_legacy(self) -> Flow[LegacyRecords | None]:
        """The reader and converter of runs from before this module; ``None`` if there are none."""
        if self.kind.legacy is None:
            return None
        infos = yield from self.vault.list(self.kind.legacy.service, self.terms())
        if not any(info.name.startswith(JOURNAL_PREFIX) for info in infos):
            return None
        return self.kind.legacy.open(self.vault)

    def _apply_updates(self, journal: Journal[Item], raw: Mapping[str, bytes]) -> Journal[Item]:
        """The journal with its items as `JournalWriter.update_item` last wrote them."""
        items = [
            decode_item(raw[name], self.kind.codec) if (name := item_name(journal, number)) in raw else item
            for number, item in enumerate(journal.items)
        ]
        return journal._replace(items=tuple(items))

    def _explain_errors(self) -> AbstractContextManager[None]:
        return explain_vault_errors(
            f"the records of earlier {self.kind.name}", self.directory, "they can no longer be undone"
        )


def open_persistent_journals[Item](operations: StoreAccess, kind: JournalKind[Item]) -> Flow[JournalReader[Item]]:
    """Return the journal reader for a store, which must be persistent so that later processes find the journals.

    Raises:
        ArgumentValueError: the store's entries end with this process.
    """
    store = yield from operations.serving(operations.terms())
    if not (isinstance(store, Lasting) and store.lasting):
        raise ArgumentValueError(
            f"the {store.name} store is lost when this process exits, "
            f"so it cannot keep a record of the {kind.singular}",
            hint="choose a different store with FACTORYWAGER_STORE",
        )
    records = JournalReader.from_operations(operations, kind)
    yield from records.locate()
    return records


def is_item(name: str) -> bool:
    """Whether a record's name is one of `item_name`."""
    return name.partition("/")[2].startswith("item/")


def lock_records(directory: str, terms: Terms, *, busy: str, hint: str) -> Flow[FileLock]:
    """Lock a records directory, creating it if necessary. Only the lock's holder may write records.

    Args:
        busy: the error's message if another process has it for too long.

    Raises:
        DeadlineError: another process held the lock until the deadline.
    """
    yield Work(lambda: make_record_directory(directory), terms.deadline)
    return (
        yield from lock.acquire(
            f"{directory}{os.sep}lock", terms.deadline, busy_message=busy, hint=hint, errors=VAULT_FILE_ERRORS
        )
    )


def _require_readable(records: dict[str, Secret]) -> dict[str, Secret]:
    """Return the records, after checking that all of them could be read.

    Raises:
        CorruptError: one of them cannot be read; a missing path of the home directory does not matter.
    """
    for name, error in PartialValues.of(records).unreadable.items():
        if not name.endswith(_HOME_SUFFIX):
            raise error
    return records


def _is_journal_part(name: str) -> bool:
    return is_item(name) or name.endswith(_HOME_SUFFIX)


def _consume_bytes(value: Secret) -> bytes:
    with value.lease() as view:
        return bytes(view)
