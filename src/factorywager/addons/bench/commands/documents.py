"""The document of `bench`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import Schema, Timestamp


class Machine(TypedDict):
    system: str
    processor: str
    cores: int
    python: str


class Measured(TypedDict):
    """One result of `bench`."""

    key: str
    group: str
    who: str
    secrets: Annotated[int, Schema(minimum=1, description="number of secrets in each sample")]
    unit: Literal["ns", "bytes"]
    samples: Annotated[int, Schema(minimum=1)]
    median: Annotated[float, Schema(description="median of the samples; each sample covers all of its secrets")]
    p10: Annotated[float, Schema(description="10th percentile of the samples")]
    p90: Annotated[float, Schema(description="90th percentile of the samples")]


class LeftOut(TypedDict):
    """One thing that `bench` could not measure."""

    name: str
    reason: str


class Goal(TypedDict):
    """One goal of the project's own ``benchmarks/``."""

    what: str
    against: str
    key: str
    other: str | None
    kind: Literal["ratio", "each", "over", "ns"]
    bound: float
    at_least: bool
    value: float | None
    reached: Annotated[bool | None, Schema(description="null if a case was skipped")]


class Benchmark(TypedDict):
    version: str
    date: Timestamp
    machine: Machine
    store: str
    rounds: int
    results: list[Measured]
    absent: list[LeftOut]
    goals: Annotated[
        list[Goal], Schema(description="always empty, except in the output of the repository's benchmarks/")
    ]
    analysis: list[str]
