"""Files whose modification times tell the shell hooks that a store has changed."""

import os
from collections.abc import Mapping
from typing import Final

from factorywager.model.home import data_home, state_directory

# The directories of GNOME Keyring and KWallet, below $XDG_DATA_HOME.  When any program changes an entry, they replace a
# file, and that gives the directory a new time.
_KEYRING_DIRECTORIES: Final = ("keyrings", "kwalletd")


def changes_path(environment: Mapping[str, str] = os.environ) -> str | None:
    """The file that every change touches; ``None`` without a home.  A shell's hook makes it."""
    state = state_directory(environment)
    return state and f"{state}{os.sep}hook{os.sep}changes"


def list_keyring_directories(environment: Mapping[str, str] = os.environ) -> list[str]:
    """The existing directories whose time shows that another program has changed an entry."""
    data = data_home(environment)
    return [path for name in _KEYRING_DIRECTORIES if os.path.isdir(path := f"{data}/{name}")]


def mark_change() -> None:
    """Touch the change marker, if it exists. Without it, no shell hook is watching."""
    path = changes_path()
    if path is not None:
        try:
            os.utime(path)
        except OSError:
            return
