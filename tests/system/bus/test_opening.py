"""Connecting to a session bus that does not answer."""

import os
import socket
import sys

import pytest

from factorywager.errors import DeadlineError
from factorywager.flow import Deadline, blocking
from factorywager.system.bus.opening import open_bus_socket


@pytest.mark.skipif(sys.platform != "linux", reason="needs an abstract socket")
def test_a_deadline_that_has_already_passed_is_a_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    name = f"factorywager-silent-bus-{os.getpid()}"
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:abstract={name}")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"\0{name}")
        listener.listen()
        with pytest.raises(DeadlineError) as caught:
            blocking.run(open_bus_socket(Deadline(0)))
    assert caught.value.unsent
