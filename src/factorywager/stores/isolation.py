"""Test isolation: replace every store that is selected by name with a single store.

`factorywager.testing.isolated` turns it on and off. Store objects that a program created itself are not affected.
"""

from __future__ import annotations

from _weakrefset import WeakSet  # see `flow.forks`
from typing import TYPE_CHECKING, Final, Protocol

if TYPE_CHECKING:
    from .store import Store


class _Closable(Protocol):
    def close(self) -> None: ...


_active: Store | None = None
_caches: Final[WeakSet[_Closable]] = WeakSet()


def active() -> Store | None:
    """Return the store that replaces all others, or ``None`` outside an isolated test."""
    return _active


def begin(store: Store | None) -> Store | None:
    """Use ``store`` for all callers, also those that chose a different one before; returns the one used so far.

    Args:
        store: ``None`` to give every caller its own choice back.
    """
    global _active  # noqa: PLW0603
    before = _active
    _close_caches()
    _active = store
    _close_caches()
    return before


def after_fork() -> None:
    """End the isolation in a forked child, which has no copy of the store's memory."""
    global _active  # noqa: PLW0603
    _active = None


def close_at_change(cache: _Closable) -> None:
    """Close a cache when the isolation begins or ends: its values are from a different store."""
    _caches.add(cache)


def _close_caches() -> None:
    for cache in list(_caches):
        cache.close()
