"""Turns, samples and statistics. The clock is a mock, so no test depends on the machine's speed."""

import asyncio
from itertools import pairwise

import pytest

from factorywager.addons.bench import measure as measuring
from factorywager.addons.bench.measure import (
    Case,
    CaseError,
    Measurement,
    Rounds,
    SkippedCase,
    measure,
    time_calls,
    time_per_read,
)
from factorywager.flow import asynchronous, blocking
from factorywager.flow.progress import Progress


class Clock:
    """Time that passes only when a case says so."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.now = 0.0
        monkeypatch.setattr(measuring.time, "perf_counter", lambda: self.now)
        monkeypatch.setattr(measuring.time, "perf_counter_ns", lambda: int(self.now * 1e9))

    def pass_by(self, seconds: float) -> None:
        self.now += seconds


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    return Clock(monkeypatch)


def _case(clock: Clock, key: str, seconds: float, turns: list[str] | None = None) -> Case:
    def take(count: int) -> list[float]:
        if turns is not None:
            turns.append(key)
        clock.pass_by(seconds * count)
        return [seconds * 1e9] * count

    return Case(key, "group", key, take)


def test_every_case_is_measured_once_per_round(clock: Clock) -> None:
    turns: list[str] = []
    cases = [_case(clock, key, 0.0625, turns) for key in ("a", "b", "c")]
    reports: list[Progress] = []
    results, failed = blocking.run(measure(cases, Rounds(5, 0.125), reports.append))
    counted = turns[-15:]
    for number in range(0, 15, 3):
        assert sorted(counted[number : number + 3]) == ["a", "b", "c"]
    assert [(report.done, report.total) for report in reports] == [(number, 5) for number in range(5)]
    assert failed == []
    assert [result.case.key for result in results] == ["a", "b", "c"]


def test_measuring_does_not_block_the_loop(clock: Clock) -> None:
    async def both() -> tuple[int, list[Measurement]]:
        steps = 0
        measuring = asyncio.ensure_future(asynchronous.run(measure([_case(clock, "slow", 0.0625)], Rounds(5, 0.125))))
        while not measuring.done():
            await asyncio.sleep(0)
            steps += 1
        return steps, (await measuring)[0]

    steps, (result,) = asyncio.run(both())
    assert steps > 1
    assert len(result.samples) == 5 * 2


def test_case_is_sampled_as_often_as_fits_into_its_time_slice(clock: Clock) -> None:
    results, _ = blocking.run(
        measure([_case(clock, "fast", 0.0078125), _case(clock, "slow", 0.0625 + 0.03125)], Rounds(5, 0.125))
    )
    assert [len(result.samples) for result in results] == [5 * 16, 5 * 1]


def test_slow_case_is_measured_in_fewer_evenly_spread_rounds(clock: Clock) -> None:
    turns: list[str] = []
    cases = [_case(clock, "slow", 0.5, turns), _case(clock, "fast", 0.125, turns)]
    results, _ = blocking.run(measure(cases, Rounds(20, 0.125)))
    assert [len(result.samples) for result in results] == [5, 20]
    counted = turns[6:]
    at = [number for number, key in enumerate(counted) if key == "slow"]
    assert all(later - earlier >= 4 for earlier, later in pairwise(at))


def test_very_slow_case_is_sampled_only_once(clock: Clock) -> None:
    turns: list[str] = []
    (result,), _ = blocking.run(measure([_case(clock, "endless", 60, turns)], Rounds(5, 0.125)))
    assert turns == ["endless"]
    assert result.samples == [60e9]
    assert result.spread == (60e9, 60e9)


def test_failing_case_is_skipped_and_reported_with_its_reason(clock: Clock) -> None:
    calls = 0

    def fail_later(count: int) -> list[float]:
        nonlocal calls
        calls += 1
        if calls > 4:
            raise CaseError("it went away")
        clock.pass_by(0.125)
        return [1.0] * count

    def fail(count: int) -> list[float]:
        raise CaseError("it never was")

    cases = [_case(clock, "good", 0.125), Case("l", "reads", "later", fail_later), Case("n", "reads", "never", fail)]
    results, failed = blocking.run(measure(cases, Rounds(5, 0.125)))
    assert [result.case.key for result in results] == ["good"]
    assert len(results[0].samples) == 5
    assert sorted(failed) == [
        SkippedCase("reads: later", "failed: it went away"),
        SkippedCase("reads: never", "failed: it never was"),
    ]


def test_median_and_spread_ignore_one_odd_sample() -> None:
    result = Measurement(Case("k", "g", "w", lambda count: []), [*range(1, 101), 10**9])
    assert result.median == 51
    assert result.spread == (11, 91)


def test_timing_helpers_return_nanoseconds_per_call(clock: Clock) -> None:
    assert time_calls(lambda: clock.pass_by(0.5), 3) == [0.5e9] * 3
    assert time_per_read(lambda: clock.pass_by(5), 50) == 0.1e9
