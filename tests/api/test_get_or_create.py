"""`get_or_create` creates a value once, and all concurrent callers get the stored value."""

import asyncio
import gc
import threading
from collections.abc import Callable
from typing import Any
from uuid import uuid4

import pytest

from factorywager import AsyncSecrets
from factorywager.blocking import Secrets
from factorywager.errors import ArgumentTypeError, DeadlineError
from factorywager.flow import Flow, Pause
from factorywager.middleware.verbs import making
from factorywager.model import Ref, Secret
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms
from factorywager.testing import caller as kit

SERVICE = "com.example.making"
CALLERS = 12


class Slow(MemoryStore):
    """Every read gives the others a chance; like a keyring, it has no step that stores an absent entry only."""

    create: Any = None

    def get(self, ref: Ref, terms: Terms) -> Flow[Secret | None]:
        yield Pause(0.001)
        return (yield from super().get(ref, terms))


class Maker:
    """Makes another value each time."""

    def __init__(self) -> None:
        self.made: list[str] = []

    def __call__(self) -> str:
        self.made.append(uuid4().hex)
        return self.made[-1]

    async def awaited(self) -> str:
        await asyncio.sleep(0)
        return self()


def test_concurrent_threads_create_the_value_once() -> None:
    store, make = Slow(), Maker()
    facades = [Secrets(store, service=SERVICE) for _ in range(CALLERS)]  # each with connections of its own
    got = kit.in_threads([lambda own=own: own.get_or_create("key", make) for own in facades])
    assert set(got) == set(make.made)
    assert len(make.made) == 1
    assert facades[0].get("key") == make.made[0]
    assert ("memory", Ref(SERVICE, "key")) not in making._creation_locks


@pytest.mark.parametrize("function", ["__call__", "awaited"])
def test_concurrent_asyncio_tasks_create_the_value_once(function: str) -> None:
    secrets, maker = AsyncSecrets(Slow(), service=SERVICE), Maker()
    make: Callable[[], Any] = getattr(maker, function)

    async def main() -> list[str]:
        return await asyncio.gather(*(secrets.get_or_create("key", make) for _ in range(CALLERS)))

    assert asyncio.run(main()) == maker.made * CALLERS
    assert len(maker.made) == 1


def test_concurrent_threads_and_asyncio_tasks_together_create_the_value_once() -> None:
    store, maker = Slow(), Maker()

    async def main() -> list[str]:
        secrets = AsyncSecrets(store, service=SERVICE)
        return await asyncio.gather(*(secrets.get_or_create("key", maker.awaited) for _ in range(CALLERS)))

    def one() -> list[str]:
        return [Secrets(store, service=SERVICE).get_or_create("key", maker)]

    got = kit.in_threads([lambda: asyncio.run(main()), *[one] * CALLERS])
    assert {value for values in got for value in values} == set(maker.made)
    assert len(maker.made) == 1


def test_waiting_caller_creates_the_value_if_the_first_factory_fails() -> None:
    secrets, maker = Secrets(Slow(), service=SERVICE), Maker()
    entered, go_on = threading.Event(), threading.Event()

    def failing() -> str:
        entered.set()
        go_on.wait(60)
        raise ConnectionError

    def first() -> None:
        with pytest.raises(ConnectionError):
            secrets.get_or_create("key", failing)

    def second() -> str:
        entered.wait(60)
        go_on.set()
        return secrets.get_or_create("key", maker)

    assert kit.in_threads([first, second])[1:] == maker.made
    assert ("memory", Ref(SERVICE, "key")) not in making._creation_locks


def test_a_nested_call_for_the_same_name_does_not_deadlock() -> None:
    """As one vault does whose value comes from another one."""
    one, other = Secrets(Slow(), service=SERVICE), Secrets(Slow(), service=SERVICE)
    assert one.get_or_create("key", lambda: other.get_or_create("key", lambda: "made")) == "made"

    async def main() -> str:
        one, other = AsyncSecrets(Slow(), service=SERVICE), AsyncSecrets(Slow(), service=SERVICE)
        return await one.get_or_create("key", lambda: other.get_or_create("key", lambda: "made"))

    assert asyncio.run(main()) == "made"


def test_a_blocking_call_inside_an_async_factory_does_not_deadlock() -> None:
    store = Slow()

    async def making() -> str:
        return Secrets(store, service=SERVICE, timeout=20).get_or_create("key", lambda: "blocking")

    async def main() -> list[str]:
        secrets = AsyncSecrets(store, service=SERVICE)
        return await asyncio.gather(secrets.get_or_create("key", making), secrets.get_or_create("key", making))

    assert asyncio.run(main()) == ["blocking"] * 2


def test_waiting_for_another_creator_times_out(facade: str, open_secrets: Callable[..., kit.Caller]) -> None:
    store, entered, go_on = Slow(), threading.Event(), threading.Event()

    def make() -> str:
        entered.set()
        go_on.wait(60)
        return "made"

    def first() -> str:
        return Secrets(store, service=SERVICE, timeout=0.01).get_or_create("key", make)

    def second() -> None:
        entered.wait(60)
        try:
            with pytest.raises(DeadlineError, match="the lock for creating this secret did not become available"):
                open_secrets(store, service=SERVICE, timeout=0.05).get_or_create("key", make)
        finally:
            go_on.set()

    assert kit.in_threads([first, second])[0] == "made"  # the time that it takes to make one does not count


def test_blocking_api_rejects_an_async_factory() -> None:
    with pytest.raises(ArgumentTypeError, match="use AsyncSecrets"):
        Secrets(MemoryStore(), service=SERVICE).get_or_create("key", Maker().awaited)  # type: ignore[arg-type]
    gc.collect()  # a coroutine that was never awaited would be reported here


def test_async_factory_returning_a_non_string_is_rejected() -> None:
    async def make() -> Any:
        return 5

    with pytest.raises(ArgumentTypeError, match="Expected 'value' to be a string"):
        asyncio.run(AsyncSecrets(MemoryStore(), service=SERVICE).get_or_create("key", make))


def test_get_or_create_works_with_an_unwritable_state_directory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", "/dev/null")
    secrets = Secrets(Slow(), service=SERVICE)
    assert secrets.get_or_create("key", lambda: "made") == secrets.get("key") == "made"


def test_waiting_task_creates_the_value_if_the_creating_task_is_canceled() -> None:
    async def main() -> str:
        secrets, entered = AsyncSecrets(Slow(), service=SERVICE), asyncio.Event()

        async def endless() -> str:
            entered.set()
            return await asyncio.Future()

        first = asyncio.create_task(secrets.get_or_create("key", endless))
        await entered.wait()
        second = asyncio.create_task(secrets.get_or_create("key", lambda: "made"))
        await asyncio.sleep(0)
        first.cancel()
        return await second

    assert asyncio.run(main()) == "made"
