"""Tell without a system call that the process has not forked, not even in C, where Python's fork hooks do not run."""

from __future__ import annotations

import mmap
import sys
from typing import Final

from factorywager.model.locked import MADV_WIPEONFORK

_UNKNOWN_ADVICE: Final = -1
_NEVER_SET: Final = b"\0"


def make_fork_marker() -> mmap.mmap | bytes:
    """Return memory whose first byte is 1 in this process, and 0 in a forked child.

    The byte is always 0 unless the kernel is known to wipe it, so a reader that finds 0 compares process IDs.
    """
    if sys.platform == "linux":
        try:
            page = mmap.mmap(-1, mmap.PAGESIZE, flags=mmap.MAP_PRIVATE)
        except OSError:
            return _NEVER_SET

        # An emulator such as QEMU may accept every advice and follow none. One that checks them rejects an unknown one.
        if not _give_advice(page, _UNKNOWN_ADVICE) and _give_advice(page, MADV_WIPEONFORK):
            page[0] = 1
            return page
    return _NEVER_SET


def _give_advice(page: mmap.mmap, advice: int) -> bool:
    """Call madvise(2), and return whether the kernel accepted the advice."""
    if sys.platform != "linux":
        raise NotImplementedError
    try:
        page.madvise(advice)
    except OSError:
        return False
    return True
