"""`RepositorySearch`: searches every object that git keeps, reachable or not, packed or loose."""

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import CorruptError, PlatformError
from factorywager.flow.time_slices import Steps
from factorywager.system.child import ChildProcess
from factorywager.system.files.descriptor import describe_skip_reason, read_at
from factorywager.system.files.reading import open_no_follow
from factorywager.system.files.walking import walk_directory
from factorywager.system.git import git_command

from .archives import TEXT, ArchiveSearch
from .finding import PARTIAL_CLONE, SHALLOW_CLONE, ScanTarget
from .git_objects import ALL_COMMITS, COMMIT_MESSAGE_SUFFIX, CatFileParser, ObjectLocator, trace_commits
from .program_output import collect_output, make_pipe_reader, read_git_output, start_git
from .unpacking import MAX_IN_MEMORY, LimitReached, UnpackLimits

if TYPE_CHECKING:
    from .exclusions import CommittedRules
    from .finding import Findings
    from .scanner import ReadInto, Scanner


GIT_MEMORY: Final = 512 << 20  # bytes that git may use to make one object of its deltas
# Git makes no deltas of files above 512 MiB (core.bigFileThreshold), and code hosts take files of 100 MB.
_MAX_DELTA_SIZE: Final = 128 << 20  # bytes of an object that git makes of deltas
# 300 bytes of deltas may be 4 GiB.  The largest ratio of well-known repositories is some 100 (linux.git).
_BASE_SIZE_LIMIT: Final = 1 << 30  # bytes of objects, and this many for each byte that the repository has on disk
_RATIO: Final = 500
_MAX_FATAL_OBJECTS: Final = 100  # objects on which git dies; it is restarted after each
_FATAL: Final = 128  # git's exit status when it dies on an object (usage.c)
_UNREADABLE: Final = "git cannot read this object"
_ABSENT: Final = ("rev-list", "--objects", *ALL_COMMITS, "--missing=print", "--quiet")  # those that are absent
_STREAMED: Final = ("-c", "core.bigFileThreshold=16m")  # larger files are not held by git, unless they are deltas


class _ObjectSelection(NamedTuple):
    """The objects to search.

    Attributes:
        options: for ``git cat-file``.
        listing: the git command that lists them; none if ``stdin`` has their names, or the options choose them.
        stdin: the standard input of ``listing``, or the objects' names.
    """

    options: Sequence[str] = ()
    listing: Sequence[str] = ()
    stdin: bytes | None = None


class _ObjectSize(NamedTuple):
    """The sizes of an object, in bytes."""

    name: str
    unpacked: int
    on_disk: int
    is_delta: bool


class _Budget:
    """Counts the bytes that git prints.

    Args:
        allowed: returns the largest number of bytes; called once, beyond the number that is always allowed.
    """

    def __init__(self, allowed: Callable[[], int]) -> None:
        self._allowed = allowed
        self._most = _max_unpacked_size(0)
        self._asked = False
        self._size = 0

    def counted(self, read: ReadInto) -> ReadInto:
        """Wrap a read function to count its bytes, and raise `LimitReached` beyond the limit."""

        def read_counted(into: memoryview) -> int | None:
            count = read(into)
            self._size += count or 0
            if self._size > self._most and not self._asked:
                self._most, self._asked = self._allowed(), True
            if self._size > self._most:
                raise LimitReached(f"more than {self._most:,} bytes")
            return count

        return read_counted


class RepositorySearch:
    """One repository.

    Args:
        directory: the folder of its objects (``.git``, or a bare repository); ``None`` for the one that git finds from
            the current directory (in a hook: through its environment).
        archives: unpacks archives; ``None`` if they are searched like any other file.
        rules: leave out findings in some files; ``None`` if nothing is left out.
    """

    def __init__(
        self,
        directory: str | None,
        scanner: Scanner,
        findings: Findings,
        archives: ArchiveSearch | None = None,
        rules: CommittedRules | None = None,
    ) -> None:
        self.directory = directory
        self._rules = rules
        self._archives = archives
        self._scanner = scanner
        self._findings = findings

    def search(self, since: float | None = None) -> Steps[None]:
        """Search every object; with ``since`` (seconds since 1970), those of later commits and their trees."""
        first = len(self._findings.found)
        try:
            yield from self._note_absent()
            every = _ObjectSelection(("--batch-all-objects", "--unordered"))
            if since is None:
                objects = yield from self._search_wanted(every, None, around_damage=True)
            else:
                limit = f"--max-age={max(since, 0):.0f}"  # --since would take a small number for a day of this month
                listing = ("rev-list", "--all", "--reflog", "--objects", "--no-object-names", limit)
                try:
                    objects = yield from self._search_wanted(_ObjectSelection((), listing), None)
                except PlatformError as error:
                    if error.native != _FATAL:
                        raise
                    del self._findings.found[first:]
                    self._findings.skip(
                        self.directory or ".", "a damaged history: all objects were searched, regardless of date"
                    )
                    objects = yield from self._search_wanted(every, None, around_damage=True)

            self._count("git", objects.batch)
            yield from self._search_archives(objects)
            yield from self._trace(first, ALL_COMMITS)
            if since is None:
                yield from search_packs(self.directory or ".", self._scanner, self._findings)
        except (PlatformError, CorruptError) as error:
            self._findings.skip(self.directory or ".", error.message)

    def _note_absent(self) -> Steps[None]:
        """Report that a part of the history is on a remote only, as it is in most CI systems."""
        place = Path(self.directory or ".")
        if (place / "shallow").exists():
            self._findings.skip(str(place), SHALLOW_CLONE)
        if any(place.glob("objects/pack/*.promisor")) and (yield from self._output(*_ABSENT)):
            self._findings.skip(str(place), PARTIAL_CLONE)

    def search_objects(self, paths: Mapping[str, str]) -> Steps[None]:
        """Search these objects, whose paths are known.

        Raises:
            PlatformError: git failed.
        """
        objects = yield from self._search_wanted(_ObjectSelection(stdin=_as_lines(paths)), paths)
        self._count("staged", objects.batch)
        yield from self._search_archives(objects)

    def search_listed(self, wanted: bytes, arguments: Sequence[str]) -> Steps[None]:
        """Search everything that these objects lead to: commits, their messages, their trees and files, and tags.

        Args:
            wanted: for the standard input of ``git rev-list``.
            arguments: those that read it, and exclude what need not be searched.

        Raises:
            PlatformError: git failed.
        """
        first = len(self._findings.found)
        listing = ("rev-list", "--objects", "--no-object-names", *arguments)
        objects = yield from self._search_wanted(_ObjectSelection((), listing, wanted), None)
        self._count("git", objects.batch)
        yield from self._search_archives(objects)
        yield from self._trace(first, arguments, wanted)

    def _search_wanted(
        self, wanted: _ObjectSelection, paths: Mapping[str, str] | None, *, around_damage: bool = False
    ) -> Steps[ObjectLocator]:
        """Search objects in one pass. If they exceed the size limit, search only the small ones.

        Args:
            around_damage: whether to search the other objects if git dies on one; a hook fails instead.

        Raises:
            PlatformError: git failed.
        """
        first = len(self._findings.found)
        objects = ObjectLocator(self.directory or ".", paths)
        budget = _Budget(self._size_limit)

        try:
            if wanted.listing:
                with self._git(*wanted.listing, stdin=wanted.stdin) as listed:
                    yield from self._stream_objects(objects, budget, wanted.options, listed)
            else:
                yield from self._stream_objects(objects, budget, wanted.options, wanted.stdin)
        except LimitReached:
            pass
        except PlatformError as error:
            if error.native != _FATAL or not around_damage:
                raise
        else:
            return objects

        del self._findings.found[first:]
        return (yield from self._search_around_failures((yield from self._names(wanted)), paths))

    def _stream_objects(
        self, objects: ObjectLocator, budget: _Budget, options: Sequence[str], stdin: ChildProcess | bytes | None
    ) -> Steps[None]:
        with self._git(*_STREAMED, *objects.command, *options, stdin=stdin) as child:
            child.limit_memory(GIT_MEMORY)
            yield from self._scanner.stream(objects, budget.counted(make_pipe_reader(child)))
        for target in self._scanner.with_embedded_data:
            if target.blob and not target.path.endswith(COMMIT_MESSAGE_SUFFIX):
                objects.archives.setdefault(target.blob, (TEXT, target))

    def _search_around_failures(self, names: list[str], paths: Mapping[str, str] | None) -> Steps[ObjectLocator]:
        """Search all objects except those that are too large or make git fail. Both kinds are reported."""
        every = ObjectLocator(self.directory or ".", paths)
        sizes = yield from self._sizes(names)
        left = _max_unpacked_size(sum(size.on_disk for size in sizes))
        failed: set[str] = set()
        for size in sorted(sizes, key=lambda size: size.unpacked):
            left -= size.unpacked
            if left < 0 or (size.is_delta and size.unpacked > _MAX_DELTA_SIZE):
                left += size.unpacked
                failed.add(size.name)
                self._skip_object(size.name, f"git object is too large to unpack: {size.unpacked:,} bytes")
        names = [name for name in names if name not in failed]

        for _ in range(_MAX_FATAL_OBJECTS):
            objects = ObjectLocator(self.directory or ".", paths)
            try:
                yield from self._stream_objects(objects, _Budget(lambda: left), (), _as_lines(names))
                names = []
            except LimitReached as bound:
                self._findings.skip(self.directory or ".", f"only partly searched: {bound}")
                names = []
            except PlatformError as error:
                if error.native != _FATAL:
                    raise
                done = objects.batch.count + len(objects.batch.missing)
                if done < len(names):
                    self._skip_object(names[done], _UNREADABLE)
                names = names[done + 1 :]

            every.batch.count += objects.batch.count
            every.batch.missing += objects.batch.missing
            every.archives |= objects.archives
            if not names:
                break
        else:
            self._findings.skip(self.directory or ".", f"git failed on more than {_MAX_FATAL_OBJECTS} objects")
        return every

    def _names(self, wanted: _ObjectSelection) -> Steps[list[str]]:
        if wanted.listing:
            printed = yield from self._output(*wanted.listing, stdin=wanted.stdin)
        elif wanted.stdin is not None:
            printed = wanted.stdin
        else:
            printed = yield from self._output("cat-file", "--batch-check=%(objectname)", "--batch-all-objects")
        return printed.decode().split()

    def _sizes(self, names: list[str]) -> Steps[list[_ObjectSize]]:
        """The sizes of objects, as far as git knows them."""
        command = ("cat-file", "--buffer", "--batch-check=%(objectname) %(objectsize) %(objectsize:disk) %(deltabase)")
        sizes = []
        while names:
            printed = bytearray()
            with suppress(PlatformError), self._git(*command, stdin=_as_lines(names)) as child:
                yield from collect_output(child, printed)
            lines = printed.decode().splitlines()

            for line in lines:
                words = line.split(" ")
                if len(words) == 4:
                    sizes.append(_ObjectSize(words[0], int(words[1]), int(words[2]), words[3].strip("0") != ""))
            if not lines:
                break
            names = names[len(lines) + 1 :]
        return sizes

    def _size_limit(self) -> int:
        """Return the limit on the total object size in bytes. Only needed above the minimum limit."""
        place = self.directory or os.environ.get("GIT_DIR") or ".git"
        on_disk = 0
        for directory, _, names in walk_directory(f"{place}/objects"):
            for name in names:
                with suppress(OSError):
                    on_disk += os.lstat(os.path.join(directory, name)).st_size
        return _max_unpacked_size(on_disk)

    def _skip_object(self, name: str, why: str) -> None:
        self._findings.skip(f"{self.directory or '.'}:{name}", why)

    def _search_archives(self, objects: ObjectLocator) -> Steps[None]:
        """Search the members of archives among these objects, which were searched as they are."""
        if self._archives is None:
            return
        for name, (kind, target) in objects.archives.items():
            compressed = bytearray()
            with self._git("cat-file", "blob", name) as child:
                read = make_pipe_reader(child)
                chunk = memoryview(bytearray(1 << 16))
                while len(compressed) <= MAX_IN_MEMORY and (count := read(chunk)) != 0:
                    compressed += chunk[: count or 0]
                    yield
                if len(compressed) > MAX_IN_MEMORY:
                    self._findings.skip(f"{target.path}:{name}", f"archive is larger than {MAX_IN_MEMORY:,} bytes")
                    child.stop()
                    continue
            yield from self._archives.search_in_memory(kind, target, compressed)

    def _count(self, place: str, batch: CatFileParser) -> None:
        self._findings.searched[place] += batch.count
        for name in batch.missing:
            self._skip_object(name, _UNREADABLE)

    def _trace(self, first: int, commits: Sequence[str], stdin: bytes | None = None) -> Steps[None]:
        """Add their commits to the findings from the first one on, and drop what is accepted or left out as a file.

        Args:
            commits: arguments for ``git log``, whose standard input is ``stdin``.
        """
        kept = []
        for finding, paths in (yield from trace_commits(self._findings.found[first:], self._output, commits, stdin)):
            if paths and all(self._scanner.is_accepted_in(finding, path) for path in paths):
                self._findings.accept(finding.id)
                self._findings.count(finding.id)
            elif not paths or self._rules is None or not (yield from self._rules.check_excluded(paths)):
                kept.append(finding)
        self._findings.found[first:] = kept

    def _output(self, *command: str, stdin: bytes | None = None) -> Steps[bytes]:
        return (yield from read_git_output(*command, repository=self.directory, stdin=stdin))

    def _git(self, *command: str, stdin: ChildProcess | bytes | None = None) -> AbstractContextManager[ChildProcess]:
        return start_git(git_command(*command, repository=self.directory), stdin)


def _as_lines(names: Iterable[str]) -> bytes:
    return "".join(f"{name}\n" for name in names).encode()


def _max_unpacked_size(on_disk: int) -> int:
    """The largest size of a repository's objects, by their size on disk; both in bytes."""
    return _BASE_SIZE_LIMIT + _RATIO * on_disk


_TEMPORARY: Final = ("tmp_pack_", ".tmp-")  # fetch and index-pack; repack


def search_packs(repository: str, scanner: Scanner, findings: Findings) -> Steps[None]:
    """Search the packs that git does not read, object by object.

    They have no index, because receiving or writing them was interrupted.
    """
    place = Path(repository) / "objects/pack"
    if not place.is_dir():
        return
    for path in sorted(place.iterdir()):
        if not path.name.startswith(_TEMPORARY) and (path.suffix != ".pack" or path.with_suffix(".idx").exists()):
            continue

        try:
            descriptor = open_no_follow(str(path))
        except OSError as error:
            findings.skip(str(path), describe_skip_reason(error))
            continue
        try:
            if read_at(descriptor, 4, 0) == b"PACK":
                target = ScanTarget("archive", str(path))
                yield from ArchiveSearch(scanner, findings, UnpackLimits()).search("pack", target, descriptor, 0)
        finally:
            os.close(descriptor)
