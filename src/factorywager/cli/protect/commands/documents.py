"""The ``--json`` output type of `protect`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import DryRun, Schema


class ProtectedSecret(TypedDict):
    service: str
    name: str
    changed: Annotated[bool, Schema(description="false if there was nothing to do")]
    versions: Annotated[int, Schema(description="the number of readable previous versions that were deleted")]
    runs: Annotated[dict[str, int], Schema(description="the numbers of runs that can no longer be undone, by kind")]


class UnlockMethod(TypedDict):
    kind: str
    path: Annotated[str | None, Schema(description="the identity file, if this method has one")]


class Protection(TypedDict):
    """The secrets that were listed or changed, and the ways to unlock them."""

    action: Literal["list", "protect", "undo", "add-key", "rekey"]
    store: str
    secrets: list[ProtectedSecret]
    methods: list[UnlockMethod]
    unreached: Annotated[list[str], Schema(description="the places that may still have a readable copy")]
    dry_run: DryRun
