"""Expand ``~`` and wildcards in path arguments on Windows, where the shell leaves that to the program."""

import os
from typing import TYPE_CHECKING, Final
lazy from glob import glob

from factorywager.errors import NotFoundError
from factorywager.model.home import user_home

if TYPE_CHECKING:
    from .options import OptionField

# A field takes a path if its help calls the value by one of these names.
_PATHS: Final = frozenset({"PATH", "PATHS", "FILE", "FILES", "DIRECTORY", "TEMPLATE"})
_KEY: Final = "KEY"  # a public key or a file of them; a key's comment may contain a wildcard


def expand_argument(field: OptionField, text: str) -> list[str]:
    """The values that one word stands for: ``~`` is expanded in any path, wildcards where several paths are allowed.

    Raises:
        NotFoundError: a wildcard matches nothing.
    """
    if field.metavar == _KEY:
        return [_expand_home(text)]
    if field.metavar not in _PATHS or "://" in text:  # git passes the remote's URL to `scan --hook pre-push`
        return [text]
    path = _expand_home(text)
    return _expand_wildcards(path) if field.many else [path]


def _expand_home(text: str) -> str:
    """Only a ``~`` that stands alone: ``~$report.docx`` is a file."""
    if text[:2] in ("~", "~/", "~\\") and (home := user_home()) is not None:
        return home + text[1:].replace("/", os.sep)
    return text


def _expand_wildcards(path: str) -> list[str]:
    r"""Match as Windows does: ``*`` includes a leading dot, ``*.*`` means every name, and ``[`` is not special.

    No file name contains ``*`` or ``?``, so they need no quoting.  The ``?`` of ``\\?\C:`` is part of the drive.
    """
    drive, rest = os.path.splitdrive(path)
    if "*" not in rest and "?" not in rest:
        return [path]
    parts = rest.replace("[", "[[]").replace("/", os.sep).split(os.sep)
    pattern = drive + os.sep.join("*" if part == "*.*" else part for part in parts)
    matches = sorted(glob(pattern, recursive=True, include_hidden=True), key=str.casefold)
    if not matches:
        raise NotFoundError(f"no file matches {path}", hint="check the pattern and the current directory")
    return [os.path.join(os.curdir, match) if match == "-" else match for match in matches]  # - is standard input
