"""`WakefulPolicy`: event loops that never sleep long.

Wine 8 loses one wake-up of a loop in ten thousand, of either kind that Windows has: the loop sleeps on until its next
timer, which is the deadline of the call that it waits for.
"""

import asyncio
import selectors

_LONGEST = 0.05  # seconds


class _Selector(selectors.SelectSelector):
    def select(self, timeout: float | None = None):
        return super().select(_LONGEST if timeout is None else min(timeout, _LONGEST))


class WakefulPolicy(asyncio.DefaultEventLoopPolicy):
    def new_event_loop(self) -> asyncio.AbstractEventLoop:
        return asyncio.SelectorEventLoop(_Selector())
