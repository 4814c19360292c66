"""The types of the ``--json`` output of `import`, `migrate`, `adopt`, `init`, `setup` and `check`."""

from typing import Annotated, Literal, TypedDict, get_args

from factorywager.cli.documents import KeyringLibrary, Status
from factorywager.cli.schemas import DryRun, Schema, Timestamp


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
        Schema(
            pattern="^[0-9a-f]{16}$",
            description="identifies the value; equal values in the same store have equal fingerprints",
        ),
    ]
    looks_like: Annotated[str | None, Schema(description="why the value was detected as a secret")]
    outcome: Annotated[
        Literal["new", "conflict", "migrated", "replaced", "unchanged", "empty", "reference", "not-written"],
        Schema(
            description="migrated: stored and verified; replaced: overwrote a different value (--force); unchanged: "
            "already stored; empty, reference: skipped; conflict: a different value is stored, so nothing was "
            "written; not-written: the migration failed before this value; new: would be stored (--dry-run)"
        ),
    ]


class UnselectedValue(TypedDict):
    """A value that no option took."""

    file: str | None
    variable: str
    line: int | None
    looks_like: str | None
    why: Annotated[str, Schema(description="why the value was skipped, such as: configuration, a placeholder")]


class Migrated(TypedDict):
    """A migration, or with --dry-run its plan."""

    source: Annotated[str | None, Schema(description="the source file; null for the environment or for several files")]
    service: str
    store: str
    dry_run: bool
    treatment: Literal["keep", "blank", "replace"]
    undo_until: Timestamp | None
    files: list[MigratedFile]
    entries: list[MigratedEntry]
    left: list[UnselectedValue]


class RevertedPart(TypedDict):
    """The outcome for one file or entry."""

    what: Literal["file", "entry"]
    name: str
    outcome: Literal["restored", "removed", "kept", "untouched"]
    reason: Annotated[
        Literal["changed", "needed"] | None,
        Schema(description="why it was kept: changed after the migration, or needed by other files"),
    ]
    needed_by: Annotated[str | None, Schema(description="the file or checkout that needs it, if known")]


class Reverted(TypedDict):
    """--resume, --undo."""

    service: str
    store: str
    run: Annotated[str, Schema(description="ID of the migration")]
    dry_run: bool
    outcome: Literal["resumed", "undone", "would-be-resumed", "would-be-undone"]
    files: list[str | None]
    undone: list[RevertedPart]


class RemainingSecret(TypedDict):
    """A secret that is not back in a file."""

    file: Annotated[str | None, Schema(description="the file that refers to the secret; null if none does")]
    name: Annotated[str, Schema(description="the variable's name, or the secret's name if no file refers to it")]
    service: str | None
    problem: Annotated[str | None, Schema(description="why --all could not write the value back")]


class UndoneImport(TypedDict):
    """import --undo."""

    service: str
    store: str
    run: Annotated[str, Schema(description="ID of the latest migration; empty if no record was found")]
    runs: Annotated[list[str], Schema(description="IDs of the migrations that were undone, newest first")]
    dry_run: bool
    outcome: Literal["undone", "would-be-undone"]
    files: list[str | None]
    undone: list[RevertedPart]
    written: Annotated[list[str], Schema(description="variables that --all wrote back from the store")]
    earlier: Annotated[int, Schema(description="number of imports that can still be undone")]
    remaining: list[RemainingSecret]


class Forgotten(TypedDict):
    """--forget."""

    store: str
    dry_run: bool
    forgotten: int
    runs: Annotated[list[str], Schema(description="IDs of the migrations")]


class MigrationRun(TypedDict):
    """One migration that can be undone or was interrupted."""

    run: Annotated[str, Schema(description="ID of the migration; --run also accepts its last 8 characters")]
    begun: Timestamp
    undo_until: Timestamp
    state: Literal["done", "interrupted", "undoing interrupted"]
    service: str
    treatment: Literal["keep", "blank", "replace"]
    files: Annotated[list[str | None], Schema(description="absolute paths; null for the environment or a pipe")]
    entries: list[str]
    left_over: Annotated[list[str], Schema(description="leftover temporary files, which may contain plaintext secrets")]


class MigrationRuns(TypedDict):
    """--list."""

    store: str
    migrations: list[MigrationRun]


class Adopted(TypedDict):
    """The outcome for one entry."""

    service: str
    name: str
    writer: KeyringLibrary
    outcome: Annotated[
        Literal["new", "conflict", "adopted", "unchanged", "empty", "not-written"],
        Schema(
            description="unchanged: the secret already has this value; empty: skipped; conflict: the secret, or "
            "another application's entry with the same name, has a different value, so nothing was written; "
            "not-written: an earlier step failed; new: would be copied (--dry-run)"
        ),
    ]
    removed: Annotated[bool, Schema(description="whether the other application's entry was removed")]


class NotAdopted(TypedDict):
    """An entry of another program that stays there."""

    service: str
    writer: KeyringLibrary
    why: str


class Adoptions(TypedDict):
    store: str
    dry_run: bool
    entries: list[Adopted]
    left: list[NotAdopted]


class DraftedVariable(TypedDict):
    """One variable that `init` declared."""

    name: str
    type: Annotated[object, Schema(description="the type as written in the manifest: a name or a table")]
    secret: bool
    required: bool
    found: Annotated[list[str], Schema(description="files and lines where the variable was found")]


class Initialized(TypedDict):
    schema_version: Literal[1]
    path: str
    project: str
    service: str
    variables: list[DraftedVariable]
    dry_run: DryRun


class TriedSource(TypedDict):
    """A source that was asked and had no value."""

    source: str
    why: str


class VariableChecked(TypedDict):
    """One variable, without its value."""

    name: str
    status: Annotated[str, Schema(enum=list(get_args(Status)))]
    source: Annotated[str | None, Schema(description="the source that provided the value")]
    tried: list[TriedSource]
    problem: str | None
    due: Annotated[
        str | None, Schema(description="when the value is due for rotation; null if there is no policy or date")
    ]
    declared: Annotated[
        list[str], Schema(description="file, line and column of each declaration, lowest precedence first")
    ]


class UndeclaredVariable(TypedDict):
    """A variable that programs read and no file declares."""

    name: str
    places: list[str]


class UnusedVariable(TypedDict):
    """A variable that is declared and not read."""

    name: str
    place: str


class AppChecked(TypedDict):
    """An app below the root of a monorepo."""

    folder: str
    problems: list[str]
    inherited: list[str]


class Checked(TypedDict):
    schema_version: Literal[1]
    project: str
    profiles: list[str]
    variables: Annotated[list[VariableChecked] | None, Schema(description="null with --offline")]
    groups: Annotated[list[str], Schema(description="a message for each group whose rule is not met")]
    differs_from_team: Annotated[list[str], Schema(description="variables whose value differs from the team file")]
    inherited: Annotated[list[str], Schema(description="secrets whose value the profile only inherits, also in apps")]
    warnings: Annotated[list[str], Schema(description="warnings about the project's imported dotenv files")]
    apps: list[AppChecked]
    undeclared: Annotated[list[UndeclaredVariable] | None, Schema(description="null without --code")]
    unused: Annotated[list[UnusedVariable] | None, Schema(description="null without --code")]


class ValueStored(TypedDict):
    """One value that `setup` stored."""

    name: str
    place: str


class SetUp(TypedDict):
    schema_version: Literal[1]
    stored: list[ValueStored]
    left_out: list[str]
    example_only: Annotated[list[str], Schema(description="variables that an example file has and your own lacks")]
    dry_run: DryRun
