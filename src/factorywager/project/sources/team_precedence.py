"""A profile's own entry in the team file comes before a value that the profile inherits, even if it cannot be read.

So somebody who cannot read it gets an error, and never a development value. Only their own value for that profile, or
their environment, takes its place.
"""

from collections.abc import Collection, Iterable, Mapping
from functools import cached_property
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, NotFoundError, UnavailableError
from factorywager.model import Ref
from factorywager.project.manifest.compiled import Declaration
from factorywager.project.team.entries import find_source, list_team_refs
lazy from factorywager.project.team.file import TeamFileIndex
lazy from factorywager.project.team.known_copies import list_unrecorded
lazy from factorywager.stores.provider import find_store_address
lazy from factorywager.stores.team.access import ForeignFileError
lazy from factorywager.stores.team.profiles import OutsiderError

from .source import SourceAttempt

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.model.settings import Settings
    from factorywager.project.manifest.compiled import Manifest
    from factorywager.project.project import Project

    from .search import ChainLookup, ChainSearch


class ProfileEntries:
    """The entries that the selected profiles have in the team's files. It needs no key.

    If a file is missing or damaged, has a newer format or is another team's, the profile counts as having every entry.

    Args:
        failures: the variables for which the team's files could not be read, each with the error.
    """

    def __init__(
        self, project: Project, settings: Settings, failures: Iterable[tuple[Declaration, FactoryWagerError | None]]
    ) -> None:
        self._manifest = manifest = project.manifest
        self._services: dict[str, str] = {}
        self._project = project
        self._settings = settings
        for declaration, error in failures:
            is_foreign = _is_foreign(error)
            for ref in list_team_refs(manifest, declaration):
                if manifest.is_profile_service(ref.service) and (is_foreign or self._index.may_have(ref)):
                    self._services[declaration.variable] = ref.service
                    break

    def find_service(self, variable: str) -> str | None:
        """Return the strongest service of a profile in which the team has a variable."""
        return self._services.get(variable)

    def overrides(self, variable: str, own_service: str | None) -> bool:
        """Whether the team's entry comes before the user's entry in that service."""
        services = self._manifest.services_of(variable)
        team_service = self.find_service(variable)
        if team_service not in services or own_service not in services:
            return False
        return services.index(team_service) < services.index(own_service)

    def list_copies(self, lookups: Iterable[ChainLookup], store: str, error: FactoryWagerError) -> list[str]:
        """Return the variables whose value in the user's store may stand in for the team's, which is unreadable.

        Somebody without a key or a team file works with values of their own, unless they once had the team's.
        """
        shared = [lookup for lookup in lookups if find_source(self._manifest, lookup.declaration, "team")]
        refs = {lookup.declaration.variable: Ref(lookup.service or "", lookup.declaration.entry) for lookup in shared}
        own = list_unrecorded(store, refs.values()) if isinstance(error, NotFoundError | UnavailableError) else ()
        return [name for name, ref in refs.items() if ref not in own and self._index.may_have(ref)]

    @cached_property
    def _index(self) -> TeamFileIndex:
        return TeamFileIndex(find_store_address("team", self._settings) or self._project.locate_team_file())


def find_excluding_profile(error: BaseException | None) -> str | None:
    """Return the restricted profile, if an error says that the user is not one of its members."""
    if not isinstance(error, FactoryWagerError) or error.store != "team":
        return None
    return error.profile if isinstance(error, OutsiderError) else None


def replace_with_team_values(
    manifest: Manifest, search: ChainSearch, lookups: Mapping[str, ChainLookup], reasons: Mapping[str, str]
) -> Flow[None]:
    """Give up values from the user's store for the team's. If one is unreadable, only the environment can replace it.

    Args:
        reasons: for each of those variables, why the user's value is not used.
    """
    for name, reason in reasons.items():
        lookup = lookups[name]
        if lookup.value is not None:
            lookup.value.wipe()
        lookup.tried.append(SourceAttempt(lookup.place or "", reason))
    declarations = [lookups[name].declaration for name in reasons]
    team_lookups = yield from search.run([_resume_chain(manifest, declaration, ()) for declaration in declarations])
    unreadable = [declaration for declaration in declarations if team_lookups[declaration.variable].value is None]
    team_lookups |= yield from search.run(
        [_resume_chain(manifest, declaration, ("env",)) for declaration in unreadable]
    )
    for name, result in team_lookups.items():
        lookups[name].continue_with(result)


def _is_foreign(error: FactoryWagerError | None) -> bool:
    return isinstance(error, ForeignFileError)


def _resume_chain(manifest: Manifest, declaration: Declaration, earlier_kinds: Collection[str]) -> Declaration:
    """Return the declaration with its chain from the team file on, after its earlier sources of these kinds."""
    kinds = [manifest.sources[item.source]["kind"] for item in declaration.chain]
    start = kinds.index("team")
    chain = [
        item for index, item in enumerate(declaration.table["chain"]) if index >= start or kinds[index] in earlier_kinds
    ]
    return Declaration(declaration.variable, {**declaration.table, "chain": chain})
