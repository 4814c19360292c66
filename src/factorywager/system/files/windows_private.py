"""Files and folders on Windows whose access list names only the current user, from the moment they exist."""

import ctypes
import errno
import os
import sys
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import AccessDeniedError, UnavailableError
from factorywager.model.home import default_vault_directory, state_directory
from factorywager.model.shell import join_arguments

from .windows import check_result, load_library

if sys.platform == "win32":
    import msvcrt

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems

# winnt.h, fileapi.h
_CURRENT_PROCESS: Final = -1
_TOKEN_QUERY: Final = 0x8
_TOKEN_USER: Final = 1
_GENERIC_WRITE: Final = 0x40000000
_CREATE_NEW: Final = 1
_TEMPORARY: Final = 0x100 | 0x2000  # stays in the file cache where possible; not indexed for search
_DELETE_ON_CLOSE: Final = 0x04000000
_PERSISTENT_ACLS: Final = 0x8
_INVALID_HANDLE: Final = ctypes.c_void_p(-1).value
_MAX_PATH: Final = 32_768


def create_private_folder(path: str) -> None:
    """Create a folder; what other programs put into it inherits its access list.

    Raises:
        OSError: it cannot be created, or its drive has no access lists, as with FAT.
    """
    kernel, volume, features = load_library("kernel32"), ctypes.create_unicode_buffer(_MAX_PATH), ctypes.c_uint32()
    check_result(kernel.GetVolumePathNameW(path, volume, len(volume)))
    check_result(kernel.GetVolumeInformationW(volume, None, 0, None, None, ctypes.byref(features), None, 0))
    if not features.value & _PERSISTENT_ACLS:
        raise OSError(errno.ENOTSUP, "this drive cannot restrict access to files")
    create_user_folder(path)


def create_user_folder(path: str) -> None:
    """Create a folder for the current user, which is private if its drive has access lists.

    ``os.mkdir(path, 0o700)`` admits the owner instead, and in an elevated process that is the administrators' group:
    the user would be locked out in a normal terminal (python/cpython#157876).

    Raises:
        OSError: it cannot be created.
    """
    check_result(load_library("kernel32").CreateDirectoryW(path, ctypes.byref(_restrict_to_user("OICI"))))


def create_private_file(path: str, *, delete_on_close: bool = False) -> int:
    """Create a temporary file that nobody can open or delete until the returned descriptor is closed.

    Raises:
        OSError: it cannot be created.
    """
    kernel, flags = load_library("kernel32"), _TEMPORARY | (_DELETE_ON_CLOSE if delete_on_close else 0)
    kernel.CreateFileW.restype = ctypes.c_void_p
    handle = kernel.CreateFileW(path, _GENERIC_WRITE, 0, ctypes.byref(_restrict_to_user("")), _CREATE_NEW, flags, None)
    check_result(handle != _INVALID_HANDLE)
    return msvcrt.open_osfhandle(handle, 0)


def diagnose_lockout(path: str, store: str | None) -> AccessDeniedError | None:
    """The error for a path in one of our folders that the user may not list: an earlier release made it, elevated."""
    with suppress(UnavailableError):
        for home in filter(None, (default_vault_directory(), state_directory())):
            folder = path
            while f"{folder}{os.sep}".startswith(f"{home}{os.sep}"):
                try:
                    os.scandir(folder).close()
                except OSError as error:
                    if isinstance(error, PermissionError) and os.path.isdir(folder):
                        grant = f"*{_find_user(load_library('advapi32'))}:(OI)(CI)F"
                        return AccessDeniedError(
                            f"permission denied: {folder} may have been created in an administrator's terminal",
                            hint=f"in such a terminal, run `{join_arguments(['icacls', home, '/grant', grant, '/t'])}`",
                            store=store,
                        )
                folder = os.path.dirname(folder)
    return None


class _SecurityAttributes(ctypes.Structure):
    _fields_ = (("length", ctypes.c_uint32), ("descriptor", ctypes.c_void_p), ("is_inherited", ctypes.c_int))


@cache  # so the descriptor is never freed
def _restrict_to_user(inheritance: str) -> _SecurityAttributes:
    advapi, descriptor = load_library("advapi32"), ctypes.c_void_p()
    text = f"D:P(A;{inheritance};FA;;;{_find_user(advapi)})"  # P: nothing is inherited from the folder above
    check_result(advapi.ConvertStringSecurityDescriptorToSecurityDescriptorW(text, 1, ctypes.byref(descriptor), None))
    return _SecurityAttributes(ctypes.sizeof(_SecurityAttributes), descriptor, 0)


def _find_user(advapi: Any) -> str:
    """The SID of this process's user."""
    kernel, token, size, text = load_library("kernel32"), ctypes.c_void_p(), ctypes.c_uint32(), ctypes.c_wchar_p()
    user = (ctypes.c_void_p * 32)()  # TOKEN_USER, which begins with a pointer to the SID after it
    check_result(advapi.OpenProcessToken(ctypes.c_void_p(_CURRENT_PROCESS), _TOKEN_QUERY, ctypes.byref(token)))
    try:
        check_result(advapi.GetTokenInformation(token, _TOKEN_USER, user, ctypes.sizeof(user), ctypes.byref(size)))
        check_result(advapi.ConvertSidToStringSidW(ctypes.c_void_p(user[0]), ctypes.byref(text)))
        return str(text.value)
    finally:
        kernel.LocalFree(text)
        kernel.CloseHandle(token)
