"""Previous versions and expiry dates for stores that support neither.

`HistoryMiddleware` wraps a keyring in a `store.HistoryStore`, which adds both. They are kept in an
`archive.HistoryArchive`, a record vault next to the main vault (docs/adr/0022-history.md). Nothing else is imported,
and no file is opened, unless an operation needs the history.
"""

import os
from functools import partial
from time import time
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import UnavailableError
from factorywager.flow import Flow
from factorywager.middleware.stack import CallNext, OperationContext
from factorywager.model.home import records_directory
from factorywager.model.operation import Operation, Verb
from factorywager.stores.provider import is_system_keyring
from factorywager.stores.store import Store

if TYPE_CHECKING:
    from collections.abc import Callable

    from .store import HistoryStore


RECORD_KIND: Final = "history"
BACKDATED_MARKER: Final = "backdated"  # an empty file: see `has_backdated`

_HISTORY_VERBS: Final = frozenset(
    {Verb.SET, Verb.SET_MANY, Verb.DELETE, Verb.DELETE_MANY, Verb.VERSIONS, Verb.GET_VERSION, Verb.RESTORE}
)
_READING: Final = frozenset({Verb.GET, Verb.GET_MANY})


class HistoryMiddleware:
    """The middleware that adds previous versions and expiry dates to a keyring.

    Args:
        keeps_versions: whether to save values that are replaced.

    Attributes:
        on_unsaved: see `HistoryStore`.
    """

    verbs = _HISTORY_VERBS | _READING | {Verb.LIST}
    every_read = False

    def __init__(self, keeps_versions: bool) -> None:
        self.keeps_versions = keeps_versions
        self.on_unsaved: Callable[[BaseException], None] | None = None
        self._wrapped_stores: dict[Store, HistoryStore] = {}
        self._expiry_marker_paths: dict[str, str] = {}

    def __call__(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        if not context.cached:
            context.wrap_store = partial(self._wrap_if_needed, operation.verb)
        return call_next()

    def close(self) -> None:
        """Close what was opened; the next operation opens it again."""
        while self._wrapped_stores:
            self._wrapped_stores.popitem()[1].close()

    def _wrap_if_needed(self, verb: Verb, store: Store) -> Store:
        """The store, or the store with its history if that matters to ``verb``."""
        if not hasattr(store, "versions") and is_system_keyring(store.name) and self._needs_history(verb, store.name):
            return self._wrap_store(store)
        return store

    def _needs_history(self, verb: Verb, store: str) -> bool:
        """For a list, whether any entry has a date in the archive; for a read, whether an expiry date has passed."""
        if verb in _HISTORY_VERBS or (verb is Verb.LIST and has_backdated(get_expiry_marker_path(store))):
            return True
        first = read_earliest_expiry(
            self._expiry_marker_paths.get(store)
            or self._expiry_marker_paths.setdefault(store, get_expiry_marker_path(store))
        )
        return first is not None and (verb not in _READING or first <= time())

    def _wrap_store(self, store: Store) -> HistoryStore:
        wrapped = self._wrapped_stores.get(store)
        if wrapped is None:
            from .store import HistoryStore  # noqa: PLC0415 - a circle

            wrapped = self._wrapped_stores.setdefault(store, HistoryStore(store, keeps_versions=self.keeps_versions))
        wrapped.on_unsaved = self.on_unsaved
        return wrapped


def get_expiry_marker_path(store: str) -> str:
    """The path of the empty file whose mtime is the store's earliest expiry date; empty without a home directory."""
    try:
        return f"{records_directory(RECORD_KIND, store)}{os.sep}dates"
    except UnavailableError:
        return ""


def has_backdated(file: str) -> bool:
    """Whether the archive with this expiry marker has the original date of any restored value. Opens nothing."""
    return bool(file) and os.path.exists(f"{os.path.dirname(file)}{os.sep}{BACKDATED_MARKER}")


def read_earliest_expiry(path: str) -> float | None:
    """The first expiry date, in seconds since 1970; ``None`` if there is none.  Takes 2 µs, and opens nothing."""
    try:
        return os.stat(path).st_mtime
    except OSError:
        return None
