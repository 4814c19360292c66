"""`eventually`: poll a condition with a timeout, instead of sleeping for a fixed time."""

import threading
import time
from collections.abc import Callable
from typing import Final

# In seconds. Only a failing test waits this long, and a loaded machine sometimes stalls for 20.
WAIT_TIMEOUT: Final = 60.0


def eventually[T](condition: Callable[[], T], what: str, *, within: float = WAIT_TIMEOUT) -> T:
    """Poll ``condition`` and return its first true value. Fails the test after ``within``."""
    give_up = time.monotonic() + within
    pace = threading.Event()  # never set: a bounded pause between two looks, not a wait for something
    while not (result := condition()):
        if time.monotonic() > give_up:
            raise AssertionError(f"timed out after {within:g} s waiting for: {what}")
        pace.wait(0.005)
    return result
