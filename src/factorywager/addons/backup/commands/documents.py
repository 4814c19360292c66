"""The documents of `vault backup` and `vault restore`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


class BackupMade(TypedDict):
    """A backup, or the timer that makes them."""

    store: str
    file: Annotated[str | None, Schema(description="the backup file; null with --install-timer")]
    size: Annotated[int, Schema(description="bytes")]
    entries: int
    runs: Annotated[dict[str, int], Schema(description="number of saved rotations, migrations and other runs, by kind")]
    lost: Annotated[list[str], Schema(description="items that could not be read and are missing from the backup")]
    sheets: Annotated[list[list[str]], Schema(description="the words of each recovery sheet")]
    removed: Annotated[list[str], Schema(description="older backups that --keep removed")]
    timer: Annotated[
        str | None, Schema(description="path of the installed timer, or the configuration to add to another scheduler")
    ]
    dry_run: DryRun


class EntryMerged(TypedDict):
    """The outcome for one entry."""

    fate: Literal["restored", "replaced", "same", "newer here", "conflict", "failed"]
    service: str
    name: str


class BackupRestored(TypedDict):
    """A restored backup."""

    store: str
    file: str
    made: Timestamp
    entries: list[EntryMerged]
    runs: Annotated[
        dict[str, int], Schema(description="number of restored rotations, migrations and other runs, by kind")
    ]
    dry_run: DryRun
