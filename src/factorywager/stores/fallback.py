"""`find_first`: try several stores in order until one returns a result."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from ..errors import StoreError
from ..flow import Flow
from ..model.named_tuple import NamedTuple

P = TypeVar("P")
T = TypeVar("T")


class TriedStore(NamedTuple):
    """A store that was tried and returned no result.

    Attributes:
        name: the store's name.
        failure: its error; ``None`` if it reported that the item does not exist.
    """

    name: str
    failure: StoreError | None


def find_first(
    places: Iterable[tuple[str, P]],
    ask: Callable[[P], Flow[T | None]],
    can_skip: Callable[[StoreError], bool],
    tried: list[TriedStore],
) -> Flow[tuple[str, T] | None]:
    """Return the name and result of the first store that has a result, or ``None``.

    Args:
        places: pairs of a name and a store.
        can_skip: whether the search continues after an error; otherwise the error is raised.
        tried: the stores without a result are appended here.
    """
    for name, store in places:
        try:
            result = yield from ask(store)
        except StoreError as error:
            if not can_skip(error):
                raise
            tried.append(TriedStore(name, error))
            continue
        if result is not None:
            return name, result
        tried.append(TriedStore(name, None))
    return None
