"""`DeployedTeamSource`: the team file under a deployment's profile, where a rollback keeps today's secrets.

A variable whose line a main branch has replaced or added is read from that branch. `operations` stays the checkout's,
so no write goes to another version.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from functools import cached_property
from typing import TYPE_CHECKING, Final

from factorywager.errors import BestPracticeWarning, CanceledError, FactoryWagerError, warn_and_continue
from factorywager.flow import Deadline, Flow
from factorywager.model import Ref
from factorywager.project.team.checkout import find_branch_versions, find_superseded_entries

from .source import SourceAnswer
from .store_source import StoreSource

if TYPE_CHECKING:
    from factorywager.operations import Operations
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.stores.team.branch_store import BranchStore
    from factorywager.stores.team.rollback import BranchVersion

    from .search import ChainLookup

_ADVICE: Final = (
    "fetch the main branch, as with `git fetch origin main:refs/remotes/origin/main`, "
    "or copy its factorywager*.team files here "
    "(if that change was discarded or reverted, run `fw team trust`)"
)


class DeployedTeamSource(StoreSource):
    """See `StoreSource`."""

    @cached_property
    def _versions(self) -> dict[str, BranchVersion]:
        """By variable, as of its last read."""
        return {}

    def is_from_branch(self, variable: str) -> bool:
        version = self._versions.get(variable)
        return version is not None and version.error is None

    def get_version(self, variable: str) -> BranchVersion | None:
        return self._versions.get(variable)

    def describe_location(self, declaration: Declaration) -> str:
        place = super().describe_location(declaration)
        version = self._versions.get(declaration.variable)
        return f"{place.removesuffix(')')} on {version.store.branch.name})" if version and version.is_newer else place

    def read(self, wanted: Sequence[Declaration], deadline: Deadline, *, unlock: bool = False) -> Flow[SourceAnswer]:
        yield from self._find_versions(self.operations.until(deadline), wanted)
        answer = SourceAnswer({})
        for operations, group in self._group(wanted):
            source = StoreSource(self.name, operations, self._manifest, self._service, self._may_reach)
            try:
                part = yield from source.read(group, deadline, unlock=unlock)
            except FactoryWagerError as error:  # the other version's values are still good
                part = SourceAnswer({}, dict.fromkeys((declaration.variable for declaration in group), error))
            answer = SourceAnswer(
                answer.values | part.values,
                failures={**answer.failures, **part.failures},
                services={**answer.services, **part.services},
            )
        return answer

    def group_by_version(
        self, declarations: Collection[Declaration], deadline: Deadline
    ) -> Flow[Sequence[tuple[Operations, Collection[Declaration]]]]:
        yield from self._find_versions(_silence(self.operations.until(deadline)), declarations)
        return self._group(declarations)

    def warn_of_replaced(self, lookups: Collection[ChainLookup]) -> Flow[None]:
        services = {lookup.declaration.variable: lookup.service for lookup in lookups}
        problems: dict[str, list[str]] = {}
        for operations, group in self._group([lookup.declaration for lookup in lookups]):
            refs = {
                ref: declaration.variable
                for declaration in group
                for ref in self._list_entries(declaration)
                if self._service or ref.service == services[declaration.variable]
            }
            superseded: Collection[Ref] = ()
            with suppress(FactoryWagerError):  # whoever cannot read the team file works with values of their own
                superseded = yield from find_superseded_entries(_silence(operations), refs)

            for name in dict.fromkeys(refs.values()):
                version = self._versions.get(name)
                if version and version.error:
                    problem = f"the newer one on {version.store.branch.name} cannot be read: {version.error.message}"
                    advice = "ask a member to check that branch with `fw team list`, then run `git fetch`"
                    problems.setdefault(f"{problem}; {advice}", []).append(name)
                elif any(refs[ref] == name for ref in superseded):
                    problems.setdefault(f"the newer one is not here; {_ADVICE}", []).append(name)

        for problem, names in problems.items():
            text = f"{', '.join(names)} has a value that the team has replaced, and {problem}"
            warn_and_continue(BestPracticeWarning(text))

    def _find_versions(self, operations: Operations, declarations: Collection[Declaration]) -> Flow[None]:
        entries = {declaration.variable: self._list_entries(declaration) for declaration in declarations}
        try:
            versions = yield from find_branch_versions(
                operations, {name: refs for name, refs in entries.items() if refs}
            )
        except CanceledError:
            raise
        except FactoryWagerError:  # reading the checkout's values reports it
            return
        for name in entries:
            self._versions.pop(name, None)
        self._versions.update(versions)

    def _list_entries(self, declaration: Declaration) -> list[Ref]:
        has_source = any(item.source == self.name for item in declaration.chain)
        return self.list_refs(declaration) if has_source and declaration.foreign_entry is None else []

    def _group(self, declarations: Collection[Declaration]) -> list[tuple[Operations, list[Declaration]]]:
        groups: dict[BranchStore | None, list[Declaration]] = {}
        for declaration in declarations:
            name = declaration.variable
            groups.setdefault(self._versions[name].store if self.is_from_branch(name) else None, []).append(declaration)
        own = self.operations
        return [(own if store is None else own.on(store).declared(), group) for store, group in groups.items()]


def _silence(operations: Operations) -> Operations:
    """Return operations that never prompt, as a comparison must not."""
    quiet = operations.unprompted()
    quiet.interactive = False
    return quiet
