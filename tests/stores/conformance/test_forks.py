"""A program that forks (multiprocessing, a pre-forking server): both sides go on using the store they had."""

import itertools
import os
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from multiprocessing import get_context
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import SecretReleasedError
from factorywager.stores.memory import MemoryStore
from factorywager.stores.secret_service.prompts import DaemonPrompts
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Store
from factorywager.stores.vault.store import VaultStore
from factorywager.stores.vault.wire import Mode
from harness.forks import fork, status_of
from harness.plugin.repeats import often
from harness.stores import STORES

# A child forked while another thread holds the tracer's lock would wait for it.
pytestmark = [pytest.mark.external, pytest.mark.unmeasured]

# macOS's frameworks do not survive a fork; tests/stores/keychain shows that the store says so.
KINDS = [kind for kind in STORES if "keychain" not in kind]
# Memory's values are in pages that a fork wipes, so it has tests of its own at the end.
lasting = pytest.mark.parametrize("store", [kind for kind in KINDS if kind != "memory"], indirect=True)

_numbers = itertools.count()


@pytest.fixture
def service() -> str:
    """A service no other test uses: the keyring behind them is one."""
    return f"com.example.forks{next(_numbers)}"


def _in_child(work: Callable[[], bool]) -> int:
    """Exit status of a forked child: 0 where ``work`` held, 14 (as a signal) where it hung, also on a busy machine."""

    def child() -> None:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(90)
        assert work()

    return status_of(fork(child))


@contextmanager
def _at_work(*tasks: Callable[[], object]) -> Iterator[None]:
    """Threads that repeat these tasks until the block ends; what one of them raises fails the test."""
    ended = threading.Event()
    raised: list[BaseException] = []

    def repeat(task: Callable[[], object]) -> None:
        try:
            while not ended.is_set():
                task()
        except BaseException as error:
            raised.append(error)

    threads = [threading.Thread(target=repeat, args=(task,)) for task in tasks]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        ended.set()
        for thread in threads:
            thread.join()
    assert not raised, raised


def _another(store: Store) -> Store:
    """A second store object over the same entries."""
    return type(store)() if store.name == "secret-service" else type(store)(store.home)


def _stretches(store: VaultStore) -> bool:
    """Whether opening it is slow by design."""
    in_force = store.access.home.read_header()
    return in_force is not None and in_force.header.mode is Mode.PASSPHRASE


def _open_and_read(store: Store, service: str) -> None:
    with Secrets(_another(store), interactive=False, timeout=60) as fresh:
        assert fresh.get(service, "token") == "one"


def _read_in_process(home: str | None, service: str, environment: dict[str, str]) -> str | None:
    """For the children of multiprocessing; a server of forks has the environment of the test that started it."""
    os.environ.clear()  # what that test set must be gone too
    os.environ.update(environment)
    store = SecretServiceStore() if home is None else VaultStore(home)
    with Secrets(store, interactive=False, timeout=60) as secrets:
        secrets.set(service, f"of {os.getpid()}", "two")
        return secrets.get(service, "token")


@lasting
def test_parent_and_child_can_both_use_the_store_after_a_fork(store: Store, service: str) -> None:
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")

    def child() -> bool:
        secrets.set(service, "from the child", "two")
        return secrets.get(service, "token") == "one" and secrets.get_many(service)["from the child"] == "two"

    assert _in_child(child) == 0
    assert secrets.get_many(service) == {"token": "one", "from the child": "two"}


@lasting
def test_forked_child_can_open_a_new_client_and_read_the_parents_secret(store: Store, service: str) -> None:
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")
    assert _in_child(lambda: _open_and_read(store, service) is None) == 0


@pytest.mark.long
@lasting
def test_child_can_use_the_store_if_forked_while_threads_are_using_it(store: Store, service: str) -> None:
    """The threads are reading, writing, connecting and watching at the time of the fork."""
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")

    def child() -> bool:
        secrets.set(service, "from the child", "two")
        _open_and_read(store, service)
        return secrets.get(service, "token") == "one" and secrets.get(service, "from the child") == "two"

    with secrets.watch(service) as changes:
        watcher = threading.Thread(target=lambda: [next(changes) for _ in range(2)], daemon=True)
        watcher.start()
        with _at_work(
            lambda: secrets.get_many(service),
            lambda: secrets.set(service, "busy", "x" * 100),
            lambda: _open_and_read(store, service),
        ):
            times = 4 if store.name == "vault" and _stretches(store) else often(60)
            assert [_in_child(child) for _ in range(times)] == [0] * times
        secrets.set(service, "last", "three")
        watcher.join(60)
        assert not watcher.is_alive()
    assert secrets.get(service, "from the child") == "two"


@pytest.mark.long
@lasting
def test_grandchild_process_can_read_the_store(store: Store, service: str) -> None:
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")

    def child() -> bool:
        assert secrets.get(service, "token") == "one"
        with _at_work(lambda: secrets.get(service, "token"), lambda: secrets.set(service, "busy", "x")):
            return all(_in_child(lambda: secrets.get(service, "token") == "one") == 0 for _ in range(5))

    with _at_work(lambda: secrets.set(service, "busy", "y")):
        assert _in_child(child) == 0
    assert secrets.get(service, "token") == "one"


@pytest.mark.long
@lasting
def test_closing_the_store_in_a_child_does_not_affect_the_parent(store: Store, service: str) -> None:
    """Objects that the child inherited are collected and closed there, while the parent writes."""
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")

    def close() -> bool:
        store.close()
        return True

    with _at_work(lambda: secrets.set(service, "busy", "x"), lambda: secrets.get(service, "token")):
        for _ in range(often(20)):
            assert _in_child(close) == 0
    assert secrets.get(service, "token") == "one"


@pytest.mark.long
@lasting
@pytest.mark.parametrize("method", ["fork", "forkserver", "spawn"])
def test_process_pool_workers_can_read_the_store(store: Store, service: str, method: str) -> None:
    secrets = Secrets(store, interactive=False, timeout=60)
    secrets.set(service, "token", "one")
    home = getattr(store, "home", None)
    with _at_work(lambda: secrets.get(service, "token"), lambda: secrets.set(service, "busy", "x")):
        with ProcessPoolExecutor(2, mp_context=get_context(method)) as pool:
            jobs = [pool.submit(_read_in_process, home, service, dict(os.environ)) for _ in range(4)]
            assert [job.result(60) for job in jobs] == ["one"] * 4


def test_child_does_not_inherit_the_parents_open_prompt() -> None:
    prompts = DaemonPrompts()
    prompts._transition("shown")
    assert status_of(fork(lambda: prompts._transition("shown"))) == 0  # its own
    prompts._transition("completed")


# --- memory ---------------------------------------------------------------------------------------------


@pytest.mark.long
def test_memory_store_in_a_child_raises_for_values_set_before_the_fork(service: str) -> None:
    secrets = Secrets(MemoryStore(), timeout=60)
    secrets.set(service, "token", "one")

    def child() -> bool:
        assert secrets.exists(service, "token")
        with pytest.raises(SecretReleasedError, match=r"token.* is not available in a forked child") as caught:
            secrets.get(service, "token")
        assert "set it again" in (caught.value.hint or "")
        secrets.set(service, "token", "two")
        secrets.set(service, "from the child", "three")
        return secrets.get_many(service) == {"token": "two", "from the child": "three"}

    with _at_work(lambda: secrets.set(service, "token", "one"), lambda: secrets.list(service)):
        assert [_in_child(child) for _ in range(often(60))] == [0] * often(60)
    assert secrets.get_many(service) == {"token": "one"}


@pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot fork")
@pytest.mark.parametrize("cache", [None, 60])
def test_vault_works_after_a_fork_that_bypasses_pythons_fork_hooks(tmp_path: Path, cache: int | None) -> None:
    """uWSGI forks its workers so, after the program has been loaded."""
    program = f"""
import ctypes, os
from factorywager.blocking import Secrets
secrets = Secrets("vault", service="com.example.forks", cache={cache})
secrets.set("old", "made-up-1")
secrets.get("old")
child = ctypes.PyDLL(None).fork()
if child == 0:
    assert secrets.get("old") == "made-up-1"
    secrets.set("new", "made-up-2")
    os._exit(0)
assert os.waitpid(child, 0)[1] == 0
print(secrets.get("new"))
"""
    env = {**os.environ, "FACTORYWAGER_HOME": str(tmp_path / "vault")}
    done = subprocess.run([sys.executable, "-c", program], env=env, capture_output=True, text=True, timeout=60)
    assert done.returncode == 0, done.stderr
    assert done.stdout == "made-up-2\n", done.stderr
