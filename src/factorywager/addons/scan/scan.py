"""`scan`: finds copies of a store's values, in plain text or encoded."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from fnmatch import fnmatchcase
from functools import partial
from pathlib import Path
from time import perf_counter
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.flow import Flow
from factorywager.flow.progress import OnProgress, Progress, ignore_progress
from factorywager.flow.time_slices import Steps, run_in_slices
from factorywager.model import Ref
from factorywager.model.home import user_home
from factorywager.model.paths import identify_path
from factorywager.project.exclusions import FWIGNORE, GITIGNORE, ExclusionRules
from factorywager.records import keys
from factorywager.records.fingerprints import SHOWN_DIGITS, Fingerprints
from factorywager.system.files.reading import STDIN
lazy from factorywager.matching.detector import SecretDetector

from .archives import ArchiveSearch
from .baseline import Baseline
from .exclusions import CommittedRules
from .exposure import add_exposure, add_git_exposure
from .files import FileLimits, FileSearch
from .finding import ExclusionCount, Finding, Findings, SkippedPath, UnsearchedPath
from .git_changes import GitChanges, StagedFiles, read_staged, search_stage
from .identity import list_with_keyless_ids
from .live import is_place_available, search_journal, search_processes
from .names import mask_names
from .other_values import OtherValues
from .places import known_places
from .program_output import read_git_output
from .repository import RepositorySearch
from .samples import drop_samples, find_keys_in_examples, list_worktree_roots
from .scanner import Scanner
from .searcher import Searcher
from .stored_values import FROM_COMMAND, PROTECTED, UNREADABLE, SearchValues, SkippedEntry, gather_values
from .unpacking import UnpackLimits

if TYPE_CHECKING:
    from factorywager.operations import Operations

# Places that need no path.
PATHLESS_PLACES: Final = ("history", "editor", "log", "trash", "process", "journal")
PLACES: Final = ("git", "archive", *PATHLESS_PLACES)


class Scope(NamedTuple):
    """Where to search, and which values to search for.

    Attributes:
        paths: files and directories.
        places: which of `PLACES` to search as well: the history of repositories, the members of archives, and places
            that need no path.
        demanded: which of them were asked for by their names, so that it is a failure if they cannot be searched.
        staged: search what git has staged, and nothing else.
        stage: search this, and nothing else.
        unknown: also search for what looks like a secret.
        service: the service whose entries to search for; ``None`` for all.
        only, excepted: shell patterns of the entries' names.
        exclude: patterns of files to leave out, as in a ``.gitignore``.
        fwignore, gitignore: whether to follow such files.
        limits: for the files to search.
        bounds: for unpacking archives.
        baseline: findings that are accepted.
        earlier: whether to search for all previous versions; if not, for those that may still be valid and are at hand.
        match_name: whether a pattern of ``only`` or ``excepted`` means an entry.
        add_others: adds what to search for besides the store's values; called only if there is something to search.
        allow_samples: whether to drop the findings of values that a committed example has; see `samples`.
        is_hook: whether to also drop the copies that a changed file had before.
    """

    paths: Sequence[str] = ()
    places: frozenset[str] = frozenset(("git", "archive"))
    demanded: frozenset[str] = frozenset()
    staged: bool = False
    stage: GitChanges | None = None
    unknown: bool = False
    service: str | None = None
    only: Sequence[str] = ()
    excepted: Sequence[str] = ()
    exclude: Sequence[str] = ()
    fwignore: bool = True
    gitignore: bool = False
    limits: FileLimits = FileLimits()
    bounds: UnpackLimits = UnpackLimits()
    baseline: Baseline | None = None
    earlier: bool = False
    match_name: Callable[[str, Ref], bool] = lambda pattern, ref: fnmatchcase(ref.name, pattern)
    add_others: Callable[[Scope, OtherValues], Flow[None]] | None = None
    allow_samples: bool = False
    is_hook: bool = False

    @property
    def begins(self) -> list[str]:
        """The paths, absolute."""
        return [path if path == STDIN else str(Path(path).absolute()) for path in self.paths]


class ScanReport(NamedTuple):
    """The result of a scan.

    Attributes:
        values: the number of different values that were searched for.
        searched: the number of targets that were searched, by place.
        accepted: the number of findings that the baseline holds, or that a hook found in a parent commit too.
        locked: whether the kernel agreed to keep the values out of swap.
        unsearched: targets that were asked for and could not be searched.
        key_id: identifies the key of fingerprints and identities; ``None`` if that was a key of this run only.
        excluded: the numbers of paths that rules and limits left out.
        said: `Scope.begins`, and then the patterns of `Scope.exclude`, without the values that they may hold.
        searched_for: the entries whose values were searched for.
        earlier: the number of entries that may have had values that were not.
        needs_values: whether nothing is known if no value was searched for.
        variables: see `OtherValues`.
        keys_in_examples: the variables of each committed example that look real, and are not in the store.
    """

    findings: list[Finding]
    skipped: list[SkippedPath]
    left_out: list[SkippedEntry]
    values: int
    searched: dict[str, int]
    bytes: int
    seconds: float
    accepted: int
    locked: bool
    key_id: str | None
    unsearched: list[UnsearchedPath]
    excluded: list[ExclusionCount]
    said: list[str]
    searched_for: list[Ref]
    earlier: int = 0
    needs_values: bool = True
    variables: Mapping[Ref, str] = {}
    keys_in_examples: Mapping[str, Sequence[str]] = {}

    @property
    def is_clean(self) -> bool:
        """Whether values were searched for, no copy was found, and none can be left; see `has_gaps`."""
        return not (self.findings or self.has_gaps or (self.needs_values and not self.values))

    @property
    def has_gaps(self) -> bool:
        """Whether a secret was not searched for, or something that the user has named was not searched.

        Targets that the user has left out, and values that are no secrets, do not count.
        """
        gaps = any(skip.is_gap for skip in self.skipped) or any(left.is_secret for left in self.left_out)
        return gaps or bool(self.unsearched)

    @property
    def has_no_secrets(self) -> bool:
        """Whether no value was searched for, and none is known to be locked or out of reach."""
        hidden = (PROTECTED, UNREADABLE, FROM_COMMAND)
        return not (self.values or self.unsearched or any(left.why.startswith(hidden) for left in self.left_out))

    @property
    def is_idle(self) -> bool:
        """Whether nothing was searched, because all of it was left out."""
        return bool(self.excluded) and not sum(self.searched.values())

    @property
    def unreadable(self) -> list[SkippedEntry]:
        """The entries that exist and could not be read, so that nothing was searched for their values."""
        return [left for left in self.left_out if left.why.startswith(UNREADABLE)]


def scan(operations: Operations, scope: Scope, on_progress: OnProgress = ignore_progress) -> Flow[ScanReport]:
    """Search for every value in scope.  Writes nothing.

    Fingerprints and identities are made with the store's key if it has one, else with a key of this run; but then a
    stored value's identity is `identity.make_keyless_id`.

    Args:
        on_progress: called some twenty times a second; ``done`` counts the searched targets.

    Raises:
        StoreError: the values cannot be read.
        UnavailableError: the search engine is not installed.
        ArgumentValueError: nothing is staged, or the baseline was made with another key.
    """
    return (yield from scan_with_key((yield from keys.find(operations)), operations, scope, on_progress))


def scan_for_baseline(
    operations: Operations, scope: Scope, on_progress: OnProgress = ignore_progress
) -> Flow[ScanReport]:
    """Scan for a baseline: create the store's key if there is none, so that later scans recognize the findings."""
    return (yield from scan_with_key((yield from keys.get_or_create(operations)), operations, scope, on_progress))


def scan_with_key(
    fingerprints: Fingerprints | None, operations: Operations, scope: Scope, on_progress: OnProgress = ignore_progress
) -> Flow[ScanReport]:
    """Scan with a key that was read before.

    Args:
        fingerprints: made with the store's key, wiped at the end; ``None`` for a key of this run.
    """
    began = perf_counter()
    if fingerprints is not None and scope.baseline is not None and not scope.baseline.has_key:
        fingerprints.wipe()
        fingerprints = None  # the baseline is from before there was a key
    key_id = None if fingerprints is None else fingerprints.compute("key", b"")[:SHOWN_DIGITS]
    fingerprints = fingerprints or Fingerprints()

    try:
        if scope.baseline is not None:
            scope.baseline.check(fingerprints, key_id)
        if scope.staged:  # before anything is read: an ordinary merge or an empty commit may stage nothing
            scope = scope._replace(stage=(yield from run_in_slices(read_staged(), lambda: None)))
        if scope.stage == StagedFiles({}):
            return _empty_report(key_id, perf_counter() - began)

        others = OtherValues()
        if scope.add_others is not None:
            yield from scope.add_others(scope, others)
        gathered = yield from gather_values(operations, scope, others)
        findings = Findings(frozenset() if scope.baseline is None else scope.baseline.identities)
        for source in gathered.unsearched:
            findings.fail(*source)

        locked = yield from run_in_slices(
            _search(scope, gathered, fingerprints, findings, others.variables, has_key=key_id is not None),
            lambda: on_progress(Progress(f"searching {findings.searching}", findings.searched.total())),
        )
    finally:
        fingerprints.wipe()

    listed = findings.list_findings() if key_id else (yield from list_with_keyless_ids(findings, gathered.undated))
    return ScanReport(
        findings=listed,
        skipped=findings.skipped,
        left_out=gathered.left_out,
        values=len(gathered.values),
        searched=dict(findings.searched),
        bytes=findings.bytes,
        seconds=perf_counter() - began,
        accepted=findings.accepted,
        locked=locked,
        key_id=key_id,
        unsearched=findings.unsearched,
        excluded=findings.excluded(),
        said=findings.masked_inputs,
        searched_for=sorted({ref for stored in gathered.values for ref in stored.refs}),
        earlier=gathered.earlier,
        needs_values=not scope.unknown,
        variables=others.variables,
        keys_in_examples=findings.keys_in_examples,
    )


def _empty_report(key_id: str | None, seconds: float) -> ScanReport:
    """The report of a search without a target: no value was read."""
    return ScanReport(
        findings=[],
        skipped=[],
        left_out=[],
        values=0,
        searched={},
        bytes=0,
        seconds=seconds,
        accepted=0,
        locked=True,
        key_id=key_id,
        unsearched=[],
        excluded=[],
        said=[],
        searched_for=[],
        needs_values=False,
    )


def _search(
    scope: Scope,
    gathered: SearchValues,
    fingerprints: Fingerprints,
    findings: Findings,
    project_refs: Collection[Ref],
    *,
    has_key: bool,
) -> Steps[bool]:
    """Search everything in scope, and wipe the values at the end.

    Returns:
        whether the values were kept out of swap.
    """
    try:
        findings.searching = "for secrets"
        yield
        searcher = Searcher(gathered.values)
        try:
            yield
            detector = _detector() if scope.unknown else None
            earlier = None if scope.baseline is None else scope.baseline.earlier
            scanner = Scanner(searcher, gathered.values, fingerprints, findings, detector, earlier, has_key=has_key)
            try:
                yield
                repositories = []
                if scope.stage is not None:
                    yield from search_stage(scope.stage, scanner, findings, scope.exclude, fwignore=scope.fwignore)
                else:
                    repositories = yield from _search_places(scope, scanner, findings)

                if scope.allow_samples:
                    gathered.left_out.extend((yield from _check_examples(scope, scanner, repositories, project_refs)))
                findings.found = add_exposure(findings.found)
                findings.masked_inputs = yield from mask_names(scanner, findings, [*scope.begins, *scope.exclude])
            finally:
                scanner.close()
        finally:
            searcher.wipe()
    finally:
        gathered.wipe()
    return searcher.locked


def _detector() -> SecretDetector:
    return SecretDetector()


def _check_examples(
    scope: Scope, scanner: Scanner, repositories: Sequence[str], project_refs: Collection[Ref]
) -> Steps[list[SkippedEntry]]:
    """Drop the findings of sample values, and note the keys in examples that nothing else reports."""
    findings = scanner.findings
    enclosing = [os.path.join(top, ".git") for top in list_worktree_roots(scope.paths)]
    git_directories = list(dict.fromkeys(map(identify_path, [*enclosing, *repositories])))
    dropped = yield from drop_samples(scanner, scope, git_directories, project_refs)
    if scope.baseline is None:
        findings.keys_in_examples = yield from find_keys_in_examples(
            scope.paths, findings.found, scope.exclude, fwignore=scope.fwignore
        )
    return dropped


def _search_places(scope: Scope, scanner: Scanner, findings: Findings) -> Steps[list[str]]:
    """Return the git directories in the scope's paths."""
    rule_files = [name for name, followed in ((FWIGNORE, scope.fwignore), (GITIGNORE, scope.gitignore)) if followed]
    archives = ArchiveSearch(scanner, findings, scope.bounds) if "archive" in scope.places else None
    files = FileSearch(scanner, findings, scope.limits, ExclusionRules(scope.exclude, rule_files, findings), archives)
    if scope.limits.since is not None:
        findings.limit(scope.limits.option)

    findings.searching = "files"
    yield from files.search(scope.paths)
    named_repositories = set(files.repositories)

    findings.is_named = False
    for place, paths in _known_places().items():
        if place in scope.places:
            findings.searching = _PLACE_LABELS[place]
            yield from files.search(paths, place, asked=False)

    findings.is_named = True
    if "git" in scope.demanded and not files.repositories:
        findings.fail("git", "no git repository found in these paths")
    if "git" in scope.places:
        for directory in files.repositories:
            findings.searching = f"the git history of {directory}"
            findings.is_named = directory in named_repositories
            first = len(findings.found)
            output = partial(read_git_output, repository=directory)
            rules = CommittedRules(("HEAD",), output, findings, fwignore=scope.fwignore)
            yield from RepositorySearch(directory, scanner, findings, archives, rules).search(scope.limits.since)
            findings.found[first:] = yield from add_git_exposure(directory, findings.found[first:])

    findings.is_named = False
    if _is_available("process", scope, findings):
        findings.searching = "processes"
        yield from search_processes(scanner, findings)
        _fail_if_unsearched("process", scope, findings)
    if _is_available("journal", scope, findings):
        findings.searching = "the systemd journal"
        yield from search_journal(scanner, findings, scope.limits.since)
        _fail_if_unsearched("journal", scope, findings)
    return sorted(named_repositories)


def _is_available(place: str, scope: Scope, findings: Findings) -> bool:
    """Whether to search a place. One that this system lacks is no gap, unless it was asked for by its name."""
    if place not in scope.places:
        return False
    if is_place_available(place):
        return True
    if place in scope.demanded:
        findings.fail(place, "not available on this system")
    return False


def _fail_if_unsearched(place: str, scope: Scope, findings: Findings) -> None:
    """Report a place that was asked for by its name, and not searched at all, as a failure."""
    if place in scope.demanded and not findings.searched[place]:
        findings.fail(place, "could not be read")


_PLACE_LABELS: Final = {"history": "histories", "editor": "editor backups", "log": "logs", "trash": "the trash"}


def _known_places() -> dict[str, list[str]]:
    home = user_home()
    return {} if home is None else known_places(Path(home), os.environ)
