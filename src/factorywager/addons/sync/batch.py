"""Apply the changes of many remotes under one lock, with one reading of the journals and one write of a team file."""

from contextlib import closing
from typing import TYPE_CHECKING

from factorywager.errors import FactoryWagerError, understood
from factorywager.flow.joining import run_joined

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from factorywager.flow import Flow
    from factorywager.records.journal import Journal

    from .execution import SyncOutcome
    from .merging import EntryChange
    from .record import AppliedChange
    from .syncer import Syncer


class SyncBatch:
    """Does what `Syncer.apply` does, for syncers of the same two stores. One that fails does not stop the others.

    Args:
        chosen: the only changes to make for each syncer.
        on_start: is called with the number of syncers that have started before.
    """

    def __init__(self, chosen: Mapping[Syncer, Mapping[str, EntryChange]], on_start: Callable[[int], None]) -> None:
        self._chosen = chosen
        self._on_start = on_start
        self._started = 0
        self._outcomes: dict[Syncer, SyncOutcome | FactoryWagerError] = {}

    def apply(self, now: int) -> Flow[dict[Syncer, SyncOutcome | FactoryWagerError]]:
        """Return each syncer's outcome, or the error that has ended its run."""
        for syncers in _split_rounds(list(self._chosen)):
            try:
                yield from self._apply_round(syncers, now)
            except (FactoryWagerError, OSError) as error:
                for syncer in syncers:
                    self._outcomes.setdefault(syncer, _translate(error))
        return self._outcomes

    def _apply_round(self, syncers: Sequence[Syncer], now: int) -> Flow[None]:
        def apply_one(syncer: Syncer) -> Flow[None]:
            self._on_start(self._started)
            self._started += 1
            try:
                run = syncer.apply_locked(writer, journals[syncer.pairing.key], chosen=self._chosen[syncer])
                self._outcomes[syncer] = yield from run
            except (FactoryWagerError, OSError) as error:
                self._outcomes[syncer] = _translate(error)

        with closing(syncers[0]), closing((yield from syncers[0].open_writer())) as writer:
            journals = _assign_journals(syncers, (yield from writer.drop_expired(now)))
            yield from run_joined(map(apply_one, syncers))


def _split_rounds(syncers: Sequence[Syncer]) -> list[list[Syncer]]:
    """Two apps may have one service. The second must plan after the first has finished."""
    rounds: dict[int, list[Syncer]] = {}
    counts: dict[str, int] = {}
    for syncer in syncers:
        count = counts[syncer.pairing.there] = counts.get(syncer.pairing.there, 0) + 1
        rounds.setdefault(count, []).append(syncer)
    return list(rounds.values())


def _assign_journals(
    syncers: Sequence[Syncer], journals: Sequence[Journal[AppliedChange]]
) -> dict[str, list[Journal[AppliedChange]]]:
    """Return the journals by their remote's key. The first syncer also gets those of other remotes, to close them."""
    assigned: dict[str, list[Journal[AppliedChange]]] = {syncer.pairing.key: [] for syncer in syncers}
    first = assigned[syncers[0].pairing.key]
    for journal in journals:
        assigned.get(journal.items[0].pairing, first).append(journal)
    return assigned


def _translate(error: Exception) -> FactoryWagerError:
    translated = understood(error)
    if not isinstance(translated, FactoryWagerError):
        raise error
    return translated
