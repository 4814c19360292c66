"""Tell without a system call that the process has not forked, not even in C, where Python's fork hooks do not run."""

import ctypes
import mmap
import sys
from typing import Final

from factorywager.model.locked import MADV_WIPEONFORK

_UNKNOWN_ADVICE: Final = -1


def make_fork_marker() -> ctypes.c_bool:
    """Return a flag that is true in this process, and false in a forked child.

    It is always false unless the kernel is known to wipe it, so a reader that finds it false compares process IDs.
    """
    if sys.platform == "linux":
        try:
            page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
        except OSError:
            return ctypes.c_bool(False)

        # An emulator such as QEMU may accept every advice and follow none. One that checks them rejects an unknown one.
        if not _give_advice(page, _UNKNOWN_ADVICE) and _give_advice(page, MADV_WIPEONFORK):
            page[0] = 1
            return ctypes.c_bool.from_buffer(page)
    return ctypes.c_bool(False)


def _give_advice(page: mmap.mmap, advice: int) -> bool:
    """Call madvise(2), and return whether the kernel accepted the advice."""
    if sys.platform != "linux":
        raise NotImplementedError
    try:
        page.madvise(advice)
    except OSError:
        return False
    return True
