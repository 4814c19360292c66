"""`Layout`: which dotenv files of a project set which variables."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from itertools import islice
from typing import TYPE_CHECKING, Final

from ...model.named_tuple import NamedTuple
from ...transports.files.reading import read_found, text_of
from ..manifest.compiled import DEFAULT
from .file_names import LOCAL_SUFFIX, is_copy, is_dotenv_name, is_example, parse_mode
from .lines import Line, index_lines
from .loaders import LOADERS, Loader

if TYPE_CHECKING:
    from ..manifest.compiled import DotenvTable

_NOT_SEARCHED: Final = frozenset(
    {"node_modules", "vendor", "venv", "site-packages", "__pycache__", "dist", "build", "target", "coverage"}
)
_SEARCHED_HIDDEN: Final = frozenset({".devcontainer", ".docker", ".envs", ".vscode"})

LONGEST: Final = 16 << 20  # bytes of a file, as for `import`
# Every run lists the folders next to the manifest.  These limits keep a folder of data from slowing it down.
_MOST_FOLDERS: Final = 200
_MOST_ENTRIES: Final = 2000


def is_searched(folder: str) -> bool:
    """Whether a folder of this name may have the project's own files, unlike dependencies and build output."""
    return folder in _SEARCHED_HIDDEN if folder.startswith(".") else folder not in _NOT_SEARCHED


def is_within(path: str, folder: str) -> bool:
    """Whether a path is this folder or lies below it; both are absolute and normalized."""
    return path == folder or path.startswith(os.path.join(folder, ""))


class DotenvFile(NamedTuple):
    """One file, as it is now.

    Attributes:
        path: absolute, as its loaders name it; ``real`` is free of symbolic links.
        mode: ``production`` of ``.env.production``; ``None`` if every mode loads it.
    """

    path: str
    real: str
    mode: str | None
    lines: Mapping[str, Line]

    @property
    def is_local(self) -> bool:
        """Whether it overrides the file of the same name without ``.local``."""
        return self.path.endswith(LOCAL_SUFFIX)

    def overrides(self, other: DotenvFile) -> bool:
        """Whether it is the ``.local`` twin of another file."""
        return self.path == other.path + LOCAL_SUFFIX


class Layout:
    """The dotenv files around one ``[dotenv]`` table.  Each is read once, when it is first needed.

    Args:
        top: the root of the repository or project; no folder above it is searched.
        folders: further folders whose files count, such as the current one and those of members.
        contents: the bytes that files are about to get, by real path.
    """

    def __init__(
        self, table: DotenvTable, top: str, folders: Iterable[str] = (), contents: Mapping[str, bytes] | None = None
    ) -> None:
        self.table = table
        self.top = top
        self.loaders: Sequence[Loader] = [LOADERS[name] for name in table.loaders if name in LOADERS]
        self._folders = [folder for folder in folders if is_within(folder, table.directory)]
        self._contents = contents or {}
        self.ignored: str | None = None  # the real path of a file that this process serves itself

    @cached_property
    def imported(self) -> Sequence[DotenvFile]:
        """The table's files that exist, the strongest first."""
        files = filter(None, map(self.read_file, map(self.locate, self.table.files)))
        return sorted(files, key=lambda file: not file.is_local)

    @cached_property
    def files(self) -> Sequence[DotenvFile]:
        """The imported files, then all others that a loader may read."""
        seen = {file.real: file for file in self.imported}
        own = {file.path for file in self.imported}
        for path in dict.fromkeys(self._search()):
            name = os.path.basename(path)
            if not (path in own or is_example(name) or is_copy(name)) and (file := self.read_file(path)) is not None:
                seen.setdefault(file.real, file)
        return list(seen.values())

    @cached_property
    def examples(self) -> Sequence[DotenvFile]:
        """The example files beside the imported ones, such as ``.env.example``."""
        own = [self.locate(file) for file in self.table.files]
        folders = dict.fromkeys(map(os.path.dirname, own))
        paths = [path for folder in folders for path in _list_folder(folder)[0] if is_example(path) and path not in own]
        return list(filter(None, map(self.read_file, paths)))

    @cached_property
    def test_configuration(self) -> str:
        """The text of PHPUnit's configuration, whose ``<env>`` lines apply only to variables that are not set."""
        for name in ("phpunit.xml", "phpunit.xml.dist") if "phpdotenv" in self.table.loaders else ():
            with suppress(OSError):
                return text_of(read_found(self.locate(name), LONGEST))
        return ""

    @property
    def watched(self) -> list[str]:
        """The files whose change may change what a program gets."""
        return list(dict.fromkeys([*map(self.locate, self.table.files), *(file.path for file in self.files)]))

    def select_modes(self, profiles: Sequence[str]) -> Layout:
        """Return the layout in which the mode files of these profiles always count, and override the others."""
        if not (modes := [each for each in reversed(profiles) if each != DEFAULT]):
            return self
        folders = {os.path.dirname(self.locate(file)) for file in self.table.files}
        own = [file for file in self.files if file.mode in modes and os.path.dirname(file.path) in folders]
        own.sort(key=lambda file: (modes.index(file.mode or ""), not file.is_local))
        layout = Layout(self.table, self.top)
        layout.files = self.files
        layout.imported = [*(file._replace(mode=None) for file in own), *self.imported]
        return layout

    def locate(self, relative: str) -> str:
        """The absolute path of one that the table lists."""
        return os.path.normpath(os.path.join(self.table.directory, relative))

    def find_home(self, name: str) -> DotenvFile | None:
        """The strongest imported file that has a line for a variable in every mode; a moved secret's comes first."""
        return self._homes.get(name)

    def find_line(self, name: str) -> Line | None:
        """The variable's line in that file."""
        home = self.find_home(name)
        return None if home is None else home.lines[name]

    def find_rivals(self, name: str, home: DotenvFile | None) -> list[DotenvFile]:
        """The other files from which a loader may take this variable; an environment variable would override them."""
        return [file for file in self._setters.get(name, ()) if home is None or file.real != home.real]

    def is_hidden(self, file: DotenvFile) -> bool:
        """Whether the manifest lets stored values override this file."""
        return file.path in map(self.locate, self.table.hides)

    def read_file(self, path: str) -> DotenvFile | None:
        """One file; ``None`` if it is missing or unreadable, or a pipe that another program serves."""
        real = os.path.realpath(path)
        if real == self.ignored:
            return None
        raw = self._contents.get(real)
        try:
            text = text_of(read_found(real, LONGEST) if raw is None else raw)
        except OSError:
            return None
        if "\nsops_mac=ENC[" in text:  # no loader can read it
            text = ""
        return DotenvFile(path, real, parse_mode(os.path.basename(path)), index_lines(text))

    @cached_property
    def _homes(self) -> Mapping[str, DotenvFile]:
        files = [file for file in reversed(self.imported) if file.mode is None]
        moved = {name: file for file in files for name, line in file.lines.items() if line.form != "value"}
        return {name: file for file in files for name in file.lines} | moved

    @cached_property
    def _setters(self) -> Mapping[str, Sequence[DotenvFile]]:
        """The files that set each variable.  A comment counts only below this folder, where it is another app's."""
        setters: dict[str, list[DotenvFile]] = {}
        own, directory = {file.real for file in self.imported}, self.table.directory
        for file in self.files:
            folder = os.path.dirname(file.path)
            is_below = file.real not in own and folder != directory and is_within(folder, directory)
            for name, line in file.lines.items():
                if is_below or line.form != "comment":
                    setters.setdefault(name, []).append(file)
        return setters

    def _search(self) -> Iterator[str]:
        """The dotenv files in the table's folder, one level below it, above it, and wherever the manifest points."""
        directory = self.table.directory
        files, below = _list_folder(directory)
        yield from files
        above = []
        while directory != self.top and is_within(directory, self.top):
            directory = os.path.dirname(directory)
            above.append(directory)
        for folder in dict.fromkeys([*below[:_MOST_FOLDERS], *self._folders, *above]):
            if folder != self.table.directory:
                yield from _list_folder(folder)[0]
        yield from map(self.locate, self.table.others)


def _list_folder(folder: str) -> tuple[list[str], list[str]]:
    """The dotenv files in a folder, and the folders in it that may have more."""
    files, folders = [], []
    with suppress(OSError), os.scandir(folder) as entries:
        for entry in islice(entries, _MOST_ENTRIES):
            if entry.is_dir(follow_symlinks=False):
                if is_searched(entry.name):
                    folders.append(entry.path)
            elif is_dotenv_name(entry.name):
                files.append(entry.path)
    return sorted(files), sorted(folders)
