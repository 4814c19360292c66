"""The record of a lease, the protocol for its issuer, and the base class for issuers that cannot revoke."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple, Protocol, TypeAlias

from ...errors import UnrevokedError
from ...flow import Deadline, Flow
from ...model import Secret
from ...model.stored_format import StoredFormat
from ...records.journal import Codec
from ...records.reader import JournalKind
from ...stores.store import Terms

ISSUERS: Final = {
    "aws": ("AWS", "role"),
    "azure": ("Azure", "resource"),
    "github": ("GitHub", "account"),
    "google": ("Google Cloud", "account"),
    "kubernetes": ("Kubernetes", "account"),
}
"""The issuers that have a table of their own in a source: the name for people, and the key that says whose it is."""


class LeaseRecord(NamedTuple):
    """Everything needed to find a lease again. It holds no value.

    Attributes:
        source: the name of its source in the manifest.
        project: the project's name.
        kind: the kind of issuer: ``openbao``, ``command``, or one of `ISSUERS`.
        means: the issuer's configuration: everything it needs besides the key.
        holder: the name of the file that the run with this lease locks.
    """

    source: str
    project: str
    kind: str
    means: Mapping[str, Any]
    holder: str = ""

    @property
    def place(self) -> str:
        """Its origin, for people."""
        if self.kind in ("openbao", "command"):
            return str(self.means["path"] if self.kind == "openbao" else self.means["argv"][0])
        issuer, key = ISSUERS[self.kind]
        return f"{issuer} {self.means.get(key, '')}".rstrip()


FORMAT: Final = StoredFormat("the lease record", 1)
JOURNAL_KIND: Final = JournalKind(
    "leases", "lease", Codec(FORMAT, LeaseRecord._asdict, lambda document: LeaseRecord(**document))
)


AuthLookup: TypeAlias = Callable[[str, Deadline], Flow[Secret | None]]
"""The credential that the source's table ``auth`` names by a key, such as ``key``; ``None`` if it names none."""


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
            StoreError: the lender refuses, or fails.  Something may have been obtained.
        """
        ...

    def renew(self, key: Secret, terms: Terms) -> Flow[float | None]:
        """Renew everything; returns the seconds that it lasts from now on, or ``None`` if this lender renews nothing.

        Raises:
            StoreError: it could not be renewed, now or at all.
        """
        ...

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        """End everything that was obtained with the key; what has ended already is no failure.

        Raises:
            UnrevokedError: its issuer revokes nothing, and it is valid for a while.
            StoreError: it is not known whether it has ended.
        """
        ...

    def close(self) -> None:
        """Close connections."""
        ...


def build_lease_record(
    source: str, project: str, said: Mapping[str, Any], directory: str, environment: Mapping[str, str]
) -> LeaseRecord:
    """The lease that a source of a project's file describes; it is not obtained yet.

    Args:
        said: the source's table, which has one issuer; spans of time are seconds there.
        directory: that of the file.
    """
    if "command" in said:
        return LeaseRecord(source, project, "command", {"argv": said["command"], "directory": directory})
    if "path" in said:
        from .openbao import build_openbao_config

        return LeaseRecord(
            source, project, "openbao", build_openbao_config(said["path"], environment, said.get("request"))
        )
    kind = next(each for each in ISSUERS if each in said)
    return LeaseRecord(source, project, kind, said[kind])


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


def create_lease_issuer(  # noqa: PLR0911
    lease: LeaseRecord, environment: Mapping[str, str], auth: AuthLookup | None = None
) -> LeaseIssuer:
    """The lender of a lease.

    Args:
        environment: contains the login at a server; programs are started with it.
        auth: needed to obtain a lease, and not to revoke it.
    """
    match lease.kind:
        case "openbao":
            from .openbao import OpenBaoLeaseIssuer

            return OpenBaoLeaseIssuer(lease.means, environment)
        case "aws":
            from .aws import AwsLeaseIssuer

            return AwsLeaseIssuer(lease.means, environment, auth)
        case "azure":
            from .azure import AzureLeaseIssuer

            return AzureLeaseIssuer(lease.means, environment)
        case "github":
            from .github import GitHubLeaseIssuer

            return GitHubLeaseIssuer(lease.means, environment, auth)
        case "google":
            from .google import GoogleLeaseIssuer

            return GoogleLeaseIssuer(lease.means, environment)
        case "kubernetes":
            from .kubernetes import KubernetesLeaseIssuer

            return KubernetesLeaseIssuer(lease.means, environment)
    from .command import CommandLeaseIssuer

    return CommandLeaseIssuer(lease.means, environment)
