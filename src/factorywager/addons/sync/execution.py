"""`PlanExecutor`: makes the changes of a plan in batches, and records what is in sync after each."""

from collections.abc import Callable, Collection, Mapping, Sequence
from itertools import batched, groupby
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import ArgumentError, ConflictError, DeadlineError, FactoryWagerError, StoreError, TooLongError
from factorywager.flow import Flow
from factorywager.records.journal import Stage
from factorywager.stores.remote import request_each

from .merging import EntryChange, SyncAction, SyncedState
from .record import AppliedChange
from .side import ABSENT, PER_ENTRY_ERRORS, SideState, SyncSide

if TYPE_CHECKING:
    from factorywager.model import Secret
    from factorywager.operations import Operations
    from factorywager.records.writer import JournalWriter

    from .base import SyncBase
    from .remote import SyncRemote

type _BatchResult[T] = tuple[dict[str, T | FactoryWagerError], StoreError | None]

_BATCH_SIZE: Final = 32  # changes between two records of the entries in sync; the next run finds those of a killed one
_ORDER: Final = (SyncAction.PULL, SyncAction.PUSH, SyncAction.DELETE_HERE, SyncAction.DELETE_THERE)


class ChangePlan(NamedTuple):
    """The changes that would bring two stores in sync. It holds no values.

    Attributes:
        changes: one for each entry, also for those that are in sync.
        seal: of the states of both sides: another plan has the same only if nothing has changed in between.
        older: the side whose store is an older copy than at the last run: ``here``, ``there`` or ``both``.
        labels, duplicates: see `spellings.MatchedSpellings`.
        synced: the entries that have a last synced state.
        older_checkout: the advice for each entry about which a newer checkout knows more.
        withheld: the entries that change only if the user names them.
    """

    changes: Sequence[EntryChange]
    seal: str
    older: str | None = None
    labels: Mapping[str, str] = frozendict()
    duplicates: Mapping[str, str] = frozendict()
    synced: Collection[str] = ()
    older_checkout: Mapping[str, str] = frozendict()
    withheld: Collection[str] = ()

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

    plan: ChangePlan
    done: Sequence[EntryChange]
    failed: Mapping[str, FactoryWagerError]
    failure: StoreError | None


class PlanExecutor:
    """Applies a plan to the local store and the remote.

    Args:
        operations: on the store in use.
        here, there: the sides.
        writer: held while this runs.
        base: the entries that were in sync before.
    """

    def __init__(
        self,
        operations: Operations,
        remote: SyncRemote,
        here: SyncSide,
        there: SyncSide,
        writer: JournalWriter[AppliedChange],
        base: SyncBase,
    ) -> None:
        self._operations = operations
        self._pairing = remote
        self._here = here
        self._there = there
        self._writer = writer
        self._base = base

    def run(self, plan: ChangePlan, now: int) -> Flow[SyncOutcome]:
        """Make the changes; the journal stays open if one failure concerns them all.

        Args:
            now: seconds since 1970.
        """
        try:
            return (yield from self._run(plan, now))
        finally:
            self._here.discard_ahead()
            self._there.discard_ahead()

    def _run(self, plan: ChangePlan, now: int) -> Flow[SyncOutcome]:
        todo = sorted(
            (change for change in plan.changes if change.will_apply), key=lambda change: _ORDER.index(change.action)
        )
        done: list[EntryChange] = []
        failed: dict[str, FactoryWagerError] = {}
        if not todo:
            return SyncOutcome(plan, done, failed, None)

        known = yield from self._base.read()
        items, kept = [], {}
        for side in (self._here, self._there):
            yield from side.read_ahead(
                [change.name for change in todo if self._target(change) is side and change.sides[0] != ABSENT]
            )

        for number, change in enumerate(todo):
            target = self._target(change)
            before, after = change.sides
            items.append(
                AppliedChange(
                    pairing=self._pairing.key,
                    name=change.name,
                    there=change.action.changes_remote,
                    before=before.fingerprint,
                    after=after.fingerprint,
                    known=known.get(change.name),
                    key=None if (key := target.get_key(change.name)) == change.name else key,
                )
            )
            if before != ABSENT and (former := (yield from target.get(change.name))) is not None:
                kept[str(number)] = former
        journal = yield from self._writer.begin(items, kept, now)

        for _, group in groupby(todo, lambda change: change.action):  # all new values are written before any deletion
            changes = list(group)
            is_one_file = yield from self._target(changes[0]).is_one_file()
            yield from self._source(changes[0]).read_ahead([change.name for change in changes])
            batches = [changes] if is_one_file else batched(changes, _BATCH_SIZE, strict=False)
            for planned in batches:
                failed |= _find_orphaned(planned, failed)
                batch = [change for change in planned if change.name not in failed]
                apply_batch = (
                    self._apply_in_one_write(batch) if is_one_file else self._try_each(batch, self._apply_change)
                )
                ended, failure = yield from apply_batch
                yield from self._record(batch, ended, done, failed)
                if failure is not None:
                    return SyncOutcome(plan, done, failed, failure)  # the next run finds the changes that were made

        yield from self._writer.set_stage(journal, Stage.DONE)
        return SyncOutcome(plan, done, failed, None)

    def _record(
        self,
        changes: Sequence[EntryChange],
        ended: Mapping[str, SideState | FactoryWagerError],
        done: list[EntryChange],
        failed: dict[str, FactoryWagerError],
    ) -> Flow[None]:
        """Add the changes that were tried to ``done`` or ``failed``, and remember the entries that are in sync."""
        in_sync: dict[str, SyncedState | None] = {}
        for change in changes:
            state = ended.get(change.name)
            if isinstance(state, SideState):
                is_push = change.action.changes_remote
                in_sync[change.name] = make_synced_state(*((change.here, state) if is_push else (state, change.there)))
                done.append(change)
            elif state is not None:
                failed[change.name] = state
        yield from self._base.write_many(in_sync)

    def _source(self, change: EntryChange) -> SyncSide:
        return self._here if change.action.changes_remote else self._there

    def _target(self, change: EntryChange) -> SyncSide:
        return self._there if change.action.changes_remote else self._here

    def _try_each[T](
        self, changes: Sequence[EntryChange], step: Callable[[EntryChange], Flow[T]]
    ) -> Flow[_BatchResult[T]]:
        """Apply a step to changes of one kind: concurrently, if it is slow and the target has conditional writes.

        Returns:
            The outcome of each, by name; and the error that concerns all, after which the others were not tried.
        """
        by_name = {change.name: change for change in changes}
        ended: dict[str, T | FactoryWagerError] = {}
        failures: list[StoreError] = []

        def one(name: str) -> Flow[None]:
            if not failures:
                try:
                    ended[name] = yield from step(by_name[name])
                except PER_ENTRY_ERRORS as error:
                    ended[name] = error
                except StoreError as error:
                    failures.append(error)

        if changes and (yield from self._target(changes[0]).revises()):
            try:
                yield from request_each(list(by_name), one, self._operations.terms())
            except DeadlineError as error:
                failures.append(error)
        else:
            for name in by_name:
                yield from one(name)
        return dict(ended), failures[0] if failures else None

    def _apply_in_one_write(self, changes: Sequence[EntryChange]) -> Flow[_BatchResult[SideState]]:
        """Apply changes of one kind in a single write. Returns the same as `_try_each`."""
        ended: dict[str, SideState | FactoryWagerError] = {}
        ready: dict[str, tuple[Secret | None, SideState]] = {}
        failure = None

        try:
            for batch in batched(changes, _BATCH_SIZE, strict=False):  # each has a timeout of its own
                fetched, failure = yield from self._try_each(batch, self._fetch)
                for change in batch:
                    if isinstance(outcome := fetched.get(change.name), FactoryWagerError):
                        ended[change.name] = outcome
                    elif change.name in fetched:
                        ready[change.name] = outcome, change.sides[0]
                if failure is not None:
                    break
            if ready:
                ended |= yield from self._target(changes[0]).change_many(ready)
        except StoreError as error:
            failure = failure or error
        finally:
            for value, _ in ready.values():
                if value is not None:
                    value.wipe()
        return ended, failure

    def _apply_change(self, change: EntryChange) -> Flow[SideState]:
        """Give one side the value of the other one.

        Raises:
            ConflictError: one of them has changed since the plan was made.
        """
        value = yield from self._fetch(change)
        try:
            return (yield from self._target(change).change(change.name, value, change.sides[0]))
        finally:
            if value is not None:
                value.wipe()

    def _fetch(self, change: EntryChange) -> Flow[Secret | None]:
        """Read the value to write, and prepare the target for it.

        Raises:
            ConflictError: it has changed since the plan was made.
        """
        source, target = self._source(change), self._target(change)
        value = yield from source.get(change.name)  # also before a deletion: a listing may omit an existing entry

        try:
            if (None if value is None else self._writer.fingerprints.compute_for_value(value)) != change.sides[
                1
            ].fingerprint:
                raise self._operations.error(
                    ConflictError,
                    "the secret was changed by another process",
                    source.ref(change.name),
                    hint="try again",
                )

            if value is not None:
                yield from target.check_limits(change.name, value)
            if change.action is SyncAction.PUSH:
                yield from target.own(change.name, self._pairing.identity)
        except BaseException:
            if value is not None:
                value.wipe()
            raise
        return value


def find_rejected(plan: ChangePlan, here: SyncSide, there: SyncSide) -> Flow[dict[str, FactoryWagerError]]:
    """The changes that would fail because their target cannot hold the name or value; nothing is written."""
    rejected: dict[str, FactoryWagerError] = {}
    for source, action in ((here, SyncAction.PUSH), (there, SyncAction.PULL)):
        yield from source.read_ahead(
            [change.name for change in plan.changes if change.action is action and change.will_apply]
        )

    for change in plan.changes:
        if change.action not in (SyncAction.PUSH, SyncAction.PULL) or not change.will_apply:
            continue
        source, target = (here, there) if change.action.changes_remote else (there, here)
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


def make_synced_state(here: SideState, there: SideState) -> SyncedState | None:
    """The base of an entry that is in sync; ``None`` if neither side has it."""
    if here.fingerprint is None or here.revision is None or there.revision is None:
        return None
    return SyncedState(here.fingerprint, here.revision, there.revision)
