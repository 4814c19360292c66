"""Checks of how memory and processor time grow, which depend neither on earlier tests nor on the machine's speed."""

import ctypes
import gc
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

_SET_DUMPABLE = 4  # prctl(2)
_RESET_PEAK = "5"  # proc_pid_clear_refs(5)

_SCALE = 25  # linear work takes 25 times as long, and quadratic work 625 times
_MAX_RATIO = 125  # a factor of five from both
_TICK = 1 / 64  # seconds; the resolution of processor time on Windows


@contextmanager
def check_memory_growth(mebibytes: int) -> Iterator[None]:
    """Fail if this process ever grows by that much in the block, or in the decorated function. Needs Linux.

    The peak is reset first. ``ru_maxrss`` would keep that of an earlier test, and hide any growth below it.
    """
    gc.collect()
    ctypes.CDLL(None).prctl(_SET_DUMPABLE, 1, 0, 0, 0)  # if an earlier test cleared it, only root can write the file
    Path("/proc/self/clear_refs").write_text(_RESET_PEAK)
    before = _read_mebibytes("VmRSS")
    yield
    growth = _read_mebibytes("VmHWM") - before
    assert growth < mebibytes, f"grew by {growth:.0f} MiB, and the limit is {mebibytes} MiB"


def check_linear_time(prepare: Callable[[int], Callable[[], object]], size: int) -> None:
    """Fail if work of this size takes far too long, compared with a small part of it on the same machine.

    This is for work that cannot be counted, such as that of a regular expression or of SQLite.

    Args:
        prepare: takes a size, and returns the work to measure.
    """
    prepare(1)()  # imports, and compiles patterns
    small = _measure_seconds(prepare(size // _SCALE))
    large = _measure_seconds(prepare(size))
    assert large < _MAX_RATIO * max(small, _TICK), f"{small:.3f} s, but {large:.3f} s for {_SCALE} times as much"


def _read_mebibytes(field: str) -> float:
    status = Path("/proc/self/status").read_text()
    return int(status.partition(f"{field}:")[2].split()[0]) / 1024


def _measure_seconds(work: Callable[[], object]) -> float:
    began = time.thread_time()
    work()
    return time.thread_time() - began
