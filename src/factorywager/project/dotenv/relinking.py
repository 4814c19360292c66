"""Turn a secret's comment into a reference once another dotenv file sets the variable too.

Only the loader knows which files a command loads, so only a reference preserves the precedence between the two values.
"""

from __future__ import annotations

import os
from collections.abc import Collection
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from ...errors import FactoryWagerError
from ...flow import Deadline
from ...system.files.reading import read_regular_file
from ...system.git import read_committed_file
from ..location import is_within
from ..manifest_file import ManifestChange, lock_project_files
from .layout import MAX_DOTENV_BYTES
from .lines import index_lines, make_reference
from .loaders import TURBO

if TYPE_CHECKING:
    from ...flow import Flow
    from .layout import DotenvFile, DotenvLayout

_TIMEOUT: Final = 10  # seconds


def relink_comments(layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[bool]:
    """Rewrite these variables' comments, and return whether this call did.

    A file stays as it is if git tracks it, if it lies outside of the repository, or if it cannot be written.
    """
    deadline = Deadline(_TIMEOUT)
    with suppress(FactoryWagerError, OSError, UnicodeError):
        if not is_within(file.real_path, layout.search_root) or not os.access(file.real_path, os.W_OK):
            return False
        if (yield from read_committed_file(file.real_path, deadline)) is not None:
            return False
        # Commands that start together must end up with the same reference.
        lock = yield from lock_project_files(deadline)
        with lock:
            before = read_regular_file(file.real_path, MAX_DOTENV_BYTES)
            after = _replace_comments(before.decode(), names, turbo=TURBO in layout.table.loaders).encode()
            ManifestChange(file.real_path, before, after).write()
            return after != before
    return False


def _replace_comments(text: str, names: Collection[str], *, turbo: bool) -> str:
    lines = [line for line in index_lines(text).values() if line.name in names and line.form == "comment"]
    for line in sorted(lines, key=lambda line: line.span, reverse=True):
        begin, end = line.span
        new = f"{'export ' * line.exported}{line.name}={make_reference(line.name, turbo=turbo)}"
        text = text[:begin] + new + " " * text.startswith("#", end) + text[end:]
    return text
