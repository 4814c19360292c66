"""`StoreChoice`: selects the store to use.

`FixedChoice` wraps one store, `LazyChoice` selects on first use, and `DefaultStore` picks the keyring or the vault.
In a test that uses `factorywager.testing.isolated`, one store replaces every store that is selected by name.
"""

import os
from _weakrefset import WeakSet  # see `flow.forks`
from collections.abc import Callable
from typing import Final, Protocol

from factorywager.errors import FactoryWagerError
from factorywager.flow import Flow
from factorywager.model.settings import Settings

from .store import Store, Terms


class StoreChoice(Protocol):
    """Selects a store. `Operations` takes one, so it treats the default store and a named store alike.

    Attributes:
        chosen: the selected store; ``None`` until the first operation has selected it.
    """

    @property
    def chosen(self) -> Store | None: ...

    def find_name(self, terms: Terms) -> str:
        """The name of the store that `choose` returns, or that it fails to reach. It is never ``auto``.

        Before the first operation, if no store is named or remembered, this blocks while it looks for a keyring.
        """
        ...

    def choose(self, terms: Terms) -> Flow[Store]:
        """Return the store to use. The first call decides, and later calls return the same store."""
        ...

    def remember(self) -> None:
        """Save the selection for later processes, because the store now holds one of the user's secrets."""
        ...

    def close(self) -> None:
        """Close the store that was chosen, if one was."""
        ...


class FixedChoice:
    """A `StoreChoice` that always returns the same store."""

    def __init__(self, store: Store) -> None:
        self.chosen = store

    def find_name(self, terms: Terms) -> str:
        return self.chosen.name

    def choose(self, terms: Terms) -> Flow[Store]:
        yield from ()
        return self.chosen

    def remember(self) -> None:
        pass

    def close(self) -> None:
        self.chosen.close()


class LazyChoice:
    """A `StoreChoice` that resolves a store name, or the settings, on first use.

    Args:
        make: creates the real choice. The first operation calls it, so a program can still change its environment
            after importing the default ``secrets`` object.
        choice: the real choice, if it already exists.
    """

    def __init__(self, make: Callable[[], StoreChoice], choice: StoreChoice | None = None) -> None:
        self._make = make
        self._choice = choice

    @property
    def chosen(self) -> Store | None:
        if (isolated := get_isolated_store()) is not None:
            return isolated
        return None if self._choice is None else self._choice.chosen

    def find_name(self, terms: Terms) -> str:
        try:
            return self._resolve().find_name(terms)
        except FactoryWagerError:  # the named store cannot be opened, which the first operation reports
            return Settings.current().store.partition("://")[0]

    def choose(self, terms: Terms) -> Flow[Store]:
        return (yield from self._resolve().choose(terms))

    def remember(self) -> None:
        if self._choice is not None and get_isolated_store() is None:
            self._choice.remember()

    def _resolve(self) -> StoreChoice:
        if (isolated := get_isolated_store()) is not None:
            return FixedChoice(isolated)
        choice = self._choice
        if choice is None:
            # Of several threads at once, one wins; the choices that the others made have opened nothing.
            choice = self._choice = vars(self).setdefault("_first", self._make())
        return choice

    def close(self) -> None:
        if self._choice is not None:
            self._choice.close()


def as_choice(store: Store | StoreChoice) -> StoreChoice:
    """Wrap a store in a `FixedChoice`; return a choice unchanged."""
    return store if hasattr(store, "choose") else FixedChoice(store)  # type: ignore[return-value]


# --- test isolation -----------------------------------------------------------------------------


class _Closable(Protocol):
    def close(self) -> None: ...


# No transport of the D-Bus Specification: a child process is told that there is no bus, and looks for none elsewhere.
ISOLATED_BUS: Final = "disabled:reason=isolated"

_isolated: Store | None = None
_caches: Final[WeakSet[_Closable]] = WeakSet()


def get_isolated_store() -> Store | None:
    """Return the store that replaces all others, or ``None`` outside an isolated test."""
    return _isolated


def is_isolated() -> bool:
    """Return whether this process runs an isolated test, or was started by one."""
    return _isolated is not None or os.environ.get("DBUS_SESSION_BUS_ADDRESS") == ISOLATED_BUS


def set_isolated_store(store: Store | None) -> Store | None:
    """Use ``store`` for all callers, also those that chose a different one before; returns the one used so far.

    Args:
        store: ``None`` to give every caller its own choice back.
    """
    global _isolated  # noqa: PLW0603
    before = _isolated
    _close_caches()
    _isolated = store
    _close_caches()
    return before


def end_isolation_in_child() -> None:
    """End the isolation in a forked child, which has no copy of the store's memory."""
    global _isolated  # noqa: PLW0603
    _isolated = None


def close_when_isolation_changes(cache: _Closable) -> None:
    """Close a cache when the isolation begins or ends: its values are from a different store."""
    _caches.add(cache)


def _close_caches() -> None:
    for cache in list(_caches):
        cache.close()
