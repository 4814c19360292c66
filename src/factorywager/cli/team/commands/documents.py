"""Types of the `team` commands' ``--json`` output."""

from typing import Annotated, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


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


class TeamProfile(TypedDict):
    """A restricted profile."""

    name: str
    path: str
    members: list[str]
    is_member: Annotated[bool, Schema(description="whether you are one of its members")]
    secrets: Annotated[list[TeamEntry], Schema(description="empty unless you are a member")]
    leavers: Annotated[list[str], Schema(description="those who were removed from the team, but can still read it")]
    problem: Annotated[str | None, Schema(description="why its file cannot be used")]


class TeamShown(TypedDict):
    path: str
    me: Annotated[str, Schema(description="your member name")]
    members: list[TeamMember]
    profile_keys: Annotated[list[TeamMember], Schema(description="the keys that are only in restricted profiles")]
    former: list[FormerMember]
    exposed: Annotated[list[TeamEntry], Schema(description="secrets whose value somebody without access may know")]
    conflicts: list[TeamConflict]
    damaged: Annotated[list[str], Schema(description="parts of the team file that cannot be read")]
    profiles: list[TeamProfile]
    older: Annotated[str | None, Schema(description="what to do, if you have used a newer checkout than this one")]
    dry_run: DryRun


class ProfileRestricted(TypedDict):
    profile: str
    path: Annotated[str, Schema(description="the profile's team file")]
    members: list[str]
    moved: list[TeamEntry]
    manifests: Annotated[list[str], Schema(description="the manifests whose `requires` was raised")]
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


class TeamFileChange(TypedDict):
    """A team file that is not the newest one that you have used."""

    profile: Annotated[str | None, Schema(description="null for the main file")]
    is_foreign: Annotated[bool, Schema(description="whether it was replaced, rather than being an older version")]
    members: list[str]
    new_readers: Annotated[list[str], Schema(description="the members who cannot read the file that you used")]


class TeamTrusted(TypedDict):
    files: list[TeamFileChange]
    unrestricted: Annotated[list[str], Schema(description="restricted profiles that every member can read here")]
    older_entries: Annotated[list[TeamEntry], Schema(description="secrets of which you have seen a newer version")]
    reset: Annotated[bool, Schema(description="whether the record was reset")]
    dry_run: DryRun
