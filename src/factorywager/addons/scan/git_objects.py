"""Parse the output of ``git cat-file --batch`` and ``git log --raw`` (git-cat-file(1), git-diff(1)).

`ObjectLocator` finds the object that holds a hit, and `trace_commits` the commits that added it, with its paths.
"""

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import batched
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import CorruptError
from factorywager.flow.time_slices import Steps

from .finding import Finding, HitLocation, ScanTarget
from .locator import LineCounter, Window
from .unpacking import ARCHIVE_SIGNATURES

if TYPE_CHECKING:
    from factorywager.matching.copies import Hit


_MISSING: Final = b" missing\n"
_LONGEST_NAME: Final = 64  # hexadecimal digits, of SHA-256
_LONGEST_HEADER: Final = 160
_HEADER: Final = re.compile(rb" ([0-9a-f]{40,64}) ([a-z]{1,16}) ([0-9]{1,19})\n")

_CHANGE: Final = re.compile(r":\d{6} (\d{6}) ([0-9a-f]+) ([0-9a-f]+) [A-Z][0-9]*\t(.*)")


class GitObject(NamedTuple):
    """One object, and the positions of its content in the output."""

    name: str
    kind: str
    begin: int
    end: int


class CatFileParser:
    """Finds objects in the output of ``git cat-file --batch`` as it passes through a window.

    Each header begins with a random mark, so that it can be found from any position.  Going from header to header
    would take longer than the search, and hardly any object is ever asked for.

    Args:
        mark: at least 16 random bytes as printable ASCII without spaces.

    Attributes:
        format: the format for ``--batch=``.
        count: the number of objects that went by.
        missing: the names of objects that git reported as missing; it calls damaged objects so, and exits with 0.
    """

    def __init__(self, mark: str) -> None:
        self.format = f"{mark} %(objectname) %(objecttype) %(objectsize)"
        self.count = 0
        self.missing: list[str] = []
        self._mark = mark.encode()
        self._counted = 0  # the position in the output up to which objects were counted
        self._before: GitObject | None = None  # the last object whose header was forgotten

    def read(self, window: Window) -> None:
        """Parse the window's current contents.

        Raises:
            CorruptError: git printed something else.
        """
        buffer, base, filled = window.buffer, window.base, window.filled
        if base == 0 and not self._may_begin(buffer[: min(filled, _LONGEST_HEADER)]):
            raise CorruptError("unexpected output from `git cat-file`")
        self.count += buffer.count(self._mark, self._uncounted(base, self._mark), filled)
        offset = self._uncounted(base, _MISSING)
        while (offset := buffer.find(_MISSING, offset, filled)) >= 0:
            last = self._last(window, offset)
            if last is None or base + offset >= last.end:
                line = buffer[max(0, offset - _LONGEST_NAME) : offset].rpartition(b"\n")[2]
                self.missing.append(line.decode("ascii", "replace"))
            offset += len(_MISSING)
        self._counted = base + filled

    def _may_begin(self, head: bytearray) -> bool:
        line, end, _ = head.partition(b"\n")
        return (
            line.startswith(self._mark) or (line + end).endswith(_MISSING) or (not end and len(line) < _LONGEST_HEADER)
        )

    def _uncounted(self, base: int, text: bytes) -> int:
        """The first position in the buffer where ``text`` may begin that had not ended when `read` was last called."""
        return max(0, self._counted - base - len(text) + 1)

    def forget(self, window: Window, size: int) -> GitObject | None:
        """Note that the window is about to drop its first ``size`` bytes.

        Returns:
            the object whose content goes on after them.
        """
        # once a part of a header is gone, its mark cannot be found
        self._before = self._last(window, size)
        return self._before if self._before is not None and self._before.end > window.base + size else None

    def at(self, window: Window, begin: int, end: int) -> GitObject | None:
        """The object that holds all bytes between two positions; ``None`` if any is outside an object."""
        last = self._last(window, begin)
        return (
            last if last is not None and last.begin <= window.base + begin and window.base + end <= last.end else None
        )

    def _last(self, window: Window, before: int) -> GitObject | None:
        """The last object whose header begins before a position."""
        offset = window.buffer.rfind(self._mark, 0, before + len(self._mark) - 1)
        if offset < 0:
            return self._before
        header = _HEADER.match(window.buffer, offset + len(self._mark))
        if header is None:
            raise CorruptError("unexpected output from `git cat-file`")
        begin = window.base + header.end()
        return GitObject(header[1].decode(), header[2].decode(), begin, begin + int(header[3]))


class AddedObject(NamedTuple):
    """An object that came into the tree.

    Attributes:
        commit: the commit that brought it in; empty for the index.
        name: of the object.
        path: its path in that commit.
    """

    commit: str
    name: str
    path: str


def parse_staged(raw: bytes) -> dict[str, str]:
    """The object of each path in the output of ``git diff --cached --raw -z --no-abbrev``, without submodules."""
    objects: dict[str, str] = {}
    fields = iter(raw.decode("utf-8", "surrogateescape").split("\0"))
    for state, path in zip(fields, fields, strict=False):
        _, mode, _, name, _ = state.split(" ")
        if mode not in ("160000", "000000"):
            objects[path] = name
    return objects


def parse_additions(lines: Iterable[str]) -> Iterator[AddedObject]:
    """The additions in the output of ``git log --raw --no-abbrev --format=%H``, without submodules."""
    commit = ""
    for line in lines:
        if not line.startswith(":"):
            commit = line or commit
            continue
        change = _CHANGE.fullmatch(line)
        if change is not None and change[1] not in ("160000", "000000"):
            yield AddedObject(commit, change[3], change[4])


COMMIT_MESSAGE_SUFFIX: Final = ":commit message"  # follows the repository in the path of a commit
_HEAD: Final = 8192  # bytes of an object that decide whether it is binary
_BEGINNING: Final = 512  # bytes of an object that show whether it is an archive


class ObjectLocator:
    """Locates hits in the objects of ``git cat-file --batch``.

    Args:
        directory: of the repository.
        paths: the path of each object, if known beforehand.

    Attributes:
        command: for git.
        batch: the output, as far as it was read.
        archives: by the names of objects, the kinds of those that are archives.
    """

    def __init__(self, directory: str, paths: Mapping[str, str] | None = None) -> None:
        self.batch = CatFileParser(os.urandom(16).hex())
        self.command = ("cat-file", f"--batch={self.batch.format}", "--buffer")
        self.archives: dict[str, tuple[str, ScanTarget]] = {}
        self._directory = directory
        self._paths = paths
        self._looked = 0  # the position in the output up to which archives were looked for
        self._lines = LineCounter()
        self._last: GitObject | None = None  # of the last hit, or the one that goes on in the window
        self._binary = False
        self.is_one = False

    def advance(self, window: Window) -> None:
        last = self._last
        self.is_one = last is not None and last.begin <= window.base and window.base + window.filled <= last.end
        self.batch.read(window)
        begin = max(0, self._looked - window.base - _BEGINNING)
        for text, before, kind in ARCHIVE_SIGNATURES:
            offset = begin
            while (offset := window.buffer.find(text, offset, window.filled)) >= 0:
                self._note_archive(window, offset - before, kind)
                offset += 1
        self._looked = window.base + window.filled

    def _note_archive(self, window: Window, offset: int, kind: str) -> None:
        """Take note of an object that begins at a position, if there is one."""
        if offset > 0 and window.buffer[offset - 1] == 0x0A:
            git_object = self.batch.at(window, offset, offset)
            if git_object is not None and git_object.kind == "blob" and git_object.begin == window.base + offset:
                self.archives.setdefault(git_object.name, (kind, self._target(git_object)))

    def locate(self, window: Window, hit: Hit) -> HitLocation | None:
        git_object = self._found(window, hit)
        if git_object is None:
            return None  # across two objects: by chance
        if hit.is_unknown and (self._binary or git_object.kind == "tree"):
            return None  # random bytes may look like any credential
        line = None if self._binary else self._lines.at(window, hit.begin)
        return HitLocation(self._target(git_object), line, window.base + hit.begin - git_object.begin)

    def _found(self, window: Window, hit: Hit) -> GitObject | None:
        """The object that a hit is in; looking for its header takes long, so the last one is remembered."""
        begin, end = window.base + hit.begin, window.base + hit.end
        if self._last is not None and self._last.begin <= begin and end <= self._last.end:
            return self._last
        git_object = self.batch.at(window, hit.begin, hit.end)
        if git_object is not None:
            self._enter(window, git_object)
        return git_object

    def _enter(self, window: Window, git_object: GitObject) -> None:
        if git_object != self._last:
            self._last = git_object
            self._lines.begin(git_object.begin)
            begin = max(0, git_object.begin - window.base)
            self._binary = window.has_zero(begin, min(window.filled, git_object.end - window.base, begin + _HEAD))

    def _target(self, git_object: GitObject) -> ScanTarget:
        if git_object.kind == "commit":
            return ScanTarget("git", f"{self._directory}{COMMIT_MESSAGE_SUFFIX}", git_object.name)
        if self._paths is not None:
            return ScanTarget("staged", self._paths[git_object.name], git_object.name)
        return ScanTarget("git", self._directory, git_object.name)

    def forget(self, window: Window, size: int) -> None:
        continuation = self.batch.forget(window, size)
        if continuation is not None:
            self._enter(window, continuation)
            self._lines.at(window, size)


ALL_COMMITS: Final = ("--all", "--reflog")  # commits, reachable from anywhere

_LOG: Final = ("-m", "-t", "--root", "--raw", "--no-abbrev", "--no-renames", "--format=%H")
_OBJECTS_PER_LOG: Final = 500  # objects whose commits one `git log` finds
_MAX_COMMITS: Final = 20  # listed of one object

TracedFinding = tuple[Finding, list[str]]


def trace_commits(
    findings: Sequence[Finding], output: Callable[..., Steps[bytes]], commits: Sequence[str], stdin: bytes | None = None
) -> Steps[list[TracedFinding]]:
    """The same findings with their commits, each with every path of its file in them; a message has none.

    Args:
        output: runs git, and returns what it prints.
        commits: arguments for ``git log``, whose standard input is ``stdin``.
    """
    wanted = sorted({finding.target.blob for finding in findings if finding.target.blob})
    history: dict[str, list[AddedObject]] = {}
    for batch in batched(wanted, _OBJECTS_PER_LOG, strict=False):
        finds = [f"--find-object={name}" for name in batch]
        printed = yield from output("log", *commits, *_LOG, *finds, stdin=stdin)
        for change in parse_additions(printed.decode("utf-8", "surrogateescape").split("\n")):
            history.setdefault(change.name, []).append(change)
    return [_attach_history(finding, history.get(finding.target.blob or "", [])) for finding in findings]


def _attach_history(finding: Finding, history: Sequence[AddedObject]) -> TracedFinding:
    target = finding.target
    if target.path.endswith(COMMIT_MESSAGE_SUFFIX):
        return finding._replace(commits=(target.blob or "",)), []
    base, mark, member = target.path.partition("!") if finding.target.blob else (target.path, "", "")
    path = history[-1].path if history else f"{target.blob} (nothing refers to it)"
    commits = tuple(dict.fromkeys(change.commit for change in reversed(history)))
    shown = target._replace(path=f"{base}:{path}{mark}{member}")
    paths = list(dict.fromkeys(change.path for change in history))
    return finding._replace(target=shown, commits=commits[:_MAX_COMMITS]), paths
