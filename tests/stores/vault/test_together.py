"""Many at once: processes, threads, tasks, and a child that was forked."""

import asyncio
import contextlib
import os
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.errors import CorruptError, DeadlineError, UnavailableError
from factorywager.flow import asynchronous
from factorywager.model import Ref, Secret
from factorywager.stores.memory import ProcessMemory
from factorywager.stores.store import Options
from factorywager.stores.vault import engine
from factorywager.stores.vault.wire import Mode
from harness.forks import fork, status_of
from harness.timing import GRACE, RETRY_DEADLINE
from stores.vault.workshop import SERVICE, VaultStore, admin, database, problems, put, read, run, terms

pytestmark = pytest.mark.external

CREW = Path(__file__).with_name("crew.py")
MANY = 8


def crew(home: Path, *tasks: tuple[str, ...]) -> list[list[str]]:
    """Run so many processes, all beginning at once; gives what each printed after READY."""
    env = {**os.environ, "PYTHONPATH": str(CREW.parents[2])}
    processes = [
        subprocess.Popen(
            [sys.executable, str(CREW), str(home), *task],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=env,
            text=True,
        )
        for task in tasks
    ]
    for process in processes:
        assert process.stdout.readline() == "READY\n"
    for process in processes:
        process.stdin.write("\n")
        process.stdin.flush()
    said = [process.communicate(timeout=60)[0].split() for process in processes]
    assert [process.returncode for process in processes] == [0] * len(processes)
    return said


@pytest.mark.long
def test_eight_concurrent_first_writes_create_exactly_one_vault(home: Path) -> None:
    said = crew(home, *(("create", str(number)) for number in range(MANY)))
    assert sorted(said) == [["ADOPTED"]] * (MANY - 1) + [["CREATED"]]
    store = VaultStore(home)
    assert {name: read(store, name) for name in (f"from-{number}" for number in range(MANY))} == {
        f"from-{number}": f"made-up-{number}" for number in range(MANY)
    }
    assert problems(store) == []
    # the losers took what they had made with them
    assert len(list(home.glob("vault-*.db"))) == len(list(home.glob("vault-*.key"))) == 1
    assert not list(home.glob("vault-*.header"))
    store.close()


@pytest.mark.long
def test_eight_processes_writing_lose_nothing(home: Path) -> None:
    said = crew(home, *(("write", str(number), "40") for number in range(MANY)))
    assert said == [["DONE"]] * MANY
    store = VaultStore(home)
    infos = run(store.list(SERVICE, terms()))
    assert len(infos) == MANY * 40 + 1
    for worker in range(MANY):
        for number in range(40):
            assert read(store, f"worker-{worker}-{number}") == f"made-up-{worker}-{number}"
    assert problems(store) == []
    store.close()


def test_concurrent_threads_read_back_their_own_writes_through_one_store(vault: VaultStore) -> None:
    failures: list[BaseException] = []

    def work(index: int) -> None:
        try:
            for number in range(30):
                put(vault, f"thread-{index}", str(number))
                assert read(vault, f"thread-{index}") == str(number)
        except BaseException as error:
            failures.append(error)

    threads = [threading.Thread(target=work, args=(index,)) for index in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    assert failures == []


def test_concurrent_asyncio_tasks_read_back_their_own_writes_through_one_store(vault: VaultStore) -> None:
    async def chain(index: int) -> None:
        ref = Ref(SERVICE, f"task-{index}")
        for number in range(10):
            await asynchronous.run(vault.set(ref, Secret(str(number)), terms(), Options()))
            secret = await asynchronous.run(vault.get(ref, terms()))
            assert secret is not None
            assert secret.reveal() == str(number)
        assert await asynchronous.run(vault.delete(ref, terms()))

    async def main() -> None:
        await asyncio.gather(*(chain(index) for index in range(MANY)))

    asyncio.run(main())
    assert run(vault.list(None, terms())) == []


@pytest.mark.long
def test_canceled_async_set_stores_either_the_whole_value_or_nothing(vault: VaultStore) -> None:
    """The caller wipes the value when it gives up; a worker thread may be sealing it just then."""
    put(vault, "before", "made-up")

    async def main() -> None:
        for delay in range(40):
            value = Secret("made-up-" * 40_000)
            task = asyncio.ensure_future(
                asynchronous.run(vault.set(Ref(SERVICE, "canceled"), value, terms(), Options()))
            )
            await asyncio.sleep(delay / 20_000)
            task.cancel()
            with contextlib.suppress(asyncio.CancelledError):
                await task
            value.wipe()
            secret = await asynchronous.run(vault.get(Ref(SERVICE, "canceled"), terms()))
            assert secret is None or secret.reveal() == "made-up-" * 40_000

    asyncio.run(main())


def test_a_forked_child_uses_a_connection_of_its_own(vault: VaultStore) -> None:
    put(vault, "parent", "made-up")

    def child() -> None:
        assert read(vault, "parent") == "made-up"
        put(vault, "child", "made-up-too")

    assert status_of(fork(child)) == 0
    assert read(vault, "child") == "made-up-too"
    assert problems(vault) == []


@pytest.mark.smoke
@pytest.mark.long
def test_fork_during_a_transaction_does_not_roll_back_the_parents_write(vault: VaultStore) -> None:
    put(vault, "entry", "made-up-old")
    with vault.access.writing(terms().deadline) as opened:
        secret = Secret("made-up-new")
        opened.entries.set(Ref(SERVICE, "entry"), secret, None)

        def child() -> None:
            # this very thread was in the engine, whose state cannot be made whole here; the transaction is the parent's
            with pytest.raises(UnavailableError, match="forked during a vault operation"):
                put(vault, "child", "made-up")
            vault.close()
            import gc

            gc.collect()

        assert status_of(fork(child)) == 0
    assert read(vault, "entry") == "made-up-new"
    assert problems(vault) == []


def test_set_times_out_and_keeps_the_old_value_while_another_writer_holds_the_vault(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    one, other = open_vault(), open_vault()
    put(one, "entry", "made-up-old")
    assert read(other, "entry") == "made-up-old"
    with one.access.writing(terms().deadline):
        for seconds in (0.2, RETRY_DEADLINE):
            began = time.monotonic()
            with pytest.raises(DeadlineError) as caught:
                put(other, "entry", "made-up-new", seconds=seconds)
            if "did not open" not in str(caught.value):  # otherwise the deadline came before the wait
                break
        assert "busy" in str(caught.value)
        assert seconds - 0.05 < time.monotonic() - began < seconds + GRACE
        assert read(other, "entry") == "made-up-old"  # a writer does not keep readers out
    put(other, "entry", "made-up-new")
    assert read(one, "entry") == "made-up-new"


def test_get_raises_deadline_error_while_another_thread_holds_the_vault_connection(vault: VaultStore) -> None:
    put(vault, "entry", "made-up")
    inside, done = threading.Event(), threading.Event()

    def hold() -> None:
        with vault.access.borrow(terms().deadline):
            inside.set()
            done.wait(60)

    thread = threading.Thread(target=hold)
    thread.start()
    assert inside.wait(60)
    for seconds in (0.1, RETRY_DEADLINE):
        with pytest.raises(DeadlineError) as caught:
            run(vault.get(Ref(SERVICE, "entry"), terms(seconds)))
        if "did not open" not in str(caught.value):  # otherwise the deadline came before the wait
            break
    assert "did not become available" in str(caught.value)
    done.set()
    thread.join(60)
    assert read(vault, "entry") == "made-up"


def test_set_with_an_expired_deadline_raises_and_keeps_the_old_value(vault: VaultStore) -> None:
    put(vault, "entry", "made-up")
    with pytest.raises(DeadlineError):
        put(vault, "entry", "made-up-late", seconds=0)
    assert read(vault, "entry") == "made-up"


def test_open_store_keeps_working_after_another_client_rekeys_the_vault(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    one, other = open_vault(), open_vault()
    put(one, "entry", "made-up")
    old = database(home)
    run(admin(other).rekey(None, terms()))
    assert not old.exists()
    assert read(one, "entry") == "made-up"
    put(one, "later", "made-up-later")
    assert read(other, "later") == "made-up-later"


@pytest.mark.parametrize("mode", [Mode.KEY_FILE, Mode.SEALED])
def test_read_succeeds_if_a_rekey_removes_the_key_during_open(
    open_vault: Callable[..., VaultStore], mode: Mode
) -> None:
    """The key that the header has named is gone when it is looked for."""
    keeper = ProcessMemory()
    one, other = open_vault(os_store=keeper), open_vault(os_store=keeper)
    run(admin(other).init(mode, terms()))
    put(other, "entry", "made-up")
    open_key = one.access.keys.unwrap_master_key

    def open_late(*header: object, **options: object) -> object:
        one.access.keys.unwrap_master_key = open_key
        run(admin(other).rekey(None, terms()))
        return open_key(*header, **options)

    one.access.keys.unwrap_master_key = open_late
    assert read(one, "entry") == "made-up"


def test_read_succeeds_if_a_rekey_removes_the_database_during_open(
    open_vault: Callable[..., VaultStore], monkeypatch: pytest.MonkeyPatch
) -> None:
    one, other = open_vault(), open_vault()
    put(other, "entry", "made-up")
    check = engine.check_private

    def check_in_time(*file: object) -> None:
        check(*file)
        monkeypatch.setattr(engine, "check_private", check)
        run(admin(other).rekey(None, terms()))

    monkeypatch.setattr(engine, "check_private", check_in_time)
    assert read(one, "entry") == "made-up"


def test_rekey_succeeds_if_another_rekey_follows_immediately(open_vault: Callable[..., VaultStore]) -> None:
    """Its key is the vault's no more when it opens the vault with it."""
    one, other = open_vault(), open_vault()
    put(other, "entry", "made-up")
    remove = one.access.keys.remove

    def remove_late(*header: object) -> object:
        run(admin(other).rekey(None, terms()))
        return remove(*header)

    one.access.keys.remove = remove_late
    run(admin(one).rekey(None, terms()))
    assert read(one, "entry") == "made-up"


def test_a_writer_that_waited_for_a_rekey_writes_to_the_new_vault(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    """It holds a connection to the old file, and gets that file's lock just when the file is out of force."""
    rekeying, writing = open_vault(), open_vault()
    put(writing, "entry", "made-up-old")
    assert read(rekeying, "entry") == "made-up-old"
    commit = rekeying.access.home.commit_replacement
    begun = threading.Event()

    def write() -> None:
        begun.set()
        put(writing, "entry", "made-up-new")

    thread = threading.Thread(target=write)

    def commit_while_another_waits(header: object, before: object) -> None:
        thread.start()
        assert begun.wait(60)
        commit(header, before)

    rekeying.access.home.commit_replacement = commit_while_another_waits
    run(admin(rekeying).rekey(None, terms()))
    thread.join(60)
    assert read(open_vault(), "entry") == "made-up-new"
    assert read(rekeying, "entry") == "made-up-new"


def test_concurrent_rekeys_all_succeed_and_leave_one_intact_vault(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    put(open_vault(), "entry", "made-up")
    failures: list[BaseException] = []

    def work(store: VaultStore) -> None:
        try:
            for _ in range(5):
                run(admin(store).rekey(None, terms()))
        except BaseException as error:
            failures.append(error)

    threads = [threading.Thread(target=work, args=(open_vault(),)) for _ in range(3)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(60)
    assert failures == []
    store = open_vault()
    assert read(store, "entry") == "made-up"
    database(home)
    assert problems(store) == []


def test_database_replaced_by_another_program_is_used_immediately(vault: VaultStore, home: Path) -> None:
    """As rsync, restic and Syncthing replace a file: under its name, while this process has the former one open."""
    put(vault, "entry", "made-up-old")
    copy = shutil.copy2(database(home), home.with_name("copy"))
    put(vault, "entry", "made-up-new")
    put(vault, "later", "made-up-later")
    os.replace(copy, database(home))
    assert vault.access.stamp() is None
    assert [read(vault, name) for name in ("entry", "later")] == ["made-up-old", None]
    copy = shutil.copy2(database(home), home.with_name("copy"))
    os.replace(copy, database(home))
    put(vault, "after", "made-up-after")
    another = VaultStore(home)
    assert [read(another, name) for name in ("entry", "after")] == ["made-up-old", "made-up-after"]
    another.close()
    database(home).unlink()
    with pytest.raises(CorruptError, match="is missing"):
        read(vault, "entry")
