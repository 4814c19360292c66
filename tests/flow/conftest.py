"""Runs a flow with each driver."""

from collections.abc import Callable
from typing import Any

import pytest

from factorywager.flow import Flow
from harness.drivers import DRIVERS


@pytest.fixture(params=DRIVERS, ids=["blocking", "asyncio"])
def run(request: pytest.FixtureRequest) -> Callable[[Flow[Any]], Any]:
    return request.param
