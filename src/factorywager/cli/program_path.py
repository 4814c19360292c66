"""`locate_program`: the path by which generated shell code (hooks, completion) invokes this program."""

import os
import sys


def locate_program() -> str:
    """Return this program's absolute path, which ``PATH`` cannot change, or its name if the path is unknown."""
    name = sys.argv[0]
    if os.path.basename(name) == "__main__.py":  # `python -m factorywager`
        name = os.path.join(os.path.dirname(sys.executable), "factorywager")
    if sys.platform == "win32":  # the launcher's script strips the extension
        name = name.removesuffix(".exe") + ".exe"
    return os.path.abspath(name) if os.sep in name and os.access(name, os.X_OK) else "factorywager"
