"""Renew a command's leases while it runs, and revoke them afterwards."""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final

from ..errors import FactoryWagerError
from ..flow.blocking import run
from ..transports.supervision.child import in_background

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..leases.leases import Leases

_LAST_WAIT: Final = 10.0  # seconds for a renewal that is under way
_BEFORE_NEXT_TRY: Final = 5.0  # seconds, when there is no new lease yet


class LeaseRenewal:
    """Renews leases on a background thread until `end` revokes them.

    Args:
        again: has the command get the values of new leases, by a new start if need be; ``None`` if it cannot.
    """

    def __init__(self, leases: Leases, again: Callable[[], object] | None = None) -> None:
        self.leases = leases
        self._again = again
        self._ended = threading.Event()
        self._thread: threading.Thread | None = None

    def begin(self) -> None:
        """Renew the leases from now on: the command is about to start."""
        self._thread = in_background(self._renew, "leases")

    def end(self) -> None:
        """Revoke them.  Safe to call twice."""
        self._ended.set()
        if self._thread is not None:
            self._thread.join(_LAST_WAIT)
            self._thread = None
        run(self.leases.give_back())

    def _renew(self) -> None:
        while not self._ended.wait(self.leases.pause()):
            if self._again is None:
                run(self.leases.renew())
                continue
            for source in run(self.leases.renew("requesting a new one for the command")):
                self.leases.outdate(source)
                self._replace(self._again)
                run(self.leases.end_outdated())

    def _replace(self, again: Callable[[], object]) -> None:
        """Have the command get a new lease, as soon as there is one."""
        told = ""
        while True:
            try:
                again()
                return
            except FactoryWagerError as error:
                if error.message != told:
                    told = error.message
                    hint = f"; {error.hint}" if error.hint else ""
                    self.leases.report(
                        f"cannot replace the lease, so the command keeps its current values: {told}{hint}"
                    )
            if self._ended.wait(_BEFORE_NEXT_TRY):
                return
