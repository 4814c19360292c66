"""`RuleWatcher`: applies changed rules to a running broker, including the connections that are open already."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from factorywager.addons.broker.hosts import HostPolicy

_REFRESH_TIMEOUT: Final = 20  # seconds for reading the rules again, which may wait for a store
_POLL_INTERVAL: Final = 0.5  # seconds between two checks, each of which is two calls of stat(2)


class RuleWatcher:
    """Keeps a policy up to date, on the broker's event loop."""

    def __init__(self, policy: HostPolicy) -> None:
        self.policy = policy
        self._refreshing: asyncio.Task[Any] | None = None
        self._conditions: dict[asyncio.Task[Any], Callable[[], bool]] = {}

    async def refresh(self) -> None:
        """Wait for the rules that the user has just allowed."""
        if self.policy.has_changed():
            refresh = asyncio.get_running_loop().run_in_executor(None, self.policy.refresh)
            self._refreshing = asyncio.create_task(asyncio.wait({refresh}, timeout=_REFRESH_TIMEOUT))
        if self._refreshing is not None and not self._refreshing.done():
            await asyncio.shield(self._refreshing)

    async def watch(self) -> None:
        """Refresh without waiting for a request, and close the connections that have lost their rule. Never returns.

        By the next request, the manifest may have another edit that the user has not allowed, which hides this one.
        """
        while True:
            await asyncio.sleep(_POLL_INTERVAL)
            await self.refresh()
            for task, is_allowed in self._conditions.items():
                if not is_allowed():
                    task.cancel()

    @contextmanager
    def keep_open_while(self, is_allowed: Callable[[], bool]) -> Iterator[None]:
        """Cancel the current task if the condition stops holding. For connections that have no request to reject."""
        task = asyncio.current_task()
        assert task is not None
        self._conditions[task] = is_allowed
        try:
            yield
        finally:
            del self._conditions[task]
