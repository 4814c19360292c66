"""Paths of Windows, spelled for the configuration files of other programs."""

import ctypes
import ntpath
import sys


def is_windows_path(path: str) -> bool:
    """Whether it is absolute, with a drive letter or a network share."""
    return path[1:3] in (":\\", ":/") or path.startswith("\\\\")


def use_slashes(path: str) -> str:
    """Windows accepts them too, and many files read a backslash as an escape.  Other paths stay as they are."""
    return path.replace("\\", "/") if is_windows_path(path) else path


def shorten_directory(path: str) -> str:
    """Return the path with the 8.3 names of its directories, which have no spaces, if the volume has such names."""
    if sys.platform == "win32":
        directory, name = ntpath.split(path)
        buffer = ctypes.create_unicode_buffer(32_768)  # the longest path
        if ctypes.WinDLL("kernel32").GetShortPathNameW(directory, buffer, len(buffer)):
            path = ntpath.join(buffer.value, name)
    return path
