"""`screen`: the application of `fw ui` over made-up data; `driven`, which runs a test in it."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from textual.pilot import Pilot

from factorywager.addons.diagnostics.overview.details import EntryDetails
from factorywager.addons.diagnostics.overview.overview import Overview
from factorywager.addons.ui.app import OverviewApp
from factorywager.addons.ui.commands.ui import Options
from factorywager.cli.results import Result
from factorywager.errors import FactoryWagerError
from factorywager.model import Ref, Secret

from .made_up import DETAILS, overview
from .process import WAIT_TIMEOUT

VALUE = "made-up-9Xc4bY81-鍵"  # Rich keeps texts whose width it has to look up


class MadeUpSource:
    """
    Attributes:
        overview: what it says; an error is raised.
    """

    def __init__(self, overview: Overview | FactoryWagerError, details: EntryDetails) -> None:
        self.overview = overview
        self.found = details
        self.thread = ThreadPoolExecutor(1)

    def gather(self, show: Callable[[Overview], object], *, anew: bool) -> None:
        if isinstance(self.overview, FactoryWagerError):
            raise self.overview
        show(self.overview)

    def read_details(self, overview: Overview, ref: Ref) -> EntryDetails:
        return self.found

    def run_command(self, words: str) -> Result[Any]:
        return Result(value=Secret(VALUE))

    def watch(self, changed: Callable[[], object]) -> None:
        return

    def close(self) -> None:
        self.thread.shutdown()


def screen(said: Overview | FactoryWagerError | None = None, details: EntryDetails = DETAILS) -> OverviewApp:
    """The application, with made-up data."""
    app = OverviewApp(Options())
    app.source.close()
    app.source = MadeUpSource(overview() if said is None else said, details)
    return app


Test = Callable[[Pilot[None]], Awaitable[object]]


def driven(app: OverviewApp, test: Test, size: tuple[int, int] = (100, 30)) -> None:
    """Run a test in an application that shows its first overview, or says why there is none."""

    async def run() -> None:
        async with app.run_test(size=size) as pilot:
            await until(pilot, lambda: "Loading" not in text_of(app))
            await test(pilot)

    asyncio.run(run())


async def until(pilot: Pilot[None], condition: Callable[[], object]) -> None:
    """Wait for a condition."""
    give_up = time.monotonic() + WAIT_TIMEOUT
    while not condition():
        assert time.monotonic() < give_up, text_of(pilot.app)
        await pilot.pause(0.01)
    await pilot.pause()


def text_of(app: Any) -> str:
    """What the screen shows."""
    strips = app.screen._compositor.render_strips()
    return "\n".join(strip.text.rstrip() for strip in strips)
