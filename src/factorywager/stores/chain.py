"""`first`: ask several places in turn until one has an answer."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TypeVar

from ..errors import StoreError
from ..flow import Flow
from ..model.named_tuple import NamedTuple

P = TypeVar("P")
T = TypeVar("T")


class TriedStore(NamedTuple):
    """A place of a chain that did not serve.

    Attributes:
        place: its name.
        failure: why not; ``None`` if it answered that it has no such thing.
    """

    place: str
    failure: StoreError | None


def first(
    places: Iterable[tuple[str, P]],
    ask: Callable[[P], Flow[T | None]],
    passes_over: Callable[[StoreError], bool],
    tried: list[TriedStore],
) -> Flow[tuple[str, T] | None]:
    """Ask places in turn, until one has an answer; ``None`` if none has.

    Args:
        places: each with its name.
        passes_over: whether a place's failure does not end the search; otherwise it is raised.
        tried: the places without an answer are added here.
    """
    for name, place in places:
        try:
            answer = yield from ask(place)
        except StoreError as error:
            if not passes_over(error):
                raise
            tried.append(TriedStore(name, error))
            continue
        if answer is not None:
            return name, answer
        tried.append(TriedStore(name, None))
    return None
