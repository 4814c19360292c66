"""Run a long computation in short time slices, so that it can report progress and be canceled."""

import threading
from collections.abc import Callable, Generator
from time import perf_counter
from typing import Final

from .request import Deadline, Flow, Work

# A computation that yields after each slow step (reading a file, filling a buffer) and returns a T.
type Steps[T] = Generator[None, None, T]

# Seconds: long compared to the 0.1 ms that a change of thread takes, short for a person who watches.
_SLICE_SECONDS: Final = 0.05


def run_in_slices[T](steps: Steps[T], after_each: Callable[[], None]) -> Flow[T]:
    """Run ``steps`` to their end, on a worker thread in asyncio.

    When the flow is canceled, or ``after_each`` raises, the step that runs is finished, no other one begins, and
    ``steps`` is closed before the flow ends: its ``finally`` blocks have run by then.

    Args:
        steps: is started at once, on the calling thread, so that its ``finally`` blocks hold from here on; it should
            yield before it does anything that takes time.
        after_each: called after each piece, on the thread that runs the flow.
    """
    computation = _SlicedComputation(steps)
    try:
        while not (yield Work(computation.advance, Deadline(None))):
            after_each()
        return computation.result
    except GeneratorExit:  # the driver has gone, and nothing can be awaited any more
        raise
    except BaseException:
        computation.stop()
        yield Work(computation.close, Deadline(None))
        raise
    finally:
        computation.close()


class _SlicedComputation[T]:
    """A computation that several threads advance and close, one at a time.

    Attributes:
        result: what it returned; set once `advance` has returned true.
    """

    result: T

    def __init__(self, steps: Steps[T]) -> None:
        self._steps = self._capture_result(steps)
        self._lock = threading.Lock()
        self._stopped = False
        next(self._steps)

    def _capture_result(self, steps: Steps[T]) -> Steps[None]:
        self.result = yield from steps

    def advance(self) -> bool:
        """Run steps for one time slice, and return whether the computation has finished."""
        with self._lock:
            if self._stopped:
                return False
            end = perf_counter() + _SLICE_SECONDS
            for _ in self._steps:
                if self._stopped or perf_counter() >= end:
                    return False
        return True

    def stop(self) -> None:
        """Let no further step begin."""
        self._stopped = True

    def close(self) -> None:
        """Wait for the step that runs, then close the computation where it stands."""
        self._stopped = True
        with self._lock:
            self._steps.close()
