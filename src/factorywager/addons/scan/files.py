"""`FileSearch`: every file below some paths, each searched or skipped with a reason."""

import io
import os
import stat
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from time import gmtime, strftime
from typing import Final, NamedTuple

from factorywager.flow import Deadline
from factorywager.flow.time_slices import Steps
from factorywager.model.paths import identify_path
from factorywager.model.plurals import format_count
from factorywager.project.exclusions import ExclusionRules
from factorywager.system.files.descriptor import (
    CLOUD_ONLY_REASON,
    describe_skip_reason,
    ends_at,
    is_in_cloud,
    is_link,
    read_at,
    read_blocking,
    read_into,
)
from factorywager.system.files.reading import STDIN, open_no_follow
from factorywager.system.repositories import REPOSITORY_ENTRIES, resolve_git_file

from .archives import ArchiveSearch
from .finding import Findings, ScanTarget
from .locator import FileLocator
from .names import FileNameLocator
from .scanner import Scanner
from .unpacking import MAX_ZIP_TRAILER, detect_archive, may_end_as_zip

# The kernel makes these up as they are read; `--places process` searches the parts that can hold secrets.
_VIRTUAL: Final = ("/proc", "/sys", "/dev")
_VIRTUAL_KINDS: Final = {
    *("proc", "sysfs", "devtmpfs", "devpts", "cgroup", "cgroup2", "debugfs", "tracefs", "securityfs", "bpf", "pstore"),
    *("configfs", "mqueue", "hugetlbfs", "efivarfs", "fusectl", "binfmt_misc", "rpc_pipefs", "nsfs", "autofs"),
}

_STDIN_TIMEOUT: Final = 300.0  # seconds without a byte on standard input: its program may compute for long
_POLL_INTERVAL: Final = 0.1  # seconds that a canceled scan may have to wait for it
_SNIFF_BYTES: Final = 512  # bytes in which an archive is recognized

_PIPED_ARCHIVE: Final = "cannot unpack an archive from a pipe: pass its path, or redirect it with <"


class FileLimits(NamedTuple):
    """The limits for the files to search.

    Attributes:
        since: only those changed at this moment or later (seconds since 1970).
        largest: only those with at most this many bytes.
    """

    since: float | None = None
    largest: int | None = None

    @property
    def option(self) -> str:
        """``since`` as an option, for the report."""
        return "" if self.since is None else f"--since {strftime('%Y-%m-%dT%H:%M:%SZ', gmtime(self.since))}"


class FileSearch:
    """Walks directories and searches every file.

    Args:
        rules: leave out files.
        archives: unpacks archives; ``None`` if they are searched like any other file.

    Attributes:
        repositories: the git directories that were met, in order; their objects are not read as files.
    """

    def __init__(
        self,
        scanner: Scanner,
        findings: Findings,
        limits: FileLimits,
        rules: ExclusionRules,
        archives: ArchiveSearch | None = None,
    ) -> None:
        self.repositories: list[str] = []
        self._scanner = scanner
        self._findings = findings
        self._limits = limits
        self._is_limited = limits != FileLimits()
        self._since = limits.option
        self._rules = rules
        self._archives = archives
        self._seen: set[tuple[int, int]] = set()
        self._named: dict[str, set[str]] = {}  # files that were paths themselves, without links, by their last names
        self._roots: frozenset[str] = frozenset()
        self._virtual = list_virtual_devices()
        self._linked: list[str] = []  # repositories that files named `.git` lead to

    def search(self, paths: Sequence[str], place: str = "file", *, asked: bool = True) -> Steps[None]:
        """Search these paths, and everything below those that are directories; ``-`` is standard input.

        A link among them is followed.  Files come first, because rules may leave them out of a directory that is
        named too.

        Args:
            asked: whether the user asked for these paths, so that one that cannot be searched is a failure.

        The repositories of linked work trees and submodules are walked too, wherever they are.  They come last, so
        that what is below one of the paths is reported under that path.
        """
        self._roots = frozenset(paths) if asked else frozenset()
        directories: list[str] = []
        for path in paths:
            if asked and path == STDIN:
                yield from self._standard_input(place)
                continue
            try:
                status = Path(path).stat()
            except (OSError, ValueError) as error:  # a NUL in a path is a ValueError
                self._skip(path, _explain_missing(path, error))
                continue

            if status.st_dev in self._virtual:
                self._skip(path, "a virtual file system")
            elif stat.S_ISDIR(status.st_mode):
                directories.append(path)
            elif not stat.S_ISREG(status.st_mode):
                self._skip(path, "not a regular file")
            elif asked or not self._was_walked(Path(path).parent):
                real_path = Path(identify_path(path))
                if not self._was_named(real_path.name, real_path):
                    self._named.setdefault(real_path.name, set()).add(str(real_path))
                    shown = str(real_path) if Path(path).is_symlink() else path
                    self._roots |= {shown} if asked else set()
                    yield from self._file(shown, place) or ()

        for directory in directories:
            self._rules.set_root(directory)
            yield from self._walk(directory, place)
        while self._linked:
            repository = self._linked.pop()
            self._rules.set_root(repository)
            yield from self._walk(repository, place)

    def _skip(self, path: str, why: str) -> None:
        if path in self._roots:
            self._findings.fail(path, why)
        else:
            self._findings.skip(path, why)

    def _was_named(self, name: str, path: str | Path) -> bool:
        return name in self._named and identify_path(path) in self._named[name]

    def _was_walked(self, directory: Path) -> bool:
        status = directory.stat()
        return (status.st_dev, status.st_ino) in self._seen

    def _walk(self, top: str, place: str) -> Steps[None]:
        check_excluded = self._rules.check_excluded
        waiting = [top]
        while waiting:
            directory = waiting.pop()
            below: list[str] = []
            names: list[str] = []
            for entry in self._entries(directory):
                path = entry.path
                names.append(entry.name)
                try:
                    if is_link(entry):
                        self._findings.skip(path, "a symbolic link")
                    elif entry.is_dir(follow_symlinks=False):
                        if not check_excluded(path, True):
                            below.append(path)
                    elif not entry.is_file(follow_symlinks=False):
                        self._findings.skip(path, "not a regular file")
                    elif not self._was_named(entry.name, path) and not check_excluded(path, False):
                        if sys.platform != "linux" and is_in_cloud(entry.stat()):
                            self._findings.skip(path, CLOUD_ONLY_REASON)
                            continue
                        rest = self._file(path, place)
                        if rest is not None:
                            yield from rest
                        if entry.name == ".git":
                            self._follow(path)
                        yield
                except OSError as error:
                    self._findings.skip(path, describe_skip_reason(error))

            waiting.extend(reversed(below))
            locator = FileNameLocator(names, place, f"{directory}{os.sep}")
            yield from self._scanner.stream(locator, io.BytesIO(locator.text).readinto)

    def _follow(self, path: str) -> None:
        repository = resolve_git_file(path)
        if repository is None:
            self._findings.skip(path, "does not lead to a repository")
        else:
            self._linked.append(repository)

    def _entries(self, directory: str) -> Iterator[os.DirEntry[str]]:
        """The entries of a directory, sorted by name; none if it was walked before."""
        try:
            status = Path(directory).stat()
            if status.st_dev in self._virtual:
                self._skip(directory, "a virtual file system")
                return
            if (status.st_dev, status.st_ino) in self._seen:
                return
            self._seen.add((status.st_dev, status.st_ino))
            with os.scandir(directory) as listing:
                entries = sorted(listing, key=_name)
        except OSError as error:
            self._skip(directory, describe_skip_reason(error))
            return

        names = {entry.name for entry in entries}
        self._rules.enter_directory(directory, names)
        if "store" in names and os.path.basename(directory) == ".hg":
            self._findings.skip(directory, "unsupported history format (Mercurial)")
        if names >= REPOSITORY_ENTRIES:
            self.repositories.append(directory)
            entries = [entry for entry in entries if entry.name != "objects"]
        yield from entries

    def _file(self, path: str, place: str) -> Steps[None] | None:
        """Search a file at once if it is small; else return the steps that are left, which close it."""
        window = self._scanner.window
        rest = None
        try:
            descriptor = open_no_follow(path)
            try:
                if self._is_limited and not self._is_within_limits(path, descriptor):
                    return None
                size = read_blocking(descriptor, window.buffer)
                self._findings.searched[place] += 1

                kind = None
                if self._archives is not None:
                    full = size == len(window.buffer)
                    kind = detect_archive(window.buffer, size, _read_tail(descriptor, window.buffer) if full else b"")

                if kind is None and size < len(window.buffer) and ends_at(descriptor, size):
                    self._scanner.search(ScanTarget(place, path), size)
                    if self._scanner.with_embedded_data and self._archives is not None:
                        steps = self._archives.search_embedded(ScanTarget(place, path), descriptor)
                        rest = self._closing(path, descriptor, steps)
                else:
                    rest = self._closing(path, descriptor, self._rest(ScanTarget(place, path), descriptor, size, kind))
            finally:
                if rest is None:
                    os.close(descriptor)
        except OSError as error:
            self._skip(path, describe_skip_reason(error))
        return rest

    def _standard_input(self, place: str) -> Steps[None]:
        """Search what comes on standard input: a file like any other file, and a pipe as it comes."""
        target = ScanTarget(place, STDIN)
        try:
            descriptor = os.dup(0)
        except OSError as error:
            self._skip(STDIN, describe_skip_reason(error))
            return
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            size = read_blocking(descriptor, self._scanner.window.buffer)
            kind = None if self._archives is None else detect_archive(self._scanner.window.buffer, size)
            self._findings.searched[place] += 1
            yield from self._closing(STDIN, descriptor, self._rest(target, descriptor, size, kind))
        else:
            yield from self._pipe(target, descriptor)

    def _pipe(self, target: ScanTarget, descriptor: int) -> Steps[None]:
        buffer = self._scanner.window.buffer
        # On Windows, an abandoned read may lose the input that arrives later.
        wait = _STDIN_TIMEOUT if os.name == "nt" else _POLL_INTERVAL
        silence = Deadline(_STDIN_TIMEOUT)

        def read(into: memoryview) -> int | None:
            nonlocal silence
            count = read_into(descriptor, into, Deadline(wait))
            if count is not None:
                silence = Deadline(_STDIN_TIMEOUT)
            elif silence.passed:
                raise OSError(None, f"no input for {_STDIN_TIMEOUT:g} s", STDIN)
            return count

        try:
            size = 0
            while size < _SNIFF_BYTES:
                with memoryview(buffer)[size:] as rest:
                    count = read(rest)
                if count == 0:
                    break
                size += count or 0
                yield
            is_archive = self._archives is not None and detect_archive(buffer, size) is not None
            yield from self._scanner.stream(FileLocator(target), read, size)
            self._findings.searched[target.place] += 1
            if self._scanner.with_embedded_data and self._archives is not None and not is_archive:
                yield from self._archives.search_buffered(target)
            if is_archive:
                self._skip(STDIN, _PIPED_ARCHIVE)
        except OSError as error:
            self._skip(STDIN, describe_skip_reason(error))
        finally:
            os.close(descriptor)

    def _rest(self, target: ScanTarget, descriptor: int, size: int, kind: str | None) -> Steps[None]:
        if kind is not None and self._archives is not None:
            yield from self._archives.search(kind, target, descriptor, size)
            return
        yield from self._scanner.stream(FileLocator(target), lambda rest: read_blocking(descriptor, rest), size)
        if self._scanner.with_embedded_data and self._archives is not None:
            yield from self._archives.search_embedded(target, descriptor)

    def _closing(self, path: str, descriptor: int, steps: Steps[None]) -> Steps[None]:
        try:
            yield from steps
        except OSError as error:
            self._skip(path, describe_skip_reason(error))
        finally:
            os.close(descriptor)

    def _is_within_limits(self, path: str, descriptor: int) -> bool:
        since, largest = self._limits
        status = os.fstat(descriptor)
        if largest is not None and status.st_size > largest:
            self._findings.skip(path, f"larger than {format_count(largest, 'byte')}", is_wanted=False)
            return False
        if since is not None and status.st_mtime < since:
            self._findings.record_excluded(self._since, False)
            return False
        return True


def _explain_missing(path: str, error: Exception) -> str:
    """The reason why the search cannot begin at a path: if it does not exist, it may be a link that leads nowhere."""
    if not isinstance(error, OSError):
        return "invalid path"
    if isinstance(error, FileNotFoundError | NotADirectoryError):
        return "broken symbolic link" if Path(path).is_symlink() else "no such file or directory"
    return describe_skip_reason(error)


def list_virtual_devices() -> frozenset[int]:
    """The devices of virtual file systems, wherever they are mounted (proc(5), mountinfo)."""
    devices: set[int] = set()
    if sys.platform == "win32":  # it has none, and Wine shows those of the system below, with other numbers
        return frozenset()

    for path in _VIRTUAL:
        with suppress(OSError):
            devices.add(os.stat(path).st_dev)
    with suppress(OSError):
        devices.discard(os.stat("/").st_dev)  # a container without one of its own

    with suppress(OSError, ValueError):
        for line in Path("/proc/self/mountinfo").read_text("utf-8", "surrogateescape").splitlines():
            before, _, after = line.partition(" - ")
            if after.partition(" ")[0] in _VIRTUAL_KINDS:
                major, minor = before.split(" ")[2].split(":")
                devices.add(os.makedev(int(major), int(minor)))
    return frozenset(devices)


def _read_tail(descriptor: int, buffer: bytearray) -> bytes:
    """The end of a program that is larger than the buffer."""
    if not may_end_as_zip(buffer):
        return b""
    return read_at(descriptor, MAX_ZIP_TRAILER, max(0, os.fstat(descriptor).st_size - MAX_ZIP_TRAILER))


def _name(entry: os.DirEntry[str]) -> str:
    return entry.name
