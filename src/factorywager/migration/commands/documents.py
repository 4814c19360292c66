"""The documents of `migrate`."""

from __future__ import annotations

from typing import Annotated, Literal, TypedDict

from ...cli.schemas import Moment, Schema


class MigratedFile(TypedDict):
    """The outcome for one file."""

    file: str
    format: str
    outcome: Literal["kept", "blanked", "replaced"]


class MigratedEntry(TypedDict):
    """The outcome for one value."""

    file: str | None
    variable: str
    name: str
    line: int | None
    fingerprint: Annotated[
        str,
        Schema(pattern="^[0-9a-f]{16}$", description="equal for equal values, in every migration into the same store"),
    ]
    looks_like: Annotated[str | None, Schema(description="why it looks like a secret")]
    outcome: Annotated[
        Literal["new", "conflict", "migrated", "replaced", "unchanged", "empty", "reference", "not-written"],
        Schema(
            description="migrated: stored, read back and compared; replaced: likewise, over another value (--force); "
            "unchanged: the entry had this value; empty, reference: skipped; conflict: the entry has another value, "
            "and nothing was written; not-written: it failed before; new: with --dry-run"
        ),
    ]


class NotTaken(TypedDict):
    """A value that no option took."""

    file: str | None
    variable: str
    line: int | None
    looks_like: str | None
    why: Annotated[str, Schema(description="why it stays: configuration, a placeholder, a reference of …")]


class StartToChange(TypedDict):
    """A line that starts a program, as it has to be from now on."""

    file: str
    within: Annotated[str | None, Schema(description="the services or the configuration that it belongs to")]
    line: Annotated[str, Schema(description="with … in the place of each secret")]


class Migrated(TypedDict):
    """A migration, or with --dry-run its plan."""

    source: Annotated[str | None, Schema(description="the file; null for the environment, or several files")]
    service: str
    store: str
    dry_run: bool
    treatment: Literal["keep", "blank", "replace"]
    undo_until: Moment | None
    files: list[MigratedFile]
    entries: list[MigratedEntry]
    left: list[NotTaken]
    starts: Annotated[list[StartToChange], Schema(description="what to change so that programs get the values")]


class RevertedPart(TypedDict):
    """The outcome for one file or entry."""

    what: Literal["file", "entry"]
    name: str
    outcome: Literal["restored", "removed", "kept", "untouched"]
    reason: Annotated[
        Literal["changed", "needed"] | None,
        Schema(description="why it stays: it was changed since, or other files need it"),
    ]
    needed_by: Annotated[str | None, Schema(description="such a file or checkout, if it is known")]


class Reverted(TypedDict):
    """--resume, --undo."""

    service: str
    store: str
    run: Annotated[str, Schema(description="the migration's id")]
    dry_run: bool
    outcome: Literal["resumed", "undone", "would-be-resumed", "would-be-undone"]
    files: list[str | None]
    undone: list[RevertedPart]


class RemainingSecret(TypedDict):
    """A secret that is not back in a file."""

    file: Annotated[str | None, Schema(description="the file whose line refers to it; null if there is no line")]
    name: Annotated[str, Schema(description="the variable; without a line, the entry")]
    service: str | None
    problem: Annotated[str | None, Schema(description="why --all could not write it")]


class UndoneImport(TypedDict):
    """import --undo."""

    service: str
    store: str
    run: Annotated[str, Schema(description="the id of the latest migration; empty if no record was left")]
    runs: Annotated[list[str], Schema(description="the ids of all migrations that were undone, the latest first")]
    dry_run: bool
    outcome: Literal["undone", "would-be-undone"]
    files: list[str | None]
    undone: list[RevertedPart]
    written: Annotated[list[str], Schema(description="the variables that --all wrote back from the store")]
    earlier: Annotated[int, Schema(description="the number of imports that can still be undone")]
    remaining: list[RemainingSecret]


class Forgotten(TypedDict):
    """--forget."""

    store: str
    dry_run: bool
    forgotten: int
    runs: Annotated[list[str], Schema(description="the migrations' ids")]


class MigrationRun(TypedDict):
    """One migration that can be undone or was interrupted."""

    run: Annotated[str, Schema(description="its id; --run takes its last 8 characters too")]
    begun: Moment
    undo_until: Moment
    state: Literal["done", "interrupted", "undoing interrupted"]
    service: str
    treatment: Literal["keep", "blank", "replace"]
    files: Annotated[list[str | None], Schema(description="absolute paths; null for the environment or a pipe")]
    entries: list[str]
    left_over: Annotated[list[str], Schema(description="drafts that it left, which may hold values in the clear")]


class MigrationRuns(TypedDict):
    """--list."""

    store: str
    migrations: list[MigrationRun]
