"""`TeamComparison`: check the values that a search has found against the team file, and warn of differences."""

from collections.abc import Collection, Container, Iterable, Mapping
from functools import cached_property
from itertools import repeat
from typing import TYPE_CHECKING

from factorywager.errors import BestPracticeWarning, ConflictError, FactoryWagerError, warn
from factorywager.flow import Deadline, Flow
from factorywager.model.settings import Settings
from factorywager.operations import Operations
from factorywager.project.manifest.compiled import Declaration
lazy from factorywager.project.hints import HintBuilder
lazy from factorywager.project.team.conflicts import add_advice
lazy from factorywager.project.team.copies import TeamCopies, describe_unchecked

from .source import ONLY_INHERITED
from .store_source import StoreSource
lazy from .team_precedence import ProfileEntries, replace_with_team_values

if TYPE_CHECKING:
    from factorywager.project.project import Project
    from factorywager.project.team.copies import TeamDifference

    from .search import ChainLookup, ChainSearch
    from .sources import ProjectSources


class TeamComparison:
    """Compares the values of a project that reads a team file.

    Args:
        operations: those of the store in use.
    """

    def __init__(
        self, sources: ProjectSources, project: Project, operations: Operations, settings: Settings | None
    ) -> None:
        self._sources = sources
        self._project = project
        self._manifest = project.manifest
        self._operations = operations
        self._settings = settings

    def compare(
        self, search: ChainSearch, lookups: Mapping[str, ChainLookup], deadline: Deadline, *, is_start: bool
    ) -> Flow[dict[str, bool]]:
        """Warn of values from the store in use that differ from the team file's; see `Resolver.differing_from_team`.

        The team's value replaces an outdated copy, and a value that the profile only inherits.

        Args:
            is_start: whether to omit the warning about a value that the user has chosen in place of the team's.
        """
        yield from self._advise_on_conflicts(lookups.values())
        declarations = [lookup.declaration for lookup in lookups.values() if self._is_from_own_store(lookup)]
        if not declarations or self._operations.name == "team":
            return {}
        settings = self._settings or Settings.current()
        try:
            inherited, differences = yield from self._compare_entries(declarations, lookups, settings, deadline)
        except FactoryWagerError as error:  # a user who is no member works with values of their own
            inherited = self._check_without_team_values(declarations, lookups, settings, error)
            differences = []

        reasons_to_replace = dict.fromkeys(inherited, ONLY_INHERITED)
        differing = {}
        for difference in differences:
            name = difference.pair.name
            if difference.is_outdated:
                reasons_to_replace[name] = "has an outdated copy of the team's value"
                # If the team's value cannot be read, the replacement below gives an error instead of a warning.
                if difference.is_unreadable:
                    continue
            self._warn_of_difference(difference, is_start=is_start)
            differing[name] = difference.is_outdated and difference.is_harmless

        yield from replace_with_team_values(self._manifest, search, lookups, reasons_to_replace)
        yield from self._advise_on_conflicts(lookups[name] for name in reasons_to_replace)
        return differing

    def warn_of_replaced_values(self, lookups: Iterable[ChainLookup], differing: Container[str]) -> Flow[None]:
        """Name the values in use that the team has replaced, and whose successors a deployment cannot read.

        Args:
            differing: the variables whose value in the user's store is not the team's.
        """
        in_use = [
            lookup
            for lookup in lookups
            if lookup.value is not None
            if not (self._is_from_own_store(lookup) and lookup.declaration.variable in differing)
        ]
        for source in self._sources.list_open_stores():
            yield from source.warn_of_replaced(
                [lookup for lookup in in_use if lookup.source is source or self._is_from_own_store(lookup)]
            )

    def _is_from_own_store(self, lookup: ChainLookup) -> bool:
        """Whether a search has found a value in the store in use. A protected one counts, even if it is locked."""
        if not lookup.source or self._manifest.sources[lookup.source.name]["kind"] != "store":
            return False
        return not lookup.failure or lookup.failure.is_protected

    def _compare_entries(
        self,
        declarations: Collection[Declaration],
        lookups: Mapping[str, ChainLookup],
        settings: Settings,
        deadline: Deadline,
    ) -> Flow[tuple[set[str], list[TeamDifference]]]:
        """Return the variables that the user only inherits, unlike the team, and the differences among the others."""
        source_name = next(name for name, keys in self._manifest.sources.items() if keys["kind"] == "team")
        own = self._operations.until(deadline)
        inherited: set[str] = set()
        differences: list[TeamDifference] = []
        read_values = {(name, lookup.service): lookup.value for name, lookup in lookups.items()}
        source = self._sources.open_store(source_name)
        for team, group in (yield from source.group_by_version(declarations, deadline)):
            copies = TeamCopies(self._manifest, own, team.until(deadline), settings.named_store)
            inherited.update(pair.name for pair in (yield from copies.find_inherited(group)))
            others = [declaration for declaration in group if declaration.variable not in inherited]
            differing = yield from copies.find_differences(others, read_values)
            if team is not source.operations:
                differing = [difference for difference in differing if _concerns_checkout(source, difference)]
                checkout = TeamCopies(self._manifest, own, source.operations.until(deadline), settings.named_store)
                differing = yield from checkout.advise_merge(differing)
            differences += differing
        return inherited, differences

    def _check_without_team_values(
        self,
        declarations: Collection[Declaration],
        lookups: Mapping[str, ChainLookup],
        settings: Settings,
        error: FactoryWagerError,
    ) -> set[str]:
        """Warn of copies that could not be compared, and return the variables that the user only inherits.

        The names in the team file can be read without a key. If it has STRIPE_KEY for production, the user's
        development value must not take its place.
        """
        entries = ProfileEntries(self._project, settings, zip(declarations, repeat(error)))
        inherited = set()
        others = []
        for declaration in declarations:
            lookup = lookups[declaration.variable]
            if entries.overrides(declaration.variable, lookup.service):
                inherited.add(declaration.variable)
            else:
                others.append(lookup)

        copied = entries.list_copies(others, self._operations.name, error)
        if copied:
            warn(describe_unchecked(copied, self._operations.name, error), BestPracticeWarning)
        return inherited

    def _warn_of_difference(self, difference: TeamDifference, *, is_start: bool) -> None:
        # The program gets the right value: the one that the user has chosen, or the team's current one.
        if difference.is_harmless and (is_start or difference.is_outdated):
            return

        if is_start and difference.may_keep:
            command = self._hints.format_entry_command("set", difference.pair.own)
            warn(f"{difference.detail}; to keep yours personal, enter it again at `{command}`", BestPracticeWarning)
        else:
            warn(difference.detail, BestPracticeWarning)

    def _advise_on_conflicts(self, lookups: Iterable[ChainLookup]) -> Flow[None]:
        failed = {
            lookup: lookup.failure
            for lookup in lookups
            if isinstance(lookup.failure, ConflictError) and lookup.failure.store == "team"
        }
        source = next((lookup.source for lookup in failed if isinstance(lookup.source, StoreSource)), None)
        if isinstance(source, StoreSource):
            errors = yield from add_advice(source.operations, failed, self._hints)
            for lookup, error in errors.items():
                lookup.failure = error

    @cached_property
    def _hints(self) -> HintBuilder:
        return HintBuilder(self._settings or Settings.current())


def _concerns_checkout(source: StoreSource, difference: TeamDifference) -> bool:
    """Where only a main branch has the entry, the user's own value replaces nothing. An outdated copy still yields."""
    version = source.get_version(difference.pair.name)
    return difference.is_outdated or version is None or not version.is_added
