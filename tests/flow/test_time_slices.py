"""`run_in_slices`: a computation that can be watched and canceled, and is closed on every path."""

import asyncio
import threading
from collections.abc import Callable
from typing import Any

import pytest

from factorywager.flow import Flow, asynchronous
from factorywager.flow.time_slices import Steps, run_in_slices


class _Count:
    """Counts to a number; notes that it was closed, and on which threads it ran."""

    def __init__(self, upto: int, error: BaseException | None = None) -> None:
        self.upto = upto
        self.error = error
        self.closed = 0
        self.threads: set[int] = set()

    def steps(self) -> Steps[int]:
        try:
            yield
            for _ in range(self.upto):
                self.threads.add(threading.get_ident())
                yield
            if self.error is not None:
                raise self.error
            return self.upto
        finally:
            self.closed += 1


@pytest.mark.parametrize("upto", [0, 1, 100_000])
def test_run_in_slices_returns_the_result_of_the_steps(upto: int, run: Callable[[Flow[Any]], Any]) -> None:
    count = _Count(upto)
    assert run(run_in_slices(count.steps(), lambda: None)) == upto
    assert count.closed == 1


def test_an_error_of_a_step_is_raised_and_the_steps_are_closed(run: Callable[[Flow[Any]], Any]) -> None:
    count = _Count(3, LookupError("a step"))
    with pytest.raises(LookupError, match="a step"):
        run(run_in_slices(count.steps(), lambda: None))
    assert count.closed == 1


def test_callback_error_is_raised_and_closes_the_steps(run: Callable[[Flow[Any]], Any]) -> None:
    count = _Count(1_000_000_000)

    def fail() -> None:
        raise LookupError("the callback")

    with pytest.raises(LookupError, match="the callback"):
        run(run_in_slices(count.steps(), fail))
    assert count.closed == 1


def test_run_in_slices_runs_steps_on_a_worker_thread_and_the_callback_on_the_event_loop() -> None:
    count, called = _Count(100_000), []
    asyncio.run(asynchronous.run(run_in_slices(count.steps(), lambda: called.append(threading.get_ident()))))
    assert threading.get_ident() not in count.threads
    assert set(called) <= {threading.get_ident()}


def test_canceled_run_in_slices_finishes_the_current_step_and_skips_the_next() -> None:
    begun, go_on = threading.Event(), threading.Event()
    log: list[str] = []

    def steps() -> Steps[None]:
        try:
            yield
            begun.set()
            log.append("step")
            go_on.wait(60)
            log.append("end of step")
            yield
            log.append("next step")
        finally:
            log.append("closed")

    async def main() -> None:
        task = asyncio.create_task(asynchronous.run(run_in_slices(steps(), lambda: None)))
        await asyncio.to_thread(begun.wait, 60)
        task.cancel()
        asyncio.get_running_loop().call_later(0, go_on.set)  # the loop turns while the step is waited for
        with pytest.raises(asyncio.CancelledError):
            await task
        log.append("canceled")

    asyncio.run(main())
    assert log == ["step", "end of step", "closed", "canceled"]


def test_run_in_slices_closes_the_step_generator_if_the_task_is_canceled_twice() -> None:
    begun, go_on = threading.Event(), threading.Event()
    closed: list[bool] = []

    def steps() -> Steps[None]:
        try:
            yield
            begun.set()
            go_on.wait(60)
            yield
        finally:
            closed.append(True)

    async def main() -> None:
        task = asyncio.create_task(asynchronous.run(run_in_slices(steps(), lambda: None)))
        await asyncio.to_thread(begun.wait, 60)
        task.cancel()
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        task.cancel()
        go_on.set()
        with pytest.raises(asyncio.CancelledError):
            await task
        assert closed == [True]

    asyncio.run(main())


def test_closing_run_in_slices_early_closes_the_step_generator() -> None:
    count = _Count(1_000_000_000)
    flow = run_in_slices(count.steps(), lambda: None)
    next(flow)
    flow.close()
    assert count.closed == 1


def test_run_in_slices_runs_the_generators_cleanup_if_canceled_right_after_the_start() -> None:
    count = _Count(1)

    async def main() -> None:
        task = asyncio.create_task(asynchronous.run(run_in_slices(count.steps(), lambda: None)))
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(main())
    assert count.closed == 1
