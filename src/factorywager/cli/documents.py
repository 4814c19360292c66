"""The ``--json`` output types that several command packages share."""

from __future__ import annotations

from typing import Annotated, Literal, NotRequired, TypedDict

from .schemas import DryRun, Moment, Schema

Writer = Literal["python-keyring", "keytar", "go-keyring", "keyring-rs"]


class Stored(TypedDict):
    """One entry that was stored."""

    service: str
    name: str
    store: str
    stored: bool
    dry_run: DryRun
    value: NotRequired[Annotated[str, Schema(description="the generated value, with `set --generate --show`")]]


class Version(TypedDict):
    version: int
    written: Moment | None
    current: bool


class Restored(TypedDict):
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
