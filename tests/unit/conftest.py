"""What the tests of flows, of the cache, of the chain and of HTTP share."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any

import pytest

from factorywager.flow import Flow, asynchronous, blocking
from factorywager.middleware import cache as module
from harness.caller import Caller
from harness.mocks.full_store import FullStore
from harness.mocks.watched import Clock, Watched

if TYPE_CHECKING:  # certificates and HTTP take 80 ms to import, which the other tests here need not wait for
    from factorywager.system.http import HttpClient, HttpRequest, HttpResponse
    from harness.servers.web_server import Script, WebServer

DRIVERS: list[Callable[[Flow[Any]], Any]] = [blocking.run, lambda flow: asyncio.run(asynchronous.run(flow))]


@pytest.fixture(params=DRIVERS, ids=["blocking", "asyncio"])
def run(request: pytest.FixtureRequest) -> Callable[[Flow[Any]], Any]:
    return request.param


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(module, "monotonic", clock)
    return clock


@pytest.fixture
def store() -> Watched:
    store = Watched()
    store.put("token", "one")
    return store


@pytest.fixture
def secrets(store: Watched, open_secrets: Callable[..., Caller]) -> Caller:
    return open_secrets(store, cache=60)


@pytest.fixture
def full() -> FullStore:
    return FullStore()


@pytest.fixture
def drive(run: Callable[[Flow[Any]], Any]) -> Callable[[HttpRequest], HttpResponse]:
    from harness.web_request import flow

    return lambda each: run(flow(each))


@pytest.fixture
def serve() -> Iterator[Callable[..., WebServer]]:
    from harness.servers.web_server import WebServer

    with ExitStack() as stack:

        def start(script: Script, context=None) -> WebServer:
            server = WebServer(script, context)
            stack.callback(server.stop)
            return server

        yield start


@pytest.fixture
def client() -> Iterator[HttpClient]:
    from factorywager.system.http import HttpClient

    client = HttpClient()
    yield client
    client.close()
