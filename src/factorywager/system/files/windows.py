"""Windows file helpers: copy a file's ACL and attributes, and replace or remove a read-only file."""

import ctypes
import os
import stat
import time
from typing import Any

# winnt.h, fileapi.h
_DACL = 4
_INVALID = 0xFFFFFFFF
_SETTABLE = 0x1 | 0x2 | 0x4 | 0x20 | 0x2000  # read-only, hidden, system, archive, not content indexed

_REPLACE_TIMEOUT = 2.0  # seconds that another program is expected to keep a small file open
_PAUSE = 0.001  # seconds between two tries


def copy_attributes(target: str, source: str) -> None:
    """Give the file ``target`` the access list and the attributes of another.

    Raises:
        OSError: they cannot be read or set.
    """
    advapi, kernel = load_library("advapi32"), load_library("kernel32")
    needed = ctypes.c_uint32()
    advapi.GetFileSecurityW(source, _DACL, None, 0, ctypes.byref(needed))  # this call reports the length
    descriptor = ctypes.create_string_buffer(needed.value)
    check_result(advapi.GetFileSecurityW(source, _DACL, descriptor, needed, ctypes.byref(needed)))
    check_result(advapi.SetFileSecurityW(target, _DACL, descriptor))
    kernel.GetFileAttributesW.restype = ctypes.c_uint32
    attributes = kernel.GetFileAttributesW(source)
    check_result(attributes != _INVALID)
    check_result(kernel.SetFileAttributesW(target, ctypes.c_uint32(attributes & _SETTABLE)))


def replace(source: str, path: str) -> None:
    """Replace a file as `os.replace` does, also a read-only one, which is writable for that instant.

    Windows refuses while another program has ``path`` open, so this tries until that program has read it.

    Raises:
        OSError: the file cannot be replaced; it is unchanged.
    """
    try:
        mode = os.stat(path).st_mode
    except FileNotFoundError:
        mode = stat.S_IWRITE
    if not mode & stat.S_IWRITE:
        os.chmod(path, mode | stat.S_IWRITE)

    deadline = time.monotonic() + _REPLACE_TIMEOUT
    while True:
        try:
            os.replace(source, path)
            return
        except OSError as error:
            if not isinstance(error, PermissionError) or time.monotonic() > deadline:
                if not mode & stat.S_IWRITE:
                    os.chmod(path, mode)
                raise
        time.sleep(_PAUSE)


def remove(path: str) -> None:
    """Remove a file, also a read-only one.

    Raises:
        OSError: it cannot be removed.
    """
    os.chmod(path, stat.S_IWRITE)
    os.unlink(path)


def load_library(name: str) -> Any:
    return ctypes.WinDLL(name, use_last_error=True)  # type: ignore[attr-defined, unused-ignore]


def check_result(result: object) -> None:
    if not result:
        raise ctypes.WinError(ctypes.get_last_error())  # type: ignore[attr-defined, unused-ignore]
