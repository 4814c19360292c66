"""`lock`: mlock(2), and VirtualLock on Windows, by `ctypes`: for platforms where mmap(2) cannot lock (`locked.py`)."""

import ctypes
import mmap
import os
from collections.abc import Callable
from typing import Any


def lock(mapping: mmap.mmap) -> bool:
    """Keep a mapping's pages out of swap; returns whether the system agreed."""
    if _mlock is None:
        return False
    first = ctypes.c_char.from_buffer(mapping)
    locked = _mlock(ctypes.addressof(first), len(mapping)) == 0
    del first
    return locked


def _load_mlock() -> Callable[[Any, int], int] | None:
    if os.name == "nt":
        kernel32: Any = ctypes.WinDLL("kernel32")  # type: ignore[attr-defined, unused-ignore]
        kernel32.VirtualLock.argtypes = (ctypes.c_void_p, ctypes.c_size_t)
        # VirtualLock says yes with non-zero, mlock(2) with zero
        return lambda address, size: 0 if kernel32.VirtualLock(address, size) else -1
    mlock: Any = getattr(ctypes.CDLL(None), "mlock", None)
    if mlock is not None:
        mlock.argtypes = (ctypes.c_void_p, ctypes.c_size_t)
        mlock.restype = ctypes.c_int
    return mlock  # type: ignore[no-any-return]


_mlock = _load_mlock()
