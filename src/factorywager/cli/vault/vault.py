"""`VaultOperations`: create, inspect, unlock, lock, rekey and repair the vault.

These run through the middleware like any other operation, so observers and the audit log see them.
"""

from collections.abc import Callable
from typing import TYPE_CHECKING, cast

from factorywager.errors import AuthenticationError, CorruptError, NotFoundError
from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.model.operation import Verb
from factorywager.model.ref import is_reserved
from factorywager.operations import Operations
from factorywager.stores.store import Store, Terms
from factorywager.stores.vault.admin import VaultAdmin, VaultState
from factorywager.stores.vault.salvage import RepairResult
lazy from factorywager.records.vaults import rekey_record_vaults
lazy from factorywager.stores.dry_run import DryRunStore

__all__ = ["VaultOperations", "VaultState"]

if TYPE_CHECKING:
    from factorywager.stores.vault.keys import PassphrasePrompt
    from factorywager.stores.vault.store import VaultStore
    from factorywager.stores.vault.wire import Mode


_MISTAKE_HINT = (
    "the vault was not set aside; check the passphrase or the vault's environment variables, and try again; if you "
    "cannot recover it, start a new vault by moving the vault* files to another directory"
)


class VaultOperations:
    """Administrative operations on the vault itself, rather than on its entries.

    Args:
        operations: whose store is a `VaultStore`.
    """

    def __init__(self, operations: Operations) -> None:
        self._operations = operations

    def init(self, mode: Mode | None, ask: PassphrasePrompt | None) -> Flow[VaultState]:
        """Make the vault; see `VaultAdmin.init`."""
        return self._administer(Verb.INIT, lambda admin, terms: admin.init(mode, terms, ask))

    def status(self) -> Flow[VaultState]:
        """The state of the vault, without opening it, and without a prompt."""
        return self._administer(Verb.STATUS, lambda admin, terms: admin.status(terms))

    def unlock(self, seconds: float) -> Flow[VaultState]:
        """Let the kernel keep the opened key for some seconds; see `VaultAdmin.unlock`."""
        return self._administer(Verb.UNLOCK, lambda admin, terms: admin.unlock(seconds, terms))

    def lock(self) -> Flow[bool]:
        """Make the kernel forget the key; returns whether it had one."""
        return self._administer(Verb.LOCK, lambda admin, terms: admin.lock(terms))

    def rekey(
        self,
        mode: Mode | None,
        ask: PassphrasePrompt | None,
        key_file: str | None = None,
        *,
        progress: OnProgress = ignore_progress,
    ) -> Flow[VaultState]:
        """Give the vault a new key, in ``mode`` or as before; see `VaultAdmin.rekey`.

        The records whose keys are entries of this vault (``records/``) get new keys too: its old key
        gave access to theirs.
        """

        def rekey(store: Store, terms: Terms) -> Flow[VaultState]:
            status = yield from cast("VaultStore", store).admin.rekey(mode, terms, ask, key_file, progress)
            if not isinstance(store, DryRunStore):
                yield from rekey_record_vaults(store, terms)
            return status

        return self._operations.administer(Verb.REKEY, rekey)

    def repair(self, *, start_anew: bool = False, progress: OnProgress = ignore_progress) -> Flow[RepairResult]:
        """Save what can be read of a damaged vault; see `VaultAdmin.repair`.

        Args:
            start_anew: if nothing opens it, move it aside; the next write makes a new one.
        """

        def repair(store: Store, terms: Terms) -> Flow[RepairResult]:
            admin = cast("VaultStore", store).admin
            try:
                result = yield from admin.repair(terms, progress)
            except (AuthenticationError, CorruptError, NotFoundError) as error:
                if not start_anew:
                    raise
                if (yield from admin.may_be_mistake(error, terms)):
                    error.hint = _MISTAKE_HINT
                    raise
                return RepairResult(0, (), 1, (yield from admin.move_aside(terms)))
            for lost in result.lost:
                # no user can set these again, and the code that needs one makes it, or reports the loss
                if is_reserved(lost.ref.service) and not isinstance(store, DryRunStore):
                    yield from store.delete(lost.ref, terms)
            return result

        return self._operations.administer(Verb.REPAIR, repair)

    def _administer[T](self, verb: Verb, action: Callable[[VaultAdmin, Terms], Flow[T]]) -> Flow[T]:
        def administer(store: Store, terms: Terms) -> Flow[T]:
            return action(cast("VaultStore", store).admin, terms)

        return self._operations.administer(verb, administer)
