"""The documents of the commands about the program itself: `doctor`, `checkup`, `bench`, `demo` and others."""

from __future__ import annotations

from typing import Annotated, Literal, TypedDict

from ....cli.schemas import DryRun, Moment, Schema


class Finding(TypedDict):
    """One finding of `doctor`."""

    state: Literal["ok", "note", "problem"]
    what: str
    detail: str
    hint: str | None


class SettingFound(TypedDict):
    name: str
    variable: str
    value: str | None
    origin: Literal["flag", "environment", "default"]


class Examination(TypedDict):
    store: str
    works: bool
    exit_status: int
    settings: list[SettingFound]
    sections: dict[str, list[Finding]]


class Exposed(TypedDict):
    """One row of `checkup`."""

    kind: Literal["dotenv", "mcp", "login", "shell", "text", "ssh-key", "environment", "store"]
    where: Annotated[str, Schema(description="the first file, `environment`, or the store")]
    files: list[str]
    tool: str | None
    what: str
    names: Annotated[list[str], Schema(description="the variables, keys or lines that have a secret")]
    command: Annotated[str | None, Schema(description="the shell command that fixes it, or null if there is none")]
    steps: Annotated[list[str], Schema(description="what to do by hand, instead of the command or after it")]


class Unchecked(TypedDict):
    """One thing that `checkup` could not read."""

    where: str
    why: str


class Checkup(TypedDict):
    paths: list[str]
    files_checked: int
    findings: list[Exposed]
    unchecked: list[Unchecked]
    not_searched: Annotated[list[str], Schema(description="the kinds of files that a checkup always skips")]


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
    date: Moment
    machine: Machine
    store: str
    rounds: int
    results: list[Measured]
    absent: list[LeftOut]
    goals: Annotated[
        list[Goal], Schema(description="always empty, except in the output of the repository's benchmarks/")
    ]
    analysis: list[str]


class Completion(TypedDict):
    shell: Literal["bash", "zsh", "fish", "powershell"]
    script: str


class Program(TypedDict):
    version: str
    python: str
    platform: str
    commit: Annotated[str | None, Schema(description="the git commit of the build; null if unknown")]
    modified: Annotated[bool | None, Schema(description="whether the code differs from that commit; null if unknown")]
    native_client: Annotated[bool, Schema(description="whether `fw` is the compiled client, which can use the daemon")]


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


class StatusFinding(TypedDict):
    """An entry that needs attention."""

    why: Literal["due", "leaked", "differs", "refused", "unused", "no policy"]
    service: str
    name: str
    detail: str


class StatusReport(TypedDict):
    """The entries of a store or a project that need attention."""

    store: str
    entries: int
    found: list[StatusFinding]
    missing: Annotated[list[str], Schema(description="the project's required variables that have no value")]
    warnings: Annotated[list[str], Schema(description="warnings about dotenv files, git hooks and backup timers")]
    unknown: Annotated[list[str], Schema(description="checks that could not be completed, with the reason")]
    backup: Annotated[Moment | None, Schema(description="when this store was last backed up on this computer")]
