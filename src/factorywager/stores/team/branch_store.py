"""`BranchStore`: a team's files as a main branch has them, read from git under the same checks as the checkout's."""

from collections.abc import Callable
from functools import cache
from typing import TYPE_CHECKING

from factorywager.errors import ConflictError, UnavailableError
from factorywager.flow import Flow, Work
from factorywager.model import Ref
from factorywager.stores.store import Terms

from .access import TeamAccess, make_foreign_error
from .file import STORE, TeamFileContents, TeamLine
from .main_access import MainAccess
from .profile_access import ProfileAccess
from .store import TeamStore, find_line
lazy from .last_values import find_last_value

if TYPE_CHECKING:
    from collections.abc import Sequence

    from factorywager.system.branches import Branch

    from .unlocked_file import UnlockedTeamFile


class _BranchAccess(TeamAccess):
    """Takes a file's bytes from a branch."""

    read_blob: Callable[[str], bytes | None]

    def read_bytes(self, terms: Terms, path: str | None = None) -> Flow[bytes]:
        raw: bytes | None = yield Work(lambda: self.read_blob(path or self.path), terms.deadline)
        if raw is None:
            raise UnavailableError("the branch lacks the team file", store=STORE)
        return raw

    def _find_reverted(self, path: str, opened: UnlockedTeamFile, terms: Terms) -> Flow[frozenset[str]]:
        """The checkout's history says nothing about this file, so no answer may be recorded for it."""
        yield from ()
        return frozenset()


class _BranchProfileAccess(_BranchAccess, ProfileAccess):
    pass


class _BranchMainAccess(_BranchAccess, MainAccess):
    def open_profile(self, profile: str) -> ProfileAccess:
        if profile not in self._profiles:
            access = self._profiles[profile] = _BranchProfileAccess(self, profile)
            access.read_blob = self.read_blob
        return self._profiles[profile]


class BranchStore(TeamStore):
    """It is read-only, and shares the checkout's identity, so closing it does nothing."""

    def __init__(self, checkout: MainAccess, branch: Branch) -> None:
        access = _BranchMainAccess(checkout.path, checkout.own_keys)
        access.read_blob = cache(branch.read)
        self._attach(access)
        self.is_shared = True
        self.branch = branch
        self._last_values: dict[Ref, TeamLine] = {}

    def read_lines(self, service: str, terms: Terms) -> Flow[TeamFileContents]:
        """Return the lines of a service's file, which anybody can have written. No key is needed."""
        access = yield from self._access.select(service, terms)
        return (yield from access.read_contents(terms))

    def open_successor(self, service: str, key: str | None, terms: Terms) -> Flow[UnlockedTeamFile]:
        """Open a service's file, if it continues the checkout's.

        Args:
            key: the ID of the checkout's current key; ``None`` if this user cannot open that file.

        Raises:
            ForeignFileError: the file lacks that key. A new server has no record that would reject it.
        """
        access = yield from self._access.select(service, terms)
        if key is not None and key not in (yield from access.unlock(terms)).keys:
            # The profile may have been restricted since. `read` checks that the main file vouches for its file.
            if key not in (yield from self._access.unlock(terms)).keys:
                raise make_foreign_error((yield from access.read_contents(terms)).name)
        return (yield from access.read(terms))

    def find_value_line(
        self, opened: UnlockedTeamFile, ref: Ref, checkout: TeamFileContents, terms: Terms
    ) -> Flow[TeamLine]:
        """Return the authentic line with an entry's value. From now on, a deleted entry reads as its last value.

        Raises:
            StoreError: it has a conflict, is damaged, or was deleted with a value that this clone does not have.
        """
        line = find_line(opened, ref)
        if line is None:
            paths: Sequence[str] = (yield from self._access.select(ref.service, terms)).entry_paths
            line = yield Work(lambda: find_last_value(opened, ref, checkout, self.branch, paths), terms.deadline)
            assert line is not None
            self._last_values[ref] = line
        return line

    def _read(self, service: str, terms: Terms) -> Flow[UnlockedTeamFile]:
        opened = yield from super()._read(service, terms)
        lines = [line for ref, line in self._last_values.items() if ref.service == service]
        return opened._replace(contents=opened.contents.with_lines(lines))

    def _write[T](
        self,
        service: str,
        change: Callable[[UnlockedTeamFile], tuple[TeamFileContents, T]],
        terms: Terms,
        *,
        dry_run: bool = False,
    ) -> Flow[T]:
        raise ConflictError(f"the team file of {self.branch.name} is not checked out", store=STORE)
