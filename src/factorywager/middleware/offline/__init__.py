"""Cache the values of remote stores, and serve them while the server is unreachable.

The cache is only used when the server does not respond. If the server reports that a secret is gone, or that the user
may no longer read it or log in, the cached value is removed. Commands that write never get cached values, so nothing
that they write is derived from one.

`OfflineMiddleware` is in this file, and the encrypted cache in `copies`.
"""

from typing import TYPE_CHECKING, Any, Final
lazy import datetime

from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    DeadlineError,
    OfflineWarning,
    PlatformError,
    StoreError,
    UnavailableError,
    understood,
    warn,
)
from factorywager.flow import Deadline, Flow
from factorywager.middleware.stack import CallNext, OperationContext
from factorywager.model.operation import Operation, Verb
from factorywager.model.ref import is_reserved
lazy from factorywager.model.partial_values import PartialValues

lazy from .copies import OfflineCache

if TYPE_CHECKING:
    from collections.abc import Callable

    from factorywager.middleware import BaseOperations
    from factorywager.stores.store import Store, Terms

    from .copies import CachedValues


_READING: Final = frozenset({Verb.GET, Verb.GET_MANY})


class OfflineMiddleware:
    """The middleware that fills the offline cache and falls back to it.

    Args:
        seconds: how long a value may be used after it was read from the server.
        open_keys: opens the local store that keeps the key of the cache.
        is_enabled: whether to fill and use the cache. If false, secrets that are written are only removed from it.
    """

    verbs = _READING | frozenset(verb for verb in Verb.ALL if verb.writes)
    every_read = False

    def __init__(self, seconds: float, open_keys: Callable[[Terms], BaseOperations], *, is_enabled: bool) -> None:
        self.seconds = seconds
        self._open_key_store = open_keys
        self._is_enabled = is_enabled
        self._caches: dict[tuple[str, str], OfflineCache] = {}

    def close(self) -> None:
        """Close the copies; the next operation opens them again."""
        while self._caches:
            self._caches.popitem()[1].close()

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        service, caller = operation.service, operation.caller
        if context.cached or caller.internal or caller.rehearsing or service is None or is_reserved(service):
            return call_next()
        return self._call_with_fallback(operation, service, context, call_next)

    def get_cache(self, store: Store, terms: Terms) -> OfflineCache | None:
        """Return a store's offline cache; ``None`` if the store is local or has no known address."""
        address = store.where() if hasattr(store, "where") else None
        if address is None:
            return None
        cache = self._caches.get((store.name, address))
        if cache is None:
            cache = self._caches.setdefault(
                (store.name, address), OfflineCache(store.name, address, self._open_key_store(terms))
            )
        return cache

    def _call_with_fallback(
        self, operation: Operation, service: str, context: OperationContext, call_next: CallNext
    ) -> Flow[Any]:
        cache = self.get_cache((yield from context.get_store()), context.terms)
        if cache is None:
            return (yield from call_next())

        terms, reads = context.terms, operation.verb in _READING
        if reads and self._is_enabled and (remaining := terms.deadline.remaining()) is not None:
            context.terms = terms._replace(deadline=Deadline(remaining / 2))  # the copy needs some time too
        try:
            response = yield from call_next()
        except StoreError as error:
            if reads and self._is_enabled and _is_unreachable(error):
                cached = yield from self._try_cache(
                    context, cache.read_fresh(service, operation.names, self.seconds, terms)
                )
                if cached is not None:
                    return _serve_cached(operation, context, cached, error)
            elif isinstance(error, AccessDeniedError) and error.native is not None:
                yield from self._try_cache(context, cache.forget(service, operation.names, terms))
            elif _is_access_revoked(error):
                yield from self._try_cache(context, cache.forget(None, (), terms))
            raise
        finally:
            context.terms = terms

        if not reads:
            yield from self._try_cache(context, cache.forget(service, operation.names, terms))
        elif self._is_enabled:
            yield from self._try_cache(
                context, cache.save(service, operation.names, _as_partial_values(operation, response), terms)
            )
        return response

    def _try_cache[T](self, context: OperationContext, flow: Flow[T]) -> Flow[T | None]:
        """Run a flow on the offline cache. Its failure is a warning and does not fail the operation."""
        try:
            return (yield from flow)
        except (StoreError, ImportError, OSError) as error:
            text = f"cannot use the offline cache of the {context.store_name} store: {understood(error)}"
            warn(text, OfflineWarning)
            return None


def _is_unreachable(error: StoreError) -> bool:
    """Whether the server has not answered: then the error has no code of the server's own (``native``).

    A `PlatformError` is about what answers in its place, such as a hotel's network that wants a login first.
    """
    if isinstance(error, UnavailableError):
        return not error.absent and error.native is None
    return isinstance(error, DeadlineError) or (isinstance(error, PlatformError) and error.native is None)


def _is_access_revoked(error: StoreError) -> bool:
    """Whether the server has rejected the login, or says that it has no such vault, project or mount for this user."""
    if isinstance(error, UnavailableError):
        return error.absent and error.native not in (None, "NotJson")  # a page that is not JSON comes from a proxy
    return isinstance(error, AuthenticationError) and error.native is not None


def _as_partial_values(operation: Operation, response: Any) -> Any:
    if operation.verb is Verb.GET_MANY:
        return response
    return PartialValues({} if response is None else {operation.names[0]: response})


def _serve_cached(operation: Operation, context: OperationContext, cached: CachedValues, error: StoreError) -> Any:
    context.cached = True
    what = "/".join(filter(None, (operation.service, operation.name)))
    when = f"{datetime.datetime.fromtimestamp(cached.fetched_at, datetime.UTC):%Y-%m-%d %H:%M} UTC"
    reason = f"cannot reach the {context.store_name} store ({error.message})"
    warn(f"{reason}; using the value of {what} cached on {when}", OfflineWarning)
    return cached.values if operation.verb is Verb.GET_MANY else cached.values.get(operation.names[0])
