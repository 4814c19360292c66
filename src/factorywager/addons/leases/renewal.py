"""Renew a command's leases while it runs, and revoke them afterwards."""

import os
import threading
from typing import TYPE_CHECKING, Final

from factorywager.errors import FactoryWagerError
from factorywager.flow.blocking import run
from factorywager.system.supervision.child import start_background_thread

from .leases import LeaseManager

if TYPE_CHECKING:
    from collections.abc import Callable

    from factorywager.operations import Operations

_RETRY_DELAY: Final = 5.0  # seconds, when there is no new lease yet


class LeaseRenewal:
    """Renews leases on a background thread until `end` revokes them.

    Args:
        refresh: obtains new leases and passes them on to the command before it returns; ``None`` if that is impossible.
    """

    def __init__(self, leases: LeaseManager, refresh: Callable[[], object] | None = None) -> None:
        self.leases = leases
        self._refresh = refresh
        self._ended = threading.Event()
        self._beginning = threading.Lock()
        self._has_begun = False
        self._stopped = threading.Event()  # `Thread.join` stops waiting for good once Ctrl-C has interrupted it
        self._last_error = ""

    @classmethod
    def open(
        cls, operations: Operations, report: Callable[[str], None], refresh: Callable[[], object] | None
    ) -> LeaseRenewal:
        """Return the renewal for a new run, which has no leases yet; see `LeaseManager` for the arguments."""
        return cls(LeaseManager(operations, os.environ, report), refresh)

    def begin(self) -> None:
        """Renew the leases from now on, if there are any. Safe to call again, on any thread."""
        with self._beginning:
            if self.leases and not self._has_begun:
                start_background_thread(self._renew_until_ended, "leases")
                self._has_begun = True

    def end(self) -> None:
        """Revoke the leases, including one that is still being obtained. Safe to call twice."""
        self._ended.set()
        if self._has_begun:
            self._stopped.wait()  # each of the thread's steps has a deadline
        run(self.leases.revoke_all())

    def _renew_until_ended(self) -> None:
        try:
            while not self._ended.wait(self._compute_delay()):
                self._renew()
        finally:
            self._stopped.set()

    def _renew(self) -> None:
        if self._refresh is None:
            run(self.leases.renew())
            return
        for source in run(self.leases.renew("requesting a new one for the command")):
            self.leases.retire(source)
        if self.leases.has_retired and not self._ended.is_set():
            self._replace_retired(self._refresh)

    def _compute_delay(self) -> float:
        """Return the seconds until the next renewal, or the next attempt to replace a lease."""
        delay = self.leases.seconds_until_renewal()
        return min(delay, _RETRY_DELAY) if self.leases.has_retired else delay

    def _replace_retired(self, refresh: Callable[[], object]) -> None:
        """Give the command new leases, and only then revoke the old ones."""
        try:
            refresh()
        except FactoryWagerError as error:
            if error.message != self._last_error and not self._ended.is_set():
                self._last_error = error.message
                hint = f"; {error.hint}" if error.hint else ""
                self.leases.report(
                    f"cannot replace the lease, so the command keeps its current values: {error.message}{hint}"
                )
            return

        self._last_error = ""
        run(self.leases.revoke_retired())
