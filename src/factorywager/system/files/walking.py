"""Walk a directory tree of any depth."""

from __future__ import annotations

import os
from collections.abc import Iterator

from .descriptor import is_link


def walk_directory(top: str) -> Iterator[tuple[str, list[str], list[str]]]:
    """Yield what `os.walk` does, but without recursion, which fails at 1,000 levels in Python 3.11.

    The caller may prune the list of subdirectories. Links and Windows junctions are not followed.
    """
    pending = [top]
    while pending:
        if (level := next(os.walk(pending.pop()), None)) is not None:
            yield level
            directory, subdirectories, _ = level
            paths = (os.path.join(directory, name) for name in reversed(subdirectories))
            pending += [path for path in paths if not is_link(path)]
