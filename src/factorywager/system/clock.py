"""A clock for time limits that must also run out while the machine sleeps."""

import sys
import time


def read_uptime() -> float:
    """Return the seconds on a clock that is never set, and that keeps running during sleep."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(time.CLOCK_MONOTONIC)  # on macOS, the clock behind `time.monotonic` stops
