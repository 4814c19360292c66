"""Run flows in turn on one thread, so that one of them takes a costly step for all, such as replacing a file."""

from collections.abc import Hashable, Iterable
from contextlib import ExitStack, closing
from typing import Any

from .request import Flow, Request


class Join[T](Request["list[T]"]):
    """Offers a task, and returns the tasks that this flow must do now: outside `run_joined`, just that one.

    It returns none if another flow has had its turn to do them. The task itself must record the outcome.

    Args:
        key: is equal for the tasks that can be done together.
    """

    __slots__ = ("key", "task")

    def __init__(self, key: Hashable, task: T) -> None:
        self.key = key
        self.task = task

    def perform(self) -> list[T]:
        return [self.task]

    async def perform_async(self) -> list[T]:
        return [self.task]


def run_joined(flows: Iterable[Flow[None]]) -> Flow[None]:
    """Run each flow up to its `Join`, then give all tasks to the last one, whose deadline is the latest.

    After an error, no further flow starts. Those that have started run to their end, and the first error is raised.
    """
    waiting: dict[Hashable, list[tuple[Flow[None], Any]]] = {}
    errors: list[Exception] = []

    def advance(flow: Flow[None], tasks: list[Any] | None) -> Flow[None]:
        try:
            join = yield from _run_until_join(flow, tasks)
        except Exception as error:  # noqa: BLE001 - it is raised at the end
            errors.append(error)
            return
        if join is not None:
            waiting.setdefault(join.key, []).append((flow, join.task))

    with ExitStack() as started:
        for flow in flows:
            yield from advance(started.enter_context(closing(flow)), None)
            if errors:
                break

        while waiting:
            group = waiting.pop(next(iter(waiting)))
            *others, last = (flow for flow, _ in group)
            yield from advance(last, [task for _, task in group])
            for flow in others:
                yield from advance(flow, [])
    if errors:
        raise errors[0]


def _run_until_join(flow: Flow[None], tasks: list[Any] | None) -> Flow[Join[Any] | None]:
    """Pass a flow's other requests on to the driver. Return ``None`` at its end."""
    try:
        request = flow.send(tasks)
        while not isinstance(request, Join):
            try:
                result = yield request
            except GeneratorExit:
                raise
            except BaseException as error:  # noqa: BLE001 - the flow decides what to do with it
                request = flow.throw(error)
            else:
                request = flow.send(result)
    except StopIteration:
        return None
    return request
