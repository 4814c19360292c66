"""The blocking and the asyncio driver, as functions that run a flow."""

import asyncio
from collections.abc import Callable
from typing import Any

from factorywager.flow import Flow, asynchronous, blocking

DRIVERS: list[Callable[[Flow[Any]], Any]] = [blocking.run, lambda flow: asyncio.run(asynchronous.run(flow))]
