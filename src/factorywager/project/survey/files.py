"""The code and configuration that are searched for defaults and for the names of dotenv files."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Collection, Iterator
from contextlib import suppress
from itertools import islice
from typing import Final

from factorywager.model.named_tuple import NamedTuple
from factorywager.system.files.descriptor import is_link
from factorywager.system.files.reading import decode_file_text, read_regular_file

_NOT_SEARCHED: Final = frozenset(
    {"node_modules", "vendor", "venv", "site-packages", "__pycache__", "dist", "build", "target", "coverage"}
)
_SEARCHED_HIDDEN: Final = frozenset({".devcontainer", ".docker", ".envs", ".vscode"})
_FOREIGN_MARKS: Final = frozenset({".git", "pyvenv.cfg", "conda-meta"})  # of a repository or an environment

# Every run lists the folders next to the manifest.  These limits keep a folder of data from slowing it down.
MAX_FOLDERS: Final = 200
MAX_ENTRIES: Final = 2000
MAX_SOURCE_FILES: Final = 300  # files in which defaults are looked for
_MAX_SOURCE_BYTES: Final = 256 << 10  # bytes
CODE_SUFFIXES: Final = (
    ".py", ".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx", ".rb", ".rake", ".php", ".go", ".rs",
)  # fmt: skip
_SCRIPT_SUFFIXES: Final = (
    ".sh", ".bash", ".mk", ".ini", ".cfg", ".toml", ".xml", ".xml.dist", "file", "package.json", "composer.json",
)  # fmt: skip
YAML_SUFFIXES: Final = (".yaml", ".yml")
TEST_WORD: Final = (
    r"(?<![a-z])(?:tests?|testing|spec|e2e|jest|vitest|mocha|ava|pytest|unittest|tox|nox|phpunit|pest|rspec)(?![a-z])"
)
_COMMENT: Final = r"(?m)^[ \t]*(?:#|//|;)[^\n]*|<!--.{0,2000}?-->"


class SourceFolder(NamedTuple):
    """The sorted names in one folder. A link counts as a file."""

    path: str
    files: list[str]
    folders: list[str]

    def list_searched_folders(self) -> list[str]:
        """Return the paths of the folders in it that may have the project's own files."""
        return [os.path.join(self.path, name) for name in filter(should_search_folder, self.folders)]


def read_folder(path: str, limit: int | None = MAX_ENTRIES) -> SourceFolder:
    """Return the first entries of a folder; none if it cannot be read."""
    files, folders = [], []
    with suppress(OSError), os.scandir(path) as entries:
        for entry in islice(entries, limit):
            if entry.is_dir(follow_symlinks=False) and not is_link(entry):
                folders.append(entry.name)
            else:
                files.append(entry.name)
    return SourceFolder(path, sorted(files), sorted(folders))


def walk_sources(top: str, limit: int | None, marks: Collection[str] = _FOREIGN_MARKS) -> Iterator[SourceFolder]:
    """Yield a project's folders breadth-first, without dependencies and build output.

    Args:
        limit: the most entries to read in each folder.
        marks: a folder below the top is skipped if it has one of these names in it.
    """
    pending = deque([top])
    while pending:
        folder = read_folder(pending.popleft(), limit)
        if folder.path == top or {*folder.files, *folder.folders}.isdisjoint(marks):
            yield folder
            pending += folder.list_searched_folders()


def may_set_defaults(path: str) -> bool:
    """Whether a file is of a kind that `defaults.find_defaults` understands."""
    return path.endswith(CODE_SUFFIXES + _SCRIPT_SUFFIXES + YAML_SUFFIXES) and not path.endswith("Dockerfile")


def identify_runner(path: str) -> str | None:
    """Return ``task`` or ``just`` if a file is for that program. An included Taskfile may have any name."""
    if path.lower().endswith("justfile"):
        return "just"
    is_taskfile = path.endswith(YAML_SUFFIXES) and re.search("(?m)^(?:tasks|includes):", read_source(path))
    return "task" if is_taskfile else None


def remove_comments(text: str) -> str:
    """Code or configuration without the lines that are comments."""
    return re.sub(_COMMENT, "", text, flags=re.DOTALL)


def should_search_folder(folder: str) -> bool:
    """Whether a folder of this name may have the project's own files, unlike dependencies and build output."""
    return folder in _SEARCHED_HIDDEN if folder.startswith(".") else folder not in _NOT_SEARCHED


def read_source(path: str) -> str:
    """The start of a file of code or configuration; empty if it cannot be read."""
    try:
        return decode_file_text(read_regular_file(path, _MAX_SOURCE_BYTES))
    except (OSError, ValueError):
        return ""
