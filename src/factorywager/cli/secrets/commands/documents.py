"""The ``--json`` output types of the commands for individual secrets."""

from typing import Annotated, Literal, NotRequired, TypedDict, get_args

from factorywager.cli.documents import KeyringLibrary
from factorywager.cli.schemas import DryRun, Schema, Timestamp


class StoredMany(TypedDict):
    """Several entries that were stored."""

    service: str
    store: str
    stored: list[str]
    dry_run: DryRun


class Value(TypedDict):
    """One entry with its value."""

    service: str
    name: str
    store: str
    value: str
    source: NotRequired[Annotated[str, Schema(description="for a project's variable, where the value came from")]]


class ClipboardResult(TypedDict):
    """One entry whose value is on the clipboard."""

    service: str
    name: str
    store: str
    cleared: Annotated[int | None, Schema(description="seconds until the clipboard is cleared, or null for never")]


class OneTimeCode(TypedDict):
    """The current code of one entry."""

    service: str
    name: str
    store: str
    code: str
    valid: Annotated[int, Schema(description="seconds until the code expires")]


class EntryPlace(TypedDict):
    """The place of an entry."""

    service: str
    name: str
    store: str


class RelocationResult(TypedDict):
    """An entry that was copied or renamed."""

    source: EntryPlace
    target: EntryPlace
    lost: Annotated[list[str], Schema(description="data that the target store does not support")]
    dry_run: DryRun


Outcome = Literal["stored", "deleted", "unchanged"]


class Edited(TypedDict):
    """The outcome of editing one entry."""

    service: str
    name: str
    store: str
    outcome: Outcome
    dry_run: DryRun


class Deleted(TypedDict):
    service: str
    name: str
    store: str
    deleted: bool
    dry_run: DryRun


class DeletedService(TypedDict):
    """The secrets that `delete --all` has deleted, or would delete in a dry run."""

    service: str
    store: str
    names: list[str]
    dry_run: DryRun


class Database(TypedDict):
    host: str
    port: str
    user: str
    password: str
    database: str


class DatabaseUrl(TypedDict):
    url: Annotated[str, Schema(pattern="^postgresql://")]


class SigningKey(TypedDict):
    service: str
    name: str
    store: str
    replaced: bool
    dry_run: DryRun
    value: NotRequired[Annotated[str, Schema(pattern="^[0-9a-f]{64}$", description="the key, with --show")]]


class FoundEntry(TypedDict):
    """One entry that was looked for."""

    service: str
    name: str
    store: str
    reference: Annotated[str, Schema(pattern="^fw://")]
    created: Timestamp | None
    modified: Timestamp | None
    expires: Timestamp | None


class ListedSecret(TypedDict):
    """One entry in a list."""

    service: str
    name: str
    store: str
    created: Timestamp | None
    modified: Timestamp | None
    expires: Timestamp | None
    due: Annotated[Timestamp | None, Schema(description="when the manifest's rotation policy requires a new value")]
    rotation: Annotated[str | None, Schema(description="the state of a rotation in progress")]
    writer: NotRequired[
        Annotated[
            str,
            Schema(
                enum=["bun", *get_args(KeyringLibrary)],
                description="with --all-writers, the application that wrote the entry; bun means Bun or FactoryWager",
            ),
        ]
    ]
    value: NotRequired[
        Annotated[str | None, Schema(description="the value, with --show; null if it is protected or not text")]
    ]
    protected: NotRequired[
        Annotated[bool, Schema(description="in a project or with --show, true for a protected secret")]
    ]
    app: NotRequired[
        Annotated[str | None, Schema(description="at a monorepo's root, the app's folder; null if all apps have it")]
    ]
    team: NotRequired[
        Annotated[
            Literal["shared", "changed", "not shared", "personal", "outdated"] | None,
            Schema(description="at a monorepo's root, how your value compares with the team's; null without a team"),
        ]
    ]
    source: NotRequired[Annotated[str, Schema(description="for a project's variable in another source, its place")]]


class Purged(TypedDict):
    """An entry that was removed with its history."""

    service: str
    name: str
    store: str
    versions: Annotated[int, Schema(description="number of versions removed")]
    runs: Annotated[
        dict[str, int], Schema(description="migrations, rotations, syncs and integrations that can no longer be undone")
    ]
    unreached: Annotated[list[str], Schema(description="places where the value may still exist")]
    dry_run: DryRun
