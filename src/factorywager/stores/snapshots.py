"""`SnapshotWatch`: detects changes by polling a store and comparing snapshots.

For stores without change notifications. A snapshot must be cheap, because it is taken several times a second.
"""

from collections.abc import Callable

from factorywager.errors import UnavailableError
from factorywager.flow import Flow, Pause
from factorywager.model import Change, ChangeKind, Ref

# every entry, and a number that grows whenever it is written
type Snapshot = dict[Ref, int]

_POLL_INTERVAL = 0.2


class SnapshotWatch:
    """A `Watch` that polls a function for snapshots."""

    def __init__(self, store: str, poll: Callable[[], Flow[Snapshot]]) -> None:
        self._store = store
        self._poll = poll
        self._known: Snapshot = {}
        self._pending: list[Change] = []
        self._closed = False

    def start(self) -> Flow[None]:
        """Take the first snapshot. Changes are reported from here on."""
        self._known = yield from self._poll()

    def next(self) -> Flow[Change]:
        while not self._pending:
            yield Pause(_POLL_INTERVAL)
            if self._closed:
                raise UnavailableError.for_now("the watch was closed", store=self._store)
            current = yield from self._poll()
            self._pending = list(self._differences(current))
            self._known = current
        return self._pending.pop(0)

    def close(self) -> None:
        self._closed = True
        self._pending.clear()

    def _differences(self, current: Snapshot) -> list[Change]:
        before = self._known
        changes = [Change(ChangeKind.DELETED, *ref, self._store) for ref in before if ref not in current]
        for ref, revision in current.items():
            if ref not in before:
                changes.append(Change(ChangeKind.CREATED, *ref, self._store))
            elif before[ref] != revision:
                changes.append(Change(ChangeKind.CHANGED, *ref, self._store))
        return changes
