"""Resolvers that predict a start without taking part in one: they run no command, and never prompt or unlock."""

from collections import ChainMap
from functools import cached_property
from typing import TYPE_CHECKING, Final, Self, cast

from factorywager.errors import UnavailableError
from factorywager.model import Secret
from factorywager.project.dotenv.syntax.lines import get_shadowed_entry_name
from factorywager.project.manifest.compiled import READ_ONLY_KINDS
from factorywager.project.outcome import ValueOutcome, ValueStatus
from factorywager.project.resolver import Resolver
from factorywager.project.sources.search import ChainSearch
from factorywager.project.sources.source import FailedSource, SourceAnswer
from factorywager.project.sources.store_source import StoreSource
from factorywager.stores.provider import is_user_store

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from factorywager.flow import Deadline, Flow
    from factorywager.operations import Operations
    from factorywager.project.inventory import Inventory
    from factorywager.project.manifest.compiled import Declaration
    from factorywager.project.project import Project
    from factorywager.project.sources.search import ChainLookup
    from factorywager.project.sources.source import Source, SourceAttempt

NOT_ASKED: Final = UnavailableError("it was not asked")


class PreviewResolver(Resolver):
    """Create it with `derive`. A variable that depends on a source which is not asked fails with `NOT_ASKED`.

    Attributes:
        asks_remote: whether the manifest's remote stores are asked.
        lookups: how the search for each variable has ended.
    """

    is_preview = True
    asks_remote = True
    lookups: dict[str, ChainLookup]

    @classmethod
    def derive(cls, resolver: Resolver, project: Project, operations: Operations) -> Self:
        """Return one that shares another resolver's settings, caller's variables and team files."""
        quiet = operations.locked()
        quiet.interactive = False
        preview = cast("Self", resolver._derive_resolver(cls, project, quiet, resolver.is_allowed))
        preview.limit_environment(resolver.environment)
        preview.lookups = {}
        return preview

    def open_sources(self, *, ask: bool = False, update_cache: bool = False) -> Mapping[str, Source]:
        return ChainMap[str, "Source"](self._stand_ins, super().open_sources())  # type: ignore[arg-type]  # only read

    def name_store(self, source: str) -> str:
        """Return the kind of a source; for ``store``, that of the selected store."""
        kind = self.manifest.sources[source]["kind"]
        return self.operations.name if kind == "store" else str(kind)

    @cached_property
    def _stand_ins(self) -> dict[str, Source]:
        return {name: source for name in self.manifest.sources if (source := self._find_stand_in(name))}

    def _find_stand_in(self, name: str) -> Source | None:
        kind = self.manifest.sources[name]["kind"]
        is_remote = kind not in (*READ_ONLY_KINDS, "store", "team") and not is_user_store(kind)
        if kind == "command" or (is_remote and not self.asks_remote):
            return FailedSource(name, NOT_ASKED)
        return None

    def _finish_lookups(self, lookups: Mapping[str, ChainLookup], *, mint: bool) -> Flow[dict[str, ValueOutcome]]:
        for lookup in lookups.values():
            # A source with `on_failure = "next"` was skipped, and may have the value.
            if lookup.warnings and lookup.source is None:
                lookup.failure = NOT_ASKED
        self.lookups |= lookups
        return super()._finish_lookups(lookups, mint=False)


class ListingResolver(PreviewResolver):
    """Only lists the stores, so a stored value is a placeholder, and none is invalid.

    Attributes:
        inventory: remembers the listings. Set it first.
    """

    inventory: Inventory

    def _require_reason(self) -> None:
        """A listing needs none."""

    def _search_sources(
        self, declarations: Sequence[Declaration], deadline: Deadline, **_: bool
    ) -> Flow[dict[str, ValueOutcome]]:
        opened = self.open_sources()
        stored = [declaration for declaration in declarations if declaration.compose is None]
        sources = {}
        for name in {item.source for declaration in stored for item in declaration.chain}:
            source = opened[name]
            sources[name] = _ListedSource(self, source) if isinstance(source, StoreSource) else source
        lookups = yield from ChainSearch(sources, deadline, self.profile_inheritance).run(stored)
        return (yield from self._finish_lookups(lookups, mint=False))

    def _validate(
        self,
        declaration: Declaration,
        value: Secret,
        place: str | None,
        tried: Sequence[SourceAttempt],
        status: ValueStatus = ValueStatus.RESOLVED,
        *,
        is_extracted: bool = False,
    ) -> ValueOutcome:
        return ValueOutcome(declaration, status, value, place, tried)


class _ListedSource:
    """Answers for a store with a placeholder for each entry that it has."""

    may_block = is_expensive = is_text = False

    def __init__(self, resolver: ListingResolver, source: StoreSource) -> None:
        self.name = source.name
        self._resolver = resolver
        self._source = source

    def describe_location(self, declaration: Declaration) -> str:
        return self.name

    def read(self, wanted: Sequence[Declaration], deadline: Deadline) -> Flow[SourceAnswer]:
        places = yield from self._resolver.inventory.ask_source(self._resolver, self._source, wanted, deadline)
        shadowed = get_shadowed_entry_name("")
        usable = [place for place in places if place.ref is None or not place.ref.name.endswith(shadowed)]
        strongest = {place.variable: place for place in reversed(usable)}
        return SourceAnswer(
            {name: Secret(b"-") for name, place in strongest.items() if place.error is None},
            failures={name: place.error for name, place in strongest.items() if place.error is not None},
            services={name: place.ref.service for name, place in strongest.items() if place.ref is not None},
        )
