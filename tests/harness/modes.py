"""File modes, for tests that also check something else. Windows has access lists instead."""

import os
import stat
import sys


def has_mode(path: str | os.PathLike[str], mode: int) -> bool:
    """On Windows, the file only has to exist."""
    return stat.S_IMODE(os.stat(path).st_mode) == mode or sys.platform == "win32"
