"""`FullEntry`: a secret with its dates and all its versions, and the protocol of stores that export and import them."""

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol, runtime_checkable

from factorywager.flow import Flow
from factorywager.model import Ref

from .abilities import Former
from .store import Terms

if TYPE_CHECKING:
    from datetime import datetime


class FullEntry(NamedTuple):
    """One secret, with its dates and all its versions.

    Attributes:
        current: the current value and when it was written; ``None`` if it cannot be read.
        former: the readable previous versions, oldest first.
        unreadable_count: how many versions cannot be read.
    """

    ref: Ref
    current: Former | None
    former: Sequence[Former] = ()
    created: datetime | None = None
    expires: datetime | None = None
    unreadable_count: int = 0


# Takes the existing entry (or ``None``) and the incoming one. Returns the entry to store, or ``None`` for no change.
type MergeFunction = Callable[[FullEntry | None, FullEntry], FullEntry | None]


@runtime_checkable
class TransfersFullEntries(Protocol):
    """Can export and import secrets together with their dates and all their versions."""

    def snapshot(self, terms: Terms) -> Flow[Iterator[FullEntry]]:
        """Return a consistent snapshot of all entries. Each is read lazily."""
        ...

    def get_full_entries(self, refs: Sequence[Ref], terms: Terms) -> Flow[Sequence[FullEntry | None]]:
        """These entries; ``None`` for an absent one."""
        ...

    def merge_entries(self, incoming: Sequence[FullEntry], decide: MergeFunction, terms: Terms) -> Flow[None]:
        """Atomically store what ``decide`` returns for each entry. It may be called more than once."""
        ...
