"""Measures benchmark cases in interleaved rounds.

All cases are measured in one run and take turns, so that other load on the machine affects all of them alike.
Medians are quoted, because a single slow sample describes the machine and not the case.
"""

import random
import statistics
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Final, Literal, NamedTuple

from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.progress import OnProgress, Progress, ignore_progress

Unit = Literal["ns", "bytes"]

# No source for these three: they were chosen so that a case of 1 µs and one of 10 s fit into the same run.
_MAX_SAMPLES: Final = 400  # in one turn
_MIN_TURNS: Final = 3  # of a case that takes longer than its share
_SLOW_CASE_TURNS: Final = 100  # turns that one sample may take; a case that takes longer is sampled once


class CaseError(Exception):
    """A case that could not be measured; the text has the reason, and never a value."""


class SkippedCase(NamedTuple):
    """A case or a program that was left out.

    Attributes:
        name: its name in the table.
        reason: why, and what to install.
    """

    name: str
    reason: str


class Case(NamedTuple):
    """One thing that is measured.

    Attributes:
        key: its name in the document: ``library.get``.
        group: what it does; the cases of a group do the same work and are compared: ``one secret``.
        who: the library or program that does it.
        measure: takes that many samples.
        secrets: how many secrets one sample reads or writes.
        unit: the unit of its samples.
    """

    key: str
    group: str
    who: str
    measure: Callable[[int], Sequence[float]]
    secrets: int = 1
    unit: Unit = "ns"


class Measurement(NamedTuple):
    """A case's samples."""

    case: Case
    samples: Sequence[float]

    @property
    def median(self) -> float:
        return statistics.median(self.samples)

    @property
    def undisturbed(self) -> float:
        """The first decile: what a sample takes while no other program disturbs it."""
        return self.spread[0]

    @property
    def spread(self) -> tuple[float, float]:
        """The first and the last decile: a tenth of the samples are below, a tenth above."""
        if len(self.samples) < 2:
            return self.samples[0], self.samples[0]
        deciles = statistics.quantiles(self.samples, n=10, method="inclusive")
        return deciles[0], deciles[-1]


class Rounds(NamedTuple):
    """The length of a measurement.

    Attributes:
        number: how many turns every case takes.
        turn: the approximate duration of a turn, in seconds; a case whose single sample takes longer takes fewer turns.
    """

    number: int
    turn: float


class _Schedule:
    """The turns of a case, and the number of samples in one."""

    def __init__(self, case: Case, rounds: Rounds) -> None:
        self.case = case
        self.samples: list[float] = []
        self.burst = 1
        self._rounds = rounds.number
        self._turns = 0
        first, seconds = self._sample()
        if seconds > _SLOW_CASE_TURNS * rounds.turn:
            self.samples += first
            return
        # The first sample connects, opens and compiles, so it does not count.
        seconds = max(1e-9, min(self._sample()[1], self._sample()[1]))
        self.burst = max(1, min(_MAX_SAMPLES, int(rounds.turn / seconds)))
        affordable = int(rounds.turn * rounds.number / seconds)
        self._turns = min(rounds.number, max(_MIN_TURNS, affordable))

    def _sample(self) -> tuple[Sequence[float], float]:
        """One sample, and the seconds that taking it took."""
        began = time.perf_counter()
        return self.case.measure(1), time.perf_counter() - began

    def take_turn(self) -> None:
        self.samples += self.case.measure(self.burst)

    def is_due(self, number: int) -> bool:
        """Whether the case takes a turn in this round; its turns are spread evenly over the run."""
        return (number + 1) * self._turns // self._rounds > number * self._turns // self._rounds


def measure(
    cases: Iterable[Case], rounds: Rounds, on_progress: OnProgress = ignore_progress
) -> Flow[tuple[list[Measurement], list[SkippedCase]]]:
    """Measure all cases, each in its turn.

    Args:
        on_progress: called at the beginning of every round, with the number of rounds that are done.

    Returns:
        The measurements, in the order of the cases, and the cases that could not be measured.
    """
    failed: list[SkippedCase] = []
    schedules: list[_Schedule] = []
    for case in cases:
        try:
            schedules.append((yield _as_work(lambda case=case: _Schedule(case, rounds))))  # type: ignore[misc]
        except CaseError as error:
            failed.append(_skip_failed_case(case, error))

    order = list(schedules)
    for number in range(rounds.number):
        on_progress(Progress("measuring in rounds", number, rounds.number))
        random.shuffle(order)  # so that no case always follows the same other one
        for schedule in [schedule for schedule in order if schedule.is_due(number)]:
            try:
                yield _as_work(schedule.take_turn)
            except CaseError as error:
                failed.append(_skip_failed_case(schedule.case, error))
                order.remove(schedule)
    return [Measurement(schedule.case, schedule.samples) for schedule in schedules if schedule in order], failed


def _as_work(step: Callable[[], _Schedule | None]) -> Work[_Schedule | None]:
    """Wrap a blocking measurement. Each case applies its own timeout to its worker or daemon."""
    return Work(step, Deadline(None))


def _skip_failed_case(case: Case, error: CaseError) -> SkippedCase:
    return SkippedCase(f"{case.group}: {case.who}", f"failed: {error}")


def time_calls(operation: Callable[[], object], count: int) -> list[float]:
    """The duration of each of ``count`` calls, in nanoseconds."""
    clock = time.perf_counter_ns
    samples: list[float] = []
    for _ in range(count):
        began = clock()
        operation()
        samples.append(clock() - began)
    return samples


def time_per_read(operation: Callable[[], object], count: int) -> float:
    """Nanoseconds per read, for an ``operation`` that makes ``count`` reads."""
    began = time.perf_counter_ns()
    operation()
    return (time.perf_counter_ns() - began) / count
