r"""A path's identity, its form in messages, and its form relative to a folder.

A folder can have several spellings: in another case, through a link, a junction or a ``subst`` or mapped drive, with
8.3 names, or after ``\\?\``. It can also be on another drive, to which no relative path leads. The linter bans the
functions of `os.path` that overlook one of these.
"""

import os
import sys
from contextlib import suppress
from functools import lru_cache
from typing import Final
lazy from unicodedata import normalize

from .settings import is_wsl

_VERBATIM_PREFIX: Final = "\\\\?\\"
_MAX_PATH: Final = 260  # characters; Windows may need the prefix for a longer path


def identify_path(path: str | os.PathLike[str]) -> str:
    """Return the one spelling of a path: absolute, free of links, and in the case that it has on the disk.

    Use it to compare paths and as the key of a record. The path need not exist.
    """
    return respell_path(os.path.realpath(path))


def respell_path(path: str) -> str:
    """Return what `identify_path` makes of a path that an earlier release resolved. Newer links are not followed."""
    if sys.platform == "win32":
        return _remove_verbatim_prefix(path)
    if os.path.isabs(path) and (sys.platform == "darwin" or is_wsl()):
        return match_disk_case(path, known=get_unresolved_directory())
    return path


def format_path(path: str | os.PathLike[str]) -> str:
    """Return a path for a message or a suggested command: relative to the current directory, or else absolute.

    The result always leads to the same file from the current directory.
    """
    current = get_unresolved_directory()
    if not current:
        return os.fspath(path)
    if sys.platform != "win32":
        return make_relative_path(path, current)
    # Windows keeps the links in the current directory, and applies `..` to that text.
    absolute = os.path.abspath(path)
    identity = identify_path(absolute)
    candidates = [make_relative_path(absolute, start) for start in (identify_path(current), current)]
    relative_paths = [
        candidate for candidate in candidates if not os.path.isabs(candidate) and identify_path(candidate) == identity
    ]
    return min(relative_paths, key=len, default=absolute)


def make_relative_path(path: str | os.PathLike[str], folder: str | os.PathLike[str]) -> str:
    """Return a path relative to a folder, to store or match it; the absolute path if it is on another drive.

    Links are not followed, so both must be spelled in the same way, such as by `identify_path`.
    """
    try:
        return os.path.relpath(path, folder)
    except ValueError:
        return os.path.abspath(path)


def get_current_directory() -> str:
    """Return the identity of the current directory; empty if it is gone."""
    current = get_unresolved_directory()
    if sys.platform == "win32" and current:  # other systems have resolved it
        with suppress(OSError):  # some drivers of virtual drives cannot
            return identify_path(current)
    return current


def get_unresolved_directory() -> str:
    """Return the current directory as other programs see it; empty if it is gone.

    On Windows, that has the case, links and drive that the user typed. Start a command there, because the identity of
    a mapped drive is a UNC path, which cmd.exe rejects.
    """
    try:
        return os.getcwd()
    except FileNotFoundError:
        return ""


def match_disk_case(path: str, known: str = "") -> str:
    """Respell an absolute POSIX path as its folders list it. `os.path.realpath` does that only on Windows.

    Args:
        known: a path that is spelled correctly. The folders that it shares with `path` are not listed.
    """
    matched = os.sep
    for name in filter(None, path.split(os.sep)):
        is_known = f"{known}{os.sep}".startswith(os.path.join(matched, name, ""))
        matched = os.path.join(matched, name if is_known else _find_listed_name(matched, name))
    return matched


def _find_listed_name(folder: str, name: str) -> str:
    if not all(os.path.lexists(os.path.join(folder, spelling)) for spelling in (name.swapcase(), name)):
        return name  # the folder respects case, or has no such entry
    try:
        names = _list_names(folder, os.stat(folder).st_mtime_ns)
    except OSError:
        return name
    if name in names:
        return name
    folded = normalize("NFC", name).lower()
    return next((listed for listed in names if normalize("NFC", listed).lower() == folded), name)


@lru_cache(maxsize=64)
def _list_names(folder: str, _modified: int) -> frozenset[str]:
    """Cached until the folder changes, so that identifying all of its files takes linear time."""
    return frozenset(os.listdir(folder))


def _remove_verbatim_prefix(path: str) -> str:
    if not path.startswith(_VERBATIM_PREFIX):
        return path
    rest = path.removeprefix(_VERBATIM_PREFIX)
    plain = f"\\{rest[3:]}" if rest.upper().startswith("UNC\\") else rest
    is_equivalent = len(plain) < _MAX_PATH and os.path.abspath(plain) == plain  # not a volume's ID, or `name.`
    return plain if is_equivalent else path
