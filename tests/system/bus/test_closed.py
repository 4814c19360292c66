"""A connection that is closed while a thread begins to wait on it, or by a child that has none of these threads."""

import os
import select
import socket
import threading
from typing import Any

import pytest

from factorywager.errors import UnavailableError
from factorywager.flow import Deadline
from factorywager.system.bus.blocking import BlockingBus
from factorywager.system.bus.wire import conversation as dbus
from harness.forks import fork, status_of
from harness.process import WAIT_TIMEOUT
from harness.servers.bus import Bus

pytestmark = pytest.mark.external


def test_a_closed_connection_does_not_poll_a_reused_descriptor(bus: Bus, monkeypatch: pytest.MonkeyPatch) -> None:
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    connection.call([dbus.hello()], Deadline(WAIT_TIMEOUT))
    signals = connection.router.subscribe(lambda signal: False)
    others: list[socket.socket] = []
    make = select.poll

    class Closing:
        """Closes the connection between the two steps of waiting, and opens others that nobody writes to."""

        def __init__(self) -> None:
            self._poll = make()
            self.register = self._poll.register

        def poll(self, timeout: Any) -> Any:
            connection.close()
            others.extend(socket.socketpair())
            return self._poll.poll(timeout)

    monkeypatch.setattr(select, "poll", Closing)
    try:
        with pytest.raises(UnavailableError):
            connection.wait_for_signal(signals, Deadline(WAIT_TIMEOUT))
    finally:
        for each in others:
            each.close()
    assert connection._socket.fileno() == -1


def test_call_raises_unavailable_if_daemonizing_closed_the_descriptor(bus: Bus) -> None:
    """A store connects again after this error, and after no other."""
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    os.close(connection._socket.fileno())
    with pytest.raises(UnavailableError):
        connection.call([dbus.hello()], Deadline(WAIT_TIMEOUT))


@pytest.mark.skipif(not hasattr(os, "fork"), reason="there is no fork")
def test_close_in_a_forked_child_does_not_wait_for_a_lock_held_in_the_parent(bus: Bus) -> None:
    """That thread does not exist there, so the child waited for ever, one time in 3,000."""
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    held = threading.Lock()
    connection.router.subscribe(lambda signal: False).on_message = lambda: assert_free(held)
    with held:
        assert status_of(fork(connection.close)) == 0
    connection.close()


def assert_free(lock: threading.Lock) -> None:
    assert lock.acquire(blocking=False), "it would have waited"
    lock.release()


@pytest.mark.parametrize("use", ["close", "call", "close in a child"])
def test_a_descriptor_that_a_daemon_has_reused_is_left_alone(bus: Bus, use: str) -> None:
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    number = connection.fileno()
    own, peer = socket.socketpair()
    os.dup2(own.fileno(), number)

    def close_and_write() -> None:
        connection.close()
        os.write(number, b"log")

    with own, peer:
        if use == "call":
            with pytest.raises(UnavailableError):
                connection.call([dbus.hello()], Deadline(WAIT_TIMEOUT))
        if use == "close in a child":
            assert status_of(fork(close_and_write)) == 0
            connection.close()
        else:
            close_and_write()
        assert peer.recv(100) == b"log"
    os.close(number)


def test_close_frees_the_connections_own_descriptor(bus: Bus) -> None:
    connection = BlockingBus.connect(Deadline(WAIT_TIMEOUT))
    number = connection.fileno()
    connection.close()
    with pytest.raises(OSError, match="Bad file descriptor"):
        os.fstat(number)
