"""Functions of the C library that `os` lacks. `call` calls one with minimal overhead."""

from __future__ import annotations

import os
import sys
from typing import Final

_SET_PDEATHSIG: Final = 1  # linux/prctl.h
_SET_DUMPABLE: Final = 4
_MFD_CLOEXEC: Final = 1  # linux/memfd.h
_KILL: Final = 9  # signal(7); Windows lacks `signal.SIGKILL`


def call(function: str, *arguments: int | None) -> int | None:
    """Call a function of the C library; ``None`` if there is no way to.

    Args:
        arguments: integers of at most 32 bits, or ``None`` for a null pointer.  The result is one, too.
    """
    if sys.platform == "win32":
        return None
    try:
        # what `ctypes` is made of: it takes 0.4 ms to import instead of 1.4 (python -X importtime)
        import _ctypes

        address = _ctypes.dlsym(_ctypes.dlopen(None, 0), function)  # type: ignore[arg-type, unused-ignore]  # None: the process
        return int(_ctypes.call_function(address, arguments))
    except (ImportError, AttributeError, OSError):
        return None


def create_memory_file(name: str) -> int:
    """Call memfd_create(2), which `os` lacks in Pythons that were built for an old glibc, such as conda-forge's."""
    if sys.platform == "linux" and hasattr(os, "memfd_create"):
        return os.memfd_create(name)
    import ctypes

    descriptor = int(ctypes.CDLL(None, use_errno=True).memfd_create(os.fsencode(name), _MFD_CLOEXEC))
    if descriptor < 0:
        raise OSError(number := ctypes.get_errno(), os.strerror(number))
    return descriptor


def exchange_limits(pid: int, limit: int, new: tuple[int, int] | None = None) -> tuple[int, int]:
    """Call prlimit(2), which `resource` lacks in the oldest such Pythons. Returns the previous soft and hard limit."""
    if sys.platform == "linux":
        import resource

        if hasattr(resource, "prlimit"):
            return resource.prlimit(pid, limit) if new is None else resource.prlimit(pid, limit, new)
    import ctypes

    pair = ctypes.c_int64 * 2
    previous = pair()
    if ctypes.CDLL(None, use_errno=True).prlimit64(pid, limit, new and pair(*new), previous):
        raise OSError(number := ctypes.get_errno(), os.strerror(number))
    return previous[0], previous[1]


def disable_core_dumps() -> None:
    """Have Linux dump nothing of this process, and let only root read its memory; execve(2) ends that.

    For processes that are the command line's own: a program that uses the library decides for itself.  Without it, a
    core dump has the arguments, which may hold a value, and whatever passed through Python's strings; and another
    program of the user can attach a debugger.
    """
    call("prctl", _SET_DUMPABLE, 0, 0, 0, 0)


def end_with_parent() -> None:
    """Have Linux kill this process when its parent ends."""
    call("prctl", _SET_PDEATHSIG, _KILL, 0, 0, 0)
