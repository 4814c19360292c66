"""The ``--json`` output types of the `audit` commands."""

from typing import Annotated, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


class AuditState(TypedDict):
    """The audit log's place and options."""

    path: str
    on: bool
    store: str
    records: int
    required: bool
    clear_names: bool
    durable: bool


class AuditRecord(TypedDict):
    """One record of the audit log."""

    number: int
    time: Timestamp
    operation: str
    store: str | None
    service: str | None
    names: list[str]
    end: Annotated[str | None, Schema(description="the result: ok, missing, begun, canceled, failed, or an error code")]
    microseconds: int | None
    reads: Annotated[int | None, Schema(description="number of times these values were read from a cache")]
    command: str | None
    purpose: str | None
    reason: str | None
    process: dict[str, object]
    trusted: Annotated[bool, Schema(description="whether the record is unmodified")]


class AuditPruned(TypedDict):
    """The files that were removed from the audit log."""

    removed: list[str]
    compressed: Annotated[list[str], Schema(description="files that were compressed")]
    records: Annotated[int, Schema(description="total number of records pruned, including earlier runs")]
    dry_run: DryRun


class AuditFinding(TypedDict):
    """A record that a person should look at."""

    why: str
    time: Timestamp
    number: int
    operation: str
    service: str
    names: list[str]
    end: str
    program: str


class AuditClause(TypedDict):
    """The number of records that meet a requirement."""

    clauses: str
    wants: str
    records: int


class AuditReport(TypedDict):
    """The audit log's evidence for auditors."""

    clauses: list[AuditClause]
    log: Annotated[list[str], Schema(description="the result of `fw audit verify`")]


class AuditVerdict(TypedDict):
    """The result of a check of the audit log."""

    records: int
    complete_to: int | None
    remembered_by: str | None
    faults: list[str]
    accepted: Annotated[list[str], Schema(description="problems that were acknowledged with --accept")]
    not_asked: dict[str, str]
