"""Types of the `team` commands' ``--json`` output."""

from __future__ import annotations

from typing import Annotated, TypedDict

from ...schemas import DryRun, Schema, Timestamp


class TeamMember(TypedDict):
    name: str
    key: Annotated[str, Schema(description="the member's public keys, one on each line")]
    added_by: str
    since: Timestamp


class FormerMember(TypedDict):
    name: str
    left: Timestamp


class TeamEntry(TypedDict):
    service: str
    name: str


class TeamConflict(TypedDict):
    """An entry that members have changed without knowing of each other."""

    service: str
    name: str
    by: list[str]


class TeamShown(TypedDict):
    path: str
    me: Annotated[str, Schema(description="your member name")]
    members: list[TeamMember]
    former: list[FormerMember]
    exposed: Annotated[
        list[TeamEntry], Schema(description="secrets that a removed member could read and that have not changed since")
    ]
    conflicts: list[TeamConflict]
    damaged: Annotated[list[str], Schema(description="parts of the team file that cannot be read")]
    dry_run: DryRun


class TeamKey(TypedDict):
    key: Annotated[str | None, Schema(description="your public key; null in a dry run if you have no key yet")]
    dry_run: DryRun


class TeamBegun(TypedDict):
    name: str
    dry_run: DryRun


class TeamRepaired(TypedDict):
    damaged: Annotated[list[str], Schema(description="what could not be restored; in a dry run, what is damaged")]
    dry_run: DryRun
