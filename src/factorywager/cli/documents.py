"""The ``--json`` output types that several command packages share."""

from typing import Annotated, Literal, NotRequired, TypedDict

from .schemas import DryRun, Schema, Timestamp

KeyringLibrary = Literal["python-keyring", "keytar", "go-keyring", "keyring-rs"]


class StoreResult(TypedDict):
    """One entry that was stored."""

    service: str
    name: str
    store: str
    stored: bool
    dry_run: DryRun
    value: NotRequired[Annotated[str, Schema(description="the generated value, with `set --generate --show`")]]


class Version(TypedDict):
    version: int
    written: Timestamp | None
    current: bool


class RestoreResult(TypedDict):
    service: str
    name: str
    store: str
    restored: Annotated[int | None, Schema(description="the restored version; null in a dry run")]
    dry_run: DryRun


Status = Literal[
    "resolved",
    "defaulted",
    "would_generate",
    "would_ask",
    "would_lease",
    "protected",
    "missing_required",
    "missing_optional",
    "invalid",
    "failed",
]
