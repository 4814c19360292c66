"""The documents of the `sync` commands, `team push` and `team pull`."""

from typing import Annotated, Literal, TypedDict

from factorywager.addons.sync.one_way import Verdict
from factorywager.cli.schemas import DryRun, Schema, Timestamp


class SyncChange(TypedDict):
    """The change of one entry, planned or made."""

    name: str
    action: Literal["none", "pull", "push", "delete-here", "delete-there", "conflict"]
    held: Annotated[str | None, Schema(description="why the change was skipped")]
    renamed: Annotated[str | None, Schema(description="for a deletion, the new name that now holds the value")]
    done: bool


class SyncAllowed(TypedDict):
    """The options that the plan was made with."""

    prune: bool
    deletions: int | None
    adopt: list[str]
    here: list[str]
    there: list[str]
    newer: list[str]


class SyncPlanned(TypedDict):
    """A plan, without values, and without anything that would reveal one."""

    pairing: str
    store: str
    other: str
    in_step: Annotated[int, Schema(description="number of secrets that are already in sync")]
    changes: list[SyncChange]
    allowed: SyncAllowed
    seal: Annotated[str, Schema(description="checksum of the plan; it changes whenever either side changes")]
    older: Annotated[
        Literal["here", "there", "both"] | None,
        Schema(description="the side that appears to have been restored from an older backup"),
    ]
    dry_run: DryRun


class SyncRun(TypedDict):
    begun: Timestamp
    entries: int
    interrupted: bool


class SyncStatus(TypedDict):
    """A pairing and its runs."""

    pairing: str
    other: str
    service: str
    direction: Literal["both", "pull", "push"]
    in_step: int
    runs: Annotated[list[SyncRun], Schema(description="syncs that can be undone, oldest first")]


class SyncUndone(TypedDict):
    pairing: str
    begun: Annotated[Timestamp, Schema(description="start time of the sync that was undone")]
    restored: Annotated[list[str], Schema(description="secrets restored to their previous value")]
    left: Annotated[list[str], Schema(description="secrets skipped because they changed after the sync")]
    dry_run: DryRun


class TransferredSecret(TypedDict):
    name: str
    service: Annotated[str, Schema(description="the service in your store")]
    result: Annotated[
        Verdict, Schema(description="add, update, overwrite or delete for a change; otherwise why there is none")
    ]
    skipped: Annotated[str | None, Schema(description="why the secret was skipped, and what to do")]
    done: Annotated[bool, Schema(description="whether a change was written")]


class TeamTransferred(TypedDict):
    """The result of a push or pull, without values."""

    path: Annotated[str, Schema(description="the team file")]
    store: Annotated[str, Schema(description="your store")]
    secrets: list[TransferredSecret]
    dry_run: DryRun
