"""Encrypted vaults for internal records, one for each kind of record and store.

A vault's key is kept in the store that the records describe, so only users who can read its secrets can open them.
"""

import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from glob import escape, glob
from itertools import chain, count
from typing import TYPE_CHECKING

from factorywager.errors import AuthenticationError, CorruptError, NotFoundError, StoreError
from factorywager.flow import Flow, Work
from factorywager.model import Ref, Secret
from factorywager.model.home import default_vault_directory, records_directory
from factorywager.model.ref import VAULT_KEYS_SERVICE
from factorywager.model.settings import Settings
from factorywager.stores.provider import is_system_keyring
from factorywager.stores.store import LostValueError
from factorywager.stores.vault.access import ReopenNeeded
from factorywager.stores.vault.home import CurrentHeader, VaultDirectory
from factorywager.stores.vault.store import VaultStore
from factorywager.stores.vault.translate import VAULT_FILE_ERRORS
from factorywager.stores.vault.wire import Mode
from factorywager.system.files.private import check_can_make_directory, make_private_directory

if TYPE_CHECKING:
    from factorywager.stores.store import Options, Store, Terms
    from factorywager.stores.vault.entries import VaultEntries

    from .store_access import StoreAccess


def open_record_vault(directory: str, store: Store) -> VaultStore:
    """Open a record vault whose key is in ``store``. The user's settings for the main vault do not apply."""
    return VaultStore(directory, os_store=store, settings=Settings({}))


def list_record_directories() -> list[str]:
    """List the directories of all record vaults, for local and remote stores."""
    home = default_vault_directory()
    kinds = [f"{home}{os.sep}{kind}" for kind in sorted(os.listdir(home))] if os.path.isdir(home) else []
    directories = [
        f"{kind}{os.sep}{name}" for kind in kinds if os.path.isdir(kind) for name in sorted(os.listdir(kind))
    ]
    return [directory for directory in directories if has_vault(directory)]


def has_vault(directory: str) -> bool:
    """Whether there is a vault, perhaps a damaged one without its header."""
    names = os.listdir(directory) if os.path.isdir(directory) else []
    return any(name == "vault.header" or (name.startswith("vault-") and name.endswith(".db")) for name in names)


def find_record_directory(kind: str, store: Store, terms: Terms) -> Flow[str]:
    """Find the directory that holds one kind of records for a store."""
    return _choose_directory(records_directory(kind, store.name), store, terms)


def is_replaced(directory: str, store: Store, terms: Terms) -> Flow[bool]:
    """Whether a store has lost the key of the records in a directory, and has begun new ones of that kind."""
    parent, name = os.path.split(directory)
    if not is_system_keyring(store.name) or not name.startswith(store.name):
        return False
    current = yield from _choose_directory(os.path.join(parent, store.name), store, terms)
    return current != directory and has_vault(current)


def _choose_directory(base: str, store: Store, terms: Terms) -> Flow[str]:
    """Of ``base``, ``base-2`` and so on, return the one whose key is in the store, or else the first free one.

    Several stores can share a name: two servers, two team files, or a keyring before and after a reset. The others'
    records stay as they are, and open again with their store. A store that is locked or unreachable raises its error.
    """
    if store.name == "vault":  # there is only one, and it can recover a lost key
        return base
    existing: list[str] = yield Work(lambda: glob(f"{escape(base)}-[0-9]*"), terms.deadline)
    taken = set()
    for directory in [base, *sorted(existing)]:
        has_key = yield from _has_key(directory, store, terms)
        if has_key:
            return directory
        if has_key is not None:
            taken.add(directory)
    numbered = (f"{base}-{number}" for number in count(2))
    return next(directory for directory in chain([base], numbered) if directory not in taken)


def _has_key(directory: str, store: Store, terms: Terms) -> Flow[bool | None]:
    """Whether a store has the key of the vault in a directory; ``None`` if there is no vault."""
    home = VaultDirectory(directory)
    while True:
        current: CurrentHeader | None = yield Work(home.read_header, terms.deadline)
        if current is None:
            return None
        with suppress(LostValueError):
            key = yield from store.get(Ref(VAULT_KEYS_SERVICE, current.header.key_entry_name), terms)
            if key is not None:
                key.wipe()
                return True
        identity = yield Work(home.header_identity, terms.deadline)
        if identity == current.identity:  # otherwise another process has just given it a new key
            return False


def make_record_directory(directory: str) -> None:
    """Create a record vault's directory and its parents, unless they exist.

    Raises:
        StoreError: it cannot be made.
    """
    for path in _list_levels(directory):
        make_private_directory(path, VAULT_FILE_ERRORS)


def check_record_directory(directory: str) -> None:
    """For a dry run: check that the directory could be created and written, without creating anything."""
    for path in _list_levels(directory):
        check_can_make_directory(path, VAULT_FILE_ERRORS)


def _list_levels(directory: str) -> tuple[str, str, str]:
    """Return the three directory levels, outermost first. Each must be private, even if it already exists."""
    kind = os.path.dirname(directory)
    return os.path.dirname(kind), kind, directory


class RecordVault:
    """An encrypted vault for internal records, created on the first write.

    Args:
        store: see `open_record_vault`.
        what, loss: see `explain_vault_errors`.
    """

    def __init__(self, directory: str, store: Store, what: str, loss: str) -> None:
        self._base = directory
        self._directory = directory
        self._store = store
        self._vault = open_record_vault(directory, store)
        self._is_located = False
        self._explain_errors = partial(explain_vault_errors, what, loss=loss)

    def read[T](self, action: Callable[[VaultEntries], T], terms: Terms, absent: T) -> Flow[T]:
        """Do ``action`` and return its result; ``absent`` if there is no vault yet."""
        yield from self._locate(terms)
        with self._explain_errors(self._directory):
            return (yield from self._vault.access.read(action, terms, absent))

    def write(self, action: Callable[[VaultEntries], None], terms: Terms) -> Flow[None]:
        """Run ``action`` as one atomic change, creating the vault if necessary."""
        yield from self._locate(terms)
        with self._explain_errors(self._directory):
            try:
                yield from self._vault.access.write(action, terms)
            except ReopenNeeded:
                yield Work(lambda: make_record_directory(self._directory), terms.deadline)
                yield from self._vault.admin.ensure(Mode.SEALED, terms)
                yield from self._vault.access.write(action, terms)

    def rekey(self, terms: Terms) -> Flow[None]:
        """Give the vault a new key, if there is a vault; older copies of its file open only with the store's own."""
        yield from self._locate(terms)
        try:
            yield from self._vault.admin.rekey(None, terms)
        except NotFoundError:
            return

    def close(self) -> None:
        """Close the vault; it opens again when it is next used."""
        self._vault.close()

    def _locate(self, terms: Terms) -> Flow[None]:
        if self._is_located:
            return
        with self._explain_errors(self._directory):
            directory = yield from _choose_directory(self._base, self._store, terms)
        if directory != self._directory:
            self._directory = directory
            self._vault = open_record_vault(directory, self._store)
        self._is_located = has_vault(directory)  # until then, a restore may bring back the key of an older one


@contextmanager
def explain_vault_errors(what: str, directory: str, loss: str) -> Iterator[None]:
    """Add context to a record vault's errors, because the user did not create that vault and will not know it.

    Args:
        what: what is in it, a plural: ``the records of earlier migrations``.
        loss: what is lost with it, as the end of a sentence.
    """
    try:
        yield
    except (NotFoundError, AuthenticationError, CorruptError) as error:
        raise type(error)(
            f"cannot open {what}: {error.message}",
            hint=f"run `fw store repair` to recover what is readable; if you delete {directory} instead, {loss}",
            store=error.store,
        ) from None


def rekey_record_vaults(store: Store, terms: Terms) -> Flow[None]:
    """Rekey all record vaults whose keys are in ``store``, a vault that has just been rekeyed.

    An old copy of that vault and its old key reveal the record vaults' keys. Unless those change too, they would also
    decrypt records that are written after the rekey.

    Raises:
        StoreError: some could not be rekeyed; the message names them.
    """
    for directory in list_record_directories():
        vault = open_record_vault(directory, store)
        try:
            yield from vault.admin.rekey(None, terms)
        except NotFoundError:  # no records, or none that a key in this store opens
            continue
        except StoreError as error:
            raise type(error)(
                f"the vault was rekeyed, but the records in {directory} still use the old key: {error.message}",
                hint=error.hint,
                store=error.store,
            ) from None
        finally:
            vault.close()


class KeyStore:
    """Adapts `StoreAccess` to the `Store` interface, so that record vaults can keep their keys there.

    Reads and writes go through the middleware as internal operations. They use the timeout of ``operations``, not the
    terms that are passed in.

    Args:
        operations: on the store that keeps the keys.
    """

    def __init__(self, operations: StoreAccess) -> None:
        self._operations = operations.internally("the key of a sealed vault")

    @property
    def name(self) -> str:
        return self._operations.name

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        return self._operations.get(ref)

    def set(self, ref: Ref, value: Secret, terms: Terms, options: Options) -> Flow[None]:
        with value.bytes as view:
            copy = Secret(view)  # `set` wipes what it stores
        return self._operations.set(ref, copy, options)

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        return self._operations.delete(ref)

    def close(self) -> None:
        """Do nothing: the store belongs to the code that opened it."""
