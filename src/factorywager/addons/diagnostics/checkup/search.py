"""`search_files`: find and read the files that may have credentials.

A system call on a dead mount cannot be interrupted, so a thread makes the calls.  If it gets stuck, it is abandoned
and another one continues.
"""

import glob
import os
import stat
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, NamedTuple, get_args

from factorywager.errors import NotFoundError
from factorywager.flow.progress import OnProgress, Progress
from factorywager.flow.request import DIALOG_SECONDS
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.project.location import is_within
from factorywager.system.files.descriptor import CLOUD_ONLY_REASON, describe_skip_reason, is_in_cloud, is_link
from factorywager.system.files.reading import read_regular_file
from factorywager.system.repositories import find_worktree_root

from .clones import GitClone
from .findings import CheckupGap, Exposure, ExposureKind
from .locations import SETTINGS_VARIABLES, CredentialFile, list_locations, list_referenced, recognize_file
from .reading import describe_names, examine_file, is_detector_starting
from .scope import MAX_FILE_BYTES, SMALL_FILE_BYTES, FolderScope

_STALL_SECONDS: Final = 5.0
_SLOW_SECONDS: Final = 0.5  # a call that takes longer in a guarded folder is taken for a dialog
# macOS blocks the first access to each of these until the user has answered a dialog.
_GUARDED: Final = ("Desktop", "Documents", "Downloads", "Library/Mobile Documents", "Library/CloudStorage", "/Volumes")
# Links and other file systems come late, so that a slow one does not hide the rest; unlikely files come last.
_FIRST, _LATE, _LAST = range(3)


class _Task(NamedTuple):
    path: str
    run: Callable[[], Iterator[_Task | Exposure | CheckupGap]]
    rank: int = _FIRST


class _ListedFile(NamedTuple):
    """A file in a listing: its folder's scope, its path without links if that is known, and the most bytes to read."""

    scope: FolderScope = FolderScope()
    real: str | None = None
    size: int = MAX_FILE_BYTES


class CheckupSearchResult(NamedTuple):
    """The result of a search.

    Attributes:
        files: the number of files that were read.
        covers_home: whether the home directory is one of the paths, or below one.
    """

    exposures: list[Exposure]
    gaps: list[CheckupGap]
    files: int
    covers_home: bool


def search_files(
    paths: Sequence[str],
    environment: Mapping[str, str],
    seconds: float,
    on_progress: OnProgress,
    *,
    may_wait: bool = False,
) -> CheckupSearchResult:
    """Search absolute paths for at most ``seconds``; with the home directory, also where the tools' variables point.

    Args:
        may_wait: whether someone can answer macOS's privacy dialogs; that time is not counted.

    Raises:
        NotFoundError: one of the paths does not exist.
    """
    home = user_home()
    search = _Search(paths, home)
    search.queues[_FIRST].extend(_Task(path, partial(search.add_path, path)) for path in paths)
    if home is not None:
        for base, source in list_locations(home, environment):
            search.queues[_FIRST].append(_Task(base, partial(search.expand, base, source)))
    for path in filter(os.path.isabs, (environment.get(name, "") for name in SETTINGS_VARIABLES)):
        search.queues[_LATE].append(_Task(path, partial(search.add_settings, path)))
    search.finish(seconds, DIALOG_SECONDS if may_wait else 0, on_progress)
    return CheckupSearchResult(
        _merge_projects(search.exposures), sorted(set(search.gaps)), len(search.files), search.covers_home
    )


class _Search:
    def __init__(self, paths: Sequence[str], home: str | None) -> None:
        self.queues = [deque[_Task]() for _ in (_FIRST, _LATE, _LAST)]
        self.exposures: list[Exposure] = []
        self.gaps: list[CheckupGap] = []
        self.files: set[str] = set()
        self.covers_home = False
        self._paths = paths
        self._home = home
        self._real_home = home and identify_path(home)
        self._guarded = [os.path.join(home or os.sep, name) for name in _GUARDED] if sys.platform == "darwin" else []
        self._folders: set[str] = set()
        self._lock = threading.Lock()
        self._worker: threading.Thread | None = None
        self._current = ("", 0.0)  # the worker's path, and when it began
        self._failure: BaseException | None = None

    def finish(self, seconds: float, dialog_seconds: float, on_progress: OnProgress) -> None:
        """Run all tasks, and those that they add."""
        now = time.monotonic()
        deadline = now + seconds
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
                (path, began), before, now = self._current, now, time.monotonic()
                is_dialog = now - began > _SLOW_SECONDS and any(is_within(path, folder) for folder in self._guarded)
                if is_dialog and dialog_seconds > 0:
                    dialog_seconds -= now - before
                    deadline += now - before
                elif now > deadline:
                    self._worker = None
                    left = sum(map(len, self.queues))
                    why = f"timed out after {seconds:g} s with {left:,} paths to go; try `fw checkup --timeout 300`"
                    self.gaps.append(CheckupGap(path, why))
                    return
                elif is_detector_starting():  # the first file is not to blame for that
                    self._current = (path, now)
                elif now - began > _STALL_SECONDS:
                    self._worker = None
                    advice = "; if macOS asks for access, allow it and run `fw checkup` again" if is_dialog else ""
                    self.gaps.append(CheckupGap(path, f"no response in {now - began:.0f} s{advice}"))

            what = "waiting: answer macOS's dialog if there is one" if is_dialog else "checking folders"
            on_progress(Progress(what, len(self._folders)))

    def _work(self) -> None:
        results: list[_Task | Exposure | CheckupGap] = []
        while True:
            with self._lock:
                if self._worker is not threading.current_thread():
                    return
                for result in results:
                    if isinstance(result, _Task):
                        self.queues[result.rank].append(result)
                    elif isinstance(result, CheckupGap):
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
            except FileNotFoundError, NotADirectoryError:
                continue
            except OSError as error:
                results.append(CheckupGap(task.path, describe_skip_reason(error)))
            except BaseException as error:  # noqa: BLE001 - `finish` raises it
                self._failure = error
                return

    def add_path(self, path: str) -> Iterator[_Task]:
        """Check a path that the user has specified; it is searched after the known locations."""
        try:
            real = os.path.realpath(path, strict=True)  # noqa: TID251
        except FileNotFoundError, NotADirectoryError:  # the argument is not repeated: it could be a secret
            which = f"PATH number {self._paths.index(path) + 1}" if len(self._paths) > 1 else "the path to check"
            raise NotFoundError(f"{which} does not exist", hint="specify a directory or a file") from None
        self.covers_home |= self._real_home is not None and is_within(self._real_home, real)
        yield _Task(path, partial(self._start, path), rank=_LATE)

    def expand(self, base: str, pattern: CredentialFile) -> Iterator[_Task]:
        """Read the files at a known location."""
        names = sorted(glob.glob(pattern.path, root_dir=base)) if "*" in pattern.path else [pattern.path]
        for name in names:
            yield from self._select(pattern._replace(path=os.path.normpath(os.path.join(base, name))))

    def _select(self, source: CredentialFile, size: int = MAX_FILE_BYTES) -> Iterator[_Task]:
        if self.covers_home or any(is_within(source.path, path) for path in self._paths):
            yield _Task(source.path, partial(self._read, source, _ListedFile(size=size)))

    def add_settings(self, path: str) -> Iterator[_Task]:
        """Search where a tool's variable points, after the home directory."""
        if self.covers_home:
            yield _Task(path, partial(self._start, path, FolderScope(place=".config", levels=5, depth=1)), rank=_LATE)

    def _start(self, path: str, settings: FolderScope | None = None) -> Iterator[_Task | CheckupGap]:
        status, real = os.stat(path), identify_path(path)
        if stat.S_ISDIR(status.st_mode):
            top = find_worktree_root(real)
            scope = settings or FolderScope(is_project=top is not None, clone=GitClone(top) if top else None)
            yield from self._list(path, real, status.st_dev, scope)
        elif stat.S_ISREG(status.st_mode):
            source = recognize_file(*os.path.split(path)) or CredentialFile(path, "other", "unknown", is_in_use=False)
            yield _Task(path, partial(self._read, source))
        elif settings is None:
            yield CheckupGap(path, "not a regular file")

    def _list(self, folder: str, real: str, device: int, outer: FolderScope) -> Iterator[_Task | CheckupGap]:
        """Yield the tasks for a folder's entries. ``real`` is its path without links."""
        if real in self._folders:
            return
        # Another file system comes late, so that a slow mount does not hide the rest.
        if (status := os.stat(folder)).st_dev != device:
            yield _Task(folder, partial(self._list, folder, real, status.st_dev, outer), rank=_LATE)
            return
        self._folders.add(real)
        if sys.platform == "darwin" and is_in_cloud(status):  # on Windows, such a folder may have local files
            yield CheckupGap(folder, CLOUD_ONLY_REASON)
            return

        with os.scandir(folder) as listing:
            entries = {entry.name: entry for entry in listing}
        scope = (FolderScope(place="") if real == self._real_home else outer).inspect_folder(real, entries)
        if scope is None:
            return

        for name, entry in entries.items():
            path = entry.path
            real_path = os.path.join(real, name)
            if is_link(entry):
                if _is_system_link(entry):
                    continue
                # The link may lead to a folder or to a file. Each of the two tasks ignores the other kind.
                may_follow = folder in self._paths or scope.place
                if may_follow and (inner := scope.enter_folder(name)) is not None:
                    yield _Task(path, partial(self._follow, path, real, inner), rank=_LATE)
                yield from self._plan_read(folder, entry, _ListedFile(scope), len(entries), rank_if_known=_LATE)
            elif not entry.is_dir():
                file = _ListedFile(scope, real_path)
                yield from self._plan_read(folder, entry, file, len(entries), rank_if_known=_FIRST)
            elif name == ".git":
                # The URL of a remote may have a password.
                config = CredentialFile(os.path.join(path, "config"), "git-config", "text", is_in_use=False)
                yield _Task(config.path, partial(self._read, config))
            elif (inner := scope.enter_folder(name)) is not None:
                yield _Task(path, partial(self._list, path, real_path, device, inner))

    def _plan_read(
        self, folder: str, entry: os.DirEntry[str], file: _ListedFile, neighbors: int, *, rank_if_known: int
    ) -> Iterator[_Task]:
        """Yield the task that reads a file, unless its scope excludes it. A known name such as .env is always read."""
        if (known := recognize_file(folder, entry.name)) is not None:
            yield _Task(entry.path, partial(self._read, known, file), rank=rank_if_known)
            return

        size = file.scope.limit_size(entry.name, neighbors)
        if size == 0:
            return
        source = CredentialFile(entry.path, file.scope.name_tool(entry.name) or "other", "unknown", is_in_use=False)
        # A likely name, such as credentials.json, has a higher limit, and is read before the others.
        rank = _LATE if size > SMALL_FILE_BYTES else _LAST
        yield _Task(entry.path, partial(self._read, source, file._replace(size=size)), rank=rank)

    def _follow(self, link: str, parent: str, scope: FolderScope) -> Iterator[_Task | CheckupGap]:
        """Search a folder that is linked at the top, such as ``~/code``, unless the link leads upwards."""
        real = identify_path(link)
        if os.path.isdir(real) and not is_within(parent, real):
            yield from self._list(link, real, os.stat(real).st_dev, scope)

    def _read(self, source: CredentialFile, file: _ListedFile | None = None) -> Iterator[_Task | Exposure | CheckupGap]:
        """Yield a file's exposures and gaps, and the tasks for the files that it refers to."""
        scope, real, size = file or _ListedFile()
        # Whether the file is expected to have credentials. Any other file that cannot be read or parsed is no gap.
        is_expected = size == MAX_FILE_BYTES
        try:
            status = os.stat(source.path)
            real = real or identify_path(source.path)
            if real in self.files:
                return
            # A pipe, such as that of `fw project env-file`, has no contents at rest, and opening it would wake its
            # writer.
            if not stat.S_ISREG(status.st_mode):
                return
            if not is_expected and status.st_size > size:
                return
            if (obstacle := _find_read_obstacle(status)) is not None:
                if size > SMALL_FILE_BYTES:  # its name suggests credentials
                    yield CheckupGap(source.path, obstacle)
                return
            raw = read_regular_file(real, MAX_FILE_BYTES)
        except OSError as error:  # only opening shows that Windows has locked a file, such as ntuser.dat.LOG1
            if is_expected or (os.access(source.path, os.R_OK) and not isinstance(error, PermissionError)):
                raise
            return

        if _is_committed_sample_or_foreign(scope, real, raw):
            return
        self.files.add(real)
        for row in examine_file(source, raw):
            if isinstance(row, Exposure):
                yield row._replace(is_committed=scope.clone is not None and scope.clone.is_committed(real, raw))
            elif is_expected:
                yield row
        yield from self._select_referenced(source, raw)

    def _select_referenced(self, source: CredentialFile, raw: bytes) -> Iterator[_Task]:
        """Yield the tasks for the files that this one names, such as an SSH key or a script that ~/.zshrc sources."""
        if self._home is None:
            return
        for other in list_referenced(source, raw, os.path.normpath(self._home)):
            if other.form not in ("shell", "fish"):
                yield from self._select(other)
            elif not self._is_installed(other.path):
                yield from self._select(other, SMALL_FILE_BYTES)

    def _is_installed(self, script: str) -> bool:
        """Whether a sourced script belongs to someone else's clone, as nvm's does."""
        top = find_worktree_root(os.path.dirname(script))
        if top is None or not os.path.isfile(script):
            return False
        clone = GitClone(top)
        return clone.is_foreign and clone.is_committed(script, read_regular_file(script, MAX_FILE_BYTES))


def _find_read_obstacle(status: os.stat_result) -> str | None:
    """Return why a regular file is not read whatever its name, or ``None`` if it may be read."""
    if is_in_cloud(status):  # reading it would download it
        return CLOUD_ONLY_REASON
    if status.st_size > MAX_FILE_BYTES:
        return f"larger than {MAX_FILE_BYTES >> 20} MB"
    return None


def _is_committed_sample_or_foreign(scope: FolderScope, path: str, raw: bytes) -> bool:
    """Whether a file is committed test data, such as tests/.env, or is committed in someone else's repository."""
    clone = scope.clone
    return clone is not None and (scope.is_sample or clone.is_foreign) and clone.is_committed(path, raw)


def _is_system_link(link: os.DirEntry[str]) -> bool:
    """Whether it is one of Windows' junctions for old programs, such as ``My Documents``, which nobody may list."""
    if sys.platform != "win32":
        return False
    return bool(link.stat(follow_symlinks=False).st_file_attributes & stat.FILE_ATTRIBUTE_SYSTEM)


def _merge_projects(exposures: Sequence[Exposure]) -> list[Exposure]:
    """Sort the rows, and make one of each project's dotenv files."""
    rows: dict[object, Exposure] = {}
    for exposure in sorted(
        exposures, key=lambda exposure: (get_args(ExposureKind).index(exposure.kind), exposure.files)
    ):
        key = exposure.project if exposure.kind == "dotenv" and exposure.is_in_use else exposure
        if (first := rows.get(key)) is not None:
            names = (*first.names, *exposure.names)
            merged = first._replace(files=(*first.files, *exposure.files), names=names, what=describe_names(names))
            rows[key] = merged._replace(is_committed=first.is_committed or exposure.is_committed)
        else:
            rows[key] = exposure
    return list(rows.values())
