"""`Progress`: a step of a long operation, as flows report it and interfaces show it."""

from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from typing import NamedTuple


class Progress(NamedTuple):
    """A step of a long operation.

    Attributes:
        what: a description for the user: ``searching files``; never a value.
        done: steps finished so far, in the unit that ``what`` implies.
        total: the total number of steps; ``None`` while that is unknown.
    """

    what: str
    done: int = 0
    total: int | None = None


# Called on the thread that runs the flow.  It must return quickly, and an exception from it is a bug of the caller.
type OnProgress = Callable[[Progress], None]


def ignore_progress(progress: Progress) -> None:
    """The default `OnProgress`: reports nothing."""


# Not an argument, because a search starts wherever its result is first needed.
search_progress: ContextVar[OnProgress] = ContextVar("search_progress", default=ignore_progress)


def track_search[T](folders: Iterable[T]) -> Iterator[T]:
    """Yield a project's folders, and report every fiftieth to `search_progress`. An empty step marks the end."""
    report = search_progress.get()
    try:
        for done, folder in enumerate(folders, 1):
            if done % 50 == 0:
                report(Progress("searching the project's folders", done))
            yield folder
    finally:
        report(Progress(""))
