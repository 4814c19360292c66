"""`Operations`: assembles the standard middleware stack, and is the only place that defines its order."""

from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final, Self

from factorywager.middleware import BaseOperations
from factorywager.middleware.audit import AuditMiddleware
from factorywager.middleware.history import HistoryMiddleware
from factorywager.middleware.stack import (
    GuardedMiddleware,
    Middleware,
    MiddlewareStack,
    NewProjectMiddleware,
    ProtectionMiddleware,
    ReservedServiceMiddleware,
    SelectedMiddleware,
    Unlocker,
)
from factorywager.model.operation import ANONYMOUS_CALLER, Caller
from factorywager.model.settings import is_behind_broker
from factorywager.stores.choice import StoreChoice
from factorywager.stores.store import Store, Terms
lazy from factorywager.flow import Flow
lazy from factorywager.middleware.cache import Cache
lazy from factorywager.middleware.caching import CacheMiddleware
lazy from factorywager.middleware.observers import Observer, ObserverMiddleware
lazy from factorywager.middleware.offline import OfflineMiddleware
lazy from factorywager.middleware.protection.key_prompt import ask_for_key
lazy from factorywager.stores.registry import open_user_store

if TYPE_CHECKING:
    from factorywager.formats.age.keys import PrivateKey
    from factorywager.middleware.protection.keys import KeyRecord
    from factorywager.model import Ref


_SHARED_UNLOCKER: Final = Unlocker()  # only for its keys and its lock


def make_unlocker(*, may_ask: bool) -> Unlocker:
    """Return an unlocker for the library. A process prompts once, and never behind the broker."""
    if not may_ask or is_behind_broker():
        return Unlocker()
    unlocker = Unlocker(_ask_for_key)
    unlocker.keys, unlocker.prompt_lock, unlocker.may_retry = _SHARED_UNLOCKER.keys, _SHARED_UNLOCKER.prompt_lock, True
    return unlocker


def _ask_for_key(record: KeyRecord, refs: Sequence[Ref]) -> PrivateKey:
    return ask_for_key(record, refs)


def make_offline_middleware(seconds: float, *, is_enabled: bool = True) -> OfflineMiddleware:
    """Return an `OfflineMiddleware` that keeps its keys in the user's own store."""

    def open_keys(terms: Terms) -> Operations:
        return Operations(open_user_store(), timeout=terms.deadline.seconds, interactive=terms.interactive)

    return OfflineMiddleware(seconds, open_keys, is_enabled=is_enabled)


class Operations(BaseOperations):
    """The operations on one store, with the standard middleware, a timeout and prompt settings.

    Args:
        store: the store, or a `StoreChoice` that selects one on first use.
        timeout: the total seconds that each operation may take; ``None`` for no limit.
        interactive: whether prompts may be shown.
        strict: whether a violation of best practices is an error instead of a warning; ``None`` skips the check, for
            names that other programs choose.
        observers: called with an `Event` after every operation, never with a value.
        links: custom middleware, outermost first; see ``middleware/stack.py``.
        cache: caches the values that are read; every write through this object clears it.
        caller: on whose behalf the operations run.
        audit: reject operations that the audit log cannot record, also where the user has not turned it on.
        offline: keeps copies of servers' values, for when a server cannot be reached.
        history: keep the values that `set` and `set_many` replace, in a store that keeps no versions itself.
        unlocker: unlocks protected values; by default they stay locked.
    """

    def __init__(
        self,
        store: Store | StoreChoice,
        *,
        timeout: float | None = 30.0,
        interactive: bool = False,
        strict: bool | None = False,
        observers: Collection[Observer] = (),
        links: Sequence[Middleware] = (),
        cache: Cache | None = None,
        caller: Caller = ANONYMOUS_CALLER,
        audit: bool = False,
        history: bool = False,
        offline: OfflineMiddleware | None = None,
        unlocker: Unlocker | None = None,
    ) -> None:
        stack: list[Middleware] = [
            AuditMiddleware(cache, audit),
            *(link if isinstance(link, SelectedMiddleware) else GuardedMiddleware(link) for link in links),
            ReservedServiceMiddleware(),
            ProtectionMiddleware(),
        ]
        if observers != ():  # a list that is empty now may have some later
            stack.insert(0, ObserverMiddleware(observers))
        if cache is not None:
            stack.append(CacheMiddleware(cache))
        if offline is not None:
            stack.append(offline)
        self._history = HistoryMiddleware(history)
        stack.append(self._history)
        super().__init__(
            store,
            MiddlewareStack(stack),
            timeout=timeout,
            interactive=interactive,
            strict=strict,
            caller=caller,
            unlocker=unlocker,
        )
        self.cache = cache
        self.offline = offline
        self._init_args: dict[str, Any] = {"observers": observers, "links": links, "audit": audit, "history": history}

    def plan_service(self, service: str) -> Flow[None]:
        """Have the store check writes to a service against the place that its first write would select."""
        terms = self.terms()
        for link in self._init_args["links"]:
            if isinstance(link, NewProjectMiddleware):
                yield from link.claim_service((yield from self.serving(terms)), service, terms, dry_run=True)

    @contextmanager
    def reporting_unsaved(self, callback: Callable[[BaseException], None]) -> Iterator[None]:
        """In this block, call back before a keyring replaces a value that its history could not save.

        If the callback raises, the value stays.
        """
        self._history.on_unsaved = callback
        try:
            yield
        finally:
            self._history.on_unsaved = None

    def on(self, store: Store | StoreChoice) -> Self:
        """Return operations on another store with the same settings, middleware and observers, but no cache."""
        return type(self)(
            store,
            timeout=self.timeout,
            interactive=self.interactive,
            strict=self.strict,
            caller=self.caller,
            offline=self.offline,
            unlocker=self.unlocker,
            **self._init_args,
        )

    def with_link(self, middleware: Middleware) -> Self:
        """Return a copy with one more of FactoryWager's own middleware, which `on` keeps too."""
        link = SelectedMiddleware(lambda _: middleware)
        init_args = self._init_args | {"links": (*self._init_args["links"], link)}
        return self._copy_with(_middleware=self._middleware.with_added(link), _init_args=init_args)

    def online(self) -> Self:
        """Return a copy that does not read from the offline cache."""
        if self.offline is None:
            return self
        offline = make_offline_middleware(self.offline.seconds, is_enabled=False)
        return self._copy_with(offline=offline, _middleware=self._middleware.with_replaced(self.offline, offline))
