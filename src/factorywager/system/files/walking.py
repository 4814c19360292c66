"""Walk a directory tree without following links."""

import os
from collections.abc import Iterator

from .descriptor import is_link


def walk_directory(top: str) -> Iterator[tuple[str, list[str], list[str]]]:
    """Yield what `os.walk` does, but follow no Windows junction either. The caller may prune the subdirectories."""
    for directory, subdirectories, files in os.walk(top):
        pruned = list(subdirectories)
        yield directory, pruned, files
        subdirectories[:] = [name for name in pruned if not is_link(os.path.join(directory, name))]
