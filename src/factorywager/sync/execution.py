"""`Execution`: makes the changes of a plan, a batch at a time, and writes down what is in step after each."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from ..errors import (
    AccessDeniedError,
    ArgumentError,
    ConflictError,
    CorruptError,
    DeadlineError,
    FactoryWagerError,
    StoreError,
    TooLongError,
)
from ..flow import Flow
from ..ledger.journal import Stage
from ..stores.remote import each
from .applied import Applied
from .merging import Action, EntryChange, LastInStep
from .side import ABSENT, Side, SideState

if TYPE_CHECKING:
    from ..ledger.ledger import Ledger
    from ..operations import Operations
    from .base import Base
    from .pairing import Pairing

# Errors that concern one entry; any other concerns all that follow as well.
OF_ONE: Final = (ConflictError, AccessDeniedError, CorruptError, TooLongError, ArgumentError)
_AT_ONCE: Final = 32  # changes between two records of the entries in step; the next run finds those of a killed one
_ORDER: Final = (Action.PULL, Action.PUSH, Action.DELETE_HERE, Action.DELETE_THERE)


class Plan(NamedTuple):
    """The changes that would bring two stores in step, without values.

    Attributes:
        changes: one for each entry, also for those that are in step.
        seal: of the states of both sides: another plan has the same only if nothing has changed in between.
        older: the side whose store is an older copy than at the last run: ``here``, ``there`` or ``both``.
        labels, twins: see `spellings.Spellings`.
    """

    changes: Sequence[EntryChange]
    seal: str
    older: str | None = None
    labels: Mapping[str, str] = MappingProxyType({})
    twins: Mapping[str, str] = MappingProxyType({})

    def label(self, name: str) -> str:
        """What the user calls an entry: in a project, its variable."""
        return self.labels.get(name, name)


class SyncOutcome(NamedTuple):
    """The outcome of a plan.

    Attributes:
        done: the changes that were made.
        failed: those that were not, and why.
        failure: the error that ended the run early.
    """

    plan: Plan
    done: Sequence[EntryChange]
    failed: Mapping[str, FactoryWagerError]
    failure: StoreError | None


class Execution:
    """A run that brings the two sides of a pairing in step.

    Args:
        operations: on the store in use.
        here, there: the sides.
        ledger: held while this runs.
        base: the entries that were in step before.
    """

    def __init__(
        self, operations: Operations, pairing: Pairing, here: Side, there: Side, ledger: Ledger[Applied], base: Base
    ) -> None:
        self._operations = operations
        self._pairing = pairing
        self._here = here
        self._there = there
        self._ledger = ledger
        self._base = base

    def run(self, plan: Plan, now: int) -> Flow[SyncOutcome]:
        """Make the changes; the journal stays open if one failure concerns them all.

        Args:
            now: seconds since 1970.
        """
        todo = sorted((change for change in plan.changes if change.goes), key=lambda each: _ORDER.index(each.action))
        done: list[EntryChange] = []
        failed: dict[str, FactoryWagerError] = {}
        if not todo:
            return SyncOutcome(plan, done, failed, None)
        known = yield from self._base.read()
        items, kept = [], {}
        for number, change in enumerate(todo):
            target = self._target(change)
            before, after = change.sides
            items.append(
                Applied(
                    self._pairing.key,
                    change.name,
                    change.action.goes_there,
                    before.fingerprint,
                    after.fingerprint,
                    known.get(change.name),
                    None if (key := target.get_key(change.name)) == change.name else key,
                )
            )
            if before != ABSENT and (former := (yield from target.get(change.name))) is not None:
                kept[str(number)] = former
        journal = yield from self._ledger.begin(items, kept, now)
        for planned in _batches(todo):
            failed |= _find_orphaned(planned, failed)
            some = [change for change in planned if change.name not in failed]
            ended, failure = yield from self._bring_all(some)
            in_step: dict[str, LastInStep | None] = {}
            for change in some:
                state = ended.get(change.name)
                if isinstance(state, SideState):
                    goes_there = change.action.goes_there
                    in_step[change.name] = known_of(*((change.here, state) if goes_there else (state, change.there)))
                    done.append(change)
                elif state is not None:
                    failed[change.name] = state
            yield from self._base.mend(in_step)
            if failure is not None:
                return SyncOutcome(plan, done, failed, failure)  # the next run finds the changes that were made
        yield from self._ledger.reach(journal, Stage.DONE)
        return SyncOutcome(plan, done, failed, None)

    def _target(self, change: EntryChange) -> Side:
        return self._there if change.action.goes_there else self._here

    def _bring_all(
        self, changes: Sequence[EntryChange]
    ) -> Flow[tuple[Mapping[str, SideState | FactoryWagerError], StoreError | None]]:
        """Bring several of one kind: at once, if the target is far away and writes only from a known state.

        Returns:
            The outcome of each, by name; and the error that concerns all, after which the others were not tried.
        """
        by_name = {change.name: change for change in changes}
        ended: dict[str, SideState | FactoryWagerError] = {}
        failures: list[StoreError] = []

        def one(name: str) -> Flow[None]:
            if not failures:
                try:
                    ended[name] = yield from self._bring(by_name[name])
                except OF_ONE as error:
                    ended[name] = error
                except StoreError as error:
                    failures.append(error)

        if changes and (yield from self._target(changes[0]).revises()):
            try:
                yield from each(list(by_name), one, self._operations.terms())
            except DeadlineError as error:
                failures.append(error)
        else:
            for name in by_name:
                yield from one(name)
        return dict(ended), failures[0] if failures else None

    def _bring(self, change: EntryChange) -> Flow[SideState]:
        """Give one side the value of the other one.

        Raises:
            ConflictError: one of them has changed since the plan was made.
        """
        target = self._target(change)
        source = self._here if target is self._there else self._there
        before, wanted = change.sides
        value = yield from source.get(change.name)  # also before a deletion: a list may lack what is there
        try:
            if (None if value is None else self._ledger.fingerprints.of_value(value)) != wanted.fingerprint:
                raise self._operations.error(
                    ConflictError,
                    "the secret was changed by another process",
                    source.ref(change.name),
                    hint="try again",
                )
            if value is not None:
                yield from target.check_limits(change.name, value)
            if change.action is Action.PUSH:
                yield from target.own(change.name, self._pairing.identity)
            return (yield from target.change(change.name, value, before))
        finally:
            if value is not None:
                value.wipe()


def find_rejected(plan: Plan, here: Side, there: Side) -> Flow[dict[str, FactoryWagerError]]:
    """The changes that would fail because their target cannot hold the name or value; nothing is written."""
    rejected: dict[str, FactoryWagerError] = {}
    for change in plan.changes:
        if change.action not in (Action.PUSH, Action.PULL) or not change.goes:
            continue
        source, target = (here, there) if change.action.goes_there else (there, here)
        if (value := (yield from source.get(change.name))) is None:
            continue
        try:
            yield from target.check_limits(change.name, value)
        except (TooLongError, ArgumentError) as error:
            rejected[change.name] = error
        finally:
            value.wipe()
    return rejected | _find_orphaned(plan.changes, rejected)


def _find_orphaned(
    changes: Sequence[EntryChange], failed: Mapping[str, FactoryWagerError]
) -> dict[str, FactoryWagerError]:
    """An old name stays if the new one could not be written."""
    return {change.name: failed[change.renamed or ""] for change in changes if change.renamed in failed}


def _batches(changes: Sequence[EntryChange]) -> Iterator[Sequence[EntryChange]]:
    """Changes of one kind each, deletions last: all new values are there before anything is deleted."""
    for _, alike in groupby(changes, lambda change: change.action):
        some = list(alike)
        yield from (some[at : at + _AT_ONCE] for at in range(0, len(some), _AT_ONCE))


def known_of(here: SideState, there: SideState) -> LastInStep | None:
    """The base of an entry that is in step; ``None`` if neither side has it."""
    if here.fingerprint is None or here.revision is None or there.revision is None:
        return None
    return LastInStep(here.fingerprint, here.revision, there.revision)
