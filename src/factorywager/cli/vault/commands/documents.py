"""Types of the `vault` commands' ``--json`` output."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import DryRun, Schema


class VaultStatus(TypedDict):
    path: str
    exists: bool
    mode: Literal["key-file", "passphrase", "sealed"] | None
    locked: Annotated[bool, Schema(description="whether a passphrase is needed to open the vault")]
    seconds_left: Annotated[int | None, Schema(description="seconds until the vault locks again")]
    entries: Annotated[
        int | None, Schema(description="number of secrets; null if the vault cannot be opened without a prompt")
    ]
    size: Annotated[int, Schema(description="bytes")]
    format: int
    id: str | None


class LostEntry(TypedDict):
    service: str
    name: str
    versions: Annotated[list[int], Schema(description="previous versions that are still readable")]


class VaultRepair(TypedDict):
    entries: Annotated[int, Schema(description="number of readable secrets")]
    lost: list[LostEntry]
    unreadable_parts: Annotated[
        int, Schema(description="number of unreadable pages; secrets stored only in those pages cannot be listed")
    ]
    damaged_files: Annotated[str | None, Schema(description="the directory that the damaged files were moved to")]
    records: Annotated[list[str], Schema(description="run records and previous versions that were lost")]
    dry_run: DryRun
