"""Objects that are dropped, abandoned or closed release their socket, thread and subscription."""

import asyncio
import gc
import os
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.errors import StoreError
from factorywager.stores.store import Store
from factorywager.system.bus.wire import conversation
from harness.process import eventually
from harness.stores import open_store

pytestmark = pytest.mark.external

SERVICE = "com.example.given.back"


@pytest.fixture(params=["memory", "secret service", "vault with a key file"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Callable[[], Store]:
    """Makes the same store each time; memory is another one each time."""
    return lambda: open_store(request.param, tmp_path, request.getfixturevalue)


def _held() -> tuple[int, int]:
    gc.collect()
    return len(os.listdir("/proc/self/fd")), threading.active_count()


@pytest.mark.long
@pytest.mark.parametrize("cache", [None, 600])
def test_garbage_collected_clients_release_their_resources(store: Callable[[], Store], cache: float | None) -> None:
    def use() -> None:
        secrets = Secrets(store(), service=SERVICE, interactive=False, cache=cache)
        secrets.set(SERVICE, "token", "one")
        for _ in range(3):
            assert secrets.get("token") == "one"

    use()
    before = _held()
    for _ in range(10):
        use()
    eventually(lambda: _held() <= before, f"as at the start: {before}")


@pytest.mark.long
def test_garbage_collected_async_clients_release_their_resources(store: Callable[[], Store]) -> None:
    async def use() -> None:
        secrets = AsyncSecrets(store(), service=SERVICE, interactive=False, cache=600)
        await secrets.set(SERVICE, "token", "one")
        for _ in range(3):
            assert await secrets.get("token") == "one"

    asyncio.run(use())
    before = _held()
    for _ in range(5):
        asyncio.run(use())
    eventually(lambda: _held()[0] <= before[0], f"as at the start: {before}")


def test_watch_reports_only_changes_made_after_it_starts(store: Callable[[], Store]) -> None:
    """A daemon's signals of what was changed before may still be on their way."""
    shared = store()
    mine, other = (Secrets(one, service=SERVICE, interactive=False) for one in (shared, shared))
    if shared.name == "secret-service":
        other = Secrets(store(), service=SERVICE, interactive=False)
    for turn in range(10):
        other.set(f"before {turn}", "one")
        with mine.watch() as changes:
            other.set(f"after {turn}", "one")
            assert next(changes).name == f"after {turn}"


def test_unreferenced_watch_is_unregistered_by_garbage_collection(
    store: Callable[[], Store], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Also, an unread watch does not close the shared connection."""
    monkeypatch.setattr(conversation, "MAX_QUEUED_SIGNALS", 20)
    secrets = Secrets(store(), service=SERVICE, interactive=False)
    for number in range(3):
        watch = secrets.watch()
        secrets.set(SERVICE, "token", f"{number}")
        for _ in watch:
            break
        del watch
    gc.collect()
    assert secrets._watches == {}
    kept = secrets.watch()  # and never read
    for number in range(60):
        secrets.set(SERVICE, "token", f"value {number}")
        assert secrets.get("token") == f"value {number}"
    kept.close()
    assert list(kept) == []
    secrets.close()


@pytest.mark.parametrize("closed", ["the watch", "the facade"])
def test_closing_ends_a_watch_on_another_thread(store: Callable[[], Store], closed: str) -> None:
    secrets = Secrets(store(), service=SERVICE, interactive=False)
    watch = secrets.watch()
    ended = threading.Event()
    seen: list[Any] = []

    def follow() -> None:
        try:
            seen.extend(watch)
        except StoreError as error:
            seen.append(error)
        ended.set()

    thread = threading.Thread(target=follow, daemon=True)
    thread.start()
    secrets.set(SERVICE, "token", "begun")
    (watch if closed == "the watch" else secrets).close()
    assert ended.wait(60), "the watch goes on"
    assert not [each for each in seen if isinstance(each, Exception)]
    assert list(watch) == []
    secrets.set(SERVICE, "token", "again")
    assert secrets.get("token") == "again"
    secrets.close()


@pytest.mark.parametrize("where", ["the loop", "another thread"])
def test_closing_ends_a_watch_in_asyncio(store: Callable[[], Store], where: str) -> None:
    async def main() -> None:
        secrets = AsyncSecrets(store(), service=SERVICE, interactive=False)
        seen: list[Any] = []
        running = asyncio.Event()

        async def follow() -> None:
            async for change in secrets.watch():
                seen.append(change)
                running.set()

        task = asyncio.create_task(follow())
        while not running.is_set():
            await secrets.set(SERVICE, "token", f"{len(seen)}")
            await asyncio.sleep(0)
        if where == "the loop":
            await secrets.aclose()
        else:
            await asyncio.to_thread(lambda: asyncio.run(secrets.aclose()))
        await asyncio.wait_for(task, 20)
        await secrets.set(SERVICE, "token", "again")
        assert await secrets.get("token") == "again"
        await secrets.aclose()

    asyncio.run(main())
