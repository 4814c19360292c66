"""The directory where the search for a project begins, and a quick check for manifests that does not parse them."""

from __future__ import annotations

import os
from typing import Final

from ..errors import ArgumentValueError, NotFoundError

NAME: Final = "factorywager.toml"
LOCAL: Final = "factorywager.local.toml"
PYPROJECT: Final = "pyproject.toml"
_TABLE: Final = b"tool.factorywager"
_LONGEST: Final = 1 << 20  # bytes of a pyproject.toml in which the table is looked for


def started_from(directory: str | None) -> str:
    """The directory at which the search begins, absolute and free of links.

    Raises:
        ArgumentValueError: there is no such directory.
        NotFoundError: the current directory no longer exists.
    """
    if directory is None and not here():
        raise NotFoundError("the current directory no longer exists", hint="change to a directory that exists")
    path = os.path.realpath(directory or os.curdir)
    if not os.path.isdir(path):
        raise ArgumentValueError(f"directory not found: {directory}")
    return path


def here() -> str:
    """The current directory; empty if it is gone."""
    try:
        return os.getcwd()
    except FileNotFoundError:
        return ""


def may_have_project(directory: str) -> bool:
    """Whether a directory, or one above it in its repository, has a file that may be a manifest."""
    from ..transports.repositories import list_search_path

    return any(
        any(os.path.lexists(os.path.join(each, name)) for name in (NAME, LOCAL))
        or _mentions(os.path.join(each, PYPROJECT))
        for each in list_search_path(directory)
    )


def _mentions(path: str) -> bool:
    from ..transports.files.reading import read_found

    try:
        text = read_found(path, _LONGEST)
    except FileNotFoundError:
        return False
    except OSError:
        return True  # a link, or unreadable: reading the manifest reports it
    return _TABLE in text or len(text) == _LONGEST
