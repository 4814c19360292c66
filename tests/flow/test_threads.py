"""Daemon threads and timers. `tests/api/test_exhausted_resources.py` tests them at a real exit."""

import threading

from factorywager.flow.threads import Timer
from harness.process import WAIT_TIMEOUT


def test_timer_calls_its_function_on_a_daemon_thread():
    threads, called = [], threading.Event()
    Timer(0, lambda: (threads.append(threading.current_thread()), called.set())).start()
    assert called.wait(WAIT_TIMEOUT)
    assert threads[0].daemon


def test_cancelled_timer_ends_its_thread_without_the_call():
    calls, before = [], set(threading.enumerate())
    timer = Timer(3600, lambda: calls.append(1))
    timer.start()
    (thread,) = (thread for thread in set(threading.enumerate()) - before if thread.name == "factorywager-timer")
    timer.cancel()
    thread.join(WAIT_TIMEOUT)
    assert not thread.is_alive()
    timer.cancel()
    timer.cancel()
    assert calls == []
