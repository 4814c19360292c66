"""Manages the leases of one run: obtains each once, renews it while needed, and revokes it at the end."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

from factorywager.errors import FactoryWagerError, StoreError, UnrevokedError
from factorywager.flow import Deadline, Flow
from factorywager.model import Secret
from factorywager.operations import Operations
from factorywager.project.sources.lease_record import AuthLookup, LeaseRecord
from factorywager.stores.store import Terms
from factorywager.system.clock import read_uptime

from .issuers import create_lease_issuer
from .lease import LeaseIssuer
from .lease_ledger import LeaseJournal, LeaseLedger

_TIMEOUT: Final = 10.0  # seconds for one renewal or revocation, and for all that earlier runs have left
_MAX_SLEEP: Final = 30.0  # seconds between two looks at the clock
_EXPIRY_MARGIN: Final = 10.0  # seconds before its end in which a lease is given up that could not be renewed


class _ActiveLease:
    """One lease of this run.

    Attributes:
        ends: by `read_uptime`, as everything here.
        due: when it is to be renewed; ``None`` for never.
    """

    def __init__(self, journal: LeaseJournal, issuer: LeaseIssuer, key: Secret) -> None:
        self.journal = journal
        self.issuer = issuer
        self.key = key
        self.values: Mapping[str, Secret] = {}
        self.ends: float | None = None
        self.due: float | None = None

    def set_lifetime(self, seconds: float | None) -> None:
        """Set the expiry, and schedule renewal at half the lifetime, which leaves time for a retry."""
        now = read_uptime()
        self.ends = None if seconds is None else now + seconds
        self.due = None if seconds is None else now + seconds / 2


class LeaseManager:
    """The leases of one run.

    Args:
        operations: the store, beside which open leases are recorded.
        environment: has the credentials for servers; programs are started with it.

    Attributes:
        report: shows a line to the user.
    """

    def __init__(self, operations: Operations, environment: Mapping[str, str], report: Callable[[str], None]) -> None:
        self._ledger = LeaseLedger(operations, environment)
        self._operations = operations
        self._environment = environment
        self.report = report
        self._held: dict[str, _ActiveLease] = {}
        self._retired: list[tuple[str, _ActiveLease]] = []

    def __bool__(self) -> bool:
        """Whether there is anything to revoke."""
        return bool(self._held or self._retired)

    @property
    def has_retired(self) -> bool:
        """Whether a lease waits to be replaced."""
        return bool(self._retired)

    def obtain(
        self, lease: LeaseRecord, deadline: Deadline, auth: AuthLookup | None = None
    ) -> Flow[Mapping[str, Secret]]:
        """The values of a lease, obtained if this run does not have it yet.  They still belong to this object.

        Args:
            auth: see `create_lease_issuer`.

        Raises:
            StoreError, ArgumentError: it cannot be obtained.
        """
        active = self._held.get(lease.source) or (yield from self._obtain_new(lease, deadline, auth))
        return active.values

    def _obtain_new(self, lease: LeaseRecord, deadline: Deadline, auth: AuthLookup | None) -> Flow[_ActiveLease]:
        if not self._held:
            yield from self._clean()

        terms = Terms(deadline, self._operations.interactive)
        issuer = create_lease_issuer(lease, self._environment, auth)
        key = yield from issuer.begin(terms)
        active = _ActiveLease((yield from self._ledger.add(lease, key)), issuer, key)
        self._held[lease.source] = active  # from here on the lease is revoked, even after a failure

        try:
            granted = yield from issuer.obtain(key, terms)
            if granted.key is not key:
                active.key = granted.key
                yield from self._ledger.replace_key(active.journal, granted.key)
        except FactoryWagerError:
            yield from self._revoke(lease.source, self._held.pop(lease.source))
            raise

        active.values = granted.values
        active.set_lifetime(granted.seconds)
        return active

    def _clean(self) -> Flow[None]:
        """Revoke the leases of runs that were killed."""
        for journal, failure in (yield from self._ledger.revoke_orphaned(Terms(Deadline(_TIMEOUT), False))):
            if failure is not None and not isinstance(failure, UnrevokedError):
                source = journal.items[0].source
                self.report(f"could not revoke lease {source} from an earlier run: {failure}; {_CLEANUP_HINT}")

    def renew(self, advice: str = "restart the command to get a new lease") -> Flow[list[str]]:
        """Renew the leases that are due.  One that cannot be renewed is reported once, shortly before its end.

        Args:
            advice: ends that report.

        Returns:
            The sources of leases that end now.
        """
        ending = []
        for source, active in list(self._held.items()):
            now = read_uptime()
            if active.due is None or active.ends is None or now < active.due:
                continue

            before, why = active.ends, "the issuer cannot renew it"
            try:
                seconds = yield from active.issuer.renew(active.key, Terms(Deadline(_TIMEOUT), False))
            except StoreError as error:
                why = error.message
            else:
                if seconds is not None:
                    active.set_lifetime(seconds)
            if active.ends > before + 1:  # servers count whole seconds
                continue

            left = before - read_uptime()
            active.due = now + max(left, 0.0) / 2
            if left < _EXPIRY_MARGIN:
                active.due = None
                ending.append(source)
                self.report(f"lease {source} is about to expire: {why}; {advice}")
        return ending

    def seconds_until_renewal(self) -> float:
        """Seconds until `renew` is to be called: only a few, because the clock that counts them stops while the machine
        sleeps."""
        due = [active.due for active in list(self._held.values()) if active.due is not None]
        return max(min([*due, read_uptime() + _MAX_SLEEP]) - read_uptime(), 0.0)

    def revoke_all(self) -> Flow[None]:
        """Revoke all leases.  One that cannot be revoked is reported, and left to the next run."""
        for source in [*self._held]:
            self.retire(source)
        yield from self.revoke_retired()
        self._ledger.close()

    def retire(self, source: str) -> None:
        """Mark a lease to be replaced on next use. `revoke_retired` revokes the old one."""
        active = self._held.pop(source, None)
        if active is not None:
            self._retired.append((source, active))

    def revoke_retired(self) -> Flow[None]:
        """Revoke the leases that no program needs any more."""
        while self._retired:
            yield from self._revoke(*self._retired.pop())

    def _revoke(self, source: str, active: _ActiveLease) -> Flow[None]:
        try:
            with suppress(UnrevokedError):  # the guide documents this, and a warning at each run would not help
                yield from active.issuer.revoke(active.key, Terms(Deadline(_TIMEOUT), False))
            yield from self._ledger.forget(active.journal)
        except StoreError as error:
            self.report(f"could not revoke lease {source}: {error}; {_CLEANUP_HINT}")
        finally:
            active.issuer.close()
            for value in (*active.values.values(), active.key):
                value.wipe()


_CLEANUP_HINT: Final = "run `fw store lease cleanup` to try again (the next `fw run` also does)"
