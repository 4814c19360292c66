"""`stores.remote.request_each`: many requests to one server."""

import asyncio
import threading

import pytest

from factorywager.flow import Deadline, Flow, Work, abandoned_calls, asynchronous
from factorywager.stores.remote import request_each
from factorywager.stores.store import Terms

AMPLE = 60.0
NAMES = [str(number) for number in range(10)]


@pytest.fixture(autouse=True)
def near(monkeypatch: pytest.MonkeyPatch) -> None:
    """However slow this machine is."""
    monkeypatch.setattr("factorywager.stores.remote._PARALLEL_THRESHOLD", AMPLE)


def terms() -> Terms:
    return Terms(Deadline(AMPLE), interactive=False)


def test_asyncio_uses_one_worker_thread_for_a_fast_server() -> None:
    def one(_name: str) -> Flow[int]:
        return (yield Work(threading.get_ident, terms().deadline))

    first, *others = asyncio.run(asynchronous.run(request_each(NAMES, one, terms(), is_read_only=True))).values()
    assert threading.get_ident() not in {first, *others}
    assert len({*others}) == 1


def test_request_each_sends_no_more_requests_after_its_task_is_canceled() -> None:
    asked: list[str] = []
    waits, goes_on, ended = threading.Event(), threading.Event(), threading.Event()

    def one(name: str) -> Flow[None]:
        asked.append(name)
        if len(asked) == 3:
            waits.set()
            yield Work(lambda: goes_on.wait(AMPLE), terms().deadline)

    async def main() -> None:
        abandoned_calls.get_abandoned_calls()
        task = asyncio.create_task(asynchronous.run(request_each(NAMES, one, terms(), is_read_only=True)))
        await asyncio.to_thread(waits.wait)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        goes_on.set()
        abandoned_calls.run_after_abandoned_calls(ended.set)
        await asyncio.to_thread(ended.wait)

    asyncio.run(main())
    assert asked == NAMES[:3]
