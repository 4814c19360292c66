"""`SyncHistory`: the last synced state before each earlier sync, and marks that show how many syncs a side has seen.

A store that was restored from a backup is as it was some syncs ago, and its older values must not count as changes.
So each sync leaves a mark in the stores that a user may restore, and the mark is restored together with the entries.
The merge compares both sides with the state at the latest sync that both have seen, and the history continues from
there: later syncs are forgotten. Clocks are not used.
"""

import os
from collections.abc import Collection, Mapping, Sequence
from json import dumps, loads
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.stores.store import PLAIN

from .merging import SyncedState

if TYPE_CHECKING:
    from factorywager.records.reader import JournalReader

    from .record import AppliedChange
    from .side import SideState, SyncSide

_MAX_RUNS: Final = 500  # runs; a copy that is older shares no moment with the other side
_RUNS_PER_MARK: Final = 40  # runs that a mark names, for a home that was restored beside a store that was not
_OPEN: Final = "~"  # after a run's name in a mark: the run had not ended when the copy was made

NO_COMMON_STATE: Final = SyncedState("", "", "")
"""In the place of a common state, if there is none: neither side holds it, so that different values are a conflict."""


class RunsSeen(NamedTuple):
    """The number of runs that each side has seen; ``None`` for a side that has seen none of those that are known."""

    here: int | None
    there: int | None


class CommonState(NamedTuple):
    """The state with which the merge compares both sides.

    Attributes:
        known: the entries that were in sync at the latest moment that both sides have seen.
        older: the side whose store is an older copy than at the last run: ``here``, ``there`` or ``both``.
    """

    known: Mapping[str, SyncedState]
    older: str | None


class SyncHistory:
    """The earlier syncs with one remote.

    Args:
        records: whose vault holds them; writing needs their lock.
        here, there: the sides; those that keep no marks count as having seen every run.
    """

    def __init__(self, records: JournalReader[AppliedChange], remote_key: str, here: SyncSide, there: SyncSide) -> None:
        self._records = records
        self._service = f"runs/{remote_key}"
        self._ended = Ref("ended", remote_key)
        self._sides = (here, there)
        self._runs: list[str] = []
        self._seen = RunsSeen(0, 0)
        self._ahead = [False, False]  # sides that have seen runs of which these records know nothing
        self._state: Mapping[str, SyncedState] = {}  # the entries in sync at the latest moment that both have seen
        self._has_begun = False
        self.is_marked = False

    def read(self) -> Flow[None]:
        """Find out which runs there were, and which the sides have seen."""
        vault, terms = self._records.vault, self._records.terms()
        self._runs = sorted(info.name for info in (yield from vault.list(self._service, terms)))
        ended = yield from vault.get(self._ended, terms)
        last = None if ended is None else ended.reveal()

        seen, marks = [], []
        for side in self._sides:
            marks.append((yield from side.mark()) if side.keeps_marks else None)
            seen.append(self._count_runs_seen(marks[-1], last) if side.keeps_marks else len(self._runs))

        self._seen = RunsSeen(*seen)
        self._ahead = [mark is not None and mark.split()[-1].removesuffix(_OPEN) not in self._runs for mark in marks]
        self.is_marked = bool(self._runs) and all(
            mark is not None and mark.endswith(self._runs[-1])
            for mark, side in zip(marks, self._sides, strict=True)
            if side.keeps_marks
        )

    def common(
        self, known: Mapping[str, SyncedState], here: Mapping[str, SideState], there: Mapping[str, SideState]
    ) -> Flow[CommonState]:
        """The state that both sides have in common.

        Args:
            known: the entries in sync after the last run.
            here, there: the states of both sides.
        """
        every = len(self._runs)
        if self._seen == (every, every):
            self._state = known
            return CommonState(self._without_rewritten(known, here, there), None)

        before = yield from self._read_snapshots()
        common_state = find_common_state(before, known, here, there, self._seen)
        self._state = state_at(self._shared, before, known)
        if common_state == known:
            return CommonState(self._without_rewritten(known, here, there), None)
        older = [name for name, seen in self._seen._asdict().items() if seen != every]
        return CommonState(common_state, older[0] if len(older) == 1 else "both")

    def was_rolled_back(self, known: Mapping[str, SyncedState], there: Mapping[str, SideState]) -> Flow[bool]:
        """Whether the other store, which keeps no marks, has an entry again as it was before a later run."""
        changed = {name for name, state in known.items() if there.get(name) and there[name].revision != state.there}
        if not changed:
            return False
        before = yield from self._read_snapshots()
        return any(
            former is not None and former.there == there[name].revision
            for run in before
            for name, former in run.items()
            if name in changed
        )

    def begin(self, known: Mapping[str, SyncedState], names: Collection[str]) -> Flow[None]:
        """Record the synced state of the entries that this run may change, before it changes any.

        Args:
            known: the result of `find_common_state`, which `SyncBase` holds by now.
            names: of the entries that it may change.
        """
        vault, terms = self._records.vault, self._records.terms()
        if over := self._runs[self._shared :]:
            yield from vault.delete_many(self._service, over, terms)
            del self._runs[self._shared :]

        number = int(self._runs[-1].partition("-")[0]) + 1 if self._runs else 1
        name = f"{number:08d}-{os.urandom(4).hex()}"
        changed = {
            *names,
            *(
                entry_name
                for entry_name in {*known, *self._state}
                if known.get(entry_name) != self._state.get(entry_name)
            ),
        }
        before = {entry_name: self._state.get(entry_name) for entry_name in changed}
        yield from vault.set(Ref(self._service, name), Secret(dumps(before)), terms, PLAIN)
        self._runs.append(name)
        self._has_begun = True
        if len(self._runs) > _MAX_RUNS:
            yield from vault.delete_many(self._service, self._runs[:-_MAX_RUNS], terms)

    def mark(self, end: str = _OPEN) -> Flow[None]:
        """Mark both sides as having seen the beginning of this run."""
        for side in self._sides:
            if side.keeps_marks:
                yield from side.set_mark(" ".join(self._runs[-_RUNS_PER_MARK:]) + end)

    def end(self) -> Flow[None]:
        """Mark both sides as having seen the whole run, if it has begun."""
        if self._has_begun:
            yield from self.mark("")
            yield from self._records.vault.set(self._ended, Secret(self._runs[-1]), self._records.terms(), PLAIN)

    # --- internals --------------------------------------------------------------------------------

    @property
    def _shared(self) -> int:
        """The number of runs that both sides have seen."""
        return min(count or 0 for count in self._seen)

    def _without_rewritten(
        self, known: Mapping[str, SyncedState], here: Mapping[str, SideState], there: Mapping[str, SideState]
    ) -> Mapping[str, SyncedState]:
        """Mark entries as having no common state if a side ahead of these records rewrote the same value."""
        if not any(self._ahead):
            return known
        return {
            name: NO_COMMON_STATE
            if any(
                is_ahead
                and name in current
                and current[name].fingerprint == synced.fingerprint
                and current[name].revision != revision
                for is_ahead, current, revision in zip(
                    self._ahead, (here, there), (synced.here, synced.there), strict=True
                )
            )
            else synced
            for name, synced in known.items()
        }

    def _count_runs_seen(self, mark: str | None, ended: str | None) -> int | None:
        """The number of runs that a side with this mark has seen.

        Args:
            ended: the last run that finished.
        """
        if mark is None:
            return len(self._runs) if len(self._runs) < 2 else None  # the first run may have been killed
        for name in reversed(mark.split()):
            run = name.removesuffix(_OPEN)
            if run in self._runs:
                count = self._runs.index(run) + 1
                was_killed = run == self._runs[-1] and run != ended
                return count - (name != run and not was_killed)
        return None

    def _read_snapshots(self) -> Flow[list[dict[str, SyncedState | None]]]:
        """The entries in sync before each run, of those that it was to change."""
        stored = yield from self._records.vault.get_many(self._service, None, self._records.terms())
        snapshots: list[Any] = [loads(stored[run].reveal()) if run in stored else {} for run in self._runs]
        return [
            {name: None if state is None else SyncedState(*state) for name, state in run.items()} for run in snapshots
        ]


def find_common_state(
    before: Sequence[Mapping[str, SyncedState | None]],
    known: Mapping[str, SyncedState],
    here: Mapping[str, SideState],
    there: Mapping[str, SideState],
    seen: RunsSeen,
) -> dict[str, SyncedState]:
    """The entries that were in sync at the latest moment that both sides have seen.  No I/O.

    Args:
        before: the entries in sync before each run, of those that it was to change.
        known: the entries in sync after the last one.
    """
    common = {}
    for name in {*known, *(name for run in before for name in run)}:
        states = _states(name, before, known)
        here_fingerprint = _get_fingerprint(here.get(name))
        there_fingerprint = _get_fingerprint(there.get(name))
        here_run = _find_last_synced_run(states, here_fingerprint, seen.here)
        there_run = _find_last_synced_run(states, there_fingerprint, seen.there)
        # A side without a mark cannot be dated if its value was never in sync, or was in sync twice.
        if here_run is None or there_run is None:
            continue

        # The last state that both sides have seen is that of the older one, such as a restored backup.
        older_run, newer_run = sorted((here_run, there_run))
        older_fingerprint = here_fingerprint if here_run <= there_run else there_fingerprint
        states_since = [state for run, state in states if run >= older_run]
        shared_state = states_since[0]

        # The newer side counts as changed if a sync has replaced that state, even if it has the same value again.
        has_newer_changed = any(older_run <= run < newer_run for run, _ in states)
        has_older_changed = older_fingerprint != _get_fingerprint(shared_state)
        if has_newer_changed and has_older_changed:
            common[name] = NO_COMMON_STATE
        elif shared_state is not None:
            common[name] = shared_state
    return common


def state_at(
    run_index: int, before: Sequence[Mapping[str, SyncedState | None]], known: Mapping[str, SyncedState]
) -> dict[str, SyncedState]:
    """The entries in sync before a run."""
    former = {**known}
    for run in reversed(before[run_index:]):
        former |= run  # type: ignore[arg-type]  # those that were not in sync are left out
    return {name: state for name, state in former.items() if state is not None}


def _states(
    name: str, before: Sequence[Mapping[str, SyncedState | None]], known: Mapping[str, SyncedState]
) -> list[tuple[int, SyncedState | None]]:
    """The states in which an entry was in sync, in order, each with the number of the run that began after it."""
    states = [(len(before), known.get(name))]
    for run in range(len(before) - 1, -1, -1):
        if name in before[run] and _get_fingerprint(before[run][name]) != _get_fingerprint(states[0][1]):
            states.insert(0, (run, before[run][name]))
    return states


def _get_fingerprint(state: SideState | SyncedState | None) -> str | None:
    return None if state is None else state.fingerprint


def _find_last_synced_run(
    states: Sequence[tuple[int, SyncedState | None]], fingerprint: str | None, reached: int | None
) -> int | None:
    """The number of the run before which a side was last in sync.

    It may have a later value than its mark shows, as after a copy that was made during a run.  Without a mark, its
    value shows the number, if it was in sync only once.
    """
    matching = [run for run, state in states if run >= (reached or 0) and _get_fingerprint(state) == fingerprint]
    if reached is None:
        return matching[0] if len(matching) == 1 else None
    return matching[0] if matching else reached
