"""The documents of the `lease` commands."""

from typing import Annotated, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


class LeaseShown(TypedDict):
    """A lease that has not ended, without its values."""

    lease: str
    source: str
    project: str
    place: Annotated[str, Schema(description="the server path or command that issued the lease")]
    begun: Timestamp
    left: Annotated[bool, Schema(description="whether `fw run` exited without revoking the lease")]


class LeasesRevoked(TypedDict):
    revoked: list[str]
    failed: Annotated[list[str], Schema(description="leases that could not be revoked and may still be valid")]
    dry_run: DryRun
