"""Call the Linux kernel keyring's system calls (keyctl(2), add_key(2)), which glibc does not wrap."""

import errno
import os
import sys
from collections.abc import Callable
from functools import cache
from typing import Any, Final
lazy import ctypes

from .libc import call

SESSION: Final = -3  # KEY_SPEC_SESSION_KEYRING
_USER: Final = -4  # KEY_SPEC_USER_KEYRING

QUOTA_HINT: Final = "stop containers that you do not need, or raise the sysctls kernel.keys.maxkeys and maxbytes"

_GET_ID, _JOIN_SESSION, _LINK = 0, 1, 8

# add_key and keyctl in each architecture's <asm/unistd.h>
_CALLS: Final = {
    "x86_64": (248, 250),
    "aarch64": (217, 219),
    "riscv64": (217, 219),
    "i686": (286, 288),
    "armv7l": (309, 311),
    "ppc64le": (269, 271),
    "s390x": (278, 280),
}


def add_key(*arguments: object) -> int:
    """add_key(2): the key's serial number; -1 after a failure, whose ``errno`` `ctypes.get_errno` has."""
    return _call(0, *arguments)


def make_key_updater(description: bytes, keyring: int) -> Callable[[bytes], None]:
    """A function that gives a ``user`` key of this description its payload, and makes the key if there is none.

    It takes a third of the time of `add_key`, and reports no failures.
    """
    numbers = _numbers()
    if numbers is None:
        return lambda payload: None
    syscall = _syscall()
    number, ring = ctypes.c_long(numbers[0]), ctypes.c_long(keyring)
    kind, name = ctypes.c_char_p(b"user"), ctypes.c_char_p(description)

    def update(payload: bytes) -> None:
        syscall(number, kind, name, payload, ctypes.c_size_t(len(payload)), ring)

    return update


def keyctl(operation: int, *arguments: object) -> int:
    """keyctl(2): what the operation returns; -1 after a failure, whose ``errno`` `ctypes.get_errno` has."""
    return _call(1, operation, *arguments)


def join_new_session_keyring(*, link_user_keyring: bool = True) -> None:
    """Give this process, and what it becomes or starts, a session keyring of its own.

    The keys of the login's session keyring stay behind.

    Args:
        link_user_keyring: whether the user's own keyring is linked to the new one, as pam_keyinit does it.

    Raises:
        OSError: the kernel has keyrings and gives no new one.
    """
    numbers = _numbers()
    if numbers is None:
        return
    if (call("syscall", numbers[1], _JOIN_SESSION, None) or -1) > 0:
        if link_user_keyring:
            call("syscall", numbers[1], _LINK, _USER, SESSION)
    elif keyctl(_JOIN_SESSION, None) > 0:  # again, because only this one has an errno
        if link_user_keyring:
            keyctl(_LINK, _USER, SESSION)
    else:
        number = ctypes.get_errno()
        if keyctl(_GET_ID, SESSION, 0) >= 0:  # where there are no keyrings, nothing is inherited
            raise OSError(number, os.strerror(number))


def _call(which: int, *arguments: object) -> int:
    numbers = _numbers()
    if numbers is None:
        ctypes.set_errno(errno.ENOSYS)
        return -1
    widened = [ctypes.c_long(argument) if isinstance(argument, int) else argument for argument in arguments]
    return int(_syscall()(ctypes.c_long(numbers[which]), *widened))


def _numbers() -> tuple[int, int] | None:
    if sys.platform != "linux":
        return None
    return _CALLS.get(os.uname().machine)


@cache
def _syscall() -> Any:
    """syscall(2); to find it takes longer than most calls."""
    function = ctypes.CDLL(None, use_errno=True).syscall
    function.restype = ctypes.c_long
    return function
