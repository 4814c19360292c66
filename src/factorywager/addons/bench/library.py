"""Benchmark cases for this library, on a `Secrets` or `AsyncSecrets` that the caller provides."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from itertools import cycle
from typing import Final

from factorywager.aio import AsyncSecrets
from factorywager.blocking import Secrets

from .measure import Case, CaseError, time_calls, time_per_read
from .scratch import WRITE_ENTRY, make_test_value

GROUP_ONE: Final = "one secret"
GROUP_FIFTY: Final = "50 secrets"
GROUP_SET: Final = "set"

LIBRARY_NAME: Final = "factorywager"


class _Cases:
    def __init__(self, service: str, names: Sequence[str]) -> None:
        self.service = service
        self.fifty = names[:50]
        self.names = names
        self._turn = cycle(self.fifty)

    def next_name(self) -> str:
        """The next of fifty entries, so that no reader is faster because it read the same entry before."""
        return next(self._turn)

    def check_complete(self, count: int, wanted: Sequence[str]) -> None:
        """Raise `CaseError` if fewer entries were found than were asked for."""
        if count != len(wanted):
            raise CaseError(f"found only {count} of {len(wanted)} test secrets")


class BlockingCases(_Cases):
    """Cases of `Secrets`."""

    def __init__(self, secrets: Secrets, service: str, names: Sequence[str]) -> None:
        super().__init__(service, names)
        self._secrets = secrets

    def warm_up(self) -> None:
        """Read each entry once, so that the library knows its path."""
        for _ in self.fifty:
            self._get()

    def get(self) -> Case:
        return Case("library.get", GROUP_ONE, f"{LIBRARY_NAME}, blocking", lambda count: time_calls(self._get, count))

    def get_many(self, count: int = 50) -> Case:
        wanted = self.names[:count]
        return Case(
            f"library.get_many_{count}",
            f"{count} secrets",
            f"{LIBRARY_NAME}, get_many",
            lambda samples: time_calls(lambda: self._get_many(wanted), samples),
            secrets=count,
        )

    def set(self) -> Case:
        values = cycle([make_test_value(1), make_test_value(2)])
        return Case(
            "library.set",
            GROUP_SET,
            f"{LIBRARY_NAME}, blocking",
            lambda count: time_calls(lambda: self._secrets.set(self.service, WRITE_ENTRY, next(values)), count),
        )

    def cached(self) -> list[Case]:
        """Cases of `Secrets` with a cache.  Reading the clock takes longer than such a read, so fifty make a sample."""
        return [
            Case("library.cached_get", GROUP_ONE, f"{LIBRARY_NAME}, cached", self._measure_cached),
            Case(
                "library.cached_get_many_50",
                GROUP_FIFTY,
                f"{LIBRARY_NAME}, get_many, cached",
                lambda samples: time_calls(lambda: self._get_many(self.fifty), samples),
                secrets=50,
            ),
        ]

    def _get(self) -> None:
        if self._secrets.get(self.service, self.next_name()) is None:
            raise CaseError("a test secret is missing")

    def _get_many(self, wanted: Sequence[str]) -> None:
        self.check_complete(len(self._secrets.get_many(self.service, wanted)), wanted)

    def _measure_cached(self, count: int) -> list[float]:
        get, service, names = self._secrets.get, self.service, self.fifty
        return [time_per_read(lambda: [get(service, name) for name in names], len(names)) for _ in range(count)]


class AsyncCases(_Cases):
    """Cases of `AsyncSecrets`, on a loop of their own."""

    def __init__(self, secrets: AsyncSecrets, service: str, names: Sequence[str]) -> None:
        super().__init__(service, names)
        self._secrets = secrets
        self._loop = asyncio.new_event_loop()

    def warm_up(self) -> None:
        """Read each entry once; see `BlockingCases.warm_up`."""
        self._run(self._get, len(self.fifty))

    def close(self) -> None:
        self._loop.close()

    def get(self) -> Case:
        return Case(
            "library.async_get", GROUP_ONE, f"{LIBRARY_NAME}, asyncio", lambda count: self._run(self._get, count)
        )

    def gather(self, count: int = 50) -> Case:
        wanted = self.names[:count]

        async def gather() -> None:
            values = await asyncio.gather(*[self._secrets.get(self.service, name) for name in wanted])
            self.check_complete(len([value for value in values if value is not None]), wanted)

        group = GROUP_FIFTY if count == 50 else f"{count:,} secrets asked for at once"
        return Case(
            f"library.gather_{count}",
            group,
            f"{LIBRARY_NAME}, asyncio.gather",
            lambda samples: self._run(gather, samples),
            secrets=count,
        )

    async def _get(self) -> None:
        if await self._secrets.get(self.service, self.next_name()) is None:
            raise CaseError("a test secret is missing")

    def _run(self, operation: Callable[[], Awaitable[None]], count: int) -> list[float]:
        async def measure() -> list[float]:
            clock = time.perf_counter_ns
            samples: list[float] = []
            for _ in range(count):
                began = clock()
                await operation()
                samples.append(clock() - began)
            return samples

        return self._loop.run_until_complete(measure())
