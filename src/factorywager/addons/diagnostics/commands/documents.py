"""The documents of `doctor`, `checkup` and `status`."""

from typing import Annotated, Literal, TypedDict

from factorywager.cli.schemas import Schema, Timestamp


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


class StatusFinding(TypedDict):
    """An entry that needs attention."""

    why: Literal["due", "leaked", "differs", "refused", "unused", "no policy"]
    service: str
    name: str
    detail: str


class ListedProfile(TypedDict):
    """One profile of the project."""

    name: str
    selected: bool
    restricted: Annotated[bool, Schema(description="whether it has its own team file and members")]


class UnsharedSecret(TypedDict):
    service: str
    name: str


class StatusReport(TypedDict):
    """The entries of a store or a project that need attention."""

    store: str
    entries: int
    found: list[StatusFinding]
    missing: Annotated[list[str], Schema(description="the project's required variables that have no value")]
    unshared: Annotated[list[UnsharedSecret], Schema(description="your secrets that the project's team lacks")]
    warnings: Annotated[list[str], Schema(description="warnings about dotenv files, git hooks and backup timers")]
    unknown: Annotated[list[str], Schema(description="checks that could not be completed, with the reason")]
    backup: Annotated[Timestamp | None, Schema(description="when this store was last backed up on this computer")]
    profiles: Annotated[list[ListedProfile], Schema(description="the project's profiles; empty outside a project")]
