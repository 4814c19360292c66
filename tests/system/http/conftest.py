"""An HTTP client, a scripted server, and both drivers."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack
from typing import Any

import pytest

from factorywager.flow import Flow
from factorywager.system.http import HttpClient, HttpRequest, HttpResponse
from harness.drivers import DRIVERS
from harness.servers.web_server import Script, WebServer
from harness.web_request import flow


@pytest.fixture(params=DRIVERS, ids=["blocking", "asyncio"])
def run(request: pytest.FixtureRequest) -> Callable[[Flow[Any]], Any]:
    return request.param


@pytest.fixture
def drive(run: Callable[[Flow[Any]], Any]) -> Callable[[HttpRequest], HttpResponse]:
    return lambda each: run(flow(each))


@pytest.fixture
def serve() -> Iterator[Callable[..., WebServer]]:
    with ExitStack() as stack:

        def start(script: Script, context=None) -> WebServer:
            server = WebServer(script, context)
            stack.callback(server.stop)
            return server

        yield start


@pytest.fixture
def client() -> Iterator[HttpClient]:
    client = HttpClient()
    yield client
    client.close()
