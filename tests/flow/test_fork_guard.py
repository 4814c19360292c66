"""A fork and the stretches that it must not cut in two: it waits for them, and for imports under way."""

import os
import sys
import threading
from pathlib import Path

import pytest

from factorywager.errors import ConflictError, UnavailableError
from factorywager.flow import Deadline, Lock, ReentryGuard
from factorywager.flow.blocking import run
from factorywager.flow.fork_guard import ForkGuard, fork_guard
from factorywager.model import Ref, Secret
from factorywager.stores.store import Options, Terms
from factorywager.stores.vault.store import VaultStore
from factorywager.system.files import lock
from harness.child import run_python
from harness.forks import fork, status_of
from harness.process import eventually

pytestmark = [
    pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows cannot fork"),
    pytest.mark.unmeasured,  # a child forked while another thread holds the tracer's lock would wait for it
]


def _terms(seconds: float = 60) -> Terms:
    return Terms(Deadline(seconds), False)


def test_a_fork_waits_for_guarded_sections_and_blocks_new_ones() -> None:
    own = ForkGuard()
    inside, leave, forked, looked = (threading.Event() for _ in range(4))
    refused: list[bool] = []

    def stretch() -> None:
        with own, own:
            inside.set()
            leave.wait(60)
            assert own.try_enter()  # one that is in may go deeper, or it could never end
            own.leave()

    def wait_to_fork() -> None:
        own.before_fork()
        forked.set()
        looked.wait(60)
        own.after_fork_in_parent()

    thread, forker = threading.Thread(target=stretch), threading.Thread(target=wait_to_fork)
    thread.start()
    inside.wait(60)
    forker.start()
    eventually(lambda: own._forking_threads, "the fork waits")
    assert not forked.is_set()
    refused.append(own.try_enter())
    leave.set()
    thread.join(60)
    assert forked.wait(60)
    refused.append(own.try_enter())
    looked.set()
    forker.join(60)
    assert own.try_enter()
    assert refused == [False, False]


def test_vault_calls_raise_unavailable_in_a_child_forked_during_a_vault_write(tmp_path: Path) -> None:
    """A signal handler that forks in the middle of a call: the child must neither go on with it nor hang."""
    store = VaultStore(tmp_path)
    run(store.set(Ref("s", "n"), Secret("one"), _terms(), Options()))
    with store.access.writing(Deadline(60)) as opened:

        def child() -> None:
            assert fork_guard.forked_in_section
            with pytest.raises(UnavailableError, match="before the fork"):
                opened.engine.execute("select 1")
            with pytest.raises(UnavailableError, match="forked during a vault operation"):
                run(store.get(Ref("s", "n"), _terms()))

        assert status_of(fork(child)) == 0
        opened.entries.set(Ref("s", "n"), Secret("two"), None)
    assert not fork_guard.forked_in_section
    value = run(store.get(Ref("s", "n"), _terms()))
    assert value is not None
    assert value.reveal() == "two"


def test_vault_connection_is_closed_on_collection_but_never_in_a_child(tmp_path: Path) -> None:
    store = VaultStore(tmp_path)
    run(store.set(Ref("s", "n"), Secret("one"), _terms(), Options()))
    connection = store.access._opened.engine._connection

    def child() -> None:
        before = sys.getrefcount(connection)
        engine = store.access._opened
        assert engine is None  # the child opens its own
        store.close()
        assert sys.getrefcount(connection) == before

    assert status_of(fork(child)) == 0
    store.access._opened = None
    with pytest.raises(Exception, match="closed"):
        connection.execute("select 1")


@pytest.mark.external
def test_a_child_can_import_what_another_thread_was_importing(tmp_path: Path) -> None:
    """Without the wait, the child waits for ever for a thread that it does not have."""
    (tmp_path / "zoneinfo.py").write_text("import builtins\nbuiltins.begun.set()\nbuiltins.go_on.wait(60)\nvalue = 1\n")
    out = run_python(
        f"""
        import sys; sys.path.insert(0, {str(tmp_path)!r})
        import builtins, os, signal, threading
        import factorywager.flow
        from factorywager.flow.fork_guard import fork_guard
        sys.modules["factorywager.flow.fork_guard"]._IMPORT_TIMEOUT = 30
        sys.modules.pop("zoneinfo", None)
        builtins.begun, builtins.go_on = threading.Event(), threading.Event()
        def work(): import zoneinfo
        thread = threading.Thread(target=work); thread.start()
        builtins.begun.wait(60)
        def release():
            while not fork_guard._forking_threads: pass
            builtins.go_on.set()
        threading.Thread(target=release).start()
        child = os.fork()
        if child == 0:
            signal.alarm(90)
            import zoneinfo
            os._exit(zoneinfo.value)
        print(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
        thread.join()
        import fractions  # imports go on in the parent
        """,
        {"PATH": os.environ["PATH"]},
    )
    assert out == "1\n"


def test_a_lock_held_by_a_thread_of_the_parent_is_free_in_the_child() -> None:
    held = Lock("the connection")
    thread = threading.Thread(target=held.acquire(Deadline(60)).perform)
    thread.start()
    thread.join(60)

    def child() -> None:
        held.acquire(Deadline(60)).perform()
        held.release()
        held.release()  # by the parent's flow, if the child goes on with it

    assert status_of(fork(child)) == 0
    with pytest.raises(TimeoutError):
        held.acquire(Deadline(0.01)).perform()


def test_the_reentrancy_guard_is_reset_in_the_child() -> None:
    """A new thread of the child may have its number, and would be refused."""
    inside = ReentryGuard("the store")
    inside.thread_lock().acquire()

    def child() -> None:
        inside.thread_lock().acquire()

    assert status_of(fork(child)) == 0
    with pytest.raises(ConflictError):
        inside.thread_lock()


def test_file_lock_closed_by_the_parent_is_free_while_a_forked_child_still_runs(tmp_path: Path) -> None:
    def acquire(seconds: float) -> lock.FileLock:
        return run(lock.acquire(str(tmp_path / "lock"), Deadline(seconds), busy_message="held", hint="wait"))

    held = acquire(60)
    reading, writing = os.pipe()

    def live_on() -> None:
        os.close(writing)
        held.close()
        os.read(reading, 1)

    child = fork(live_on)
    held.close()
    acquire(60).close()
    os.close(writing)
    assert status_of(child) == 0


def test_a_stuck_guarded_section_delays_a_fork_for_a_limited_time(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.flow.fork_guard._FORK_TIMEOUT", 0.01)
    own = ForkGuard()
    inside, leave = threading.Event(), threading.Event()

    def stretch() -> None:
        with own:
            inside.set()
            leave.wait(60)

    thread = threading.Thread(target=stretch)
    thread.start()
    inside.wait(60)
    own.before_fork()
    own.after_fork_in_parent()
    assert not own.forked_in_section
    assert own.try_enter()
    own.leave()
    own.before_fork()
    leave.set()
    thread.join(60)
    own._inside[-1] = 1  # as the child inherits it
    own.after_fork()
    assert own.forked_in_section


def test_unfinished_fork_blocks_guarded_sections_only_until_a_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("factorywager.flow.fork_guard._FORK_TIMEOUT", 0.01)
    own = ForkGuard()
    own._forking_threads[-1] = True  # another thread's, which never takes it away
    assert not own.try_enter()
    assert own.enter()
    own.leave()
    assert not own._inside


@pytest.mark.external
def test_ctrl_c_during_a_fork_does_not_leave_the_fork_guard_blocking_other_threads() -> None:
    """Python calls the signal handler as the first function after the fork begins, and drops that function."""
    out = run_python(
        """
        import ctypes, functools, os, signal, sys
        sys.unraisablehook = lambda caught: print(type(caught.exc_value).__name__, flush=True)
        # not `os.kill`, which looks for signals at once
        interrupt = functools.partial(ctypes.CDLL(None).kill, os.getpid(), int(signal.SIGINT))
        os.register_at_fork(before=interrupt)
        from factorywager.flow.fork_guard import fork_guard
        child = os.fork()
        if child == 0:
            os._exit(0)
        os.waitpid(child, 0)
        print(len(fork_guard._forking_threads))
        """,
        {"PATH": os.environ["PATH"]},
    )
    assert out == "KeyboardInterrupt\n0\n"


def test_before_fork_does_not_block_if_called_from_two_threads_or_reentrantly() -> None:
    own = ForkGuard()
    other = threading.Thread(target=own.before_fork)
    own.before_fork()
    other.start()
    other.join(60)
    assert not other.is_alive()
    own.before_fork()
    own.after_fork_in_parent()
    own.after_fork_in_parent()
    assert not own.try_enter()  # the other's fork has not ended
