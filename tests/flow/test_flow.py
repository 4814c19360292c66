"""The two drivers, the deadline, the gate and the workers: one body, two worlds, and no wait without an end."""

import asyncio
import os
import random
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from functools import partial
from types import SimpleNamespace
from typing import Any

import pytest

from factorywager.errors import ConflictError, DeadlineError
from factorywager.flow import Abandonable, Deadline, Flow, Lock, Pause, Work, abandoned_calls, asynchronous, blocking
from factorywager.flow.request import pause_deadlines
from factorywager.flow.wakeup import Wakeup
from harness.caller import in_threads
from harness.process import WAIT_TIMEOUT, eventually
from harness.timing import GRACE


def _work(function: Callable[[], Any], seconds: float | None = 60) -> Work[Any]:
    return Work(function, Deadline(seconds))


def test_driver_sends_each_request_result_into_the_generator_and_returns_its_value(run) -> None:
    def flow() -> Flow[int]:
        first = yield _work(lambda: 20)
        yield Pause(0)
        second = yield _work(lambda: 22)
        return first + second

    assert run(flow()) == 42


def test_a_call_without_its_own_timeout_is_abandoned_at_the_deadline(run) -> None:
    release, ended = threading.Event(), threading.Event()

    def forever() -> None:
        release.wait(60)
        ended.set()

    def flow() -> Flow[str]:
        try:
            yield Abandonable(forever, Deadline(0.1))
        except DeadlineError:
            return (yield Abandonable(lambda: "another", Deadline(60)))
        return "it ended"

    assert run(flow()) == "another"
    assert not ended.is_set()
    release.set()
    assert ended.wait(60)


def test_exception_from_an_abandonable_request_is_raised_inside_the_flow_generator(run) -> None:
    def flow() -> Flow[str]:
        with pytest.raises(ZeroDivisionError):
            yield Abandonable(lambda: 1 / 0, Deadline(None))
        return "raised"

    assert run(flow()) == "raised"


def test_exception_from_a_yielded_request_can_be_caught_inside_the_flow_generator(run) -> None:
    def flow() -> Flow[str]:
        try:
            yield _work(lambda: 1 / 0)
        except ZeroDivisionError:
            return "caught"
        return "not raised"

    assert run(flow()) == "caught"


def test_uncaught_error_closes_the_flow_and_reaches_the_caller(run) -> None:
    closed = []

    def flow() -> Flow[None]:
        try:
            yield _work(lambda: {}["absent"])
        finally:
            closed.append(True)

    with pytest.raises(KeyError):
        run(flow())
    assert closed == [True]


def test_blocking_driver_runs_requests_on_the_calling_thread() -> None:
    def flow() -> Flow[threading.Thread]:
        return (yield _work(threading.current_thread))

    assert blocking.run(flow()) is threading.current_thread()


def test_the_asyncio_driver_does_not_block_the_loop() -> None:
    release = threading.Event()

    async def main() -> bool:
        def flow() -> Flow[bool]:
            return (yield _work(lambda: release.wait(60)))

        task = asyncio.ensure_future(asynchronous.run(flow()))
        await asyncio.sleep(0)
        release.set()  # only reached if the loop is free while the call blocks
        return await task

    assert asyncio.run(main()) is True


def test_a_stuck_call_frees_the_asyncio_caller_at_the_deadline() -> None:
    release = threading.Event()

    def flow() -> Flow[None]:
        yield _work(lambda: release.wait(60), seconds=0.05)

    began = time.monotonic()
    with pytest.raises(DeadlineError):
        asyncio.run(asynchronous.run(flow()))
    assert time.monotonic() - began < GRACE
    release.set()


def test_canceling_the_asyncio_task_raises_cancelled_error_inside_the_flow_generator() -> None:
    release = threading.Event()
    seen: list[str] = []

    def flow() -> Flow[None]:
        try:
            yield _work(lambda: release.wait(60))
        except asyncio.CancelledError:
            seen.append("canceled")
            raise
        finally:
            seen.append("closed")

    async def main() -> None:
        task = asyncio.ensure_future(asynchronous.run(flow()))
        await asyncio.sleep(0)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task

    asyncio.run(main())
    release.set()
    assert seen == ["canceled", "closed"]


def test_asyncio_driver_finishes_all_calls_if_they_outnumber_the_worker_threads() -> None:
    async def main() -> list[int]:
        def flow(number: int) -> Flow[int]:
            return (yield _work(lambda: number))

        return await asyncio.gather(*(asynchronous.run(flow(number)) for number in range(100)))

    assert asyncio.run(main()) == list(range(100))


def test_worker_threads_work_in_a_forked_child() -> None:
    """Threads do not survive a fork; the child must get its own."""

    async def answer() -> int:
        def flow() -> Flow[int]:
            return (yield _work(lambda: 7))

        return await asynchronous.run(flow())

    assert asyncio.run(answer()) == 7
    child = os.fork()
    if child == 0:
        try:
            os._exit(asyncio.run(answer()))
        finally:
            os._exit(99)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 7


@pytest.mark.external
def test_a_stuck_worker_does_not_hold_up_the_interpreter_s_exit() -> None:
    code = """
import asyncio, threading
from factorywager.errors import DeadlineError
from factorywager.flow import Deadline, Work
async def main():
    try: await Work(threading.Event().wait, Deadline(0.05)).perform_async()
    except DeadlineError: print("deadline")
asyncio.run(main())
"""
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, timeout=60, check=False)
    assert done.stdout == "deadline\n", done.stderr
    assert done.returncode == 0, done.stderr


# --- deadline -----------------------------------------------------------------------------------------


def test_a_deadline_counts_down_and_stops_at_zero(monkeypatch: pytest.MonkeyPatch) -> None:
    now = int(time.monotonic()) + 1  # after the pauses of earlier tests
    monkeypatch.setattr("factorywager.flow.request.time", SimpleNamespace(monotonic=lambda: now))
    deadline = Deadline(20)
    now += 5
    assert deadline.remaining() == 15
    assert not deadline.passed
    now += 16
    assert deadline.passed
    assert deadline.remaining() == 0


def test_a_pause_counts_if_it_begins_in_the_same_tick_as_the_deadline(monkeypatch: pytest.MonkeyPatch) -> None:
    now = 0.1  # 0.1 + 20 - 20 is more than 0.1
    monkeypatch.setattr("factorywager.flow.request.time", SimpleNamespace(monotonic=lambda: now))
    monkeypatch.setattr("factorywager.flow.request._pauses", [])
    deadline = Deadline(20)
    with pause_deadlines():
        now += 60
    assert deadline.remaining() == pytest.approx(20)
    assert Deadline(20).remaining() == pytest.approx(20)  # an earlier pause adds nothing


def test_deadline_without_a_timeout_never_expires() -> None:
    assert Deadline(None).remaining() is None
    assert not Deadline(None).passed


def test_deadline_error_states_the_action_and_the_timeout() -> None:
    error = Deadline(1.5).error("the prompt was not answered")
    assert str(error) == "the prompt was not answered within 1.5 s"
    assert error.hint


# --- gate ---------------------------------------------------------------------------------------------


def _inside(gate: Lock, deadline: Deadline, body: Callable[[], Flow[None]]) -> Flow[None]:
    yield gate.acquire(deadline)
    try:
        yield from body()
    finally:
        gate.release()


class _Room:
    """Notes how many were inside at once."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self.inside = 0
        self.most = 0
        self.visits = 0

    def visit(self) -> Flow[None]:
        with self._lock:
            self.inside += 1
            self.visits += 1
            self.most = max(self.most, self.inside)
        try:
            yield Pause(0.001)
        finally:
            with self._lock:
                self.inside -= 1


def test_lock_is_exclusive_across_threads_and_event_loops() -> None:
    gate, room = Lock("the room"), _Room()

    def thread() -> None:
        for _ in range(10):
            blocking.run(_inside(gate, Deadline(20), room.visit))

    async def tasks() -> None:
        await asyncio.gather(*(asynchronous.run(_inside(gate, Deadline(20), room.visit)) for _ in range(20)))

    in_threads([thread, thread, lambda: asyncio.run(tasks()), lambda: asyncio.run(tasks())])
    assert (room.visits, room.most) == (60, 1)


class _Counting:
    """A lock that counts how often it was tried."""

    def __init__(self, lock: Any) -> None:
        self._lock = lock
        self.tries = 0
        self.release = lock.release

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        self.tries += 1
        return self._lock.acquire(blocking, timeout)


@pytest.mark.parametrize("given_up", [0, 100])
def test_lock_waiters_are_woken_one_at_a_time(given_up: int) -> None:
    """Two thousand first reads of a vault made two million tries, and none was done within 30 s."""
    gate = Lock("the room")
    counting: Any = _Counting(gate._lock)
    gate._lock = counting
    entered = []

    def enter(number: int) -> Flow[None]:
        entered.append(number)
        yield from ()

    async def main() -> None:
        await asynchronous.run(_enter(gate))
        crowd = [
            asyncio.ensure_future(asynchronous.run(_inside(gate, Deadline(20), partial(enter, number))))
            for number in range(300)
        ]
        await asyncio.sleep(0)
        gate.release()
        for task in crowd[:given_up]:
            task.cancel()
        await asyncio.gather(*crowd, return_exceptions=True)

    asyncio.run(main())
    assert entered == list(range(given_up, 300))
    assert counting.tries <= 2 * 300 + 1


def test_a_task_that_loses_the_race_for_a_lock_is_woken_again() -> None:
    """A newcomer takes the gate between another task's turn and its try; a thread returns it."""
    gate = Lock("the room")
    visits = []

    async def enter(deadline: Deadline) -> None:
        await asynchronous.run(_enter(gate, deadline))

    async def main() -> None:
        await enter(Deadline(60))
        woken = asyncio.ensure_future(enter(Deadline(20)))
        await asyncio.sleep(0)
        gate.release()
        newcomer = asyncio.ensure_future(enter(Deadline(20)))  # before the turn of the one that is woken
        await newcomer
        visits.append("newcomer")
        await asyncio.sleep(0)
        releaser = threading.Thread(target=gate.release)
        releaser.start()
        await woken
        visits.append("woken")
        releaser.join()

    asyncio.run(main())
    assert visits == ["newcomer", "woken"]


def test_a_free_lock_is_acquired_without_waiting() -> None:
    """Whatever threads, loops, newcomers, cancellations and deadlines do: whoever has the time gets in."""
    gate, room = Lock("the room"), _Room()
    deadlines = [[random.choice([0, 0.001, 0.02, 30, 30]) for _ in range(200)] for _ in range(3)]
    given_up = [[random.random() < 0.3 for _ in range(200)] for _ in range(3)]

    def thread() -> None:
        for _ in range(50):
            blocking.run(_inside(gate, Deadline(30), room.visit))

    async def tasks(number: int) -> None:
        crowd = []
        for seconds, canceled in zip(deadlines[number], given_up[number], strict=True):
            crowd.append(asyncio.ensure_future(asynchronous.run(_inside(gate, Deadline(seconds), room.visit))))
            if random.random() < 0.5:
                await asyncio.sleep(0)
            if canceled:
                random.choice(crowd).cancel()
        ends = await asyncio.gather(*crowd, return_exceptions=True)
        for seconds, end in zip(deadlines[number], ends, strict=True):
            assert end is None or isinstance(end, asyncio.CancelledError) or seconds < 30, repr(end)

    in_threads([thread, *(partial(asyncio.run, tasks(number)) for number in range(3))])
    assert room.most == 1
    assert gate._lock.acquire(blocking=False)


def test_waiting_for_a_held_lock_ends_at_the_deadline(run) -> None:
    gate = Lock("the room")
    holder = threading.Thread(target=lambda: blocking.run(_enter(gate)))
    holder.start()
    holder.join()
    began = time.monotonic()
    with pytest.raises(DeadlineError, match=r"the room did not become available within 0\.05 s"):
        run(_inside(gate, Deadline(0.05), lambda: iter(())))
    assert time.monotonic() - began < GRACE
    gate.release()
    run(_inside(gate, Deadline(60), _Room().visit))


def test_acquiring_a_lock_twice_on_one_thread_raises_conflict_error_instead_of_deadlocking() -> None:
    """As the handler of a signal that comes while the thread holds the gate would."""
    gate = Lock("the room")
    blocking.run(_enter(gate))
    with pytest.raises(ConflictError, match="this thread is already using the room"):
        blocking.run(_enter(gate))
    gate.release()
    blocking.run(_enter(gate))
    gate.release()


def _enter(gate: Lock, deadline: Deadline | None = None) -> Flow[None]:
    yield gate.acquire(deadline or Deadline(60))


def test_a_canceled_waiter_does_not_keep_the_lock() -> None:
    gate, room = Lock("the room"), _Room()

    async def main() -> None:
        await asynchronous.run(_enter(gate))
        waiters = [asyncio.ensure_future(asynchronous.run(_inside(gate, Deadline(60), room.visit))) for _ in range(3)]
        await asyncio.sleep(0)
        waiters[0].cancel()
        gate.release()
        await asyncio.gather(*waiters[1:])
        with pytest.raises(asyncio.CancelledError):
            await waiters[0]

    asyncio.run(main())
    assert (room.visits, room.most) == (2, 1)


def test_cleanup_waits_for_the_abandoned_call_of_a_canceled_task() -> None:
    begun, answered, ended = threading.Event(), threading.Event(), list[bool]()

    def wait() -> Flow[None]:
        yield Work(lambda: begun.set() or answered.wait(WAIT_TIMEOUT), Deadline(WAIT_TIMEOUT))

    async def work() -> None:
        abandoned_calls.get_abandoned_calls()
        task = asyncio.ensure_future(asynchronous.run(wait()))  # in a context of its own, as those of `Gather`
        await asyncio.to_thread(begun.wait, WAIT_TIMEOUT)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        abandoned_calls.run_after_abandoned_calls(lambda: ended.append(True))

    asyncio.run(work())
    assert ended == []
    answered.set()
    eventually(lambda: bool(ended), "the interrupted call returns")


def test_waking_a_task_of_a_closed_loop_does_nothing() -> None:
    """After Ctrl-C, a lock's holder is finalized after the loop has closed, and wakes the next in line."""
    loop = asyncio.new_event_loop()
    wakeup = Wakeup(loop)
    wakeup._future.add_done_callback(lambda _: None)  # as a waiting task does
    loop.close()
    wakeup.wake()
    assert not wakeup._future.done()
