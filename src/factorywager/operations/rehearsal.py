"""`DryRunOperations`: operations that fail as the real ones would, but change nothing."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar, TypeVarTuple, cast

from ..flow import Flow
from ..model.operation import Verb
from ..stores.rehearsal import Unwritten
from ..stores.store import Store, Terms
from . import Operations

if TYPE_CHECKING:
    from ..stores.choice import Choice

T = TypeVar("T")
Ts = TypeVarTuple("Ts")

# unlocking and locking write no entry, and change what the next command finds all the same
_REHEARSED = frozenset({*(verb for verb in Verb.ALL if verb.writes), Verb.UNLOCK, Verb.LOCK})


class Rehearsal(Operations):
    """Operations whose writes go to a wrapper that checks them without changing the store.

    All middleware still sees each operation, with `Caller.rehearsing` set, and may reject it.

    .. versionadded:: 1.4
    """

    def __init__(self, store: Store | Choice, **conditions: Any) -> None:
        super().__init__(store, **conditions)
        self.caller = self.caller._replace(rehearsing=True)

    def _do(
        self,
        verb: Verb,
        service: str | None,
        names: tuple[str, ...],
        act: Callable[[Store, Terms, *Ts], Flow[T]],
        *args: *Ts,
    ) -> Flow[T]:
        def rehearsed(store: Store, terms: Terms, *args: *Ts) -> Flow[T]:
            return act(cast("Store", Unwritten(store)), terms, *args)

        return super()._do(verb, service, names, rehearsed if verb in _REHEARSED else act, *args)
