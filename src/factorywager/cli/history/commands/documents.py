"""The documents of `history`, `restore`, `diff`, `purge` and `status`."""

from __future__ import annotations

from typing import Annotated, Literal, TypedDict

from ...schemas import DryRun, Moment, Schema


class Version(TypedDict):
    version: int
    written: Moment | None
    current: bool


class PartCompared(TypedDict):
    """One part of two versions; the only one is called ``value``."""

    part: Annotated[str, Schema(description="a JSON pointer, or the name of a URL component")]
    outcome: Literal["same", "changed", "added", "removed"]
    fingerprints: Annotated[
        list[str | None],
        Schema(description="the fingerprint in each version; null if the version does not have this part"),
    ]


class Compared(TypedDict):
    """Two versions of an entry."""

    service: str
    name: str
    store: str
    versions: list[int]
    same: bool
    parts: list[PartCompared]


class Purged(TypedDict):
    """An entry that was removed with its history."""

    service: str
    name: str
    store: str
    versions: Annotated[int, Schema(description="number of versions removed")]
    runs: Annotated[
        dict[str, int], Schema(description="migrations, rotations, syncs and integrations that can no longer be undone")
    ]
    unreached: Annotated[list[str], Schema(description="places where the value may still exist")]
    dry_run: DryRun


class Restored(TypedDict):
    service: str
    name: str
    store: str
    restored: Annotated[int | None, Schema(description="the restored version; null in a dry run")]
    dry_run: DryRun
