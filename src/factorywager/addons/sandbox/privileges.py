"""Restrictions that a Linux process puts on itself and its descendants before it runs untrusted code."""

import ctypes
import errno
import os
import struct
import sys
from typing import Final

from factorywager.system.libc import call

if sys.platform != "linux":
    raise ImportError("this module is for Linux")

_SET_SECCOMP, _DROP_CAPABILITY, _NO_NEW_PRIVILEGES = 22, 24, 38  # linux/prctl.h
_FILTER_MODE: Final = 2  # linux/seccomp.h
_ALLOW, _FAIL = 0x7FFF0000, 0x00050000
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06  # linux/filter.h
_NUMBER, _ARCHITECTURE, _SECOND_ARGUMENT = 0, 4, 24  # offsets in struct seccomp_data; the low half, little-endian
_TIOCSTI, _TIOCLINUX = 0x5412, 0x541C
# The numbers of ioctl(2) for each AUDIT_ARCH value (linux/audit.h) that a machine's programs can use.
_IOCTL: Final[dict[str, dict[int, tuple[int, ...]]]] = {
    "x86_64": {0xC000003E: (16, 0x40000010, 0x40000202), 0x40000003: (54,)},
    "aarch64": {0xC00000B7: (29,), 0x40000028: (54,)},
}


def drop_privileges() -> None:
    """Ensure that the next program has no capabilities and cannot gain any, even as root (capabilities(7)).

    For a process that has just joined a user namespace, which empties its inheritable and ambient sets.
    """
    with open("/proc/sys/kernel/cap_last_cap", "rb") as file:
        last = int(file.read())
    results = [call("prctl", _DROP_CAPABILITY, number, 0, 0, 0) for number in range(last + 1)]
    results.append(call("prctl", _NO_NEW_PRIVILEGES, 1, 0, 0, 0))
    if any(result != 0 for result in results):
        raise PermissionError(errno.EPERM, "the kernel did not drop the process's capabilities")


def block_terminal_injection() -> bool:
    """Block the ioctls that type into a terminal, where the user's shell would run the text (ioctl_tty(2)).

    Returns:
        False if this machine has no such filter. The caller must then leave its terminal's session.
    """
    numbers = _IOCTL.get(os.uname().machine)
    if numbers is None or sys.maxsize < 1 << 32:
        return False

    code: list[tuple[int, int, int, int]] = [(_LOAD, 0, 0, _ARCHITECTURE)]
    for architecture, ioctls in numbers.items():
        block: list[tuple[int, int, int, int]] = [
            (_LOAD, 0, 0, _NUMBER),
            *((_JUMP_IF_EQUAL, len(ioctls) - index, 0, number) for index, number in enumerate(ioctls)),
            (_RETURN, 0, 0, _ALLOW),
            (_LOAD, 0, 0, _SECOND_ARGUMENT),
            (_JUMP_IF_EQUAL, 2, 0, _TIOCSTI),
            (_JUMP_IF_EQUAL, 1, 0, _TIOCLINUX),
            (_RETURN, 0, 0, _ALLOW),
            (_RETURN, 0, 0, _FAIL | errno.EPERM),
        ]
        code += [(_JUMP_IF_EQUAL, 0, len(block), architecture), *block]
    code.append((_RETURN, 0, 0, _FAIL | errno.ENOSYS))

    instructions = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in code))
    program = struct.pack("HP", len(code), ctypes.addressof(instructions))
    return bool(ctypes.CDLL(None).prctl(_SET_SECCOMP, ctypes.c_ulong(_FILTER_MODE), program, None, None) == 0)
