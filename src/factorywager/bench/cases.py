"""Collects benchmark cases, and measures a store with those that apply to it."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, Final, NamedTuple

from ..aio import AsyncSecrets
from ..blocking import Secrets
from ..errors import PlatformError
from ..flow import Deadline, Flow, Work
from ..flow.progress import OnProgress, ignore
from ..operations import Operations
from . import peers
from .floor import Floor
from .launcher import Launcher
from .library import AsyncCases, BlockingCases
from .measure import Absent, Case, CaseError, Measurement, Rounds, measure
from .scratch import Scratch
from .worker import Worker

_FIFTY: Final = 50
_CACHE: Final = 3600  # seconds; longer than a run
_TURN: Final = 0.03  # seconds; 20 rounds of all cases then take about half a minute (docs/reference/cli.md)
_NEEDED: Final = frozenset({"library.get", "library.get_many_50"})  # by the analysis


class Cases:
    """The cases to measure, those that were left out, and the processes to stop afterwards.

    Args:
        only: groups whose names do not contain this text are left out.
    """

    def __init__(self, only: str = "") -> None:
        self.cases: list[Case] = []
        self.absent: list[Absent] = []
        self.stack = ExitStack()
        self._only = only

    def add(self, *found: Worker | Case | Absent, rename: Callable[[Case], Case] = lambda case: case) -> None:
        """Take cases in, each through ``rename``; a worker's cases one by one, and the worker to stop it."""
        for each in found:
            if isinstance(each, Worker):
                self.stack.callback(each.stop)
                self.add(*each.cases, *each.absent, rename=rename)
            elif isinstance(each, Absent):
                if each not in self.absent:
                    self.absent.append(each)
            elif self.accepts((case := rename(each)).group):
                self.cases.append(case)

    def accepts(self, group: str) -> bool:
        """Whether the cases of this group are measured."""
        return self._only in group

    def close(self) -> None:
        """Stop every process, and undo whatever else was put on ``stack``."""
        self.stack.close()


class BenchOutcome(NamedTuple):
    """The outcome of a run: the measurements, and everything that was left out."""

    measurements: list[Measurement]
    absent: list[Absent]


class Bench(Cases):
    """Measures one store, with made-up values in a service of its own with a random name.

    `prepare`, `measure` and `clear` are flows, in this order; `clear` must run however the others end.

    Args:
        operations: on the store.

    .. versionadded:: 1.4
    """

    def __init__(self, operations: Operations) -> None:
        super().__init__()
        self._operations = operations.internally("measuring")
        self._scratch = Scratch(self._operations, _FIFTY)

    @property
    def store(self) -> str:
        """The store's name."""
        return self._operations.name

    @property
    def service(self) -> str:
        """The temporary service."""
        return self._scratch.service

    def rehearse(self) -> Flow[None]:
        """On a `Rehearsal`: raise what storing the entries would raise."""
        yield from self._scratch.fill()

    def prepare(self) -> Flow[None]:
        """Store the entries, and start everything that is measured."""
        yield from self._scratch.fill()
        # Each worker is waited for with a limit of its own.
        yield Work(self._prepare, Deadline(None))

    def measure(self, rounds: int, on_progress: OnProgress = ignore) -> Flow[BenchOutcome]:
        """Measure what `prepare` has found.

        Raises:
            PlatformError: entries vanished meanwhile.
        """
        measurements, failed = yield from measure(self.cases, Rounds(rounds, _TURN), on_progress)
        if failed and not {each.case.key for each in measurements} >= _NEEDED:
            hint = "check whether another process is deleting them"
            raise PlatformError("the test secrets disappeared during the benchmark", hint=hint, store=self.store)
        return BenchOutcome(measurements, [*self.absent, *failed])

    def clear(self) -> Flow[int]:
        """Stop every process, delete every entry, and return how many there were."""
        try:
            yield Work(self.close, Deadline(None))
        finally:
            deleted = yield from self._scratch.clear()
        return deleted

    def _prepare(self) -> None:
        self._add_library()
        self._add_others()
        self._add_processes()

    def _add_library(self) -> None:
        """This library: blocking, on asyncio, and with its cache."""
        service, names = self._scratch.service, self._scratch.names
        settings: dict[str, Any] = {
            "timeout": self._operations.timeout,
            "interactive": self._operations.interactive,
            "caller": self._operations.caller,
        }
        store = self._operations.store
        blocking = BlockingCases(Secrets(store, **settings), service, names)
        asynchronous = AsyncCases(AsyncSecrets(store, **settings), service, names)
        self.stack.callback(asynchronous.close)
        blocking.warm_up()
        asynchronous.warm_up()
        self.add(blocking.get(), asynchronous.get(), blocking.get_many(), asynchronous.gather(), blocking.set())
        cached = Secrets(store, **settings, cache=_CACHE)
        self.stack.callback(cached.clear)
        self.add(*BlockingCases(cached, service, names).cached())

    def _add_others(self) -> None:
        self.add(*self.stack.enter_context(peers.Environment()).cases())
        service = self._scratch.service
        if self._is_secret_service:
            self._add_floor()
            self.add(peers.bun(service, _FIFTY, ("get", "all_50", "set"), os.environ))
            self.add(peers.python_keyring(service, 1, os.environ))
        else:
            reason = f"only works with the Secret Service, not the {self.store} store"
            self.add(*[Absent(peer.name, reason) for peer in (peers.BUN, peers.PYTHON_KEYRING, peers.SECRET_TOOL)])

    def _add_floor(self) -> None:
        service, names = self._scratch.service, self._scratch.names
        try:
            floor = Floor()
            self.stack.callback(floor.close)
            self.add(floor.ping(), floor.get_secret(service, names[0]), floor.get_secrets(service, names))
        except CaseError as error:
            self.add(Absent("raw D-Bus calls", f"failed: {error}"))

    def _add_processes(self) -> None:
        launcher = Launcher(os.environ)
        self.stack.callback(launcher.stop)
        service, name = self._scratch.service, self._scratch.names[0]
        self.add(peers.empty_interpreter(launcher))
        if self.store == "memory":
            self.add(Absent("factorywager, python -c", "another process cannot read the memory store"))
        else:
            self.add(peers.cold(launcher, self.store, service, name))
        if self._is_secret_service:
            self.add(peers.secret_tool(launcher, service, name))

    @property
    def _is_secret_service(self) -> bool:
        return self.store == "secret-service"
