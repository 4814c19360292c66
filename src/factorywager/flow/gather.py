"""Run several flows concurrently under one deadline, each in its own thread or task."""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple
lazy import asyncio
lazy from queue import Empty, SimpleQueue

from factorywager.errors import FactoryWagerError

from . import blocking
from .request import Deadline, Flow, Request
lazy from . import asynchronous
lazy from .threads import start_daemon_thread


class FlowResult[T](NamedTuple):
    """The result or error of one of the flows in a `Gather`.

    Attributes:
        result: what it returned; ``None`` if it failed.
        failure: the `FactoryWagerError` that it raised.
    """

    result: T | None
    failure: FactoryWagerError | None


class Gather[T](Request[list[FlowResult[T]]]):
    """A request that runs several flows concurrently and returns a `FlowResult` for each.

    A flow that has not finished by the deadline fails with a `DeadlineError`. In asyncio it is canceled. A thread
    cannot be stopped, so it finishes later and its result is discarded. A single flow runs on the calling thread.

    Args:
        flows: each must use its own connections, or ones that can be shared. An exception that is not a
            `FactoryWagerError` propagates to the caller.
        what: the start of the timeout message: ``the source did not answer``.
    """

    __slots__ = ("_deadline", "_flows", "_what")

    def __init__(self, flows: Sequence[Flow[T]], deadline: Deadline, what: str) -> None:
        self._flows = flows
        self._deadline = deadline
        self._what = what

    def perform(self) -> list[FlowResult[T]]:
        if len(self._flows) == 1:
            return [_run_flow(self._flows[0])]
        done: SimpleQueue[tuple[int, FlowResult[T] | BaseException]] = SimpleQueue()

        def task(number: int, flow: Flow[T]) -> None:
            try:
                done.put((number, _run_flow(flow)))
            except BaseException as error:  # noqa: BLE001 - it is raised where the flows were asked for
                done.put((number, error))

        for number, flow in enumerate(self._flows):
            start_daemon_thread(partial(task, number, flow), "flow")
        results: list[FlowResult[T] | None] = [None] * len(self._flows)
        while None in results:
            try:
                number, outcome = done.get(timeout=self._deadline.remaining())
            except Empty:
                if self._deadline.passed:
                    break
                continue  # see `pause_deadlines`
            if isinstance(outcome, BaseException):
                raise outcome
            results[number] = outcome
        return [self._make_timeout_result() if result is None else result for result in results]

    async def perform_async(self) -> list[FlowResult[T]]:
        tasks = [asyncio.ensure_future(_run_flow_async(flow)) for flow in self._flows]
        try:
            while (await asyncio.wait(tasks, timeout=self._deadline.remaining()))[1] and not self._deadline.passed:
                pass  # see `pause_deadlines`
            return [task.result() if task.done() else self._make_timeout_result() for task in tasks]
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    def _make_timeout_result(self) -> FlowResult[T]:
        return FlowResult(None, self._deadline.error(self._what))


def _run_flow[T](flow: Flow[T]) -> FlowResult[T]:
    try:
        return FlowResult(blocking.run(flow), None)
    except FactoryWagerError as error:
        return FlowResult(None, error)


async def _run_flow_async[T](flow: Flow[T]) -> FlowResult[T]:
    try:
        return FlowResult(await asynchronous.run(flow), None)
    except FactoryWagerError as error:
        return FlowResult(None, error)
