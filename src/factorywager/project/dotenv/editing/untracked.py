"""The edits that a start makes by itself. A file stays as it is unless it is the user's own, and can be written."""

import os
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.project.dotenv.layout import MAX_DOTENV_BYTES
from factorywager.project.location import is_within
from factorywager.project.manifest_file import ManifestChange, lock_project_files
from factorywager.system.files.reading import read_regular_file
from factorywager.system.git import read_committed_file

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout

_TIMEOUT: Final = 10  # seconds


def may_edit_file(layout: DotenvLayout, file: DotenvFile) -> Flow[bool]:
    """Whether a file is in the repository, is not tracked by git, and can be written."""
    if not is_within(file.real_path, layout.search_root) or not os.access(file.real_path, os.W_OK):
        return False
    with suppress(FactoryWagerError, OSError):
        return (yield from read_committed_file(file.real_path, Deadline(_TIMEOUT))) is None
    return False


def edit_file(file: DotenvFile, edit: Callable[[bytes], bytes]) -> Flow[bool]:
    """Edit a file as it is now, and return whether that has changed it."""
    with suppress(FactoryWagerError, OSError):
        # Commands that start together must end up with the same variables.
        lock = yield from lock_project_files(Deadline(_TIMEOUT))
        with lock:
            before = read_regular_file(file.real_path, MAX_DOTENV_BYTES)
            after = edit(before)
            if after != before:
                ManifestChange(file.real_path, before, after).write()
                return True
    return False
