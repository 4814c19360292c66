"""Renew a command's leases while it runs, and revoke them afterwards."""

from __future__ import annotations

import os
import threading
from typing import TYPE_CHECKING, Final

from ...errors import FactoryWagerError
from ...flow.blocking import run
from ...system.supervision.child import start_background_thread
from .leases import LeaseManager

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...operations import Operations

_SHUTDOWN_TIMEOUT: Final = 10.0  # seconds for a renewal that is under way
_RETRY_DELAY: Final = 5.0  # seconds, when there is no new lease yet


class LeaseRenewal:
    """Renews leases on a background thread until `end` revokes them.

    Args:
        refresh: gives the command the values of new leases, restarting it if necessary; ``None`` if that is impossible.
    """

    def __init__(self, leases: LeaseManager, refresh: Callable[[], object] | None = None) -> None:
        self.leases = leases
        self._refresh = refresh
        self._ended = threading.Event()
        self._thread: threading.Thread | None = None

    @classmethod
    def open(
        cls, operations: Operations, report: Callable[[str], None], refresh: Callable[[], object] | None
    ) -> LeaseRenewal:
        """Return the renewal for a new run, which has no leases yet; see `LeaseManager` for the arguments."""
        return cls(LeaseManager(operations, os.environ, report), refresh)

    def begin(self) -> None:
        """Renew the leases from now on: the command is about to start."""
        self._thread = start_background_thread(self._renew, "leases")

    def end(self) -> None:
        """Revoke the leases. Safe to call twice."""
        self._ended.set()
        if self._thread is not None:
            self._thread.join(_SHUTDOWN_TIMEOUT)
            self._thread = None
        run(self.leases.revoke_all())

    def _renew(self) -> None:
        while not self._ended.wait(self.leases.seconds_until_renewal()):
            if self._refresh is None:
                run(self.leases.renew())
                continue
            for source in run(self.leases.renew("requesting a new one for the command")):
                self.leases.retire(source)
                self._replace(self._refresh)
                run(self.leases.revoke_retired())

    def _replace(self, again: Callable[[], object]) -> None:
        """Give the command a new lease, retrying until one is available."""
        last_message = ""
        while True:
            try:
                again()
                return
            except FactoryWagerError as error:
                if error.message != last_message:
                    last_message = error.message
                    hint = f"; {error.hint}" if error.hint else ""
                    self.leases.report(
                        f"cannot replace the lease, so the command keeps its current values: {last_message}{hint}"
                    )
            if self._ended.wait(_RETRY_DELAY):
                return
