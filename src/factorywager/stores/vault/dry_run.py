"""`DryRunVaultAdmin`: dry runs of vault changes, which raise the same errors as the real ones."""

import os
from typing import TYPE_CHECKING

from factorywager.flow import Flow, Work
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.model import Ref, Secret
from factorywager.model.locked import LockedBuffer
from factorywager.model.ref import VAULT_KEYS_SERVICE
from factorywager.stores.store import Options
from factorywager.system.files.private import check_can_make_directory, check_writable
lazy from factorywager.stores.dry_run import DryRunStore

from . import generations, strays
from .access import ReopenNeeded
from .admin import VaultAdmin, VaultState, make_exists_error
from .home import read_key_file
from .keys import PassphrasePrompt
from .salvage import RepairResult
from .translate import VAULT_FILE_ERRORS
from .wire import KEY_BYTES, Mode, VaultHeader, new_identity

if TYPE_CHECKING:
    from factorywager.stores.store import Terms


class DryRunVaultAdmin(VaultAdmin):
    """A `VaultAdmin` that prompts, reads and fails like the real one, but changes nothing and returns the current
    status.
    """

    def init(self, mode: Mode | None, terms: Terms, ask: PassphrasePrompt | None = None) -> Flow[VaultState]:
        if (yield Work(self._access.home.read_header, terms.deadline)) is not None:
            raise make_exists_error(self._access.home.path)
        yield from self._check_create(mode or self._access.keys.pin.default_mode(), terms, ask)
        return (yield from self.status(terms))

    def unlock(self, seconds: float, terms: Terms) -> Flow[VaultState]:
        header = yield from self._check_unlock(seconds, terms)
        master: LockedBuffer = yield from self._access.keys.unwrap_master_key(header, terms)
        master.wipe()
        return (yield from self.status(terms))

    def lock(self, terms: Terms) -> Flow[bool]:
        yield from self._passphrase_header(terms)
        status: VaultState = yield from self.status(terms)
        return status.seconds_left is not None

    def rekey(
        self,
        mode: Mode | None,
        terms: Terms,
        ask: PassphrasePrompt | None = None,
        key_file: str | None = None,
        progress: OnProgress = ignore_progress,
    ) -> Flow[VaultState]:
        header = yield from self._open_header(terms, is_rekeying=True)
        if header is None:
            raise self._make_not_found_error()
        yield Work(lambda: strays.reject_conflicting_copies(self._access.home, header), terms.deadline)
        yield Work(lambda: check_can_make_directory(self._access.home.path, VAULT_FILE_ERRORS), terms.deadline)
        yield from self._check_keys(mode or header.mode, terms, ask, key_file=key_file, old_header=header)
        return (yield from self.status(terms))

    def repair(self, terms: Terms, progress: OnProgress = ignore_progress) -> Flow[RepairResult]:
        try:
            return (yield from generations.repair(self._access, terms, progress, dry_run=True))
        except ReopenNeeded:
            raise self._make_not_found_error() from None

    def move_aside(self, terms: Terms) -> Flow[str | None]:
        yield Work(lambda: check_can_make_directory(self._access.home.path, VAULT_FILE_ERRORS), terms.deadline)
        return None

    def check_write(self, terms: Terms, *, creates: bool) -> Flow[None]:
        """Raise what a change to the entries would raise.

        Args:
            creates: whether it would make a vault that is not there.
        """
        header = yield from self._open_header(terms)
        if header is None:
            if creates:
                yield from self._check_create(self._access.keys.pin.default_mode(), terms, None)
            return
        home, database = self._access.home.path, self._access.home.file(header.database)

        def check() -> None:
            check_writable(database, VAULT_FILE_ERRORS)
            check_can_make_directory(home, VAULT_FILE_ERRORS)  # for the engine's journal

        yield Work(check, terms.deadline)

    def _open_header(self, terms: Terms, *, is_rekeying: bool = False) -> Flow[VaultHeader | None]:
        """The header of the vault, which the key is known to open; ``None`` if there is no vault."""
        if not (yield from self._access.open(terms, is_rekeying=is_rekeying)):
            return None
        current = yield Work(self._access.home.read_header, terms.deadline)
        header: VaultHeader = current.header
        return header

    def _check_create(self, mode: Mode, terms: Terms, ask: PassphrasePrompt | None) -> Flow[None]:
        self._access.keys.pin.check_new(mode)
        yield Work(lambda: check_can_make_directory(self._access.home.path, VAULT_FILE_ERRORS), terms.deadline)
        yield from self._check_keys(mode, terms, ask)

    def _check_keys(
        self,
        mode: Mode,
        terms: Terms,
        ask: PassphrasePrompt | None,
        *,
        key_file: str | None = None,
        old_header: VaultHeader | None = None,
    ) -> Flow[None]:
        """Raise what creating and saving the key would raise, as far as that can be known without
        writing."""
        keys = self._access.keys
        if mode is Mode.PASSPHRASE or (mode is Mode.KEY_FILE and old_header is not None):
            header, key = yield from keys.make_header_and_key(
                "", mode, terms, ask, key_file=key_file, old_header=old_header
            )
            key.wipe()
            if os.path.isabs(header.key_file):
                directory = os.path.dirname(header.key_file)
                yield Work(lambda: check_can_make_directory(directory, VAULT_FILE_ERRORS, exists=True), terms.deadline)
        elif mode is Mode.SEALED:
            value = Secret("0" * 2 * KEY_BYTES)
            try:
                yield from DryRunStore(keys.os_store()).set(
                    Ref(VAULT_KEYS_SERVICE, new_identity()), value, terms, Options()
                )
            finally:
                value.wipe()
        elif (path := keys.find_external_key_file()) is not None:
            yield Work(lambda: _check_external_key_file(path), terms.deadline)


def _check_external_key_file(path: str) -> None:
    """Raise what `read_or_create_key` would raise."""
    key = read_key_file(path)
    if key is None:
        check_can_make_directory(os.path.dirname(path), VAULT_FILE_ERRORS, exists=True)
    else:
        key.wipe()
