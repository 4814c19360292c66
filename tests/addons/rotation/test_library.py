"""`Rotation`, in the blocking and the async API."""

import asyncio
import os
import threading

import pytest

from addons.rotation.campaign import SERVICE, store
from factorywager import AsyncSecrets, Rotation, blocking
from factorywager.addons.rotation.drivers.generated import Generated
from factorywager.errors import NotFoundError
from factorywager.flow import Deadline, Flow, Work
from factorywager.model import Secret
from factorywager.model.home import records_directory
from factorywager.stores.vault.store import VaultStore
from factorywager.system.files.lock import FileLock
from harness.process import WAIT_TIMEOUT, eventually


def test_blocking_api_rotates_reports_status_and_undoes() -> None:
    store("key", "made-up")
    with blocking.Secrets(VaultStore(os.environ["FACTORYWAGER_HOME"]), service=SERVICE) as secrets:
        rotation = blocking.Rotation(secrets)
        done = rotation.rotate("key", "generated", options={"length": 40})
        assert (done.name, done.state, done.waits_until) == ("key", "done", None)
        assert [each.state for each in rotation.status()] == ["done"]
        assert len(str(secrets.get("key"))) == 40
        with pytest.raises(NotFoundError, match="key: no rotation found for this secret"):
            rotation.resume("key")
        rotation.undo("key")
        assert (secrets.get("key"), rotation.status("key")) == ("made-up", [])


def test_async_api_gets_a_manual_value_from_the_ask_callback() -> None:
    async def work() -> str | None:
        secrets = AsyncSecrets(VaultStore(os.environ["FACTORYWAGER_HOME"]), service=SERVICE)
        done = await Rotation(secrets).rotate("key", "by-hand", ask=lambda question: Secret("typed"))
        assert done.state == "done"
        return await secrets.get("key")

    store("key", "made-up")
    assert asyncio.run(work()) == "typed"


def test_canceled_rotation_holds_the_lock_until_its_thread_ends(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """A thread cannot be stopped: a value that it installs after an undo would lock everybody out."""
    begun, answered = threading.Event(), threading.Event()

    def install(driver: Generated, new: Secret, old: Secret | None) -> Flow[None]:
        yield Work(lambda: begun.set() or answered.wait(WAIT_TIMEOUT), Deadline(WAIT_TIMEOUT))

    async def work() -> None:
        secrets = AsyncSecrets(VaultStore(os.environ["FACTORYWAGER_HOME"]), service=SERVICE)
        rotating = asyncio.ensure_future(Rotation(secrets).rotate("key", "generated"))
        assert await asyncio.to_thread(begun.wait, WAIT_TIMEOUT)
        rotating.cancel()
        with pytest.raises(asyncio.CancelledError):
            await rotating

    store("key", "made-up")
    monkeypatch.setattr(Generated, "install", install)
    asyncio.run(work())
    lock = FileLock(f"{records_directory('rotations', 'vault')}/lock")
    assert not lock.try_acquire()
    answered.set()
    eventually(lock.try_acquire, "the lock is free")
    lock.close()
