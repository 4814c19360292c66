"""Collects benchmark cases, and measures a store with those that apply to it."""

import os
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any, Final, NamedTuple

from factorywager.aio import AsyncSecrets
from factorywager.blocking import Secrets
from factorywager.errors import PlatformError
from factorywager.flow import Deadline, Flow, Work
from factorywager.flow.progress import OnProgress, ignore_progress
from factorywager.model.ref import describe_store
from factorywager.operations import Operations

from . import peers
from .baseline import DBusBaseline
from .launcher import Launcher
from .library import AsyncCases, BlockingCases
from .measure import Case, CaseError, Measurement, Rounds, SkippedCase, measure
from .scratch import ScratchService
from .worker import Worker

_FIFTY: Final = 50
_CACHE_TTL: Final = 3600  # seconds; longer than a run
_TURN_SECONDS: Final = 0.03  # seconds; 20 rounds of all cases then take about half a minute (docs/reference/cli.md)
_REQUIRED_CASES: Final = frozenset({"library.get", "library.get_many_50"})  # by the analysis


class CaseSet:
    """The cases to measure, those that were left out, and the processes to stop afterwards.

    Args:
        only: groups whose names do not contain this text are left out.
    """

    def __init__(self, only: str = "") -> None:
        self.cases: list[Case] = []
        self.absent: list[SkippedCase] = []
        self.stack = ExitStack()
        self._only = only

    def add(self, *sources: Worker | Case | SkippedCase, rename: Callable[[Case], Case] = lambda case: case) -> None:
        """Add cases, passing each through ``rename``. A worker adds all its cases, and is stopped on close."""
        for source in sources:
            if isinstance(source, Worker):
                self.stack.callback(source.stop)
                self.add(*source.cases, *source.absent, rename=rename)
            elif isinstance(source, SkippedCase):
                if source not in self.absent:
                    self.absent.append(source)
            elif self.accepts((case := rename(source)).group):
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
    absent: list[SkippedCase]


class Bench(CaseSet):
    """Measures one store, with fake values in a service of its own with a random name.

    `prepare`, `measure` and `clear` are flows, in this order; `clear` must run however the others end.

    Args:
        operations: on the store.
    """

    def __init__(self, operations: Operations) -> None:
        super().__init__()
        self._operations = operations.internally("measuring")
        self._scratch = ScratchService(self._operations, _FIFTY)

    @property
    def store(self) -> str:
        """The store's name."""
        return self._operations.name

    @property
    def service(self) -> str:
        """The temporary service."""
        return self._scratch.service

    def check_writable(self) -> Flow[None]:
        """Raise the errors that storing the entries would raise. Needs a `DryRunOperations`."""
        yield from self._scratch.fill()

    def prepare(self) -> Flow[None]:
        """Store the entries, and start everything that is measured."""
        yield from self._scratch.fill()
        # Each worker is waited for with a limit of its own.
        yield Work(self._prepare, Deadline(None))

    def measure(self, rounds: int, on_progress: OnProgress = ignore_progress) -> Flow[BenchOutcome]:
        """Measure what `prepare` has found.

        Raises:
            PlatformError: entries vanished meanwhile.
        """
        measurements, failed = yield from measure(self.cases, Rounds(rounds, _TURN_SECONDS), on_progress)
        if failed and not {measured.case.key for measured in measurements} >= _REQUIRED_CASES:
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

        cached = Secrets(store, **settings, cache=_CACHE_TTL)
        self.stack.callback(cached.clear)
        self.add(*BlockingCases(cached, service, names).cached())

    def _add_others(self) -> None:
        self.add(*self.stack.enter_context(peers.EnvironmentPeers()).cases())
        service = self._scratch.service
        if self._is_secret_service:
            self._add_baseline()
            self.add(peers.start_bun_worker(service, _FIFTY, ("get", "all_50", "set"), os.environ))
            self.add(peers.start_keyring_worker(service, 1, os.environ))
        else:
            reason = f"only works with the Secret Service, not {describe_store(self.store)}"
            self.add(*[SkippedCase(peer.name, reason) for peer in (peers.BUN, peers.PYTHON_KEYRING, peers.SECRET_TOOL)])

    def _add_baseline(self) -> None:
        service, names = self._scratch.service, self._scratch.names
        try:
            floor = DBusBaseline()
            self.stack.callback(floor.close)
            self.add(floor.ping(), floor.get_secret(service, names[0]), floor.get_secrets(service, names))
        except CaseError as error:
            self.add(SkippedCase("raw D-Bus calls", f"failed: {error}"))

    def _add_processes(self) -> None:
        launcher = Launcher(os.environ)
        self.stack.callback(launcher.stop)
        service, name = self._scratch.service, self._scratch.names[0]
        self.add(peers.make_empty_interpreter_case(launcher))
        if self.store == "memory":
            self.add(SkippedCase("factorywager, python -c", "another process cannot read the memory store"))
        else:
            self.add(peers.make_cold_start_case(launcher, self.store, service, name))
        if self._is_secret_service:
            self.add(peers.make_secret_tool_case(launcher, service, name))

    @property
    def _is_secret_service(self) -> bool:
        return self.store == "secret-service"
