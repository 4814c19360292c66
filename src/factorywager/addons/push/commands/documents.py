"""The ``--json`` output of `push`."""

from typing import TypedDict

from factorywager.addons.push.plan import Action, SkipReason


class PushedSecretShown(TypedDict):
    name: str
    action: Action
    reason: SkipReason | None
    detail: str
    done: bool


class PushTargetShown(TypedDict):
    host: str
    profile: str
    environment: str | None
    folder: str
    arguments: list[str]
    destination: str | None
    secrets: list[PushedSecretShown]
    error: str | None


class Pushed(TypedDict):
    targets: list[PushTargetShown]
    dry_run: bool
