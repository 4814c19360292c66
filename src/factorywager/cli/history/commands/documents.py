"""The ``--json`` output type of `diff`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import Schema


class PartDiff(TypedDict):
    """One part of two versions; the only one is called ``value``."""

    part: Annotated[str, Schema(description="a JSON pointer, or the name of a URL component")]
    outcome: Literal["same", "changed", "added", "removed"]
    fingerprints: Annotated[
        list[str | None],
        Schema(description="the fingerprint in each version; null if the version does not have this part"),
    ]


class VersionDiff(TypedDict):
    """Two versions of an entry."""

    service: str
    name: str
    store: str
    versions: list[int]
    same: bool
    parts: list[PartDiff]
