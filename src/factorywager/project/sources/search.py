"""Search for many values at once, each along its own chain, asking each source as rarely as possible."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ...errors import FactoryWagerError
from ...flow import Deadline, Flow
from ...model import Secret
from ...model.named_tuple import NamedTuple
from ..manifest.compiled import Declaration, SourceLink
from .source import Source, SourceAnswer, SourceAttempt

_HAS_NOT = "has no value"


class ChainWalk:
    """The state of the search for one declaration along its chain of sources.

    Attributes:
        value: the value, once it is found.
        place: the place that has it, or that failed.
        source: the source that has it, or that failed.
        failure: the error that ended the search.
        tried: the links that had no value.
        warnings: failures that did not end the search, because their links allow that.
    """

    def __init__(self, declaration: Declaration) -> None:
        self.declaration = declaration
        self.value: Secret | None = None
        self.place: str | None = None
        self.source: Source | None = None
        self.failure: FactoryWagerError | None = None
        self.tried: list[SourceAttempt] = []
        self.warnings: list[str] = []
        self.links: list[SourceLink] = declaration.chain

    @property
    def ended(self) -> bool:
        return self.value is not None or self.failure is not None or not self.links

    def take(self, source: Source, answer: SourceAnswer) -> None:
        """Take the answer of the first link."""
        link, name = self.links.pop(0), self.declaration.variable
        place = source.place(self.declaration)
        failure = answer.failures.get(name)
        if failure is not None:
            if failure.is_protected or not link.goes_on:  # a protected secret has a value, so no other may replace it
                self.failure, self.place, self.source = failure, place, source
                return
            self.warnings.append(f"{name}: skipped {place}, which failed: {failure}")
            self.tried.append(SourceAttempt(place, f"failed: {failure}"))
            return
        self.value = answer.values.pop(name, None)
        if self.value is not None:
            self.place, self.source = place, source
        else:
            self.tried.append(SourceAttempt(place, answer.reasons.get(name, _HAS_NOT)))


class _Asked(NamedTuple):
    """A source, and the declarations whose values it is asked for."""

    source: Source
    wanted: Sequence[Declaration]


class Search:
    """A search in several sources.

    Args:
        sources: by name.
        deadline: for all of them together.
    """

    def __init__(self, sources: Mapping[str, Source], deadline: Deadline) -> None:
        self._sources = sources
        self._deadline = deadline
        self._answers: dict[str, dict[str, SourceAnswer]] = {}  # by source, then by variable

    def run(self, declarations: Sequence[Declaration]) -> Flow[dict[str, ChainWalk]]:
        """Search for the values of these declarations; returns how each search ended."""
        walks = {each.variable: ChainWalk(each) for each in declarations}
        try:
            every = list(walks.values())
            while due := self._due(every):
                yield from self._ask(due, every)
        except BaseException:
            for walk in walks.values():
                if walk.value is not None:
                    walk.value.wipe()
            raise
        finally:
            for answers in self._answers.values():
                for answer in answers.values():
                    for value in answer.values.values():
                        value.wipe()  # values that a stronger source had, too
        return walks

    def _due(self, walks: Sequence[ChainWalk]) -> dict[str, list[Declaration]]:
        """Continue every walk as far as the answers allow; returns the sources that have to answer next."""
        due: dict[str, list[Declaration]] = {}
        for walk in walks:
            while not walk.ended:
                name = walk.links[0].source
                answer = self._answers.get(name, {}).get(walk.declaration.variable)
                if answer is None:
                    due.setdefault(name, []).append(walk.declaration)
                    break
                walk.take(self._sources[name], answer)
        # prompts and programs come last: for values that no other source has
        cheap = {name: wanted for name, wanted in due.items() if not self._sources[name].one_by_one}
        return cheap or dict(list(due.items())[:1])

    def _ask(self, due: Mapping[str, Sequence[Declaration]], walks: Sequence[ChainWalk]) -> Flow[None]:
        asked = [_Asked(self._sources[name], wanted) for name, wanted in due.items()]
        asked = [each if each.source.one_by_one else _Asked(each.source, _all_of(each.source, walks)) for each in asked]
        waiting = [each for each in asked if each.source.waits]
        for each in asked:
            if not each.source.waits or len(waiting) == 1:
                self._note(each, (yield from self._read(each)))
        if len(waiting) > 1:
            from ...flow.together import Together

            flows = [self._read(each) for each in waiting]
            for each, ended in zip(
                waiting, (yield Together(flows, self._deadline, "no response from the source")), strict=True
            ):
                self._note(each, _all_failed(each, ended.failure) if ended.result is None else ended.result)

    def _read(self, asked: _Asked) -> Flow[SourceAnswer]:
        """A source's answer; if it fails, every value that it was asked for has failed."""
        if self._deadline.passed:
            return _all_failed(asked, self._deadline.error("no response from an earlier source"))
        try:
            return (yield from asked.source.read(asked.wanted, self._deadline))
        except FactoryWagerError as error:
            return _all_failed(asked, error)

    def _note(self, asked: _Asked, answer: SourceAnswer) -> None:
        known = self._answers.setdefault(asked.source.name, {})
        known.update(dict.fromkeys((each.variable for each in asked.wanted), answer))


def _all_of(source: Source, walks: Sequence[ChainWalk]) -> list[Declaration]:
    """Everything that the source may still have to answer, so that it is asked once."""
    return [
        walk.declaration for walk in walks if not walk.ended and any(link.source == source.name for link in walk.links)
    ]


def _all_failed(asked: _Asked, error: FactoryWagerError | None) -> SourceAnswer:
    assert error is not None
    return SourceAnswer({}, dict.fromkeys((each.variable for each in asked.wanted), error))
