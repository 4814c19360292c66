"""`VaultOperations`: create, inspect, unlock, lock, rekey and repair the vault.

These run through the middleware like any other operation, so observers and the audit log see them.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar, cast

from ..errors import AuthenticationError, CorruptError, NotFoundError
from ..flow import Flow
from ..flow.progress import OnProgress, ignore
from ..model.operation import Verb
from ..model.ref import is_reserved
from ..operations import Operations
from ..stores.store import Store, Terms
from ..stores.vault.admin import Status, VaultAdmin
from ..stores.vault.salvage import Saved

__all__ = ["Status", "Vault"]

if TYPE_CHECKING:
    from ..stores.vault.keys import Ask
    from ..stores.vault.store import VaultStore
    from ..stores.vault.wire import Mode

T = TypeVar("T")

_FORGOTTEN = (
    "try again; a forgotten passphrase cannot be recovered, but you can start a new vault by moving the "
    "vault* files to another directory"
)


class Vault:
    """The vault that ``operations`` works on.

    Args:
        operations: whose store is a `VaultStore`.

    .. versionadded:: 1.4
    """

    def __init__(self, operations: Operations) -> None:
        self._operations = operations

    def init(self, mode: Mode | None, ask: Ask | None) -> Flow[Status]:
        """Make the vault; see `VaultAdmin.init`."""
        return self._do(Verb.INIT, lambda admin, terms: admin.init(mode, terms, ask))

    def status(self) -> Flow[Status]:
        """The state of the vault, without opening it, and without a prompt."""
        return self._do(Verb.STATUS, lambda admin, terms: admin.status(terms))

    def unlock(self, seconds: float) -> Flow[Status]:
        """Let the kernel keep the opened key for some seconds; see `VaultAdmin.unlock`."""
        return self._do(Verb.UNLOCK, lambda admin, terms: admin.unlock(seconds, terms))

    def lock(self) -> Flow[bool]:
        """Make the kernel forget the key; returns whether it had one."""
        return self._do(Verb.LOCK, lambda admin, terms: admin.lock(terms))

    def rekey(
        self, mode: Mode | None, ask: Ask | None, key_file: str | None = None, *, progress: OnProgress = ignore
    ) -> Flow[Status]:
        """Give the vault a new key, in ``mode`` or as before; see `VaultAdmin.rekey`.

        The records whose keys are entries of this vault (`ledger`) get new keys too: its old key
        gave access to theirs.
        """

        def rekey(store: Store, terms: Terms) -> Flow[Status]:
            from ..ledger.sealed import reseal
            from ..stores.rehearsal import Unwritten

            status = yield from cast("VaultStore", store).admin.rekey(mode, terms, ask, key_file, progress)
            if not isinstance(store, Unwritten):
                yield from reseal(store, terms)
            return status

        return self._operations.administer(Verb.REKEY, rekey)

    def repair(self, *, start_anew: bool = False, progress: OnProgress = ignore) -> Flow[Saved]:
        """Save what can be read of a damaged vault; see `VaultAdmin.repair`.

        Args:
            start_anew: if nothing opens it, move it aside; the next write makes a new one.
        """

        def repair(store: Store, terms: Terms) -> Flow[Saved]:
            from ..stores.rehearsal import Unwritten
            from ..stores.vault.keys import WRONG_PASSPHRASE

            admin = cast("VaultStore", store).admin
            try:
                saved = yield from admin.repair(terms, progress)
            except (AuthenticationError, CorruptError, NotFoundError) as error:
                if not start_anew:
                    raise
                if error.message == WRONG_PASSPHRASE:  # which may only have a typing error in it
                    error.hint = _FORGOTTEN
                    raise
                return Saved(0, (), 1, (yield from admin.start_anew(terms)))
            for lost in saved.lost:
                # no user can set these again, and the code that needs one makes it, or reports the loss
                if is_reserved(lost.ref.service) and not isinstance(store, Unwritten):
                    yield from store.delete(lost.ref, terms)
            return saved

        return self._operations.administer(Verb.REPAIR, repair)

    def _do(self, verb: Verb, act: Callable[[VaultAdmin, Terms], Flow[T]]) -> Flow[T]:
        def administer(store: Store, terms: Terms) -> Flow[T]:
            return act(cast("VaultStore", store).admin, terms)

        return self._operations.administer(verb, administer)
