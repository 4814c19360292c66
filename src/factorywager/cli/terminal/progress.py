"""`ProgressLine`: show the progress of a long operation on one terminal line, which each update overwrites."""

import time
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from factorywager.flow.progress import Progress, search_progress

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    from factorywager.cli.output import Output


_INITIAL_DELAY: Final = 0.5  # seconds; work that takes less shows no progress


class ProgressLine:
    """An `OnProgress`; leaving its ``with`` block clears the line.

    Args:
        format_line: the line's text; ``None`` leaves the line as it is.
        every: the least seconds between two updates.
    """

    def __init__(self, output: Output, format_line: Callable[[Progress], str | None], *, every: float = 0.0) -> None:
        self._output = output
        self._format_line = format_line
        self._every = every
        self._next = time.monotonic() + _INITIAL_DELAY
        self._is_shown = False

    def __enter__(self) -> ProgressLine:
        return self

    def __exit__(self, *_: object) -> None:
        if self._is_shown:
            self._output.progress(None)

    def __call__(self, progress: Progress) -> None:
        now = time.monotonic()
        if now >= self._next and (text := self._format_line(progress)) is not None:
            self._next = now + self._every
            self._is_shown = True
            self._output.progress(text)


def make_scan_progress(output: Output) -> ProgressLine:
    """The line of `scan` and `prove`, which do not know beforehand how much there is."""
    return ProgressLine(output, lambda progress: f"{progress.what} ({progress.done:,} searched)", every=0.5)


@contextmanager
def show_search_progress(output: Output) -> Iterator[None]:
    """Show the line of each `track_search` in the block. It is cleared between them, so the block may prompt."""
    with ProgressLine(output, lambda step: step.what and f"{step.what} ({step.done:,} searched)") as line:
        token = search_progress.set(line)
        try:
            yield
        finally:
            search_progress.reset(token)


def make_step_progress(output: Output) -> ProgressLine:
    """The line of work with a known number of steps; a single step shows none."""
    return ProgressLine(output, _format_count, every=0.1)


def track_steps[T](output: Output, what: str, steps: Collection[T]) -> Iterator[T]:
    """Yield the steps, and show `make_step_progress` meanwhile."""
    with make_step_progress(output) as show_progress:
        for done, step in enumerate(steps):
            show_progress(Progress(what, done, len(steps)))
            yield step


def _format_count(progress: Progress) -> str | None:
    return f"{progress.what}: {progress.done} of {progress.total}" if (progress.total or 0) > 1 else None
