"""`TeamOperations`: manages access to a team file, with operations that run through the middleware.

The file format, and the handling of git merges, are in `stores.team`.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TypeVar, cast

from ...errors import ConflictError
from ...flow import Flow, Work
from ...model import Ref, Secret
from ...model.operation import Verb
from ...operations import Operations
from ...stores.store import Options, Store, Terms
from ...stores.team.file import STORE
from ...stores.team.other_branches import reject_second_team
from ...system.git import read_committed_file

if TYPE_CHECKING:
    from ...stores.team.admin import Removal, TeamAdmin, TeamStatus
    from ...stores.team.store import TeamStore

T = TypeVar("T")


class TeamOperations:
    """Manages the members of a team file, and resolves its conflicts.

    Args:
        operations: whose store is a `TeamStore`.

    .. versionadded:: 1.4
    """

    def __init__(self, operations: Operations) -> None:
        self.operations = operations

    def key(self) -> Flow[str | None]:
        """This user's public key; see `TeamAdmin.key`."""
        return self._administer(Verb.INIT, lambda admin, terms: admin.key(terms))

    def init(self, name: str, *, force: bool = False) -> Flow[None]:
        """Create a team with this user as its only member.

        Args:
            force: do so even if another branch has a team file.

        Raises:
            ConflictError: there is one, or its file is only lost here, or on another branch.
        """

        def init(admin: TeamAdmin, terms: Terms) -> Flow[None]:
            if (
                not os.path.lexists(admin.path)
                and (yield from read_committed_file(admin.path, terms.deadline)) is not None
            ):
                raise ConflictError(
                    f"a team already exists: {admin.path} is in the last git commit",
                    hint="run `fw team repair` to restore the file",
                    store=STORE,
                )
            if not (force or os.path.lexists(admin.path)):
                yield Work(lambda: reject_second_team(admin.path), terms.deadline)
            yield from admin.init(name, terms)

        return self._administer(Verb.INIT, init)

    def status(self) -> Flow[TeamStatus]:
        """The members of the team, and the entries that need attention."""
        return self._administer(Verb.STATUS, lambda admin, terms: admin.status(terms))

    def add(self, name: str, public: str) -> Flow[None]:
        """Give a new member access to everything; see `TeamAdmin.add`."""
        return self._administer(Verb.REKEY, lambda admin, terms: admin.add(name, public, terms))

    def remove(self, name: str) -> Flow[Removal]:
        """Remove a member, and re-encrypt everything for the others; see `TeamAdmin.remove`."""
        return self._administer(Verb.REKEY, lambda admin, terms: admin.remove(name, terms))

    def repair(self) -> Flow[Sequence[str]]:
        """Take damaged lines of the file from git's last commit; returns what is lost."""

        def repair(admin: TeamAdmin, terms: Terms) -> Flow[Sequence[str]]:
            committed = yield from read_committed_file(admin.path, terms.deadline)
            return (yield from admin.repair(committed, terms))

        return self._administer(Verb.REPAIR, repair)

    def resolve_conflict(self, ref: Ref, name: str) -> Flow[None]:
        """Resolve a conflict between members about an entry: keep the value that one of them wrote.

        Raises:
            NotFoundError: they wrote none of its values.
        """
        value: Secret = yield from self._administer(
            Verb.GET_VERSION, lambda admin, terms: admin.read_value_by_member(ref, name, terms)
        )
        yield from self.operations.set(ref, value, Options(value.expires))

    def _administer(self, verb: Verb, action: Callable[[TeamAdmin, Terms], Flow[T]]) -> Flow[T]:
        def administer(store: Store, terms: Terms) -> Flow[T]:
            return action(cast("TeamStore", store).admin, terms)

        return self.operations.administer(verb, administer)
