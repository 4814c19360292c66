"""`search_files`: find and read the files that may have credentials.

A system call on a dead mount cannot be interrupted, so a thread makes the calls.  If it gets stuck, it is abandoned
and another one continues.
"""

from __future__ import annotations

import glob
import os
import stat
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple, get_args

from ...errors import NotFoundError
from ...flow.progress import OnProgress, Progress
from ...model.home import user_home
from ...project.dotenv.layout import is_within
from ...transports.files.reading import read_found
from .findings import Exposure, Gap, Kind
from .locations import Source, list_locations, list_referenced, recognize_file
from .reading import describe_names, examine_file

_STALL_SECONDS: Final = 5.0
_LONGEST: Final = 16 << 20  # bytes; ~/.claude.json can have several million

# Dependencies, caches and test data, at any depth.
_SKIPPED: Final = frozenset(
    """node_modules bower_components site-packages dist-packages __pycache__ .git .hg .svn .venv .tox .nox .cache .yarn
    .pnpm-store .next .nuxt .turbo .terraform .gradle .mypy_cache .ruff_cache Pods DerivedData testdata fixtures
    __fixtures__""".split()  # noqa: SIM905
)
# Programs' data in the home directory; `locations` has the credentials in there.
_SKIPPED_IN_HOME: Final = """Library AppData snap go/pkg .local/share .local/lib .local/state .local/pipx .npm .nvm .bun
    .deno .volta .asdf .pyenv .rbenv .rvm .gem .sdkman .cargo .rustup .m2 .nuget .conda .android .wine .var .steam
    .mozilla .Trash .oh-my-zsh .vscode/extensions .vscode-server .cursor/extensions .cursor-server .claude/plugins
    miniconda3 anaconda3 miniforge3 micromamba""".split()  # noqa: SIM905


class _Task(NamedTuple):
    path: str
    run: Callable[[], Iterator[_Task | Exposure | Gap]]
    is_late: bool = False  # links and other file systems come last, so that a slow one does not hide the rest


class Searched(NamedTuple):
    """The result of a search.

    Attributes:
        files: the number of files that were read.
        covers_home: whether the home directory is one of the paths, or below one.
    """

    exposures: list[Exposure]
    gaps: list[Gap]
    files: int
    covers_home: bool


def search_files(
    paths: Sequence[str], environment: Mapping[str, str], seconds: float, on_progress: OnProgress
) -> Searched:
    """Search absolute paths for at most ``seconds``; with the home directory, also where the tools' variables point.

    Raises:
        NotFoundError: one of the paths does not exist.
    """
    home = user_home()
    search = _Search(paths, home)
    search.tasks.extend(_Task(path, partial(search.admit, path)) for path in paths)
    for base, source in [] if home is None else list_locations(home, environment):
        search.tasks.append(_Task(base, partial(search.expand, base, source)))
    search.finish(seconds, on_progress)
    return Searched(_merge_projects(search.exposures), sorted(set(search.gaps)), len(search.files), search.covers_home)


class _Search:
    def __init__(self, paths: Sequence[str], home: str | None) -> None:
        self.tasks: deque[_Task] = deque()
        self.late: deque[_Task] = deque()
        self.exposures: list[Exposure] = []
        self.gaps: list[Gap] = []
        self.files: set[str] = set()
        self.covers_home = False
        self._paths = paths
        self._home = home
        self._folders: set[str] = set()
        homes = [] if home is None else [home, os.path.realpath(home)]
        self._skipped = {os.path.normpath(os.path.join(each, name)) for each in homes for name in _SKIPPED_IN_HOME}
        self._lock = threading.Lock()
        self._worker: threading.Thread | None = None
        self._current = ("", 0.0)  # the worker's path, and when it began
        self._failure: BaseException | None = None

    def finish(self, seconds: float, on_progress: OnProgress) -> None:
        """Run all tasks, and those that they add."""
        deadline = time.monotonic() + seconds
        while True:
            with self._lock:
                worker = self._worker
                if worker is None:
                    worker = self._worker = threading.Thread(target=self._work, name="checkup", daemon=True)
                    self._current = (self._paths[0], time.monotonic())
                    worker.start()
            worker.join(min(0.1, seconds))
            if self._failure is not None:
                raise self._failure
            if not worker.is_alive():
                return
            with self._lock:
                (path, began), now = self._current, time.monotonic()
                if now > deadline:
                    self._worker = None
                    left = len(self.tasks) + len(self.late)
                    why = f"timed out after {seconds:g} s with {left:,} paths to go; try `fw checkup --timeout 300`"
                    self.gaps.append(Gap(path, why))
                    return
                if now - began > _STALL_SECONDS:
                    self._worker = None
                    self.gaps.append(Gap(path, f"no response in {_STALL_SECONDS:g} s"))
            on_progress(Progress("checking folders", len(self._folders)))

    def _work(self) -> None:
        results: list[_Task | Exposure | Gap] = []
        while True:
            with self._lock:
                if self._worker is not threading.current_thread():
                    return
                for result in results:
                    if isinstance(result, _Task):
                        (self.late if result.is_late else self.tasks).append(result)
                    elif isinstance(result, Gap):
                        self.gaps.append(result)
                    else:
                        self.exposures.append(result)
                if not self.tasks and not self.late:
                    return
                task = (self.tasks or self.late).popleft()
                self._current = (task.path, time.monotonic())
            results = []
            try:
                results.extend(task.run())
            except (FileNotFoundError, NotADirectoryError):
                continue
            except OSError as error:
                results.append(Gap(task.path, (error.strerror or "cannot be read").lower()))
            except BaseException as error:  # noqa: BLE001 - `finish` raises it
                self._failure = error
                return

    def admit(self, path: str) -> Iterator[_Task]:
        """Check a path that the user has specified; it is searched after the known locations."""
        try:
            real = os.path.realpath(path, strict=True)
        except (FileNotFoundError, NotADirectoryError):  # the argument is not repeated: it could be a secret
            which = f"PATH number {self._paths.index(path) + 1}" if len(self._paths) > 1 else "the path to check"
            raise NotFoundError(f"{which} does not exist", hint="specify a directory or a file") from None
        self.covers_home |= self._home is not None and is_within(os.path.realpath(self._home), real)
        yield _Task(path, partial(self._start, path), is_late=True)

    def expand(self, base: str, pattern: Source) -> Iterator[_Task]:
        """Read the files at a known location."""
        for name in sorted(glob.glob(pattern.path, root_dir=base)) if "*" in pattern.path else [pattern.path]:
            yield from self._select(pattern._replace(path=os.path.normpath(os.path.join(base, name))))

    def _select(self, source: Source) -> Iterator[_Task]:
        if self.covers_home or any(is_within(source.path, path) for path in self._paths):
            yield _Task(source.path, partial(self._read, source))

    def _start(self, path: str) -> Iterator[_Task | Gap]:
        status = os.stat(path)
        if stat.S_ISDIR(status.st_mode):
            yield from self._list(path, os.path.realpath(path), status.st_dev)
        elif not stat.S_ISREG(status.st_mode):
            yield Gap(path, "not a regular file")
        else:
            source = recognize_file(*os.path.split(path)) or Source(path, "other", "unknown", is_in_use=False)
            yield _Task(path, partial(self._read, source))

    def _list(self, folder: str, real: str, device: int) -> Iterator[_Task]:
        if real in self._folders:
            return
        if (own_device := os.stat(folder).st_dev) != device:
            yield _Task(folder, partial(self._list, folder, real, own_device), is_late=True)
            return
        self._folders.add(real)
        with os.scandir(folder) as listing:
            entries = list(listing)
        for entry in entries:
            name, path = entry.name, entry.path
            if entry.is_dir(follow_symlinks=False):
                if name == ".git":
                    config = os.path.join(path, "config")
                    yield _Task(config, partial(self._read, Source(config, "git-config", "text", is_in_use=False)))
                elif name not in _SKIPPED and path not in self._skipped:
                    yield _Task(path, partial(self._list, path, os.path.join(real, name), device))
            elif (source := recognize_file(folder, name)) is not None:
                yield _Task(path, partial(self._read, source), is_late=entry.is_symlink())
            elif entry.is_symlink() and folder in self._paths and name not in _SKIPPED and path not in self._skipped:
                yield _Task(path, partial(self._follow, path, real), is_late=True)

    def _follow(self, link: str, parent: str) -> Iterator[_Task]:
        """Search a folder that is linked at the top, such as ``~/code``, unless the link leads upwards."""
        real = os.path.realpath(link)
        if os.path.isdir(real) and not is_within(parent, real):
            yield from self._list(link, real, os.stat(real).st_dev)

    def _read(self, source: Source) -> Iterator[_Task | Exposure | Gap]:
        status = os.stat(source.path)
        real = os.path.realpath(source.path)
        # A pipe, such as that of `fw env-file`, has no contents at rest, and opening it would wake its writer.
        if real in self.files or not stat.S_ISREG(status.st_mode):
            return
        self.files.add(real)
        if status.st_size > _LONGEST:
            yield Gap(source.path, f"larger than {_LONGEST >> 20} MB")
            return
        raw = read_found(real, _LONGEST)
        yield from examine_file(source, raw)
        for other in [] if self._home is None else list_referenced(source, raw, os.path.normpath(self._home)):
            if not any(is_within(other.path, folder) for folder in self._skipped):  # such as nvm's own scripts
                yield from self._select(other)


def _merge_projects(exposures: Sequence[Exposure]) -> list[Exposure]:
    """Sort the rows, and make one of each project's dotenv files."""
    rows: dict[object, Exposure] = {}
    for each in sorted(exposures, key=lambda each: (get_args(Kind).index(each.kind), each.files)):
        key = each.project if each.kind == "dotenv" and each.is_in_use else each
        if (first := rows.get(key)) is not None:
            names = (*first.names, *each.names)
            rows[key] = first._replace(files=(*first.files, *each.files), names=names, what=describe_names(names))
        else:
            rows[key] = each
    return list(rows.values())
