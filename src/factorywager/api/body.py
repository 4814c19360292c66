"""`SecretsBody`: the verbs of `Secrets` and `AsyncSecrets`, declared once.

Each verb checks its arguments when it is called and returns a flow; the facade decides how the flow is driven.
"""

from __future__ import annotations

import builtins
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from functools import partial
from types import NoneType
from typing import TYPE_CHECKING, Any, TypeVar, cast

from ..errors import ArgumentError, ArgumentTypeError, CorruptError, StoreError, UnreadableWarning, warn
from ..flow import Flow
from ..flow.blocking import forget
from ..flow.verb import verb
from ..model import Ref, Secret
from ..model.operation import NOBODY, Caller, Verb
from ..model.settings import Settings, may_prompt
from ..operations import Operations
from ..stores.choice import Choice
from ..stores.registry import late_store
from ..stores.store import Options, Store, checked_expiry
from .arguments import (
    MISSING,
    read_made,
    read_make,
    read_name,
    read_names,
    read_number,
    read_observers,
    read_ref,
    read_seconds,
    read_set,
    read_values,
)

if TYPE_CHECKING:
    from datetime import datetime
    from typing import Self

    from ..chain.cache import Cache
    from ..chain.cached import Give
    from ..chain.observers import Observer
    from ..model import Info, Version
    from ..model.several import Several
    from ..offline import Offline
    from ..stores.abilities import Watch

Text = str | Secret
T = TypeVar("T")


class SecretsBody:
    """Credentials in a store.

    Args:
        store: a store's name (one of `stores.registry`, or of an installed provider; default ``FACTORYWAGER_STORE``,
            else ``auto``, as it is when the first operation begins), or a store of your own, or a `Choice` of one.
        service: the service of every call that names none; then ``get("name")`` is enough.
        timeout: the time limit of each operation, in seconds, for all its steps together.
        interactive: whether stores may prompt; ``None`` finds out (see `may_prompt`).
        strict: whether a breach of a best practice is an error instead of a warning.
        observers: called with an `Event` after every operation; one that raises becomes an `ObserverWarning`.  A list
            may change later.
        cache: seconds for which a value that was read is kept at hand, in secret memory; ``None`` keeps none.
            Every change that the store reports ends that at once (see `Cache`).
        caller: the `Event.caller` of every operation (new in 1.4).
        audit: whether an operation is refused if the user's audit log has no record of it.  A log that the user has
            turned on records every operation in any case (new in 1.4).
        history: whether replaced values are kept, in a store that keeps no versions itself; ``None`` for the setting
            ``FACTORYWAGER_HISTORY``, else not (new in 1.4).
        offline: seconds for which a value that was read from a server may be read again if the server cannot be
            reached, from a copy that is sealed on this machine; ``None`` for the setting ``FACTORYWAGER_OFFLINE``, else
            none.  Each time there is an `OfflineWarning` (new in 1.4).

    Every verb raises `ArgumentTypeError` or `ArgumentValueError` when it is called wrongly, at the call, and a
    `StoreError` when the store fails.
    """

    def __init__(
        self,
        store: str | Store | Choice | None = None,
        *,
        service: str | None = None,
        timeout: float | None = 30.0,
        interactive: bool | None = None,
        strict: bool = False,
        observers: Collection[Observer] | None = (),
        cache: float | None = None,
        caller: Caller = NOBODY,
        audit: bool = False,
        history: bool | None = None,
        offline: float | None = None,
    ) -> None:
        if not (store is None or isinstance(store, str) or hasattr(store, "get") or hasattr(store, "choose")):
            raise ArgumentTypeError("Expected 'store' to be a store name or a store object")
        observers = read_observers(observers)
        if timeout is not None:
            timeout = read_seconds("timeout", timeout)
        self._given: dict[str, Any] = {
            "store": store,
            "service": service,
            "timeout": timeout,
            "interactive": interactive,
            "strict": strict,
            "observers": observers,
            "cache": cache,
            "caller": caller,
            "audit": audit,
            "history": history,
            "offline": offline,
        }
        self._service = None if service is None else read_name(service)
        self._operations = Operations(
            late_store(store) if store is None or isinstance(store, str) else store,
            timeout=timeout,
            interactive=may_prompt(interactive),
            strict=strict,
            observers=observers,
            cache=None if cache is None else _make_cache(cache),
            caller=caller,
            audit=audit,
            history=bool(Settings.current().history if history is None else history),
            offline=copies(offline),
        )
        self._watches: dict[int, Watch] = {}  # those that run
        if self._operations.cache is not None:
            self._look_first(self._operations.cache)

    def _look_first(self, cache: Cache) -> None:
        """Have ``get`` and ``get_many`` look into the cache before anything else.

        Both are replaced on the instance, so that a facade without a cache does not pay for the look.
        """
        from ..chain.cached import shortcut, shortcut_many

        facade: Any = self
        give = self._passed if self._operations.every_read else self._at_once
        facade.get = shortcut(facade.get, cache, self._service, MISSING, give)
        facade.get_many = shortcut_many(facade.get_many, cache, self._service, give)

    # makes the result for a value at hand; ``None`` for the value itself
    _at_once: Give | None = None

    def _passed(self, service: str, names: tuple[str, ...], value: T) -> Any:
        """Give a value from the cache, as an operation that passes the chain."""
        verb = Verb.GET if isinstance(value, str) else Verb.GET_MANY
        return self._drive(self._operations.kept(verb, service, names, value))

    @staticmethod
    def _drive(flow: Flow[T]) -> Any:
        """Run a flow, as the facade does."""
        raise NotImplementedError

    def clear(self) -> None:
        """Wipe what the cache holds; without a cache, nothing happens."""
        if self._operations.cache is not None:
            self._operations.cache.clear()

    def _close(self) -> None:
        while self._watches:
            self._watches.popitem()[1].close()
        self._operations.close()

    @property
    def operations(self) -> Operations:
        """The flows below this facade, for code that combines them."""
        return self._operations

    def __repr__(self) -> str:
        return f"<{type(self).__name__} store={self._operations.name!r} service={self._service!r}>"

    def __reduce__(self) -> tuple[object, ...]:
        """Pickle the arguments: another process, such as a pool's worker, gets a new object that connects by itself.

        .. versionadded:: 1.4
        """
        if not isinstance(self._given["store"], (str, NoneType)):
            raise TypeError(
                f"cannot pickle a {type(self).__name__} that was created with a store object; pass the store's name "
                f"instead, such as store='vault'"
            )
        return partial(type(self), **self._given), ()

    def __copy__(self) -> Self:
        return self

    def __deepcopy__(self, memo: object) -> Self:  # dataclasses.asdict copies every field
        return self

    # --- Bun's three --------------------------------------------------------------------------

    @verb
    def get(self, service: str | Mapping[str, object] = MISSING, name: str = MISSING) -> Flow[str | None]:
        """The value, or ``None`` when the store has no such entry.

        Call forms: ``get(service, name)``, ``get(service=…, name=…)``, ``get({"service": …, "name": …})``.
        """
        ref = read_ref("get", service, name, self._service)
        return revealed(self._operations, ref, self._operations.texts.get(ref))

    @verb
    def set(
        self,
        service: str | Mapping[str, object] = MISSING,
        name: str = MISSING,
        value: Text = MISSING,
        *,
        persist: str = MISSING,
        allow_unrestricted_access: bool = MISSING,
        expires: datetime | None = None,
    ) -> Flow[None]:
        """Store a value, replacing any earlier one; an empty value deletes the entry.

        Args:
            persist: ``enterprise`` (default) or ``local``; acts on Windows.
            allow_unrestricted_access: acts on macOS.
            expires: an aware time after which reading warns.
        """
        call = read_set(service, name, value, persist, allow_unrestricted_access, self._service)
        if expires is None and isinstance(service, Mapping):
            expires = cast("datetime | None", service.get("expires"))
        try:
            options = Options(checked_expiry(expires), call.specific)
        except ArgumentError:
            call.value.wipe()
            raise
        return self._operations.set(call.ref, call.value, options)

    @verb
    def delete(self, service: str | Mapping[str, object] = MISSING, name: str = MISSING) -> Flow[bool]:
        """Delete an entry.  Returns ``True`` if there was one, else ``False``."""
        return self._operations.delete(read_ref("delete", service, name, self._service))

    # --- beyond Bun ---------------------------------------------------------------------------

    @verb
    def safe_get(self, service: str | Mapping[str, object] = MISSING, name: str = MISSING) -> Flow[str | None]:
        """The value, as from `get`; if the store fails, ``None``, with one `UnreadableWarning`."""
        ref = read_ref("safe_get", service, name, self._service)
        return safely(ref, revealed(self._operations, ref, self._operations.texts.get(ref)))

    @verb
    def exists(self, service: str | Mapping[str, object] = MISSING, name: str = MISSING) -> Flow[bool]:
        """Whether there is such an entry.  The value is read only if the store cannot find out otherwise."""
        return self._operations.exists(read_ref("exists", service, name, self._service))

    @verb
    def get_or_create(
        self,
        service: str | Mapping[str, object] = MISSING,
        name: str | Callable[[], Text | Awaitable[Text]] = MISSING,
        make: Callable[[], Text | Awaitable[Text]] = MISSING,
    ) -> Flow[str]:
        """The value.  If there is none, the result of ``make()`` is stored first.  See `Operations.get_or_create`.

        Call forms as `get`, or ``get_or_create("name", make)``.  `AsyncSecrets` takes a coroutine function, too.
        """
        ref, read = read_make(service, name, make, self._service)
        return revealed_value(self._operations, ref, self._operations.texts.get_or_create(ref, lambda: read_made(read)))

    @verb
    def list(self, service: str | None = None) -> Flow[list[Info]]:
        """The entries of a service (by default the facade's own), or of all services, without their values.

        The services that belong to this program itself (`model.reserved`) are left out unless they are named.
        """
        return self._operations.list(self._own_or_all(service))

    @verb
    def get_many(
        self, service: str | Iterable[str] | None = None, names: Iterable[str] | None = None
    ) -> Flow[Several[str]]:
        """The values of several entries of a service, or of all of them; absent ones are left out.

        An entry that exists and cannot be read (not text, damaged, or ambiguous) does not affect the others: there
        is one `UnreadableWarning`, and asking the result for that name raises the entry's own error (see `Several`).

        .. versionchanged:: 1.4
            It was the error of the whole call.
        """
        if isinstance(names, Mapping):
            names = [*names]
        if self._service is not None and names is None and not isinstance(service, (str, type(None))):
            # as get_many(["a", "b"]) on a facade with a service of its own
            service, names = None, cast("Iterable[str]", service)
        wanted = read_names(names)
        owner = self._own(service)
        return revealed_many(self._operations, owner, self._operations.texts.get_readable(owner, wanted))

    @verb
    def set_many(
        self, service: str | Mapping[str, Text] | None = None, values: Mapping[str, Text] = MISSING
    ) -> Flow[None]:
        """Store several entries of a service; see `Operations.set_many`.  Empty values delete.

        ``set_many({"name": "value"})`` is enough where the facade has a service of its own.
        """
        if self._service is not None and values is MISSING:
            service, values = None, cast("Mapping[str, Text]", service)
        return self._operations.set_many(self._own(service), read_values(values))

    # --- history ------------------------------------------------------------------------------

    @verb
    def versions(
        self, service: str | Mapping[str, object] = MISSING, name: str = MISSING
    ) -> Flow[builtins.list[Version]]:
        """The versions of an entry, the oldest first, without their values.

        Call forms as `get`.  The last ten are kept: by the vault and in memory always, for an OS store if the command
        line replaced them or ``history`` is true.  A store of another package may keep none: there, these three
        verbs raise `ArgumentValueError`.

        .. versionadded:: 1.4
        """
        return self._operations.versions(read_ref("versions", service, name, self._service))

    @verb
    def get_version(
        self, service: str | Mapping[str, object] = MISSING, name: str = MISSING, *, number: int
    ) -> Flow[str | None]:
        """One of the values that `versions` lists, or ``None`` if the store does not have it, or no longer has it.

        .. versionadded:: 1.4
        """
        ref = read_ref("get_version", service, name, self._service)
        return revealed(self._operations, ref, self._operations.texts.get_version(ref, read_number(number)))

    @verb
    def restore(self, service: str | Mapping[str, object] = MISSING, name: str = MISSING, *, number: int) -> Flow[None]:
        """Make an earlier value the current one again, as a new version.  The other versions stay.

        Raises:
            NotFoundError: the store does not have that version, or no longer has it.

        .. versionadded:: 1.4
        """
        return self._operations.restore(read_ref("restore", service, name, self._service), read_number(number))

    # --- within ---------------------------------------------------------------------------------

    def _own_or_all(self, service: str | None) -> str | None:
        return self._service if service is None else read_name(service)

    def _own(self, service: object) -> str:
        return read_name(self._service if service is None else service)


def copies(seconds: float | None = None) -> Offline | None:
    """The sealed copies that serve for so long while a server cannot be reached; by default the settings decide."""
    if seconds is None and (seconds := Settings.current().offline) is None:
        return None
    from ..offline import Offline

    return Offline(read_seconds("offline", seconds))


def _make_cache(seconds: float) -> Cache:
    from ..chain.cache import Cache

    return Cache(read_seconds("cache", seconds))


def revealed(operations: Operations, ref: Ref, flow: Flow[Secret | None]) -> Flow[str | None]:
    """The value as text; the locked copy is wiped.  One that is not text is a `CorruptError` of the entry."""
    secret = yield from flow
    return None if secret is None else operations.text(ref, secret)


def safely(ref: Ref, flow: Flow[T]) -> Flow[T | None]:
    """The result of ``flow``; if the store fails, ``None`` and one warning, which names ``ref``."""
    try:
        return (yield from flow)
    except StoreError as error:
        warn(f"failed to retrieve {ref}: {error}", UnreadableWarning)
        return None


def revealed_value(operations: Operations, ref: Ref, flow: Flow[Secret]) -> Flow[str]:
    return operations.text(ref, (yield from flow))


def revealed_many(operations: Operations, service: str, flow: Flow[Several[Secret]]) -> Flow[Several[str]]:
    from ..model.several import Several

    found = yield from flow
    texts: Several[str] = Several(unreadable=found.unreadable)
    for name, secret in found.items():
        try:
            texts[name] = operations.text((service, name), secret)
        except CorruptError as error:
            texts.unreadable[name] = error
    for reason in texts.unreadable.values():
        forget(reason)  # it is raised when the program asks for that name
        warn(f"skipped an unreadable secret: {reason}", UnreadableWarning)
    return texts
