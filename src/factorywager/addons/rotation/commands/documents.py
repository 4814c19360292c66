"""The documents of `rotate` and `revoke`."""

from typing import Annotated, Literal, NotRequired, TypedDict

from factorywager.cli.schemas import DryRun, Schema, Timestamp


class RotationShown(TypedDict):
    """The progress of one rotation."""

    service: str
    name: str
    also: Annotated[list[str], Schema(description="other secrets that contain the same value")]
    driver: str
    state: Literal[
        "planned",
        "minted",
        "installing",
        "installed",
        "publishing",
        "draining",
        "revoking",
        "done",
        "undoing",
        "undone",
    ]
    begun: Timestamp
    waits_until: Timestamp | None


class RotationPlanned(TypedDict):
    """The policy of the project's file for one value."""

    variable: str
    service: str
    name: str
    driver: str | None
    due: Timestamp | None
    person: Annotated[str | None, Schema(description="why the secret cannot be rotated unattended")]


class ChecklistItem(TypedDict):
    """One secret to replace after an incident, or after a team member has left."""

    service: str
    name: str
    step: Annotated[Literal["replace", "deploy", "revoke", "done", "ignored"], Schema(description="what is left to do")]


class RotationsShown(TypedDict):
    store: str
    rotations: list[RotationShown]
    planned: Annotated[list[RotationPlanned], Schema(description="the rotation schedule (only with --plan)")]
    checklist: NotRequired[Annotated[list[ChecklistItem], Schema(description="every secret (with --all or --exposed)")]]
    problems: NotRequired[
        Annotated[list[str], Schema(description="what keeps a rotation or the checklist from being finished")]
    ]
    timer: NotRequired[
        Annotated[
            str, Schema(description="the path of the timer file, or the timer's definition (only with --install-timer)")
        ]
    ]
    dry_run: DryRun


class Revoked(TypedDict):
    service: str
    name: str
    store: str
    revoked: Annotated[int, Schema(minimum=0, description="number of old values that `fw scan` no longer searches for")]
    dry_run: DryRun
