"""`MainBranches`: finds the entries that a main branch has replaced or added since the checked-out commit.

The lines' IDs are not encrypted, so a branch's file is opened only if it claims to have a successor. The claim counts
once that line is authenticated.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import AccessDeniedError, CanceledError, StoreError
from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.model.named_tuple import NamedTuple
from factorywager.stores.store import Terms

from . import storage
from .file import TeamFileContents, TeamLine
from .history import list_differing_branches
from .profiles import MAIN, find_profile, locate_profile_file
lazy from .branch_store import BranchStore
lazy from .older import locate_newer_lines

if TYPE_CHECKING:
    from factorywager.system.branches import Branch

    from .access import TeamAccess
    from .main_access import MainAccess

_LISTED_CHANGES: Final = 12  # the predecessors that `link_to_predecessors` gives a line


class BranchVersion(NamedTuple):
    """Where a variable is read instead of the checkout.

    Attributes:
        is_newer: whether the value is another one. If not, the branch only has it under a newer key.
        error: why the newer value cannot be read, so that the checkout's stays.
        is_added: whether the checkout is known to have no value of that entry.
    """

    store: BranchStore
    is_newer: bool = False
    error: StoreError | None = None
    is_added: bool = False


class MainBranches:
    """Compares a checkout with its repository's main branches, as of the last fetch."""

    def __init__(self, main: MainAccess) -> None:
        self._main = main
        self._compared: tuple[Mapping[str, bytes], Sequence[BranchStore]] = {}, ()  # a workspace's apps share it

    def find_versions(self, entries: Mapping[str, Sequence[Ref]], terms: Terms) -> Flow[dict[str, BranchVersion]]:
        """Return the version of each variable that the checkout's files do not answer for.

        Args:
            entries: by variable, the entries that may hold it, strongest first.

        Raises:
            StoreError: the checkout's files cannot be read.
        """
        profiles = {find_profile(service) for service in {ref.service for refs in entries.values() for ref in refs}}
        branches = yield from self._open_differing(profiles, terms)
        if not branches:
            return {}

        files: dict[str, _ServiceFiles] = {}
        versions = {}
        for variable, refs in entries.items():
            for ref in refs:
                if ref.service not in files:
                    files[ref.service] = yield from self._read_service(ref.service, branches, terms)

            for ref in _list_deciding(files, refs):
                if (version := (yield from _find_version(files[ref.service], ref, terms))) is not None:
                    versions[variable] = version
                    break
        return versions

    def find_superseded(self, refs: Iterable[Ref], terms: Terms) -> Flow[set[Ref]]:
        """Return the entries whose line this user has seen replaced by a value, except on an unmerged branch.

        It asks git only if there is such a line.
        """
        by_service: dict[str, list[Ref]] = {}
        for ref in refs:
            by_service.setdefault(ref.service, []).append(ref)

        superseded: set[Ref] = set()
        for service, group in by_service.items():
            access = yield from self._main.select(service, terms)
            contents = (yield from access.read(terms)).contents
            record = yield from access.load_record(terms)
            lines = {ref: line.identity for ref in group for line in contents.current_lines(ref, "")}
            if record.replaced.isdisjoint(lines.values()):
                continue
            # A deletion alone leaves no newer value to use.
            last = {names: versions[-1].identity for names, versions in record.list_versions().items()}
            changed = [ref for ref, line in lines.items() if line in record.replaced and last.get(ref) != line]
            newer = yield from locate_newer_lines(access, changed, terms)
            superseded.update(ref for ref, branch in newer.items() if branch is None or branch.is_main)
        return superseded

    def _open_differing(self, profiles: set[str], terms: Terms) -> Flow[Sequence[BranchStore]]:
        path = self._main.path
        access: TeamAccess = self._main
        files = {path: (yield from access.read_bytes(terms))}
        for profile in sorted(profiles - {MAIN}):
            access = yield from self._main.select(f"/{profile}", terms)
            files[locate_profile_file(path, profile)] = yield from access.read_bytes(terms)

        if files != self._compared[0]:
            stores = []
            for branch in (yield from _list_differing(access, files, terms)):
                stores.append(BranchStore(self._main, branch))
            self._compared = files, stores
        return self._compared[1]

    def _read_service(self, service: str, branches: Sequence[BranchStore], terms: Terms) -> Flow[_ServiceFiles]:
        access = yield from self._main.select(service, terms)
        try:
            key = next(iter((yield from access.unlock(terms)).keys))
        except AccessDeniedError:  # this user's key may be newer than the commit
            key = None

        on_branches = {}
        for branch in branches:
            with suppress(StoreError):  # a branch without a valid file replaces nothing
                on_branches[branch] = yield from branch.read_lines(service, terms)
        return _ServiceFiles((yield from access.read_contents(terms)), key, on_branches)


class _ServiceFiles(NamedTuple):
    """A service's file in the checkout, the ID of its key if this user has that, and its file on each main branch."""

    own: TeamFileContents
    key: str | None
    on_branches: Mapping[BranchStore, TeamFileContents]


def _list_differing(access: TeamAccess, files: Mapping[str, bytes], terms: Terms) -> Flow[Sequence[Branch]]:
    """See `list_differing_branches`. Once the files were equal, git is asked only after a change."""
    state: list[object] | None = yield Work(lambda: storage.stat_branches(access.path), terms.deadline)
    mark = b"\0".join([repr((state, *files)).encode(), *files.values()])
    with suppress(AccessDeniedError):  # a key that is newer than the commit finds no record
        if (yield from access.load_record(terms)).has_tried(mark):
            return ()

    branches: list[Branch] | None = yield Work(lambda: list_differing_branches(files), terms.deadline)
    if branches == [] and state is not None:
        with suppress(AccessDeniedError):
            records = yield from access.open_records(terms)
            yield from records.update_record(lambda record: record.mark_tried(mark), is_optional=True)
    return branches or ()


def _list_deciding(files: Mapping[str, _ServiceFiles], refs: Sequence[Ref]) -> Sequence[Ref]:
    """Return the entry that has a variable's value in the checkout, and then the stronger ones, which it lacks."""
    for index, ref in enumerate(refs):
        if files[ref.service].own.current_lines(ref, ""):
            return [ref, *refs[:index]]
    return refs


def _find_version(files: _ServiceFiles, ref: Ref, terms: Terms) -> Flow[BranchVersion | None]:
    own = files.own.current_lines(ref, "")
    if not own and files.own.damaged:  # the checkout's value may be on such a line, which reading it reports
        return None
    branch, newest = _select_branch(files, ref, own)
    if branch is None:
        return None

    has_value = bool(own or files.on_branches[branch].current_lines(ref, ""))
    own_ids = [line.identity for line in own]
    try:
        opened = yield from branch.open_successor(ref.service, files.key, terms)
        line = (yield from branch.find_value_line(opened, ref, files.own, terms)) if has_value else None
    except CanceledError:
        raise
    except StoreError as error:
        # Without a line of its own, the checkout has nothing outdated. The profile may now exclude this user.
        if not own or files.key is None:
            return None
        # A deletion of the checkout's own value leaves no newer one.
        claimed = {line.replaces[0] if line.gone and line.replaces else line.identity for line in newest}
        return None if claimed <= {*own_ids} else BranchVersion(branch, error=error)

    # An entry that has come and gone leaves no value to keep. But even to find none, a key must open the file.
    if not has_value and files.key is not None:
        return None
    is_newer = line is not None and [line.identity] != own_ids
    return BranchVersion(branch, is_newer, is_added=not own and files.key is not None)


def _select_branch(
    files: _ServiceFiles, ref: Ref, own: Sequence[TeamLine]
) -> tuple[BranchStore | None, Sequence[TeamLine]]:
    """Return the branch with the latest successor of the checkout's lines or deletion, and its lines."""
    # Of diverged branches, only the first adds a value: a revert there leaves no line that replaces another's.
    branches = list(files.on_branches.items())
    if not own:
        del branches[1:]

    selected, newest = None, _list_latest(files.own, ref)
    for branch, contents in branches:
        lines = _list_latest(contents, ref)
        if lines and all(any(_has_replaced(line, old) for line in lines) for old in newest):
            selected, newest = branch, lines
        elif selected is None and _is_only_rekeyed(own, lines, is_open=files.key is not None):
            selected = branch
    return selected, newest


def _list_latest(contents: TeamFileContents, ref: Ref) -> Sequence[TeamLine]:
    """Return an entry's current lines, or else those of its deletion."""
    return contents.current_lines(ref, "") or [line for line in contents.lines.get(ref, ()) if line.at]


def _has_replaced(line: TeamLine, old: TeamLine) -> bool:
    """Whether a line is a later version of another, also after more changes than it lists."""
    if old.identity in line.replaces:
        return True
    if len(line.replaces) < _LISTED_CHANGES + 2 or line.at <= old.at:  # it also lists its two separators
        return False
    # A branch's own value shares a predecessor with it.
    return {*line.replaces[:_LISTED_CHANGES], line.identity}.isdisjoint(old.replaces)


def _is_only_rekeyed(own: Sequence[TeamLine], lines: Sequence[TeamLine], *, is_open: bool) -> bool:
    """Whether a branch has the checkout's value, or lack of one, in a file that this user may be able to open."""
    if not own:
        return not is_open
    if [line.identity for line in lines] != [line.identity for line in own]:
        return False
    return not is_open or lines[0].key != own[0].key
