"""How long something may take: the promise under test is that nothing waits for ever."""

import time
from collections.abc import Iterator
from contextlib import contextmanager

DEADLINE = 1.0  # seconds; what tests of deadlines give an operation
# Seconds for a second attempt, where a test sees that its short deadline passed before the step under test began.
RETRY_DEADLINE = 15.0
GRACE = 20.0  # seconds after its deadline within which it must have given up, on a machine that does other things too


@contextmanager
def under(seconds: float) -> Iterator[None]:
    """The block must end within this time."""
    began = time.monotonic()
    yield
    took = time.monotonic() - began
    assert took < seconds, f"took {took:.2f} s, not under {seconds:g} s"
