"""Manages the leases of one run: obtains each once, renews it while needed, and revokes it at the end."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

from ..errors import FactoryWagerError, StoreError, UnrevokedError
from ..flow import Deadline, Flow
from ..model import Secret
from ..operations import Operations
from ..stores.store import Terms
from .lease import Auth, Lease, Lender, lender_of
from .register import Open, Register

_PATIENCE: Final = 10.0  # seconds for one renewal or revocation, and for all that earlier runs have left
_LONGEST: Final = 30.0  # seconds between two looks at the clock
_TOO_LATE: Final = 10.0  # seconds before its end in which a lease is given up that could not be renewed


class _Held:
    """One lease of this run.

    Attributes:
        ends: by `_now`, as everything here.
        due: when it is to be renewed; ``None`` for never.
    """

    def __init__(self, journal: Open, lender: Lender, key: Secret) -> None:
        self.journal = journal
        self.lender = lender
        self.key = key
        self.values: Mapping[str, Secret] = {}
        self.ends: float | None = None
        self.due: float | None = None

    def lasts(self, seconds: float | None) -> None:
        """Set its end, and have it renewed after half of that time, which leaves time for a second try."""
        now = _now()
        self.ends = None if seconds is None else now + seconds
        self.due = None if seconds is None else now + seconds / 2


class Leases:
    """The leases of one run.

    Args:
        operations: the store, beside which open leases are recorded.
        environment: has the credentials for servers; programs are started with it.

    Attributes:
        report: shows a line to the user.
    """

    def __init__(self, operations: Operations, environment: Mapping[str, str], report: Callable[[str], None]) -> None:
        self._register = Register(operations, environment)
        self._operations = operations
        self._environment = environment
        self.report = report
        self._held: dict[str, _Held] = {}
        self._outdated: list[tuple[str, _Held]] = []

    def __bool__(self) -> bool:
        """Whether there is anything to revoke."""
        return bool(self._held or self._outdated)

    def obtain(self, lease: Lease, deadline: Deadline, auth: Auth | None = None) -> Flow[Mapping[str, Secret]]:
        """The values of a lease, obtained if this run does not have it yet.  They still belong to this object.

        Args:
            auth: see `lender_of`.

        Raises:
            StoreError, ArgumentError: it cannot be obtained.
        """
        held = self._held.get(lease.source) or (yield from self._obtained(lease, deadline, auth))
        return held.values

    def _obtained(self, lease: Lease, deadline: Deadline, auth: Auth | None) -> Flow[_Held]:
        if not self._held:
            yield from self._clean()
        terms = Terms(deadline, self._operations.interactive)
        lender = lender_of(lease, self._environment, auth)
        key = yield from lender.begin(terms)
        held = _Held((yield from self._register.enter(lease, key)), lender, key)
        self._held[lease.source] = held  # from here on it is given back, whatever happens
        try:
            granted = yield from lender.obtain(key, terms)
            if granted.key is not key:
                held.key = granted.key
                yield from self._register.keep(held.journal, granted.key)
        except FactoryWagerError:
            yield from self._end(lease.source, self._held.pop(lease.source))
            raise
        held.values = granted.values
        held.lasts(granted.seconds)
        return held

    def _clean(self) -> Flow[None]:
        """Revoke the leases of runs that were killed."""
        for journal, failure in (yield from self._register.clean(Terms(Deadline(_PATIENCE), False))):
            if failure is not None and not isinstance(failure, UnrevokedError):
                source = journal.items[0].source
                self.report(f"could not revoke lease {source} from an earlier run: {failure}; {_CLEANUP}")

    def renew(self, advice: str = "restart the command to get a new lease") -> Flow[list[str]]:
        """Renew the leases that are due.  One that cannot be renewed is reported once, shortly before its end.

        Args:
            advice: ends that report.

        Returns:
            The sources of leases that end now.
        """
        ending = []
        for source, held in list(self._held.items()):
            now = _now()
            if held.due is None or held.ends is None or now < held.due:
                continue
            before, why = held.ends, "the issuer cannot renew it"
            try:
                seconds = yield from held.lender.renew(held.key, Terms(Deadline(_PATIENCE), False))
            except StoreError as error:
                why = error.message
            else:
                if seconds is not None:
                    held.lasts(seconds)
            if held.ends > before + 1:  # servers count whole seconds
                continue
            left = before - _now()
            held.due = now + max(left, 0.0) / 2
            if left < _TOO_LATE:
                held.due = None
                ending.append(source)
                self.report(f"lease {source} is about to expire: {why}; {advice}")
        return ending

    def pause(self) -> float:
        """Seconds until `renew` is to be called: only a few, because the clock that counts them stops while the machine
        sleeps."""
        due = [held.due for held in list(self._held.values()) if held.due is not None]
        return max(min([*due, _now() + _LONGEST]) - _now(), 0.0)

    def give_back(self) -> Flow[None]:
        """Revoke all leases.  One that cannot be revoked is reported, and left to the next run."""
        for source in [*self._held]:
            self.outdate(source)
        yield from self.end_outdated()
        self._register.close()

    def outdate(self, source: str) -> None:
        """Have a lease obtained anew when it is needed next; `end_outdated` revokes the one that was there."""
        held = self._held.pop(source, None)
        if held is not None:
            self._outdated.append((source, held))

    def end_outdated(self) -> Flow[None]:
        """Revoke the leases that no program needs any more."""
        while self._outdated:
            yield from self._end(*self._outdated.pop())

    def _end(self, source: str, held: _Held) -> Flow[None]:
        try:
            with suppress(UnrevokedError):  # the guide says so, and saying it at each run would help nobody
                yield from held.lender.revoke(held.key, Terms(Deadline(_PATIENCE), False))
            yield from self._register.strike(held.journal)
        except StoreError as error:
            self.report(f"could not revoke lease {source}: {error}; {_CLEANUP}")
        finally:
            held.lender.close()
            for value in (*held.values.values(), held.key):
                value.wipe()


def _now() -> float:
    """Seconds on a clock that is never set, and that keeps running while the machine sleeps."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(time.CLOCK_MONOTONIC)


_CLEANUP: Final = "run `fw lease cleanup` to try again (the next `fw run` also does)"
