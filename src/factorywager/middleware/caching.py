"""The middleware that fills and clears the cache, and the fast path by which the library's ``get`` reads from it.

The fast path runs before the middleware, because a cache hit takes under 1 µs (benchmarks/README.md), and the stack
would add several times that. No read goes unreported: if a middleware or an observer needs every read, a hit also
passes through the stack without calling the store. Otherwise `Cache.take_counts` reports each secret's hits.
"""

from collections.abc import Callable
from functools import wraps
from typing import Any

from factorywager.flow import Flow
from factorywager.model import Ref
from factorywager.model.operation import Operation, Verb
from factorywager.model.secret import is_protected

from .cache import Cache
from .stack import CallNext, OperationContext


class CacheMiddleware:
    """Caches the values that are read, and clears the cache before and after every write.

    Args:
        cache: where the values are kept.
    """

    every_read = False
    verbs = frozenset({Verb.GET, Verb.GET_MANY, *(verb for verb in Verb.ALL if verb.writes)})

    def __init__(self, cache: Cache) -> None:
        self._cache = cache

    def close(self) -> None:
        """Empty the cache."""
        self._cache.close()

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        if context.cached:
            return call_next()
        return (
            self._write_and_clear(call_next)
            if operation.verb.writes
            else self._read_and_cache(operation, context, call_next)
        )

    def _write_and_clear(self, call_next: CallNext) -> Flow[Any]:
        self._cache.clear()
        try:
            return (yield from call_next())
        finally:
            self._cache.clear()  # whether or not the write succeeded

    def _read_and_cache(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        store = yield from context.get_store()
        snapshot = yield from self._cache.take_snapshot(store, context.terms)
        response = yield from call_next()
        service = operation.service
        if response is not None and service is not None:
            values = response if operation.verb is Verb.GET_MANY else {operation.names[0]: response}
            for name, value in values.items():
                if not is_protected(value):  # the shortcut would return its stored form
                    self._cache.put(Ref(service, name), value, snapshot)
        return response


type WrapCachedValue = Callable[[str, tuple[str, ...], Any], Any]
"""Returns the facade's result for a value at hand: called with the service, the names and the value, or the values."""


def make_cached_get(
    uncached: Callable[..., Any],
    cache: Cache,
    default_service: str | None,
    missing: object,
    wrap: WrapCachedValue | None,
) -> Callable[..., Any]:
    """Wrap ``get`` with a cache lookup.

    Args:
        uncached: the verb itself.
        default_service: the facade's own service.
        missing: stands for an argument that was not given.
        wrap: ``None`` if the facade returns the value as it is, which is the fastest.
    """
    lookup = cache.lookup

    @wraps(uncached)
    def get(service: Any = missing, name: Any = missing) -> Any:
        try:
            value = lookup((service, name) if name is not missing else (default_service, service))
        except TypeError:  # a mapping of options is not a key
            value = None
        return uncached(service, name) if value is None else value

    if wrap is None:
        return get

    @wraps(uncached)
    def get_wrapped(service: Any = missing, name: Any = missing) -> Any:
        key = (service, name) if name is not missing else (default_service, service)
        try:
            value = lookup(key)
        except TypeError:
            value = None
        return uncached(service, name) if value is None else wrap(str(key[0]), (key[1],), value)

    return get_wrapped


def make_cached_get_many(
    uncached: Callable[..., Any], cache: Cache, default_service: str | None, wrap: WrapCachedValue | None
) -> Callable[..., Any]:
    """Wrap ``get_many`` with a cache lookup that must find all names. See `make_cached_get`."""
    lookup_all = cache.lookup_all

    @wraps(uncached)
    def get_many(service: Any = None, names: Any = None) -> Any:
        owner, wanted = (None, service) if names is None else (service, names)  # as in get_many(["name"])
        if wanted and isinstance(wanted, (list, tuple)):
            owner = default_service if owner is None else owner
            try:
                values = lookup_all(owner, wanted)
            except TypeError:  # an unhashable argument is not a valid name, and `uncached` raises that error
                values = None
            if values is not None:
                return values if wrap is None else wrap(str(owner), tuple(wanted), values)
        return uncached(service, names)

    return get_many
