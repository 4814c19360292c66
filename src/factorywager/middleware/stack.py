"""The middleware stack that every operation passes through on its way to a store and back.

A middleware is a flow that wraps the next one. Before it calls ``call_next`` it can reject the operation by raising, or
yield requests, for example to log what is about to happen. Afterwards it sees the result or the error. ``operations/``
builds the stack in this order::

    ObserverMiddleware          reports what the caller gets; changes nothing
    AuditMiddleware             records the operation, if there is an audit log
    Operations(links=…)         custom middleware, each wrapped in GuardedMiddleware
    ReservedServiceMiddleware   rejects writes to FactoryWager's own services
    ProtectionMiddleware        decrypts protected values, or raises LockedError
    CacheMiddleware             caches what is read
    OfflineMiddleware           saves values of remote stores for when they are unreachable
    HistoryMiddleware           adds versions and expiry dates to stores that have none
    the store

An operation skips the middleware that does not handle its verb, so unused middleware costs nothing.
"""

from _thread import allocate_lock
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Protocol

from factorywager.errors import ArgumentValueError, FactoryWagerError, ObserverWarning, warn_and_continue
from factorywager.flow import Deadline, Flow
from factorywager.model.operation import Operation, Verb
from factorywager.model.ref import Ref, is_reserved
from factorywager.model.secret import Secret, find_protected, is_protected
from factorywager.stores.choice import StoreChoice
from factorywager.stores.store import Store, Terms

lazy from .protection.encryption import decrypt_several, decrypt_value

if TYPE_CHECKING:
    from factorywager.formats.age.keys import PrivateKey

    from .protection.keys import KeyRecord


type CallNext = Callable[[], Flow[Any]]
"""Makes the flow of the rest of the chain; to be called once."""

type StoreAction[T] = Callable[..., Flow[T]]
"""The action on the store at the end of the chain: called with the store, the terms and the verb's own arguments."""


class Unlocker:
    """Unlocks protected values for one command, and keeps their keys until it ends.

    Attributes:
        ask: prompts for a key, naming these entries; ``None`` if nobody may be asked.
        expected_refs: the entries that the command will read. The prompt names those that are protected.
        ref_finders: functions that return more of them; see `expect_refs`.
        keys: the unlocked keys, by ID.
        failure: why the prompt failed; there is no second one.
        may_retry: whether a later read may prompt again after all, as in the library.
    """

    may_retry = False

    def __init__(self, ask: Callable[[KeyRecord, Sequence[Ref]], PrivateKey] | None = None) -> None:
        self.ask = ask
        self.expected_refs: list[Ref] = []
        self.keys: dict[str, PrivateKey] = {}
        self.failure: FactoryWagerError | None = None
        self.prompt_lock = allocate_lock()
        self.ref_finders: list[Callable[[], Iterable[Ref]]] = []

    def expect_refs(self, find: Callable[[], Iterable[Ref]]) -> None:
        """Announce more entries. ``find`` is called only if there is a prompt."""
        if self.ask is not None and not self.keys and not self.may_retry:
            self.ref_finders.append(find)


class OperationContext:
    """The state that all middleware shares during one operation.

    Attributes:
        store_choice: selects the store that handles the operation.
        terms: the deadline, and whether prompts may be shown.
        cached: whether the cache answers, so that the store is not asked.
        as_text: whether the caller gets values as text, and an error for a binary value.
        unlocker: decrypts protected values; ``None`` if the caller gets their stored form.
        wrap_store: wraps the store before it is passed to the verb; by default, it returns the store unchanged.
    """

    __slots__ = ("as_text", "cached", "store_choice", "terms", "unlocker", "wrap_store")

    def __init__(
        self,
        choice: StoreChoice,
        timeout: float | None,
        interactive: bool,
        cached: bool,
        as_text: bool,
        unlocker: Unlocker | None,
    ) -> None:
        self.store_choice = choice
        self.terms = Terms(Deadline(timeout), interactive)
        self.cached = cached
        self.as_text = as_text
        self.unlocker = unlocker
        self.wrap_store: Callable[[Store], Store] = _identity

    @property
    def store_name(self) -> str:
        """The store's name; see `StoreChoice.find_name`."""
        return self.store_choice.find_name(self.terms)

    def get_store(self) -> Flow[Store]:
        """The store itself, chosen if need be."""
        return self.store_choice.choose(self.terms)


def _identity(store: Store) -> Store:
    return store


class Middleware(Protocol):
    """A middleware: called with an operation, it returns a flow that wraps ``call_next()``.

    It sees what the store returned, including values, and must not keep or change them.

    Attributes:
        verbs: the verbs that it handles; ``None`` for all.
        every_read: whether cache hits must pass through it too. That slows them by a few microseconds, so prefer
            `Cache.take_counts`.
    """

    @property
    def verbs(self) -> frozenset[Verb] | None: ...

    @property
    def every_read(self) -> bool: ...

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]: ...


class MiddlewareStack:
    """An ordered list of middleware, outermost first."""

    def __init__(self, layers: Sequence[Middleware]) -> None:
        self._layers = layers
        self._by_verb: dict[Verb, tuple[Middleware, ...]] = {}
        self.every_read = any(middleware.every_read for middleware in layers)

    def with_replaced(self, old: Middleware, new: Middleware) -> MiddlewareStack:
        """Return a copy with one middleware replaced."""
        return MiddlewareStack([new if middleware is old else middleware for middleware in self._layers])

    def with_added(self, new: Middleware) -> MiddlewareStack:
        """Return a copy with one more middleware, in the place of the custom ones."""
        position = next(
            index for index, layer in enumerate(self._layers) if isinstance(layer, ReservedServiceMiddleware)
        )
        return MiddlewareStack([*self._layers[:position], new, *self._layers[position:]])

    def close(self) -> None:
        """Close what the middleware has opened. The next operation opens it again."""
        for middleware in self._layers:
            if hasattr(middleware, "close"):
                middleware.close()

    def build_flow[T](
        self, operation: Operation, context: OperationContext, action: StoreAction[T], args: tuple[Any, ...]
    ) -> Flow[T]:
        """Return the flow that takes ``operation`` through the middleware for its verb, and to the store."""
        layers = self._by_verb.get(operation.verb)
        if layers is None:
            layers = self._select_for_verb(operation.verb)
        if not layers:
            return _call_store(context, action, args)
        call_next: CallNext = partial(_call_store, context, action, args)
        for middleware in layers:
            call_next = partial(middleware, operation, context, call_next)
        return call_next()

    def _select_for_verb(self, verb: Verb) -> tuple[Middleware, ...]:
        """Select and cache the middleware that handles ``verb``, innermost first."""
        layers = tuple(
            middleware for middleware in reversed(self._layers) if middleware.verbs is None or verb in middleware.verbs
        )
        self._by_verb[verb] = layers
        return layers


def _call_store[T](context: OperationContext, action: StoreAction[T], args: tuple[Any, ...]) -> Flow[T]:
    """Call the store, at the end of the stack."""
    store = context.store_choice.chosen
    return (
        _choose_and_call_store(context, action, args)
        if store is None
        else action(context.wrap_store(store), context.terms, *args)
    )


def _choose_and_call_store[T](context: OperationContext, action: StoreAction[T], args: tuple[Any, ...]) -> Flow[T]:
    store = yield from context.get_store()
    return (yield from action(context.wrap_store(store), context.terms, *args))


class ReservedServiceMiddleware:
    """Rejects writes to reserved services, and hides them when all services are listed.

    An ``internal`` caller may write and list them. Reads are always allowed, because they do not happen by accident.
    """

    verbs = frozenset({Verb.LIST, Verb.LIST_FOREIGN, *(verb for verb in Verb.ALL if verb.writes)})
    every_read = False

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        verb, service, _, caller = operation
        if caller.internal:
            return call_next()
        if service is None:
            return call_next() if verb.writes else _hide_reserved(call_next)
        if verb.writes and is_reserved(service):
            raise ArgumentValueError(
                "this service is reserved for FactoryWager's internal use",
                hint="choose another service",
                store=context.store_name,
                service=service,
            )
        return call_next()


def _hide_reserved(call_next: CallNext) -> Flow[Any]:
    return [info for info in (yield from call_next()) if not is_reserved(info.service)]


class ProtectionMiddleware:
    """Decrypts protected values on reads, or raises `LockedError`. Writes are encrypted in ``verbs/protecting.py``."""

    verbs = frozenset({Verb.GET, Verb.GET_MANY, Verb.GET_OR_CREATE, Verb.GET_VERSION, Verb.GET_FOREIGN})
    every_read = False

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        response = yield from call_next()
        unlocker, service = context.unlocker, operation.service
        if unlocker is None or service is None or context.cached:
            return response
        if isinstance(response, Secret):
            if is_protected(response) and not is_reserved(service):
                ref = Ref(service, operation.names[0])
                return (
                    yield from decrypt_value(unlocker, (yield from context.get_store()), context.terms, ref, response)
                )
        elif hasattr(response, "unreadable") and (names := find_protected(response)) and not is_reserved(service):
            yield from decrypt_several(
                unlocker, (yield from context.get_store()), context.terms, service, response, names
            )
        return response


class ChangeLog:
    """A middleware that records which entries were written or deleted, except in reserved services.

    Attributes:
        entries: for each store name and `Ref`, whether the last change was a deletion.
    """

    _DELETIONS = frozenset({Verb.DELETE, Verb.DELETE_MANY})
    # Commands use GET_OR_CREATE to add one entry without overwriting it.
    verbs = _DELETIONS | {Verb.SET, Verb.SET_MANY, Verb.CREATE_MANY, Verb.GET_OR_CREATE, Verb.RESTORE}
    every_read = False

    def __init__(self) -> None:
        self.entries: dict[tuple[str, Ref], bool] = {}

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        result = yield from call_next()
        verb, service, names, _ = operation
        if service is not None and not is_reserved(service):
            self.entries |= {(context.store_name, Ref(service, name)): verb in self._DELETIONS for name in names}
        return result


class NewProjectMiddleware:
    """Puts a project's first secret into the vault, if the user has moved the other projects there (`SplitKeyring`).

    Args:
        is_project: whether a service is a project's.
    """

    verbs = frozenset({Verb.SET, Verb.SET_MANY, Verb.GET_OR_CREATE})
    every_read = False

    def __init__(self, is_project: Callable[[str], bool]) -> None:
        self._is_project = is_project

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        store = yield from context.get_store()
        if operation.service is not None:
            yield from self.claim_service(store, operation.service, context.terms, dry_run=operation.caller.rehearsing)
        return (yield from call_next())

    def claim_service(self, store: Store, service: str, terms: Terms, *, dry_run: bool) -> Flow[None]:
        """See `SplitKeyring.claim_service`; does nothing in any other store."""
        if hasattr(store, "claim_service"):
            yield from store.claim_service(service, self._is_project, terms, dry_run=dry_run)


class SelectedMiddleware:
    """Passes an operation through the middleware that ``select`` returns for its service, if any.

    That is one of FactoryWager's own, which may answer in place of the store, so it gets no `GuardedMiddleware`.
    """

    verbs = None
    every_read = False

    def __init__(self, select: Callable[[str], Middleware | None]) -> None:
        self._select = select

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        middleware = None if operation.service is None else self._select(operation.service)
        return call_next() if middleware is None else middleware(operation, context, call_next)


class GuardedMiddleware:
    """Wraps custom middleware, so that it cannot change the outcome once the store has responded.

    An exception before ``call_next`` rejects the operation. After that, an exception becomes a warning and the return
    value is ignored; only cancellation and Ctrl-C propagate, because they come from the caller. Returning without
    calling ``call_next`` is a bug in the middleware, and raises `RuntimeError`.
    """

    def __init__(self, middleware: Middleware) -> None:
        self._middleware = middleware
        self.verbs = middleware.verbs
        self.every_read = middleware.every_read

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        outcome: list[Callable[[], Any]] = []

        def call_and_capture() -> Flow[Any]:
            try:
                result = yield from call_next()
            except BaseException as error:
                outcome.append(partial(_raise, error))
                raise
            outcome.append(lambda: result)
            return result

        try:
            yield from self._middleware(operation, context, call_and_capture)
        except Exception as error:
            if not outcome:
                raise
            if not _is_store_error(error, outcome[-1]):
                warn_observer_failure(f"{_name(self._middleware)} failed after the {operation}", error)
        if not outcome:
            raise RuntimeError(f"{_name(self._middleware)} returned without forwarding the {operation}")
        return outcome.pop()()


def _raise(error: BaseException) -> Any:
    raise error


def _is_store_error(error: BaseException, outcome: Callable[[], Any]) -> bool:
    """Whether ``error`` is the store's own error, which the middleware let through."""
    return isinstance(outcome, partial) and outcome.args[0] is error


def _name(middleware: object) -> str:
    return getattr(middleware, "__qualname__", type(middleware).__qualname__)


def warn_observer_failure(what: str, error: Exception) -> None:
    """Warn of a failure that came after the store's answer.  Never raises, also where warnings are made errors.

    The text of a foreign exception is left out: it could hold a value.
    """
    text = f"{what}: {error}" if isinstance(error, FactoryWagerError) else f"{what} ({type(error).__name__})"
    warning = ObserverWarning(f"{text}; the operation's result is not affected")
    warning.__cause__ = error
    warn_and_continue(warning)
