"""The ``--json`` output types of the `project` commands."""

from typing import Annotated, Literal, TypedDict, get_args

from factorywager.cli.documents import Status
from factorywager.cli.schemas import DryRun, Schema

SchemaDocument = dict[str, object]  # of JSON Schema's own shape


class Declared(TypedDict):
    """One variable that `add` declared."""

    schema_version: Literal[1]
    name: str
    path: str
    line: int
    dry_run: DryRun


class RemainingValue(TypedDict):
    store: str
    service: str
    name: str


class Undeclared(TypedDict):
    """One variable that `project remove` removed."""

    name: str
    path: str
    remaining: Annotated[list[RemainingValue], Schema(description="its stored values, which were not deleted")]
    dry_run: DryRun


class KeyExplanation(TypedDict):
    """One key of a declaration."""

    key: str
    value: object
    place: Annotated[str | None, Schema(description="where the key was set; null for a default")]
    overrode: Annotated[list[str], Schema(description="the locations that were overridden, lowest precedence first")]


class SourceExplanation(TypedDict):
    """One source of a chain."""

    source: str
    place: str
    state: Annotated[
        str, Schema(description="the result in words, such as: has the value, has no value, was not checked")
    ]
    goes_on: Annotated[
        bool, Schema(description="whether a failure is only a warning, after which the next source is tried")
    ]


class LocationExplanation(TypedDict):
    """A place that holds another value of the variable."""

    place: str
    state: Annotated[str, Schema(description="in words, such as: overridden, used with the profile production")]


class Explanation(TypedDict):
    schema_version: Literal[1]
    name: str
    profiles: list[str]
    declared: list[str]
    keys: list[KeyExplanation]
    links: list[SourceExplanation]
    others: list[LocationExplanation]
    status: Annotated[str | None, Schema(enum=[*get_args(Status), None], description="null with --offline")]
    source: str | None
    line: Annotated[str | None, Schema(description="the dotenv line that decides on the value, such as .env:3")]
    problem: str | None
    due: Annotated[
        str | None, Schema(description="when the value is due for rotation; null if there is no policy or date")
    ]
    changed: Annotated[
        str | None, Schema(description="when the secret was last changed; null if the store does not record it")
    ]
    read: Annotated[
        str | None, Schema(description="when the secret was last read; null if the audit log has no record")
    ]
    read_by: Annotated[str | None, Schema(description="the program that last read the secret")]
    delivery: str
    scopes: list[str]
    commands: list[str]


class TrustResult(TypedDict):
    """Whether a project's manifest is trusted to run commands and to load variables into a shell."""

    root: str
    profiles: list[str]
    allowed: bool
    changed: bool
    dry_run: DryRun
