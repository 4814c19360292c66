"""The document of `demo`."""

from typing import Annotated, TypedDict

from factorywager.cli.schemas import DryRun, Schema


class SceneShown(TypedDict):
    """One scene of `demo`."""

    title: str
    command: str
    call: Annotated[str, Schema(description="the equivalent Python call, or an empty string")]
    said: list[str]


class Demonstrated(TypedDict):
    store: str
    service: str
    scenes: list[SceneShown]
    deleted: int
    dry_run: DryRun
