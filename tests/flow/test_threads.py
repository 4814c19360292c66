"""Daemon threads and timers. `tests/api/test_exhausted_resources.py` tests them at a real exit."""

import sys
import threading

import pytest

from factorywager.flow.threads import Timer, start_daemon_thread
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


def test_no_thread_is_started_while_python_shuts_down(monkeypatch):
    monkeypatch.setattr(sys, "is_finalizing", lambda: True)
    with pytest.raises(RuntimeError, match="shutting down"):
        start_daemon_thread(lambda: None, "late")
