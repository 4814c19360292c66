"""Put ``shims/node`` first in a program's ``PATH``. It restores the preload after a script has set ``NODE_OPTIONS``.

The preload does the same for the programs that Node starts. The shim is no variable of a delivery, so that it reaches
no export, no shell, and no hash of the values.
"""

import os
from collections.abc import Mapping, Sequence
from typing import Final

from .preload import FOLLOWED_VARIABLE, PRELOAD
from .syntax.lines import is_reference_variable

SHIMS: Final = f"{os.path.dirname(PRELOAD)}/shims"

_FOLLOWED: Final = FOLLOWED_VARIABLE.encode()
_SHELL: Final = "/bin/bash"
_OPTIONS_FOR_SHIM: Final = ("--run", "--env-file")  # with these, Node acts before it loads the preload


def can_use_shim(path: str) -> bool:
    """Return whether the shim would run with this ``PATH``, and find a `node` to start."""
    if os.name == "nt" or os.pathsep in SHIMS:
        return False
    # An installer may have lost the file's mode, or its file system may be mounted with noexec.
    if not (os.access(f"{SHIMS}/node", os.X_OK) and os.access(_SHELL, os.X_OK)):
        return False
    # Bun stands in for Node only if it finds no `node`.
    return any(os.access(os.path.join(folder, "node"), os.X_OK) for folder in _list_other_folders(path))


def add_shim(environment: Mapping[bytes, bytes], argv: Sequence[str]) -> dict[bytes, bytes]:
    """Return the ``PATH`` with the shim first, if a program with this environment has the preload; else nothing."""
    if os.fsencode(PRELOAD) not in environment.get(b"NODE_OPTIONS", b""):
        return {}
    # Settings that follow their lines are not worth a start of Bash for each `node`.
    if not any(is_reference_variable(os.fsdecode(name)) for name in environment) and _FOLLOWED in environment:
        return {}
    # Node gets the preload anyway, and macOS would remove DYLD_LIBRARY_PATH on the way through Bash.
    if argv[0] == "node" and not any(word.startswith(_OPTIONS_FOR_SHIM) for word in argv):
        return {}

    path = os.fsdecode(environment.get(b"PATH", b""))
    if not can_use_shim(path):
        return {}
    return {b"PATH": os.fsencode(os.pathsep.join([SHIMS, *_list_other_folders(path)]))}


def _list_other_folders(path: str) -> list[str]:
    """Leave out the shim of an outer run, which may be that of another installation."""
    return [folder for folder in path.split(os.pathsep) if not folder.endswith("/dotenv/shims")]
