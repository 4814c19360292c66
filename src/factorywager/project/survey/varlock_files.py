"""Tell whether varlock reads a dotenv file, which makes a call of every unquoted ``name(…)`` in it."""

import os

from factorywager.formats import varlock
from factorywager.system.repositories import find_worktree_root

from .files import list_parents, read_text
from .packages import read_package


def read_schema(folder: str) -> str:
    """Return the text of a folder's ``.env.schema``; empty if it has none."""
    return read_text(os.path.join(folder, varlock.SCHEMA_NAME))


def is_read_by_varlock(path: str) -> bool:
    """Whether a file has a name that varlock loads, and it or a folder above it shows that the project uses varlock."""
    folder, name = os.path.split(path)
    if name != ".env" and not name.startswith(".env."):
        return False
    if varlock.is_schema(read_schema(folder)) or varlock.loads_other_code(read_text(path)):
        return True

    # It loads the files without a schema too, and a workspace's root may have it for all apps.
    folder = os.path.abspath(folder)
    return any(map(_has_varlock, list_parents(folder, find_worktree_root(folder) or folder)))


def _has_varlock(folder: str) -> bool:
    package = read_package(folder)
    return "varlock" in package.dependencies or any("varlock " in script for script in package.scripts)
