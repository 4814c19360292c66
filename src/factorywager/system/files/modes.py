"""Detect file systems that ignore permissions, such as a Windows drive in WSL, where chmod(2) has no effect."""

import os
import stat
import sys
from typing import Final

from factorywager.model.paths import identify_path
lazy from factorywager.errors import BestPracticeWarning, warn

_ALL: Final = 0o777


def ignores_modes(path: str) -> bool:
    """Whether both a file and the root of its file system have mode 777, as everything on such a drive has."""
    root = identify_path(path)
    while not os.path.ismount(root) and root != os.path.dirname(root):
        root = os.path.dirname(root)
    try:
        return sys.platform != "win32" and all(stat.S_IMODE(os.stat(file).st_mode) == _ALL for file in (path, root))
    except OSError:
        return False


def advise_chmod(path: str, command: str) -> str:
    """Return the hint for a file that other users can access: this command, unless it would have no effect."""
    if ignores_modes(path):
        return "this drive has no file permissions, so use a path on another one (in WSL, your Linux home directory)"
    return f"run `{command}`"


def warn_unless_private(path: str) -> None:
    """Warn if a file with secrets that was just written with mode 0600 did not get that mode."""
    if sys.platform != "win32" and os.path.isfile(path) and os.stat(path).st_mode & 0o077:
        warn(f"other users may be able to read {path}, because its drive has no file permissions", BestPracticeWarning)
