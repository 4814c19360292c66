"""Search for many values at once, each along its own chain, asking each source as rarely as possible."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.model.named_tuple import NamedTuple
from factorywager.project.manifest.compiled import ChainItem, Declaration
lazy from factorywager.flow.gather import Gather

from .source import NO_VALUE, Source, SourceAnswer, SourceAttempt

if TYPE_CHECKING:
    from factorywager.project.profile_inheritance import ProfileInheritance


class ChainLookup:
    """The state of the search for one declaration along its chain of sources.

    Attributes:
        value: the value, once it is found.
        place: the place that has it, or that failed.
        source: the source that has it, or that failed.
        service: that of its entry, if the source is a store.
        failure: the error that ended the search.
        tried: the sources that had no value.
        warnings: failures that did not end the search, because their chain items allow that.
    """

    def __init__(self, declaration: Declaration) -> None:
        self.declaration = declaration
        self.value: Secret | None = None
        self.place: str | None = None
        self.source: Source | None = None
        self.service: str | None = None
        self.failure: FactoryWagerError | None = None
        self.tried: list[SourceAttempt] = []
        self.warnings: list[str] = []
        self.remaining_chain: list[ChainItem] = declaration.chain

    @property
    def is_finished(self) -> bool:
        return self.value is not None or self.failure is not None or not self.remaining_chain

    def apply_answer(self, source: Source, answer: SourceAnswer, inheritance: ProfileInheritance | None = None) -> None:
        """Take the answer of the next source in the chain."""
        item, name = self.remaining_chain.pop(0), self.declaration.variable
        place = source.describe_location(self.declaration)
        self.service = answer.services.get(name)

        # Even if such an entry is protected or damaged, a later source may have the profile's own.
        if inheritance is not None and (
            reason := inheritance.explain_refusal(self.declaration, item.source, self.service)
        ):
            self.service = None
            self.tried.append(SourceAttempt(place, reason))
            return

        failure = answer.failures.get(name)
        if failure is not None:
            # A protected secret has a value, so no other source may replace it.
            if failure.is_protected or not item.continues_on_failure:
                self.failure, self.place, self.source = failure, place, source
                return
            self.warnings.append(f"{name}: skipped {place}, which failed: {failure}")
            self.tried.append(SourceAttempt(place, f"failed: {failure}"))
            return

        self.value = answer.values.pop(name, None)
        if self.value is not None:
            self.place, self.source = place, source
        else:
            self.tried.append(SourceAttempt(place, answer.reasons.get(name, NO_VALUE)))

    def continue_with(self, later: ChainLookup) -> None:
        """Take the result of a further search for the same variable."""
        self.value = later.value
        self.place = later.place
        self.source = later.source
        self.service = later.service
        self.failure = later.failure
        self.tried += [attempt for attempt in later.tried if attempt not in self.tried]
        self.warnings += later.warnings


class _SourceQuery(NamedTuple):
    """A source, and the declarations whose values it is asked for."""

    source: Source
    wanted: Sequence[Declaration]


class ChainSearch:
    """A search in several sources.

    Args:
        sources: by name.
        deadline: for all of them together.
        inheritance: decides on the entries of weaker profiles; without it, they all count.
    """

    def __init__(
        self, sources: Mapping[str, Source], deadline: Deadline, inheritance: ProfileInheritance | None = None
    ) -> None:
        self._sources = sources
        self._inheritance = inheritance
        self._deadline = deadline
        self._answers: dict[str, dict[str, SourceAnswer]] = {}  # by source, then by variable

    def run(self, declarations: Sequence[Declaration]) -> Flow[dict[str, ChainLookup]]:
        """Search for the values of these declarations; returns how each search ended."""
        lookups = {declaration.variable: ChainLookup(declaration) for declaration in declarations}
        try:
            all_lookups = list(lookups.values())
            while pending := self._advance(all_lookups):
                yield from self._ask(pending, all_lookups)
        except BaseException:
            for lookup in lookups.values():
                if lookup.value is not None:
                    lookup.value.wipe()
            raise
        finally:
            for answers in self._answers.values():
                for name, answer in answers.items():
                    if (value := answer.values.get(name)) is not None:
                        value.wipe()  # a stronger source had one too, or the profile does not inherit it
        return lookups

    def start_anew(self) -> ChainSearch:
        """Return the same search without its answers, to look for a variable under another name."""
        return ChainSearch(self._sources, self._deadline, self._inheritance)

    def _advance(self, lookups: Sequence[ChainLookup]) -> dict[str, list[Declaration]]:
        """Continue every lookup as far as the answers allow; returns the sources that have to answer next."""
        pending: dict[str, list[Declaration]] = {}
        for lookup in lookups:
            while not lookup.is_finished:
                name = lookup.remaining_chain[0].source
                answer = self._answers.get(name, {}).get(lookup.declaration.variable)
                if answer is None:
                    pending.setdefault(name, []).append(lookup.declaration)
                    break
                lookup.apply_answer(self._sources[name], answer, self._inheritance)
        # prompts and programs come last: for values that no other source has
        cheap = {name: wanted for name, wanted in pending.items() if not self._sources[name].is_expensive}
        return cheap or dict(list(pending.items())[:1])

    def _ask(self, pending: Mapping[str, Sequence[Declaration]], lookups: Sequence[ChainLookup]) -> Flow[None]:
        queries = [_SourceQuery(self._sources[name], wanted) for name, wanted in pending.items()]
        queries = [
            query if query.source.is_expensive else _SourceQuery(query.source, _list_pending_for(query.source, lookups))
            for query in queries
        ]
        slow = [query for query in queries if query.source.may_block]
        for query in queries:
            if not query.source.may_block or len(slow) == 1:
                self._record_answer(query, (yield from self._read(query)))
        if len(slow) > 1:
            flows = [self._read(query) for query in slow]
            for query, outcome in zip(
                slow, (yield Gather(flows, self._deadline, "no response from the source")), strict=True
            ):
                self._record_answer(
                    query, _fail_all(query, outcome.failure) if outcome.result is None else outcome.result
                )

    def _read(self, query: _SourceQuery) -> Flow[SourceAnswer]:
        """A source's answer; if it fails, every value that it was asked for has failed."""
        if self._deadline.passed:
            return _fail_all(query, self._deadline.error("no response from an earlier source"))
        try:
            return (yield from query.source.read(query.wanted, self._deadline))
        except FactoryWagerError as error:
            return _fail_all(query, error)

    def _record_answer(self, query: _SourceQuery, answer: SourceAnswer) -> None:
        known = self._answers.setdefault(query.source.name, {})
        known.update(dict.fromkeys((declaration.variable for declaration in query.wanted), answer))


def _list_pending_for(source: Source, lookups: Sequence[ChainLookup]) -> list[Declaration]:
    """The declarations that the source may still have to answer for, so that it is asked once."""
    return [
        lookup.declaration
        for lookup in lookups
        if not lookup.is_finished and any(item.source == source.name for item in lookup.remaining_chain)
    ]


def _fail_all(query: _SourceQuery, error: FactoryWagerError | None) -> SourceAnswer:
    assert error is not None
    return SourceAnswer({}, dict.fromkeys((declaration.variable for declaration in query.wanted), error))
