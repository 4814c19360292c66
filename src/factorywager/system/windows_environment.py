"""Preserve the case of environment variable names on Windows, which compares them case-insensitively.

``os.environ`` converts every name to upper case.  Programs such as Terraform (``TF_VAR_region``) need the original.
"""

import ctypes
import os
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

assert sys.platform == "win32" or not TYPE_CHECKING  # mypy skips the rest for other systems


def restore_case(environment: Mapping[str, str], preferred: Iterable[str] = ()) -> dict[str, str]:
    """Spell each name that is in capitals as ``preferred`` does, or else as this process's environment does.

    Of several names that differ only in case, the last one counts.
    """
    spellings = {name.upper(): name for name in (*_list_own_names(), *preferred)}
    unique = {name.upper(): (name, value) for name, value in environment.items()}
    return {spellings.get(name, name): value for name, value in unique.values()}


def keep_case(names: Iterable[str]) -> None:
    """Give variables that were just set through ``os.environ`` this spelling, which child processes then inherit."""
    for name in names:
        if name != name.upper() and os.environ.get(name):
            os.unsetenv(name)  # setting alone would keep the capitals
            os.putenv(name, os.environ[name])


def _list_own_names() -> list[str]:
    kernel = ctypes.WinDLL("kernel32")
    kernel.GetEnvironmentStringsW.restype = ctypes.c_void_p
    block = address = kernel.GetEnvironmentStringsW()
    names = []
    try:
        while block and (entry := ctypes.wstring_at(address)):
            names.append(entry.partition("=")[0])
            address += len(entry.encode("utf-16-le", "surrogatepass")) + 2
    finally:
        kernel.FreeEnvironmentStringsW(ctypes.c_void_p(block))
    return names
