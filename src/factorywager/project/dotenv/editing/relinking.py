"""Turn a secret's comment into a reference once another dotenv file sets the variable too, or a reader needs one.

Only the loader knows which files a command loads, so only a reference preserves the precedence between the two values.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Collection
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline
from factorywager.model.paths import format_path
from factorywager.model.plurals import join_first
from factorywager.project.dotenv.layout import MAX_DOTENV_BYTES
from factorywager.project.dotenv.syntax.lines import index_lines, make_reference
from factorywager.project.dotenv.syntax.loaders import TURBO
from factorywager.project.location import is_within
from factorywager.project.manifest_file import ManifestChange, lock_project_files
from factorywager.system.files.reading import decode_losslessly, read_regular_file
from factorywager.system.git import read_committed_file

from .rewriting import replace_lines

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.project.dotenv.layout import DotenvFile, DotenvLayout

_TIMEOUT: Final = 10  # seconds


def relink_comments(layout: DotenvLayout, names: Collection[str], warn: Callable[[str], None]) -> Flow[None]:
    """Rewrite these variables' comments in the base files, and tell the user."""
    for file in layout.imported:
        own_names = [name for name in names if layout.find_base_file(name) is file]
        if not own_names or not (yield from _rewrite_file(layout, file, own_names)):
            continue
        # For a reader that needs references, the import would have written these lines, and no command loses by them.
        own_names = [name for name in own_names if layout.find_rivals(name, file)]
        if own_names:
            warn(
                f"another dotenv file now sets {join_first(own_names)}, so {format_path(file.path)} was updated to "
                "let your dotenv loader decide; "
                f"a command that does not load it needs `fw run --only {own_names[0]}`"
            )
    layout.reload()


def _rewrite_file(layout: DotenvLayout, file: DotenvFile, names: Collection[str]) -> Flow[bool]:
    """Rewrite these variables' comments, and return whether this call did.

    A file stays as it is if git tracks it, if it lies outside of the repository, or if it cannot be written.
    """
    deadline = Deadline(_TIMEOUT)
    with suppress(FactoryWagerError, OSError):
        if not is_within(file.real_path, layout.search_root) or not os.access(file.real_path, os.W_OK):
            return False
        if (yield from read_committed_file(file.real_path, deadline)) is not None:
            return False

        # Commands that start together must end up with the same reference.
        lock = yield from lock_project_files(deadline)
        with lock:
            before = read_regular_file(file.real_path, MAX_DOTENV_BYTES)
            lines = index_lines(decode_losslessly(before))
            comments = [name for name in names if name in lines and lines[name].form == "comment"]
            if comments:
                references = {name: make_reference(name, turbo=TURBO in layout.table.loaders) for name in comments}
                ManifestChange(file.real_path, before, replace_lines(before, references)).write()
                return True
    return False
