"""`VaultAdmin`: administrative operations on the vault: create, inspect, unlock, lock, rekey and repair."""

import os
from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    ConflictError,
    CorruptError,
    NotFoundError,
    StoreError,
)
from factorywager.flow import Flow, Work
from factorywager.flow.progress import OnProgress, ignore_progress

from . import generations, header_copies, kernel_keyring
from .access import ReopenNeeded, VaultAccess
from .keys import PassphrasePrompt
from .salvage import RepairResult
from .wire import FORMAT, STORE, Mode, VaultHeader

if TYPE_CHECKING:
    from factorywager.stores.store import Terms


class VaultState(NamedTuple):
    """The facts about a vault that need neither a passphrase nor the OS store.

    Attributes:
        path: its directory.
        locked: whether opening it needs a passphrase.
        seconds_left: how long the kernel will keep its key; ``None`` if it keeps none.
        entries: their number; ``None`` if the vault cannot be opened without asking.
        size: of its database, in bytes.
        format: the version of its format.
        vault_id: its identity, which a rekey does not change.
    """

    path: str
    exists: bool
    mode: Mode | None = None
    locked: bool = False
    seconds_left: float | None = None
    entries: int | None = None
    size: int = 0
    format: int = FORMAT
    vault_id: str | None = None


class VaultAdmin:
    """Implements the ``fw store`` commands for the vault. Get one from `VaultStore.admin`."""

    def __init__(self, access: VaultAccess) -> None:
        self._access = access

    def init(self, mode: Mode | None, terms: Terms, ask: PassphrasePrompt | None = None) -> Flow[VaultState]:
        """Make a vault.

        Args:
            mode: ``None`` for the one that the settings name, else a key file.
            ask: returns the passphrase of passphrase mode.

        Raises:
            ConflictError: there is one already.
            AuthenticationError: the settings require a different mode.
        """
        if (yield Work(self._access.home.read_header, terms.deadline)) is not None or not (
            yield from generations.create(self._access, mode or self._access.keys.pin.default_mode(), terms, ask)
        ):
            raise make_exists_error(self._access.home.path)
        return (yield from self.status(terms))

    def ensure(self, mode: Mode, terms: Terms) -> Flow[None]:
        """Make a vault unless there is one, whatever its mode."""
        if (yield Work(self._access.home.read_header, terms.deadline)) is None:
            yield from generations.create(self._access, mode, terms)

    def status(self, terms: Terms) -> Flow[VaultState]:
        """The vault's status; this asks for no passphrase and does not use the OS store."""
        home = self._access.home
        current = yield Work(home.read_header, terms.deadline)
        if current is None:
            return VaultState(home.path, exists=False)

        header: VaultHeader = current.header
        seconds, size = yield Work(lambda: (_seconds_left(header), _size(home.file(header.database))), terms.deadline)
        locked = header.mode is Mode.PASSPHRASE and seconds is None
        entries = None
        if header.mode is Mode.KEY_FILE or seconds is not None or self._access.is_open:
            entries = yield from self._access.read(lambda entries: entries.count(), terms, None)

        return VaultState(
            path=home.path,
            exists=True,
            mode=header.mode,
            locked=locked,
            seconds_left=seconds,
            entries=entries,
            size=size,
            format=FORMAT,
            vault_id=header.vault,
        )

    def unlock(self, seconds: float, terms: Terms) -> Flow[VaultState]:
        """Open the vault, and have the kernel keep its key.

        Args:
            seconds: for how long; at least 1.

        Raises:
            ConflictError: the vault has no passphrase.
            UnavailableError: there is no usable kernel keyring.
        """
        header = yield from self._check_unlock(seconds, terms)
        master = yield from self._access.keys.unwrap_master_key(header, terms)
        try:
            yield Work(lambda: kernel_keyring.cache_key(header, master, seconds), terms.deadline)
        finally:
            master.wipe()
        return (yield from self.status(terms))

    def lock(self, terms: Terms) -> Flow[bool]:
        """Remove the key from the kernel, and close the vault in this process; returns whether the kernel had a key."""
        header = yield from self._passphrase_header(terms)
        self._access.close()
        forgotten: bool = yield Work(lambda: kernel_keyring.revoke_key(header), terms.deadline)
        return forgotten

    def rekey(
        self,
        mode: Mode | None,
        terms: Terms,
        ask: PassphrasePrompt | None = None,
        key_file: str | None = None,
        progress: OnProgress = ignore_progress,
    ) -> Flow[VaultState]:
        """Change the vault's master key, and its mode if one is given.  See `generations.rekey`."""
        try:
            yield from generations.rekey(self._access, mode, terms, ask, key_file, progress)
        except ReopenNeeded:
            raise self._make_not_found_error() from None
        return (yield from self.status(terms))

    def repair(self, terms: Terms, progress: OnProgress = ignore_progress) -> Flow[RepairResult]:
        """Save what can be read of a damaged vault.  See `generations.repair`."""
        try:
            return (yield from generations.repair(self._access, terms, progress))
        except ReopenNeeded:
            raise self._make_not_found_error() from None

    def may_be_mistake(self, error: StoreError, terms: Terms) -> Flow[bool]:
        """Whether `repair` may have failed because of a typing error or a wrong setting, and not because of a loss."""
        try:
            current = yield Work(self._access.home.read_header, terms.deadline)
        except CorruptError:
            return False
        if current is None:
            return not os.path.isdir(self._access.home.path)

        # Without the passphrase, nothing tells a mistyped one, or a mistyped path of its file, from a lost one.
        if current.header.mode is Mode.PASSPHRASE:
            return not isinstance(error, CorruptError)
        if (yield from self._can_open(current.header, terms, ignores_settings=False)):
            return False
        return (yield from self._can_open(current.header, terms, ignores_settings=True))

    def _can_open(self, header: VaultHeader, terms: Terms, *, ignores_settings: bool) -> Flow[bool]:
        try:
            master = yield from self._access.keys.unwrap_master_key(header, terms, is_rekeying=ignores_settings)
        except AuthenticationError, CorruptError, NotFoundError:
            return False
        master.wipe()
        return True

    def move_aside(self, terms: Terms) -> Flow[str | None]:
        """Move aside the files of a vault that cannot be opened. The next write creates a new vault.

        Returns:
            The folder that has them now; ``None`` if there were none.
        """
        home = self._access.home
        self._access.close()

        def work() -> str | None:
            for name in sorted(os.listdir(home.path)):
                if name.startswith(("vault.header", "vault-")):
                    header_copies.set_aside(home, name)
            return header_copies.find_damaged_folder(home)

        folder: str | None = yield Work(work, terms.deadline)
        return folder

    def _check_unlock(self, seconds: float, terms: Terms) -> Flow[VaultHeader]:
        if not seconds >= 1:
            raise ArgumentValueError("Expected 'seconds' to be at least 1")
        kernel_keyring.require_linux()
        header = yield from self._passphrase_header(terms)
        yield Work(kernel_keyring.require_session, terms.deadline)
        return header

    def _passphrase_header(self, terms: Terms) -> Flow[VaultHeader]:
        current = yield Work(self._access.home.read_header, terms.deadline)
        if current is None:
            raise self._make_not_found_error()
        header: VaultHeader = current.header
        if header.mode is not Mode.PASSPHRASE:
            raise ConflictError(
                f"the vault has no passphrase (its key mode is {header.mode})",
                hint="run `fw store rekey --mode passphrase` to set one",
                store=STORE,
            )
        return header

    def _make_not_found_error(self) -> NotFoundError:
        return NotFoundError(
            f"no vault found in {self._access.home.path}", hint="run `fw store init` to create one", store=STORE
        )


def make_exists_error(path: str) -> ConflictError:
    return ConflictError(
        f"a vault already exists in {path}",
        hint="run `fw store rekey` to change its key or key mode",
        store=STORE,
    )


def _seconds_left(header: VaultHeader) -> float | None:
    if header.mode is not Mode.PASSPHRASE:
        return None
    cached = kernel_keyring.find(header)
    if cached is None:
        return None
    cached.master.wipe()
    return cached.seconds


def _size(path: str) -> int:
    try:
        return os.stat(path).st_size
    except OSError:
        return 0
