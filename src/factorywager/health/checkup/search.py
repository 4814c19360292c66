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
from ...transports.repositories import top_of
from .clones import Clone
from .findings import Exposure, Gap, Kind
from .locations import SETTINGS_VARIABLES, Source, list_locations, list_referenced, recognize_file
from .reading import describe_names, examine_file
from .scope import LONGEST, SMALL, Scope

_STALL_SECONDS: Final = 5.0
# Links and other file systems come late, so that a slow one does not hide the rest; unlikely files come last.
_FIRST, _LATE, _LAST = range(3)


class _Task(NamedTuple):
    path: str
    run: Callable[[], Iterator[_Task | Exposure | Gap]]
    rank: int = _FIRST


class _Found(NamedTuple):
    """A file in a listing: its folder's scope, its path without links if that is known, and the most bytes to read."""

    scope: Scope = Scope()
    real: str | None = None
    size: int = LONGEST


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
    search.queues[_FIRST].extend(_Task(path, partial(search.admit, path)) for path in paths)
    for base, source in [] if home is None else list_locations(home, environment):
        search.queues[_FIRST].append(_Task(base, partial(search.expand, base, source)))
    for path in filter(os.path.isabs, (environment.get(name, "") for name in SETTINGS_VARIABLES)):
        search.queues[_LATE].append(_Task(path, partial(search.add_settings, path)))
    search.finish(seconds, on_progress)
    return Searched(_merge_projects(search.exposures), sorted(set(search.gaps)), len(search.files), search.covers_home)


class _Search:
    def __init__(self, paths: Sequence[str], home: str | None) -> None:
        self.queues = [deque[_Task]() for _ in (_FIRST, _LATE, _LAST)]
        self.exposures: list[Exposure] = []
        self.gaps: list[Gap] = []
        self.files: set[str] = set()
        self.covers_home = False
        self._paths = paths
        self._home = home
        self._real_home = home and os.path.realpath(home)
        self._folders: set[str] = set()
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
                    left = sum(map(len, self.queues))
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
                        self.queues[result.rank].append(result)
                    elif isinstance(result, Gap):
                        self.gaps.append(result)
                    else:
                        self.exposures.append(result)
                if not any(self.queues):
                    return
                task = next(filter(None, self.queues)).popleft()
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
        self.covers_home |= self._real_home is not None and is_within(self._real_home, real)
        yield _Task(path, partial(self._start, path), rank=_LATE)

    def expand(self, base: str, pattern: Source) -> Iterator[_Task]:
        """Read the files at a known location."""
        for name in sorted(glob.glob(pattern.path, root_dir=base)) if "*" in pattern.path else [pattern.path]:
            yield from self._select(pattern._replace(path=os.path.normpath(os.path.join(base, name))))

    def _select(self, source: Source, size: int = LONGEST) -> Iterator[_Task]:
        if self.covers_home or any(is_within(source.path, path) for path in self._paths):
            yield _Task(source.path, partial(self._read, source, _Found(size=size)))

    def add_settings(self, path: str) -> Iterator[_Task]:
        """Search where a tool's variable points, after the home directory."""
        if self.covers_home:
            yield _Task(path, partial(self._start, path, Scope(place=".config", levels=5, depth=1)), rank=_LATE)

    def _start(self, path: str, settings: Scope | None = None) -> Iterator[_Task | Gap]:
        status, real = os.stat(path), os.path.realpath(path)
        if stat.S_ISDIR(status.st_mode):
            top = top_of(real)
            scope = settings or Scope(is_project=top is not None, clone=Clone(top) if top else None)
            yield from self._list(path, real, status.st_dev, scope)
        elif stat.S_ISREG(status.st_mode):
            source = recognize_file(*os.path.split(path)) or Source(path, "other", "unknown", is_in_use=False)
            yield _Task(path, partial(self._read, source))
        elif settings is None:
            yield Gap(path, "not a regular file")

    def _list(self, folder: str, real: str, device: int, outer: Scope) -> Iterator[_Task]:
        if real in self._folders:
            return
        if (own_device := os.stat(folder).st_dev) != device:
            yield _Task(folder, partial(self._list, folder, real, own_device, outer), rank=_LATE)
            return
        self._folders.add(real)
        with os.scandir(folder) as listing:
            entries = {entry.name: entry for entry in listing}
        scope = (Scope(place="") if real == self._real_home else outer).inspect_folder(real, entries)
        if scope is None:
            return
        for name, entry in entries.items():
            path, place = entry.path, os.path.join(real, name)
            if entry.is_dir(follow_symlinks=False):
                if name == ".git":
                    config = os.path.join(path, "config")
                    yield _Task(config, partial(self._read, Source(config, "git-config", "text", is_in_use=False)))
                elif (inner := scope.enter_folder(name)) is not None:
                    yield _Task(path, partial(self._list, path, place, device, inner))
                continue
            is_link = entry.is_symlink()
            if is_link and (folder in self._paths or scope.place) and (inner := scope.enter_folder(name)) is not None:
                yield _Task(path, partial(self._follow, path, real, inner), rank=_LATE)
            found, rank = _Found(scope, None if is_link else place), _LATE if is_link else _FIRST
            if (source := recognize_file(folder, name)) is None:
                source = Source(path, scope.name_tool(name) or "other", "unknown", is_in_use=False)
                found = found._replace(size=scope.limit_size(name, len(entries)))
                rank = _LATE if found.size > SMALL else _LAST
            if found.size:
                yield _Task(path, partial(self._read, source, found), rank=rank)

    def _follow(self, link: str, parent: str, scope: Scope) -> Iterator[_Task]:
        """Search a folder that is linked at the top, such as ``~/code``, unless the link leads upwards."""
        real = os.path.realpath(link)
        if os.path.isdir(real) and not is_within(parent, real):
            yield from self._list(link, real, os.stat(real).st_dev, scope)

    def _read(self, source: Source, found: _Found | None = None) -> Iterator[_Task | Exposure | Gap]:
        scope, real, size = found or _Found()
        is_expected = size == LONGEST  # to have credentials; any other file that cannot be read or parsed is no gap
        if not is_expected and not os.access(source.path, os.R_OK):
            return
        status = os.stat(source.path)
        real = real or os.path.realpath(source.path)
        # A pipe, such as that of `fw env-file`, has no contents at rest, and opening it would wake its writer.
        if real in self.files or not stat.S_ISREG(status.st_mode) or (not is_expected and status.st_size > size):
            return
        if not is_expected and _is_in_cloud(status):
            return
        if status.st_size > LONGEST:
            yield Gap(source.path, f"larger than {LONGEST >> 20} MB")
            return
        raw, clone = read_found(real, LONGEST), scope.clone
        if clone is not None and (scope.is_sample or clone.is_foreign) and clone.is_committed(real, raw):
            return
        self.files.add(real)
        for row in examine_file(source, raw):
            if isinstance(row, Exposure):
                yield row._replace(is_committed=clone is not None and clone.is_committed(real, raw))
            elif is_expected:
                yield row
        for other in [] if self._home is None else list_referenced(source, raw, os.path.normpath(self._home)):
            if other.form not in ("shell", "fish"):
                yield from self._select(other)
            elif not self._is_installed(other.path):
                yield from self._select(other, SMALL)

    def _is_installed(self, script: str) -> bool:
        """Whether a sourced script belongs to someone else's clone, as nvm's does."""
        top = top_of(os.path.dirname(script))
        if top is None or not os.path.isfile(script):
            return False
        clone = Clone(top)
        return clone.is_foreign and clone.is_committed(script, read_found(script, LONGEST))


def _is_in_cloud(status: os.stat_result) -> bool:
    """Whether reading a file would download it: macOS's SF_DATALESS, or Windows' RECALL_ON_DATA_ACCESS."""
    return bool(getattr(status, "st_flags", 0) & 0x40000000 or getattr(status, "st_file_attributes", 0) & 0x400000)


def _merge_projects(exposures: Sequence[Exposure]) -> list[Exposure]:
    """Sort the rows, and make one of each project's dotenv files."""
    rows: dict[object, Exposure] = {}
    for each in sorted(exposures, key=lambda each: (get_args(Kind).index(each.kind), each.files)):
        key = each.project if each.kind == "dotenv" and each.is_in_use else each
        if (first := rows.get(key)) is not None:
            names = (*first.names, *each.names)
            merged = first._replace(files=(*first.files, *each.files), names=names, what=describe_names(names))
            rows[key] = merged._replace(is_committed=first.is_committed or each.is_committed)
        else:
            rows[key] = each
    return list(rows.values())
