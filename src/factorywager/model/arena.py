"""`Arena`: one block of secret memory for many values that are read often.

It uses memfd_secret(2) if the kernel has it: no other page table maps such pages, not even the kernel's own, so
neither /proc/PID/mem nor a debugger can read them.  Otherwise it uses pages like a `LockedBuffer`'s.

Linux may refuse such a page when it is first touched, with SIGBUS: Linux 7.3 was observed to count the pages of all of
a user's processes against RLIMIT_MEMLOCK, even for root. So the kernel is made to touch each page first, and only as
many pages as are needed.

Values leave the arena as `str`, never as views, because a stale view would expose the next value stored at that offset.
"""

import contextlib
import ctypes
import io
import mmap
import os
import sys
import weakref
from collections.abc import Callable
from functools import partial
from typing import Final
lazy from hmac import compare_digest

from .locked import LockedBuffer

_SYS_MEMFD_SECRET: Final = 447  # the same on every architecture that has it (asm-generic/unistd.h)
_CLOEXEC: Final = 0o2000000


class Arena:
    """A bump allocator over ``size`` bytes of protected memory. Space is only reclaimed all at once."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._used = 0
        self._view = memoryview(bytearray())  # the pages that may be touched
        self._finalizer = weakref.finalize(self, _overwrite, self._view)
        self._secret = _map_secret_memory(size)
        self._growth_denied = False
        if not self._grow(1):
            self._use_locked_pages()

    @property
    def is_secret_memory(self) -> bool:
        """Whether the pages are memfd_secret(2)'s."""
        return self._secret is not None

    def put(self, value: memoryview) -> slice | None:
        """Copy a value in; returns its place, or ``None`` if it does not fit.  An empty arena takes ``size`` bytes."""
        begin, end = self._used, self._used + len(value)
        if end > self._size:
            return None
        if self._growth_denied or (end > len(self._view) and not self._grow(end)):
            if begin:
                self._growth_denied = True
                return None
            self._use_locked_pages()
        self._view[begin:end] = value
        self._used = end
        return slice(begin, end)

    def reader(self, region: slice) -> Callable[[], str]:
        """Return a function that decodes a region as text, without running any Python code.

        It reads the bytes that are there when it is called, so the caller must know whether they are still the value.
        It raises `UnicodeDecodeError` if they are not text.
        """
        return partial(str, self._view[region], "utf-8")

    def equals(self, region: slice, value: memoryview) -> bool:
        """Whether the value at that place is this one, compared in constant time."""
        return compare_digest(self._view[region], value)

    def wipe(self, region: slice) -> None:
        """Zero one value; its place is reused after `clear`."""
        self._view[region] = bytes(region.stop - region.start)

    def clear(self) -> None:
        """Zero everything and start over."""
        self._view[: self._used] = bytes(self._used)
        self._used = 0

    def detach_after_fork(self) -> None:
        """In a forked child: unmap the pages shared with the parent, without changing the parent's values."""
        self._finalizer.detach()
        if self._secret is not None:
            _replace_with_zero_pages(self._secret)
        self._used = 0

    def _grow(self, min_size: int) -> bool:
        """Extend the secret pages to at least ``min_size`` bytes, and return whether the kernel allowed it."""
        if self._secret is None:
            return False
        view = memoryview(self._secret)[: -(-min_size // mmap.PAGESIZE) * mmap.PAGESIZE]
        granted = _prefault_pages(view[len(self._view) :])
        if granted:
            self._use(view)
        return granted

    def _use_locked_pages(self) -> None:
        """Use locked pages from now on; the arena is empty."""
        self._secret, self._growth_denied = None, False
        self._locked = LockedBuffer(self._size)
        self._use(self._locked.view)

    def _use(self, view: memoryview) -> None:
        self._view = view
        self._finalizer.detach()
        # at exit, or when the arena is collected; an `atexit` function would keep it alive
        self._finalizer = weakref.finalize(self, _overwrite, view)


def _map_secret_memory(size: int) -> mmap.mmap | None:
    if sys.platform != "linux":
        return None
    libc = ctypes.CDLL(None, use_errno=True)
    descriptor = libc.syscall(_SYS_MEMFD_SECRET, _CLOEXEC)
    if descriptor < 0:  # an older kernel, or secretmem is switched off
        return None
    try:
        os.ftruncate(descriptor, size)
        return mmap.mmap(descriptor, size, mmap.MAP_SHARED, mmap.PROT_READ | mmap.PROT_WRITE)
    except OSError:  # beyond RLIMIT_MEMLOCK
        return None
    finally:
        os.close(descriptor)


def _prefault_pages(pages: memoryview) -> bool:
    """Fault in new pages by reading /dev/zero into them, so that a denial is EFAULT instead of SIGBUS."""
    try:
        with io.FileIO("/dev/zero") as zeros:  # a `__del__` at exit has no `open`
            return zeros.readinto(pages) == len(pages)
    except OSError:
        return False


def _replace_with_zero_pages(mapping: mmap.mmap) -> None:
    """Put empty private pages over a mapping's addresses, so that views of it read zeros instead of faulting."""
    first = ctypes.c_char.from_buffer(mapping)
    address = ctypes.addressof(first)
    del first
    libc = ctypes.CDLL(None)
    libc.mmap.restype = ctypes.c_void_p
    libc.mmap.argtypes = (ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long)
    if sys.platform == "win32":
        raise NotImplementedError
    fixed = 0x10  # MAP_FIXED
    flags = mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | fixed
    libc.mmap(address, len(mapping), mmap.PROT_READ | mmap.PROT_WRITE, flags, -1, 0)


def _overwrite(view: memoryview) -> None:
    """A `__del__` at exit may still have a `reader`. Zeros would pass for its value, but 0xFF is never UTF-8."""
    with contextlib.suppress(ValueError):  # released already
        view[:] = b"\xff" * len(view)
