"""`RepositoryTree` lists a repository's files, within limits; `LoaderUse` records a place that loads dotenv files."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Iterable, Iterator
from fnmatch import fnmatchcase
from typing import Final, Literal, NamedTuple

from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.system.files.reading import convert_to_utf8, read_regular_file

from .files import walk_sources
from .loaders.tools import Tool

# Far above what large monorepos need; they end the search of a folder that is no project, such as a home directory.
MAX_ENTRIES: Final = 100_000
MAX_TOTAL_BYTES: Final = 256 << 20
MAX_FILE_BYTES: Final = 256 << 10
MAX_NOTEBOOK_BYTES: Final = 16 << 20  # with the images of its outputs

_PROJECT_FILE: Final = re.compile(
    r"package\.json|deno\.jsonc?|pyproject\.toml|setup\.(?:py|cfg)|Pipfile|requirements[\w.-]*\.(?:txt|in)|manage\.py"
    r"|composer\.json|Gemfile|go\.mod|Cargo\.toml|mix\.exs|pom\.xml|build\.gradle(?:\.kts)?"
)
_TEMPLATE: Final = re.compile(r"(?i)(?:^|[._-])(?:example|sample|template|tmpl|tpl|dist|schema)(?:$|[._-])")


class Caveat(NamedTuple):
    """A warning about a use of a dotenv file that will not work as before under `fw run`.

    Attributes:
        text: for the user, with ``{evidence}`` and ``{file}`` in place of the names.
        kind: an ``obstacle`` keeps a secret in its file if it needs a reference, and an ``exclusion`` keeps all of the
            file's secrets. `check` repeats both, and a ``warning``.  One about ``precedence`` matters only while the
            user's shell sets one of the variables.
        reference_pattern: if it concerns only lines with references, a pattern for the start of their ``NAME=value``.
        loss: if the use would lose or leak every moved secret, why each stays; formatted like ``text``.
        variables: those that it concerns; empty for all.
    """

    text: str
    kind: Literal["warning", "advice", "precedence", "obstacle", "exclusion"] = "warning"
    reference_pattern: str = ""
    loss: str = ""
    variables: frozenset[str] = frozenset()


class LoaderUse(NamedTuple):
    """One place that loads dotenv files.

    Attributes:
        loader: a key of `LOADERS`; empty for a caveat about whichever loader reads the file.
        evidence: the file that shows it, absolute.
        paths: the files that it loads, absolute; ``*`` in a file name stands for any text.
        is_guess: whether it is a guess that better evidence replaces.
        needed_lines: the variables that it gets only from a line in the file, unlike the others.
        tool: the program, unless it is the loader itself.
    """

    loader: str
    evidence: str
    paths: tuple[str, ...]
    caveat: Caveat | None = None
    is_guess: bool = False
    needed_lines: frozenset[str] = frozenset()
    tool: Tool | None = None


def is_project_file(name: str) -> bool:
    """Whether a file of this name marks the folder of an app or a package."""
    return _PROJECT_FILE.fullmatch(name) is not None


def is_template(name: str) -> bool:
    """Whether a file is meant to be copied, like ``.env.example``."""
    return _TEMPLATE.search(name) is not None


def match_path(path: str, pattern: str) -> bool:
    """Whether a path is one of `LoaderUse.paths`.  A template matches only its exact name."""
    if "*" not in pattern:
        return path == pattern
    (folder, name), (wanted, names) = os.path.split(path), os.path.split(pattern)
    return folder == wanted and not is_template(name) and fnmatchcase(name, names.replace("[", "[[]"))


def join_paths(folder: str, names: Iterable[str]) -> tuple[str, ...]:
    """The absolute form of paths that are relative to a folder."""
    return tuple(os.path.normpath(os.path.join(folder, name)) for name in names)


class RepositoryTree:
    """The files of a repository, without dependencies, build output, virtualenvs and nested repositories.

    The walk is breadth-first, so that a limit cuts off the deepest files.

    Attributes:
        folders: the names of the files in each folder, parents first.
        dotenv_files: absolute and sorted.
        is_partial: whether a limit has ended the walk or the reading.
    """

    def __init__(self, top: str) -> None:
        self.top = top
        self.folders: dict[str, list[str]] = {}
        self.is_partial = False
        self._bytes_left = MAX_TOTAL_BYTES
        self._projects: dict[str, str] = {}
        self._dotenv: dict[str, list[str]] = {}
        self._notebooks: dict[str, bytes] = {}
        self._walk()
        self.dotenv_files = sorted(path for paths in self._dotenv.values() for path in paths)

    def _walk(self) -> None:
        entries_left = MAX_ENTRIES
        for folder in walk_sources(self.top, MAX_ENTRIES):
            self.folders[folder.path] = folder.files
            paths = [os.path.join(folder.path, name) for name in filter(is_dotenv_name, folder.files)]
            self._dotenv[folder.path] = [path for path in paths if not os.path.isdir(path)]
            entries_left -= len(folder.files) + len(folder.folders)
            if entries_left <= 0:
                self.is_partial = True
                return

    def read_bytes(self, path: str, limit: int = MAX_FILE_BYTES) -> bytes:
        """The start of a file; empty if it is not a readable regular file, or the limit is reached."""
        if self._bytes_left <= 0:
            self.is_partial = True
            return b""
        try:
            raw = read_regular_file(path, limit)
        except (OSError, ValueError):  # a path from a Compose file may hold a NUL
            return b""
        self._bytes_left -= len(raw)
        return convert_to_utf8(raw)

    def read_code(self, path: str) -> bytes:
        """`read_bytes`; of a Jupyter notebook, only the code cells."""
        if not path.endswith(".ipynb"):
            return self.read_bytes(path)
        if path not in self._notebooks:
            self._notebooks[path] = _extract_code(self.read_bytes(path, MAX_NOTEBOOK_BYTES))
        return self._notebooks[path]

    def read_text(self, path: str) -> str:
        """`read_bytes`, as text."""
        return decode_text(self.read_bytes(path))

    def list_parents(self, folder: str) -> Iterator[str]:
        """A folder and those above it, up to the top."""
        while True:
            yield folder
            if len(folder) <= len(self.top):
                return
            folder = os.path.dirname(folder)

    def find_project(self, folder: str) -> str:
        """The folder of the app or package that a folder belongs to; the top if there is none."""
        if folder not in self._projects:
            projects = (
                parent
                for parent in self.list_parents(folder)
                if any(map(is_project_file, self.folders.get(parent, ())))
            )
            self._projects[folder] = next(projects, self.top)
        return self._projects[folder]

    def has_dotenv(self, pattern: str) -> bool:
        """Whether a dotenv file matches one of `LoaderUse.paths`."""
        return any(match_path(path, pattern) for path in self._dotenv.get(os.path.dirname(pattern), ()))

    def find_first(self, folders: Iterable[str], name: str) -> tuple[str, ...]:
        """A relative path in the first of these folders where it exists, or else in the first folder."""
        paths = [path for folder in folders for path in join_paths(folder, [name])]
        return (next(filter(self.has_dotenv, paths), paths[0]),)

    def find_upward(self, folder: str, name: str = ".env") -> tuple[str, ...]:
        """The file that a search from a folder through its parents finds."""
        return self.find_first(self.list_parents(folder), name)


def _extract_code(notebook: bytes) -> bytes:
    if b"env" not in notebook and b"decouple" not in notebook:  # saves parsing it
        return b""
    try:
        cells = ["".join(cell["source"]) for cell in json.loads(notebook)["cells"] if cell["cell_type"] == "code"]
    except (ValueError, LookupError, TypeError, RecursionError):
        return b""
    return "\n".join(cells).encode(errors="replace")[:MAX_FILE_BYTES]


def decode_text(raw: bytes) -> str:
    """A file's text with Unix newlines, and without the very long lines of generated code, which slow down patterns."""
    return "\n".join(line if len(line) < 20_000 else "" for line in raw.decode("utf-8-sig", "replace").splitlines())
