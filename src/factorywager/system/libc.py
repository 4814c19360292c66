"""Functions of the C library that `os` lacks. `call` calls one with minimal overhead."""

import os
import sys
from typing import Final
lazy import ctypes

_SET_PDEATHSIG: Final = 1  # linux/prctl.h
_SET_DUMPABLE: Final = 4
_MFD_CLOEXEC: Final = 1  # linux/memfd.h
_MFD_ALLOW_SEALING: Final = 2
_PIDFD_SEND_SIGNAL: Final = 424  # asm-generic/unistd.h, which x86-64 and Arm follow for these
_PIDFD_OPEN: Final = 434
LISTEN_BACKLOG: Final = 4096  # the kernel's default limit; `socket.SOMAXCONN` is 128 in Pythons built for an old glibc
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
        import _ctypes  # noqa: PLC0415 - its absence is handled

        address = _ctypes.dlsym(_ctypes.dlopen(None, 0), function)  # type: ignore[arg-type, unused-ignore]  # None: the process
        return int(_ctypes.call_function(address, arguments))
    except ImportError, AttributeError, OSError:
        return None


def create_memory_file(name: str, *, sealable: bool = False) -> int:
    """Call memfd_create(2), which `os` lacks in Pythons that were built for an old glibc, such as conda-forge's."""
    flags = _MFD_CLOEXEC | (_MFD_ALLOW_SEALING if sealable else 0)
    if sys.platform == "linux" and hasattr(os, "memfd_create"):
        return os.memfd_create(name, flags)
    descriptor = int(ctypes.CDLL(None, use_errno=True).memfd_create(os.fsencode(name), flags))
    if descriptor < 0:
        raise OSError(number := ctypes.get_errno(), os.strerror(number))
    return descriptor


def open_pidfd(pid: int) -> int | None:
    """Call pidfd_open(2), which such Pythons lack too. The descriptor becomes readable when the process ends.

    Returns ``None`` if the process is gone, and on any other system than Linux from 5.3 on.
    """
    descriptor = call("syscall", _PIDFD_OPEN, pid, 0) if sys.platform == "linux" else None
    return None if descriptor is None or descriptor < 0 else descriptor


def kill_pidfd(descriptor: int) -> None:
    """Kill the process of a descriptor from `open_pidfd`, unless it has ended."""
    call("syscall", _PIDFD_SEND_SIGNAL, descriptor, _KILL, None, 0)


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
