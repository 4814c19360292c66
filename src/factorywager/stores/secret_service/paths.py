"""`KnownPaths`: caches the D-Bus path of each entry's item until the daemon signals a change.

Some daemons send a change's signals before replying to any later call (`KeyringDaemon.signals_before_reply`), and the
bus preserves the order of one sender's messages. So a reply proves that all earlier changes have been received, and a
path that is still cached at that point still belongs to the same entry. `states.ITEM_TRANSITIONS` lists an item's
states.
"""

import threading
from collections.abc import Collection, Iterable, Mapping, Sequence

from factorywager.model import Ref
from factorywager.system.bus.wire import conversation as dbus
from factorywager.system.bus.wire.conversation import Router

from . import messages as api
from .states import ItemState

# Beyond this many, changed items are not asked about one by one: everything is searched for again.
_MAX_UNIDENTIFIED = 16
# Our choices, which bound the memory to a few MiB; a keyring has a few hundred items.
_MAX_PATHS = 16384
_MAX_CHANGES = 4096


class KnownPaths:
    """One connection's cache of which item path holds which secret.

    Attributes:
        unidentified: items that appeared or changed and have not been asked which entry they are.  While there are
            any, one of them may be a second item of a known entry.
    """

    def __init__(self, router: Router, owner: str | None) -> None:
        self.unidentified: set[str] = set()
        self._paths: dict[Ref, str] = {}
        self._refs: dict[str, Ref] = {}
        self._changes: dict[str, int] = {}  # by path, the position of its latest change; the latest change is last
        self._signal_counts: dict[str, int] = {}  # by path, of items that still exist
        self._latest = 0  # the position of the latest change
        self._oldest = 0  # changes up to this position may be forgotten
        self._router = router
        self._lock = threading.Lock()  # signals arrive on whichever thread reads the connection
        self._signals = router.subscribe(lambda signal: api.is_item_signal(signal) and dbus.sender(signal) == owner)
        self._signals.on_message = self._handle_signals

    @property
    def position(self) -> int:
        """The position of the latest message. The reply to any new call will have a higher one."""
        return self._router.position

    def state(self, path: str) -> ItemState:
        """The state of an item."""
        if path in self.unidentified:
            return "unidentified"
        return "known" if path in self._refs else "unknown"

    def find(self, ref: Ref) -> str | None:
        """The path of the only item that is this entry, if it is known."""
        return self._paths.get(ref)

    def find_all(self, service: str, names: Iterable[str]) -> dict[str, str]:
        """The known paths of a service's entries, by name; see `find`."""
        find = self._paths.get
        return {name: path for name in names if (path := find((service, name))) is not None}  # type: ignore[call-overload]

    def ref(self, path: str) -> Ref | None:
        """The entry that a known path is."""
        return self._refs.get(path)

    def list_known(self) -> list[tuple[str, Ref]]:
        """Return every known path with its entry."""
        with self._lock:
            return list(self._refs.items())

    def is_unchanged(self, since: int) -> bool:
        """Whether no item has changed after this position."""
        return since >= self._latest

    def has_changed(self, path: str, since: int) -> bool:
        """Whether an item has changed, or may have, after this position: it need not be what it was then."""
        return since < self._oldest or self._changes.get(path, 0) > since

    def is_new(self, path: str) -> bool:
        """Whether no signal but the latest one has named this item."""
        return self._signal_counts.get(path) == 1

    def changed_only(self, paths: Collection[str], since: int) -> bool:
        """Whether no items but these have changed after a position."""
        with self._lock:
            if since < self._oldest:
                return False
            for path in reversed(self._changes):
                if self._changes[path] <= since:
                    break
                if path not in paths:
                    return False
            return True

    def remember(self, ref: Ref, path: str, since: int) -> None:
        """Cache the path of an entry's only item as of ``since``, unless any item has changed since then."""
        with self._lock:
            if self.is_unchanged(since) and len(self._paths) < _MAX_PATHS:
                self._forget(ref)  # deleting a collection sends no signal of its items
                self._paths[ref] = path
                self._refs[path] = ref
                self.unidentified.discard(path)

    def adopt(self, service: str, paths: Mapping[str, str]) -> None:
        """Cache a service's paths by name, which were valid when this connection opened, unless an item has changed."""
        refs = {path: Ref._make((service, name)) for name, path in paths.items()}
        with self._lock:
            if self.is_unchanged(since=0):
                self._refs |= refs
                self._paths.update(zip(refs.values(), refs, strict=True))

    def forget(self, ref: Ref) -> None:
        with self._lock:
            self._forget(ref)

    def _forget(self, ref: Ref) -> None:
        path = self._paths.pop(ref, None)
        if path is not None:
            self._refs.pop(path, None)

    def identify(self, paths: Sequence[str], refs: Sequence[Ref | None], since: int) -> None:
        """Record the `Ref` of each item, from replies after ``since``. ``None`` means not an entry, or deleted.

        An item that has changed again after that stays unidentified.
        """
        with self._lock:
            for path, ref in zip(paths, refs, strict=True):
                if ref is not None and self._paths.get(ref) not in (None, path):
                    self._forget(ref)  # it has two items now; a search will choose
            self.unidentified.difference_update([path for path in paths if not self.has_changed(path, since)])

    def _handle_signals(self) -> None:
        with self._lock:
            while self._signals.messages:
                signal = self._signals.take()
                (path,) = dbus.body(signal, "o")
                self._latest = signal.position
                self._changes.pop(path, None)
                self._changes[path] = signal.position
                ref = self._refs.get(path)
                if ref is not None:
                    self._forget(ref)
                if dbus.member(signal) == "ItemDeleted":
                    self.unidentified.discard(path)
                    self._signal_counts.pop(path, None)
                else:
                    self.unidentified.add(path)
                    self._signal_counts[path] = self._signal_counts.get(path, 0) + 1

            if len(self._changes) > _MAX_CHANGES:
                self._changes.clear()
                self._signal_counts.clear()
                self._oldest = self._latest
            if len(self.unidentified) > _MAX_UNIDENTIFIED:
                self.unidentified.clear()
                self._paths.clear()
                self._refs.clear()
