"""`DryRunOperations`: operations that fail as the real ones would, but change nothing."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, cast

from factorywager.flow import Flow
from factorywager.model.operation import Verb
from factorywager.stores.dry_run import DryRunStore
from factorywager.stores.store import Store, Terms

from . import Operations

if TYPE_CHECKING:
    from factorywager.stores.choice import StoreChoice


# unlocking and locking write no entry, and change what the next command finds all the same
_DRY_RUN_VERBS = frozenset({*(verb for verb in Verb.ALL if verb.writes), Verb.UNLOCK, Verb.LOCK})


class DryRunOperations(Operations):
    """Operations whose writes go to a wrapper that checks them without changing the store.

    All middleware still sees each operation, with `Caller.rehearsing` set, and may reject it.
    """

    def __init__(self, store: Store | StoreChoice, **settings: Any) -> None:
        super().__init__(store, **settings)
        self.caller = self.caller._replace(rehearsing=True)

    def _run_operation[*Ts, T](
        self,
        verb: Verb,
        service: str | None,
        names: tuple[str, ...],
        action: Callable[[Store, Terms, *Ts], Flow[T]],
        *args: *Ts,
    ) -> Flow[T]:
        def act_dry_run(store: Store, terms: Terms, *args: *Ts) -> Flow[T]:
            return action(cast("Store", DryRunStore(store)), terms, *args)

        return super()._run_operation(verb, service, names, act_dry_run if verb in _DRY_RUN_VERBS else action, *args)
