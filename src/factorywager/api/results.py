"""The result types of `Rotation` and `Sync`. The rotation and sync add-ons create them."""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from factorywager.model.named_tuple import NamedTuple

if TYPE_CHECKING:
    from datetime import datetime


class RotationInfo(NamedTuple):
    """The state of one rotation.

    Attributes:
        name: the secret's name.
        also: other secrets that contain the same value.
        driver: the driver that updates the target system.
        state: ``done``, or the step that the rotation has reached.
        begun: when it started, as a UTC datetime.
        waits_until: the earliest time at which `Rotation.resume` can continue, or ``None`` if there is no need to wait.
    """

    name: str
    also: Sequence[str]
    driver: str
    state: str
    begun: datetime
    waits_until: datetime | None


class SyncChange(NamedTuple):
    """A planned or applied change to one secret.

    Attributes:
        name: the secret's name.
        action: ``pull``, ``push``, ``delete-here``, ``delete-there``, ``conflict``, or ``none``.
        held: why the change is held back, or ``None`` if it is not.
        renamed: for a deletion, the name of the secret that now has the value.
        done: whether the change was applied.
    """

    name: str
    action: str
    held: str | None
    renamed: str | None
    done: bool


class SyncPlan(NamedTuple):
    """The planned or applied changes that bring two stores in sync. It contains no values.

    Attributes:
        changes: one `SyncChange` for each secret that is out of sync.
        seal: a fingerprint of the plan. Two plans have the same seal only if nothing changed between them.
    """

    changes: Sequence[SyncChange]
    seal: str
