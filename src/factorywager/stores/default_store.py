"""`DefaultStore`: the store to use when the user names none, and the file that remembers it (ADR 8).

The file, ``default-store`` in the vault's directory, has one word. A later format will start with a number and a colon.

==================  ====================================================================================================
the keyring's name  Use the keyring, and fail if it cannot be reached.
``vault``           Use the vault.
``fallback``        The vault was used because no keyring was found. An earlier release, which remembered nothing, may
                    have left secrets in one, so the first keyring that appears is checked.
``both``            Both have secrets. As in earlier releases, use the keyring if it is there, and otherwise the vault.
==================  ====================================================================================================
"""

import os
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final, cast

from factorywager.errors import CorruptError, FactoryWagerError, FallbackWarning, UnavailableError, warn
from factorywager.flow import Flow, Lock, blocking, forks
from factorywager.model.home import default_vault_directory, shorten_path, vault_directory_without_env
from factorywager.model.named_tuple import NamedTuple
from factorywager.model.settings import Settings
lazy from factorywager.model.shell import quote_argument
lazy from factorywager.model.stored_format import StoredFormat
lazy from factorywager.system.bus.address import USER_BUS_MARK, find_user_runtime_dir, needs_user_bus_mark
lazy from factorywager.system.files.private import check_can_make_directory, make_private_directory, try_remove
lazy from factorywager.system.files.writing import create_atomically

from .choice import get_isolated_store
from .provider import find_keyring_name, is_system_keyring
from .store import Store, Terms
lazy from .container_volumes import is_lost_with_container

if TYPE_CHECKING:
    from .abilities import Lists, Reachable

VAULT: Final = "vault"
_FALLBACK: Final = "fallback"
_BOTH: Final = "both"
_FILE: Final = "default-store"


class _Decision(NamedTuple):
    """A store, why it is used, the word to remember if that is new, and whether to warn that there is no keyring."""

    store: Store
    reason: str
    record: str | None = None
    warns: bool = False


class DefaultStore:
    """The `StoreChoice` between the system keyring and the vault.

    One thread or task decides, and the others wait for it. If it fails or is canceled, the next one decides.

    Attributes:
        reason: why the chosen store is used; empty before the first operation.
    """

    def __init__(self, open_keyring: Callable[[], Store], open_vault: Callable[[], Store], settings: Settings) -> None:
        self.chosen: Store | None = None
        self.reason = ""
        self._openers = {False: open_keyring, True: open_vault}
        self._opened: dict[bool, Store] = {}
        self._settings = settings
        self._name: str | None = None
        self._unsaved: str | None = None
        self.after_fork()
        forks.reset_in_child(self)

    def after_fork(self) -> None:
        """A thread of the parent may hold the lock."""
        self._deciding = Lock("the store selection")

    def find_name(self, terms: Terms) -> str:
        if self._name is None:
            with suppress(FactoryWagerError):  # the first operation reports it
                record = _read_record(self._settings)
                # Without the lock: a task that holds it may be waiting for this thread's event loop.
                self._name = record if _is_final(record) else blocking.run(self._decide(terms)).store.name
        self._name = self._name or find_keyring_name()
        return self._name

    def choose(self, terms: Terms) -> Flow[Store]:
        if self.chosen is None:
            deciding = self._deciding
            yield deciding.acquire(terms.deadline)
            try:
                if self.chosen is None:
                    store, self.reason, self._unsaved, warns = yield from self._decide(terms)
                    self._name = store.name
                    if warns:
                        warn(describe_fallback(self.reason, self._settings), FallbackWarning)
                    self.chosen = store
            finally:
                self._name = self._name or find_keyring_name()  # an error's message must not wait for it again
                deciding.release()
        return self.chosen

    def remember(self) -> None:
        if self._unsaved is not None:
            record, self._unsaved = self._unsaved, None
            with suppress(FactoryWagerError):  # without a writable home, every process decides for itself
                _write_record(default_vault_directory(self._settings), record)
                if is_system_keyring(record) and sys.platform == "linux" and os.environ.get("HOME"):
                    _write_records_for_bare_env(record)

    def close(self) -> None:
        for store in list(self._opened.values()):
            store.close()

    def _open(self, *, vault: bool) -> Store:
        return self._opened.get(vault) or self._opened.setdefault(vault, self._openers[vault]())

    def _decide(self, terms: Terms) -> Flow[_Decision]:
        if (isolated := get_isolated_store()) is not None:
            return _Decision(isolated, "a test has isolated this process")

        record = _read_record(self._settings)
        if record == VAULT:
            return _Decision(self._open(vault=True), f"remembered in {locate_default_store_file(self._settings)}")

        try:
            if not _is_final(record) and _lacks_bus_variables() and (yield from self._uses_vault(record, terms)):
                raise UnavailableError("no D-Bus session bus found")  # earlier releases kept this job's secrets there
            keyring = self._open(vault=False)
            reason = yield from cast("Reachable", keyring).reach(terms)
        except UnavailableError as error:
            if not error.absent:  # a keyring that is locked, slow or broken may have the user's secrets
                raise
            uses_keyring = _uses_keyring(record, self._settings)
            if uses_keyring and not (yield from self._uses_vault(record, terms)):
                raise _make_unreachable_error(error, self._settings) from None
            new = _BOTH if uses_keyring else _FALLBACK
            return _Decision(self._open(vault=True), error.message, None if new == record else new, record != _FALLBACK)

        if not (yield from self._uses_vault(record, terms)):
            return _Decision(keyring, reason, None if record == keyring.name else keyring.name)
        if record == _FALLBACK and not (yield from cast("Lists", keyring).list(None, terms)):
            return _Decision(self._open(vault=True), "it has your secrets, and the keyring has none", VAULT)
        return _Decision(keyring, reason, None if record == _BOTH else _BOTH)

    def _uses_vault(self, record: str | None, terms: Terms) -> Flow[bool]:
        """Whether the vault may have secrets that were stored without naming it. Never prompts."""
        if is_system_keyring(record or "") or not _has_vault(self._settings):
            return False
        with suppress(FactoryWagerError, ImportError):  # a vault that cannot be opened is not an empty one
            if record is None:
                return bool((yield from cast("Lists", self._open(vault=True)).list(None, Terms(terms.deadline, False))))
        return True


def list_used_stores(settings: Settings) -> list[str]:
    """Return the local stores that are known to have been used, without opening them."""
    keyring = [find_keyring_name()] if _uses_keyring(_read_record(settings), settings) else []
    return [*keyring, VAULT] if _has_vault(settings) else keyring


def is_default_remembered(settings: Settings) -> bool:
    """Return whether the default store is the same for every process, with or without a keyring."""
    return _is_final(_read_record(settings))


def remember_keyring(settings: Settings) -> None:
    """Make the keyring the default store, unless one is remembered already."""
    _write_record(default_vault_directory(settings), find_keyring_name())


def locate_default_store_file(settings: Settings) -> str:
    """Return the path of the file that remembers the default store."""
    return f"{default_vault_directory(settings)}{os.sep}{_FILE}"


def format_default_command(store: str, settings: Settings) -> str:
    """Return the shell command that changes the default store."""
    return f"echo {store} > {quote_argument(locate_default_store_file(settings))}"


def describe_fallback(reason: str, settings: Settings) -> str:
    """Return the warning that the vault is used because there is no keyring. `fw doctor` has advice for each host."""
    directory = default_vault_directory(settings)
    text = (
        f"no system keyring is available ({reason}); using the encrypted vault in {shorten_path(directory)}. "
        "FACTORYWAGER_STORE=vault hides this warning."
    )
    if is_lost_with_container(directory):
        text += " In a container, keep that folder on a volume."
    return text


def _make_unreachable_error(error: UnavailableError, settings: Settings) -> UnavailableError:
    variable = ", or pass on DBUS_SESSION_BUS_ADDRESS" if sys.platform == "linux" else ""
    return UnavailableError.for_now(
        f"cannot reach the keyring that has your secrets: {error.message}",
        hint=f"run this in your desktop session{variable}. Otherwise use the vault, which is a separate store "
        f"(FACTORYWAGER_STORE=vault), or make it your default with `{format_default_command(VAULT, settings)}`",
        store=find_keyring_name(),
    )


def _is_final(record: str | None) -> bool:
    return record == VAULT or is_system_keyring(record or "")


def _lacks_bus_variables() -> bool:
    if sys.platform != "linux":
        return False
    return find_user_runtime_dir() is not None


def _has_vault(settings: Settings) -> bool:
    try:
        return any(
            name.startswith("vault") and name.endswith(".db") for name in os.listdir(default_vault_directory(settings))
        )
    except OSError, UnavailableError:
        return False


def _uses_keyring(record: str | None, settings: Settings) -> bool:
    """Without a record, look for the history and undo data that earlier releases kept about a keyring's entries."""
    if record is not None:
        return record == _BOTH or is_system_keyring(record)
    with suppress(OSError, UnavailableError):
        home, keyring = default_vault_directory(settings), find_keyring_name()
        return keyring != VAULT and any(
            os.path.exists(os.path.join(home, folder, keyring, "vault.header")) for folder in os.listdir(home)
        )
    return False


def _read_record(settings: Settings) -> str | None:
    """Return the remembered word, or ``None`` if there is no file that this user can read.

    Raises:
        CorruptError: the file has anything else.
        UnavailableError: a later version wrote it.
    """
    try:
        path = locate_default_store_file(settings)
        if not os.path.isfile(path):  # opening a pipe would wait
            return None
        with open(path, "rb", buffering=0) as file:
            word = file.read(100).decode("ascii", "ignore").replace("\0", "").strip()  # PowerShell writes UTF-16
    except OSError, UnavailableError:
        return None
    if word in ("", VAULT, _FALLBACK, _BOTH, find_keyring_name()):
        return word or None
    if (number := word.partition(":")[0]).isdecimal():
        StoredFormat(path, 1).check_version(number)
    raise CorruptError(
        f"{path} does not name a default store",
        hint=f"write '{find_keyring_name()}' or '{VAULT}' into it, or move {path} away to choose again",
    )


def _write_record(home: str, record: str) -> None:
    """Write the record, unless another process or the user has just written a final one."""
    if not is_default_remembered(Settings({"flag": {"home": home}})):
        check_can_make_directory(home)  # first: an attempt to write would make the daemon give up on every command
        make_private_directory(home)
        try_remove(f"{home}{os.sep}{_FILE}")
        create_atomically(f"{home}{os.sep}{_FILE}", f"{record}\n".encode())


def _write_records_for_bare_env(keyring: str) -> None:
    """Let a process with only HOME and PATH, which lacks FACTORYWAGER_HOME and XDG_DATA_HOME, find the keyring too."""
    home = vault_directory_without_env()
    if not _has_vault(Settings({"flag": {"home": home}})):
        _write_record(home, keyring)
    if needs_user_bus_mark():
        create_atomically(f"{home}{os.sep}{USER_BUS_MARK}", b"")
