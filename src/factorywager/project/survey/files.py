"""`Survey` is the one walk through a project's folders. `read_text` and `read_json` read a file that it has found."""

import os
import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from itertools import filterfalse, islice
from typing import Any, Final
lazy import json
lazy from fnmatch import fnmatchcase

from factorywager.model.named_tuple import NamedTuple
from factorywager.project.dotenv.syntax.file_names import is_dotenv_name
from factorywager.project.location import is_within
from factorywager.system.files.descriptor import is_link
from factorywager.system.files.reading import convert_to_utf8, decode_file_text, read_file_text, read_regular_file
lazy from factorywager.formats.structured.json_text import blank_comments

_NOT_SEARCHED: Final = frozenset(
    {"node_modules", "vendor", "venv", "site-packages", "__pycache__", "dist", "build", "target", "coverage"}
)
_SEARCHED_HIDDEN: Final = frozenset({".devcontainer", ".docker", ".envs", ".vscode"})

MAX_SOURCE_FILES: Final = 300  # files that `run` reads for one question
MAX_FILE_BYTES: Final = 256 << 10
MAX_TOTAL_BYTES: Final = 256 << 20
MAX_NOTEBOOK_BYTES: Final = 16 << 20  # with the images of its outputs
_MAX_JSON_BYTES: Final = 1 << 20  # no file written by hand is larger

CODE_SUFFIXES: Final = (
    ".py", ".js", ".cjs", ".mjs", ".jsx", ".ts", ".cts", ".mts", ".tsx", ".rb", ".rake", ".php", ".go", ".rs",
)  # fmt: skip
_SCRIPT_SUFFIXES: Final = (
    ".sh", ".bash", ".mk", ".ini", ".cfg", ".toml", ".xml", ".xml.dist", "file", "package.json", "composer.json",
)  # fmt: skip
YAML_SUFFIXES: Final = (".yaml", ".yml")
MAKEFILES: Final = ("GNUmakefile", "makefile", "Makefile")  # in the order in which make looks for them
JUSTFILES: Final = ("justfile", "Justfile", ".justfile")
PACKAGE_MANAGERS: Final = ("npm", "pnpm", "yarn", "bun")  # these run the scripts of package.json
NODE_PROGRAMS: Final = (
    "node", "nodemon", "tsx", "ts-node", "next", "vite", "nest", "nuxt", "astro", "webpack", "react-scripts",
    "remix-serve", "react-router", "jest", "vitest", "mocha", "prisma",
)  # fmt: skip
# Files that list the commands of a project.
TASK_FILES: Final = (
    *("package.json", "Procfile", "Procfile.dev", "Taskfile.yml", "Taskfile.yaml", "pyproject.toml"),
    *MAKEFILES,
    *JUSTFILES,
)
TEST_WORDS: Final = (
    "test", "tests", "testing", "spec", "e2e", "jest", "vitest", "mocha", "ava", "pytest", "unittest", "tox", "nox",
    "phpunit", "pest", "rspec",
)  # fmt: skip
TEST_WORD: Final = rf"(?<![a-z])(?:{'|'.join(TEST_WORDS)})(?![a-z])"
_ENVIRONMENT_WORDS: Final = (b"env", b"_server", b"set_var")  # the last two are PHP's and Rust's
_COMMENT: Final = r"(?m)^[ \t]*(?:#|//|;)[^\n]*|<!--.{0,2000}?-->"
_PROJECT_FILE: Final = (
    r"package\.json|deno\.jsonc?|pyproject\.toml|setup\.(?:py|cfg)|Pipfile|requirements[\w.-]*\.(?:txt|in)|manage\.py"
    r"|composer\.json|Gemfile|go\.mod|Cargo\.toml|mix\.exs|pom\.xml|build\.gradle(?:\.kts)?"
)
_TEMPLATE: Final = r"(?i)(?:^|[._-])(?:example|sample|template|tmpl|tpl|dist|schema)(?:$|[._-])"


class Limits(NamedTuple):
    """Where a walk ends.

    Attributes:
        folder_entries: the most entries to read in one folder.
        entries: the most entries to read in all.
        marks: a folder below the top is skipped if it has one of these names in it.
    """

    folders: int
    folder_entries: int
    entries: int
    marks: tuple[str, ...] = (".git", "pyvenv.cfg", "conda-meta")  # of another repository, or of an environment


# For `import`, `check` and `init`. It is far above what large monorepos need, and ends the walk of a home directory.
WHOLE: Final = Limits(folders=100_000, folder_entries=100_000, entries=100_000)
# For `run`, `get` and `export`, which a folder of data must not slow down.
NEARBY: Final = Limits(folders=200, folder_entries=2000, entries=200 * 2000)
# For what those commands rarely ask, and then about the whole repository: its Compose files and its makefiles.
WIDE: Final = Limits(folders=2000, folder_entries=2000, entries=2000 * 2000)


class Folder(NamedTuple):
    """The sorted names in one folder. A link counts as a file."""

    path: str
    files: list[str]
    folders: list[str]

    def list_files(self, is_wanted: Callable[[str], object] = bool) -> list[str]:
        """Return the paths of its files, or of those with a wanted name."""
        prefix = os.path.join(self.path, "")
        return [prefix + name for name in filter(is_wanted, self.files)]

    def has_any(self, *names: str) -> bool:
        """Whether one of these relative paths leads to a file."""
        return any(map(os.path.isfile, join_paths(self.path, names)))

    def read_text(self, name: str) -> str:
        """Return `read_text` of a relative path."""
        return read_text(os.path.join(self.path, name))

    def list_searched_folders(self) -> list[str]:
        """Return the paths of the folders in it that may have the project's own files."""
        return [os.path.join(self.path, name) for name in filter(should_search_folder, self.folders)]


def read_folder(path: str, limits: Limits = NEARBY) -> Folder:
    """Return the first entries of a folder; none if it cannot be read."""
    files, folders = [], []
    with suppress(OSError), os.scandir(path) as entries:
        for entry in islice(entries, limits.folder_entries):
            if entry.is_dir(follow_symlinks=False) and not is_link(entry):
                folders.append(entry.name)
            else:
                files.append(entry.name)
    return Folder(path, sorted(files), sorted(folders))


class Survey:
    """The files below a folder, without dependencies, build output, virtualenvs and nested repositories.

    The walk is breadth-first, so that a limit cuts off the deepest files.

    Args:
        choose_folders: returns the paths of those folders in a folder that the walk enters.

    Attributes:
        folders: the names of the files in each folder, parents first.
        is_partial: whether a limit has ended the walk or the reading.
        unrelated_code: the files in which `read_code` saw no sign of the environment or of ``.env``. That is most of
            them, and later searches skip them.
    """

    def __init__(
        self,
        top: str,
        limits: Limits = WHOLE,
        choose_folders: Callable[[Folder], Iterable[str]] = Folder.list_searched_folders,
    ) -> None:
        self.top = top
        self.folders: dict[str, list[str]] = {}
        self.is_partial = False
        self.unrelated_code: set[str] = set()
        self._bytes_left = MAX_TOTAL_BYTES
        self._projects: dict[str, str] = {}
        self._notebooks: dict[str, bytes] = {}
        self._walk(limits, choose_folders)

    def _walk(self, limits: Limits, choose_folders: Callable[[Folder], Iterable[str]]) -> None:
        entries_left = limits.entries
        pending = deque([self.top])
        while pending and not self.is_partial:
            folder = read_folder(pending.popleft(), limits)
            if folder.path == self.top or {*folder.files, *folder.folders}.isdisjoint(limits.marks):
                self.folders[folder.path] = folder.files
                pending += choose_folders(folder)
                entries_left -= len(folder.files) + len(folder.folders)
                self.is_partial = entries_left <= 0 or len(self.folders) == limits.folders

    def list_files(self, is_wanted: Callable[[str], object] = bool, below: str = "") -> Iterator[str]:
        """Yield the path of each file with a wanted name, from all folders or from one and those below it."""
        for folder, names in self.folders.items():
            if is_within(folder, below or self.top):
                yield from Folder(folder, names, []).list_files(is_wanted)

    @cached_property
    def dotenv_files(self) -> list[str]:
        """Every dotenv file, sorted, including examples and links."""
        return sorted(filterfalse(os.path.isdir, self.list_files(is_dotenv_name)))

    def read_bytes(self, path: str, limit: int = MAX_FILE_BYTES) -> bytes:
        """The start of a file; empty if it is not a readable regular file, or the limit is reached."""
        if self._bytes_left <= 0:
            self.is_partial = True
            return b""
        try:
            raw = read_regular_file(path, limit)
        except OSError, ValueError:  # a path from a Compose file may hold a NUL
            return b""
        self._bytes_left -= len(raw)
        return convert_to_utf8(raw)

    def read_code(self, path: str) -> bytes:
        """`read_bytes`; of a Jupyter notebook, only the code cells."""
        if path.endswith(".ipynb"):
            return self._read_notebook(path)
        code = self.read_bytes(path)
        if path.endswith(CODE_SUFFIXES) and not any(map(code.lower().__contains__, _ENVIRONMENT_WORDS)):
            self.unrelated_code.add(path)
        return code

    def _read_notebook(self, path: str) -> bytes:
        if path not in self._notebooks:
            self._notebooks[path] = _extract_code(self.read_bytes(path, MAX_NOTEBOOK_BYTES))
        return self._notebooks[path]

    def read_text(self, path: str) -> str:
        """`read_bytes`, as `decode_text` has it."""
        return decode_text(self.read_bytes(path))

    def list_parents(self, folder: str) -> list[str]:
        """A folder and those above it, up to the top."""
        return list_parents(folder, self.top)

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
        return bool(self.list_matching([pattern]))

    def list_matching(self, patterns: Iterable[str]) -> list[str]:
        """Return the dotenv files that match any of `LoaderUse.paths`, sorted."""
        matching: set[str] = set()
        for pattern in patterns:
            folder = os.path.dirname(pattern)
            paths = join_paths(folder, filter(is_dotenv_name, self.folders.get(folder, ())))
            matching.update(path for path in paths if match_path(path, pattern))
        return sorted(filterfalse(os.path.isdir, matching))

    def find_first(self, folders: Iterable[str], name: str) -> tuple[str, ...]:
        """A relative path in the first of these folders where it exists, or else in the first folder."""
        paths = [path for folder in folders for path in join_paths(folder, [name])]
        return (next(filter(self.has_dotenv, paths), paths[0]),)

    def find_upward(self, folder: str, name: str = ".env") -> tuple[str, ...]:
        """The file that a search from a folder through its parents finds."""
        return self.find_first(self.list_parents(folder), name)


def is_surveyed(path: str, top: str) -> bool:
    """Whether a survey would find a file. Only the folders on the way to it are read."""
    folder, name = os.path.split(path)
    parents = set(list_parents(folder, top))
    survey = Survey(top, choose_folders=lambda entered: parents.intersection(entered.list_searched_folders()))
    return name in survey.folders.get(folder, ())


def list_parents(folder: str, top: str) -> list[str]:
    """Return a folder and those above it, up to the top. A folder outside the top has no parents."""
    folders = [folder]
    while folders[-1] != top and is_within(folders[-1], top):
        folders.append(os.path.dirname(folders[-1]))
    return folders


def join_paths(folder: str, names: Iterable[str]) -> tuple[str, ...]:
    """The absolute form of paths that are relative to a folder."""
    return tuple(os.path.normpath(os.path.join(folder, name)) for name in names)


def read_text(path: str, limit: int = MAX_FILE_BYTES) -> str:
    """The start of a file of code or configuration; empty if it cannot be read."""
    return read_file_text(path, limit)


def read_json(path: str) -> Any:
    """Return a file's JSON; ``None`` if it is missing or invalid, which the tool that it is for reports."""
    text = read_text(path, _MAX_JSON_BYTES)
    if not text:
        return None
    with suppress(ValueError, RecursionError):
        return json.loads(text)

    # Bun, Deno, Turborepo and editors accept comments and trailing commas.
    with suppress(ValueError, RecursionError):
        return json.loads(blank_comments(text))
    return None


def get_table(document: object, *keys: str) -> dict[str, Any]:
    """Return a document's object, or the one under these keys; empty if something else is there."""
    table = document if isinstance(document, dict) else {}
    return get_table(table.get(keys[0]), *keys[1:]) if keys else table


def decode_text(raw: bytes) -> str:
    """A file's text with Unix newlines, and without the very long lines of generated code, which slow down patterns."""
    return "\n".join(line if len(line) < 20_000 else "" for line in decode_file_text(raw).splitlines())


def _extract_code(notebook: bytes) -> bytes:
    if b"env" not in notebook and b"decouple" not in notebook:  # saves parsing it
        return b""
    try:
        cells = ["".join(cell["source"]) for cell in json.loads(notebook)["cells"] if cell["cell_type"] == "code"]
    except ValueError, LookupError, TypeError, RecursionError:
        return b""
    return "\n".join(cells).encode(errors="replace")[:MAX_FILE_BYTES]


def remove_comments(text: str) -> str:
    """Code or configuration without the lines that are comments."""
    return re.sub(_COMMENT, "", text, flags=re.DOTALL)


def should_search_folder(folder: str) -> bool:
    """Whether a folder of this name may have the project's own files, unlike dependencies and build output."""
    return folder in _SEARCHED_HIDDEN if folder.startswith(".") else folder not in _NOT_SEARCHED


def is_makefile(name: str) -> bool:
    """Whether make reads a file of this name."""
    return name.lower().endswith(("makefile", ".mk"))


def is_project_file(name: str) -> bool:
    """Whether a file of this name marks the folder of an app or a package."""
    return re.fullmatch(_PROJECT_FILE, name) is not None


def is_template(name: str) -> bool:
    """Whether a file is meant to be copied, like ``.env.example``."""
    return re.search(_TEMPLATE, name) is not None


def match_path(path: str, pattern: str) -> bool:
    """Whether a path is one of `LoaderUse.paths`.  A template matches only its exact name."""
    if "*" not in pattern:
        return path == pattern
    (folder, name), (wanted, names) = os.path.split(path), os.path.split(pattern)
    return folder == wanted and not is_template(name) and fnmatchcase(name, names.replace("[", "[[]"))


def may_set_defaults(path: str) -> bool:
    """Whether a file is of a kind that `defaults.find_defaults` understands."""
    return path.endswith(CODE_SUFFIXES + _SCRIPT_SUFFIXES + YAML_SUFFIXES) and not path.endswith("Dockerfile")


def identify_runner(path: str) -> str | None:
    """Return ``task`` or ``just`` if a file is for that program. An included Taskfile may have any name."""
    if path.lower().endswith("justfile"):
        return "just"
    is_taskfile = path.endswith(YAML_SUFFIXES) and re.search("(?m)^(?:tasks|includes):", read_text(path))
    return "task" if is_taskfile else None
