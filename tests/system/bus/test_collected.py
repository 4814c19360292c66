"""The garbage collector fully releases an unclosed connection, without affecting the next connection."""

import asyncio
import gc
import os
import socket
import warnings
from collections.abc import Callable, Iterator
from typing import Any

import pytest

from factorywager.errors import UnavailableError
from factorywager.flow import Deadline
from factorywager.system.bus.asynchronous import AsyncBus
from factorywager.system.bus.blocking import BlockingBus
from factorywager.system.bus.connection import Bus
from factorywager.system.bus.opening import open_bus_socket
from factorywager.system.bus.wire.conversation import hello


@pytest.fixture(autouse=True)
def nothing_of_other_tests() -> None:
    """Collect what they have left, which may take several turns: it would count as this module's."""
    while _errors_of_collection():
        pass


@pytest.fixture
def loop() -> Iterator[asyncio.AbstractEventLoop]:
    loop = asyncio.new_event_loop()
    yield loop
    loop.close()


@pytest.fixture(params=[AsyncBus, BlockingBus])
def make(request: pytest.FixtureRequest, loop: asyncio.AbstractEventLoop) -> Callable[[socket.socket], Bus]:
    if request.param is AsyncBus:
        return lambda sock: AsyncBus(sock, loop)
    return BlockingBus


class _Between:
    """Collected after the socket, which is older, and before the bus: what another thread does in that moment."""

    def __init__(self, act: Callable[[], None]) -> None:
        self._act = act

    def __del__(self) -> None:
        self._act()


def _drop(make: Callable[[socket.socket], Bus], act: Callable[[], None]) -> socket.socket:
    """Leave a bus in a reference cycle, as an exception's traceback does; returns the other end of its socket."""
    ours, theirs = _pair()
    between = _Between(act)
    bus: Any = make(ours)
    bus.cycle = [ours, between, bus]
    return theirs


def _pair() -> tuple[socket.socket, socket.socket]:
    ours, theirs = socket.socketpair()
    ours.setblocking(False)
    return ours, theirs


def _errors_of_collection() -> list[str]:
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        warnings.simplefilter("always", ResourceWarning)
        gc.collect()
    return [str(one.message) for one in caught]


@pytest.mark.long
def test_collected_connection_closes_its_socket_without_a_warning(make: Callable[[socket.socket], Bus]) -> None:
    theirs = _drop(make, lambda: None)
    assert _errors_of_collection() == []
    assert theirs.recv(1) == b""
    theirs.close()


@pytest.mark.long
def test_collecting_a_connection_does_not_break_the_next_one_on_the_loop(loop: asyncio.AbstractEventLoop) -> None:
    """Its socket may get the descriptor of the one that is being collected."""
    made: list[tuple[AsyncBus, socket.socket]] = []

    def connect() -> None:
        ours, theirs = _pair()
        made.append((AsyncBus(ours, loop), theirs))

    _drop(lambda sock: AsyncBus(sock, loop), connect).close()
    _errors_of_collection()
    (bus, theirs) = made.pop()

    async def call() -> None:
        calling = asyncio.ensure_future(bus.call([hello()], Deadline(5)))
        await asyncio.sleep(0)  # the call is on its way
        theirs.close()
        await calling

    with pytest.raises(UnavailableError):  # and not when the deadline passes
        loop.run_until_complete(call())


@pytest.mark.long
def test_abandoned_connection_attempt_closes_its_socket(monkeypatch: pytest.MonkeyPatch, tmp_path: Any) -> None:
    """Its flow waits for the bus, and is dropped there."""
    path = os.fspath(tmp_path / "bus")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path)
        listener.listen()
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", f"unix:path={path}")
        flow: Any = open_bus_socket(Deadline(5))
        next(flow).perform()
        cycle: list[Any] = [flow]
        cycle.append(cycle)
        del flow, cycle
        assert _errors_of_collection() == []
        theirs, _ = listener.accept()
        assert theirs.recv(1) == b""
        theirs.close()
