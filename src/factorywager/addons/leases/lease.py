"""The record of a lease, the protocol for its issuer, and the base class for issuers that cannot revoke."""

import time
from collections.abc import Mapping
from typing import Final, NamedTuple, Protocol

from factorywager.errors import UnrevokedError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.model.stored_format import StoredFormat
from factorywager.project.sources.lease_record import LeaseRecord
from factorywager.records.journal import Codec
from factorywager.records.reader import JournalKind
from factorywager.stores.store import Terms

FORMAT: Final = StoredFormat("the lease record", 1)
JOURNAL_KIND: Final = JournalKind(
    "leases", "lease", Codec(FORMAT, LeaseRecord._asdict, lambda document: LeaseRecord(**document))
)


class LeaseGrant(NamedTuple):
    """The credentials of a lease.

    Attributes:
        values: by the issuer's names for them.
        key: revokes them from now on.
        seconds: how long they last unless they are renewed; ``None`` if they do not expire.
    """

    values: Mapping[str, Secret]
    key: Secret
    seconds: float | None


class LeaseIssuer(Protocol):
    """Obtains, renews and revokes one lease. Every method except `obtain` may be repeated."""

    def begin(self, terms: Terms) -> Flow[Secret]:
        """The key that revokes everything obtained with it; nothing is obtained yet."""
        ...

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        """Obtain the credentials.

        Raises:
            StoreError: the issuer refuses, or fails.  Something may have been obtained.
        """
        ...

    def renew(self, key: Secret, terms: Terms) -> Flow[float | None]:
        """Renew everything; returns the seconds that it lasts from now on, or ``None`` if this issuer renews nothing.

        Raises:
            StoreError: it could not be renewed, now or at all.
        """
        ...

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        """Revoke everything obtained with the key. Credentials that have already ended are not an error.

        Raises:
            UnrevokedError: its issuer revokes nothing, and it is valid for a while.
            StoreError: it is not known whether it has ended.
        """
        ...

    def close(self) -> None:
        """Close connections."""
        ...


class ExpiringLeaseIssuer:
    """Base class for issuers that cannot revoke credentials, which expire instead.

    The key of such a lease is the time of its end.

    Args:
        issuer: for people: ``AWS``.
        seconds: how long its credentials last at most.
    """

    def __init__(self, issuer: str, seconds: float) -> None:
        self._issuer = issuer
        self._seconds = seconds

    def close(self) -> None:
        """Close connections."""

    def begin(self, terms: Terms) -> Flow[Secret]:
        yield from ()
        return self._make_expiry_key(self._seconds)

    def renew(self, key: Secret, terms: Terms) -> Flow[float | None]:
        yield from ()
        return None

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        yield from ()
        left = int(key.reveal()) - int(time.time())
        if left > 0:
            raise UnrevokedError(
                f"{self._issuer} cannot revoke this lease; it expires in {-(-left // 60)} min",
                hint="set a shorter `duration` in factorywager.toml to limit future leases",
            )

    def _build_grant(self, values: Mapping[str, str], seconds: float) -> LeaseGrant:
        return LeaseGrant(
            {name: Secret(text) for name, text in values.items()}, self._make_expiry_key(seconds), seconds
        )

    def _make_expiry_key(self, seconds: float) -> Secret:
        return Secret(str(int(time.time() + seconds)))
