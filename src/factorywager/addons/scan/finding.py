"""`Finding`, `SkippedPath` and `Findings`: the results of a scan."""

from collections import Counter
from collections.abc import Callable, Iterable
from typing import Final, NamedTuple

from factorywager.model import Ref

# Places in which others may have seen a value, so that it has to be replaced.
SEEN_BY_OTHERS: Final = frozenset({"git", "log", "process", "journal"})

# Sources of a project's values that `--store` cannot select, with the place at which such a value is replaced.
NOT_STORES: Final = {
    "env": "where the environment variable is set",
    "file": "in its source file",
    "remote": "at its source",
    "forwarded": "on the machine that forwards it",
}

MAX_LISTED: Final = 100  # occurrences of one value in one place that are listed one by one

SHALLOW_CLONE: Final = "a shallow clone: run `git fetch --unshallow` to fetch the older commits"
PARTIAL_CLONE: Final = "a partial clone: run `git fetch --refetch --no-filter` to fetch the missing files"

# The beginnings of reasons for skipping a path that holds nothing itself, or that is searched in a different way.
_HARMLESS_SKIPS: Final = (
    "a symbolic link",
    "not a regular file",
    "a virtual file system",
    "vanished",
    "does not lead to a repository",
    "ignore file not applied",
    "a damaged history",
    SHALLOW_CLONE,
    PARTIAL_CLONE,
)


class ScanTarget(NamedTuple):
    """Something that is searched.

    Attributes:
        place: ``file``, ``archive``, ``git``, ``staged``, ``history``, ``log``, ``editor``, ``trash``,
            ``process``, ``journal``.
        path: its path.  Members of archives follow after ``!``, as in ``a.zip!b/c.txt``.
        blob: in git, the object's name.
    """

    place: str
    path: str
    blob: str | None = None


class HitLocation(NamedTuple):
    """A position in a target.

    Attributes:
        line: counted from 1; ``None`` in binary data.
        offset: in bytes from the beginning of the target.
    """

    target: ScanTarget
    line: int | None
    offset: int


class Finding(NamedTuple):
    """One value in one place.  Never holds the value.

    Attributes:
        kind: the encoding of a stored value (``plain``, ``base64``, …), or the kind of an unknown secret.
        line: counted from 1; ``None`` in binary data.
        offset: in bytes from the beginning of the target.
        refs: the entries that hold the value; empty for an unknown secret.
        fingerprint: of the value, keyed.
        id: of value, kind and path, keyed: it stays the same when the line moves.  See `identity.make_keyless_id`, too.
        commits: in git, the commits that brought the value in, the oldest first; empty if nothing refers to it.
        more: occurrences in the same place that were not listed.
        revoke: one sentence on revoking a credential of this kind; ``None`` if the kind is not known.
        is_replaced: whether it is a previous version, and the entries have a different one by now.
        is_revoked, members, sources: see `StoredValue`.
        exposure: an `Exposure`; ``None`` if this machine does not show who can read the copy.
    """

    target: ScanTarget
    kind: str
    line: int | None
    offset: int
    refs: tuple[Ref, ...]
    fingerprint: str
    id: str
    commits: tuple[str, ...] = ()
    more: int = 0
    revoke: str | None = None
    is_replaced: bool = False
    is_revoked: bool = False
    members: tuple[str, ...] = ()
    exposure: str | None = None
    sources: tuple[str, ...] = ()

    def list_entries(self) -> list[tuple[Ref, str, str]]:
        """Return each entry with its member and its source."""
        blank = ("",) * len(self.refs)
        return list(zip(self.refs, self.members or blank, self.sources or blank, strict=True))


class SkippedPath(NamedTuple):
    """A path that was not searched, or only in part, and why.

    Attributes:
        is_gap: whether it belongs to what the user has named, and may hold something.
    """

    path: str
    why: str
    is_gap: bool = False


class UnsearchedPath(NamedTuple):
    """Something that was asked for and could not be searched at all, and why."""

    path: str
    why: str


class ExclusionCount(NamedTuple):
    """The number of paths that were left out by choice.

    Attributes:
        by: a rules file, an ``--exclude``, or ``--since``.
        files, directories: their numbers; files below a directory are not counted.
    """

    by: str
    files: int
    directories: int


class Findings:
    """Collects what a scan finds, what it skips, and how far it has come.

    Attributes:
        unsearched: targets that were asked for and could not be searched.
        accepted: the number of findings that the baseline holds.
        accepted_values: the fingerprints of these, in their order.
        searched: the number of targets that were searched, by place.
        bytes: the number of bytes that were searched.
        searching: the current targets, in words.
        masked_inputs, keys_in_examples: see `ScanReport`.
        is_named: whether the user has named the current targets.
        locations: by ID, where a stored value was found, as `identity.make_keyless_id` takes it.
    """

    def __init__(self, known: frozenset[str] = frozenset()) -> None:
        self.found: list[Finding] = []
        self.skipped: list[SkippedPath] = []
        self.unsearched: list[UnsearchedPath] = []
        self.searched: Counter[str] = Counter()
        self.bytes = 0
        self.accepted = 0
        self.accepted_values: list[str] = []
        self.searching = ""
        self.masked_inputs: list[str] = []
        self.keys_in_examples: dict[str, list[str]] = {}
        self.is_named = True
        self.locations: dict[str, str] = {}

        self._known = set(known)
        self._times: Counter[str] = Counter()
        self._excluded: dict[str, list[int]] = {}  # by what: how many files, and how many directories

    def add(self, finding: Finding) -> bool:
        """Keep a finding, unless the baseline holds it or too many like it are listed.

        Returns:
            whether the next one with its identity would be listed; if not, `count` is enough.
        """
        times = self.count(finding.id)
        if not times:
            self.accepted_values.append(finding.fingerprint)
        if 0 < times <= MAX_LISTED:
            self.found.append(finding)
        return 0 < times < MAX_LISTED

    def accept(self, identity: str) -> None:
        """Treat findings of this identity as if the baseline held it."""
        self._known.add(identity)

    def is_accepted(self, identity: str) -> bool:
        """Whether the baseline holds this identity."""
        return identity in self._known

    def count(self, identity: str, times: int = 1) -> int:
        """Note more findings, and return how many there are of this identity; 0 if the baseline holds it."""
        if identity in self._known:
            self.accepted += times
            return 0
        self._times[identity] += times
        return self._times[identity]

    def skip(self, path: str, why: str, *, is_wanted: bool = True) -> None:
        """Note that a path is not searched, or only in part.

        Args:
            is_wanted: whether the user wants it to be searched.
        """
        is_gap = is_wanted and self.is_named and not why.startswith(_HARMLESS_SKIPS)
        self.skipped.append(SkippedPath(path, why, is_gap))

    def limit(self, excluder: str) -> None:
        """Register a rules file or option that may exclude paths."""
        self._excluded.setdefault(excluder, [0, 0])

    def record_excluded(self, excluder: str, is_directory: bool) -> None:
        """Record that a path was excluded on purpose."""
        self._excluded.setdefault(excluder, [0, 0])[is_directory] += 1

    def excluded(self) -> list[ExclusionCount]:
        """The deliberate exclusions, in order of first occurrence."""
        return [
            ExclusionCount(excluder, files, directories) for excluder, (files, directories) in self._excluded.items()
        ]

    def fail(self, path: str, why: str) -> None:
        """Note that something that was asked for cannot be searched."""
        self.skip(path, why)
        self.unsearched.append(UnsearchedPath(path, why))

    def paths(self) -> set[str]:
        """Every path that a report shows."""
        skipped, unsearched = {skip.path for skip in self.skipped}, {gap.path for gap in self.unsearched}
        return {finding.target.path for finding in self.found} | skipped | unsearched | self._excluded.keys()

    def rename(self, shown: Callable[[str], str]) -> None:
        """Apply a function to each path that the report shows."""
        self.found = [
            finding._replace(target=finding.target._replace(path=shown(finding.target.path))) for finding in self.found
        ]
        self.skipped = [skip._replace(path=shown(skip.path)) for skip in self.skipped]
        self.unsearched = [gap._replace(path=shown(gap.path)) for gap in self.unsearched]
        self._excluded = {shown(excluder): numbers for excluder, numbers in self._excluded.items()}

    def list_findings(self) -> list[Finding]:
        """The findings.  The last one of each place has the number of the others."""
        more = {identity: times - MAX_LISTED for identity, times in self._times.items() if times > MAX_LISTED}
        listed = [finding._replace(more=more.pop(finding.id, 0)) for finding in reversed(self.found)]
        return listed[::-1]


def find_leaked_entries(findings: Iterable[Finding]) -> dict[Ref, str]:
    """The entries of the store in use whose value others may have seen, each with the place.

    The environment of a running program does not count: other users cannot read it (proc(5)).
    """
    leaked: dict[Ref, str] = {}
    for finding in findings:
        place, path, _ = finding.target
        if finding.is_replaced or place not in SEEN_BY_OTHERS:
            continue
        if not (place == "process" and path.endswith("/environ")):
            for ref in (ref for ref, _, source in finding.list_entries() if not source):
                leaked.setdefault(ref, path if finding.line is None else f"{path}:{finding.line}")
    return leaked
