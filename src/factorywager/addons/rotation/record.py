"""The journal record of a rotation. It holds no values: they are stored beside it, encrypted like the journal."""

from __future__ import annotations

from collections.abc import Mapping
from enum import StrEnum
from typing import Any, Final, NamedTuple

from ...model import Ref
from ...model.ref import format_ref_arguments
from ...model.stored_format import StoredFormat
from ...records.journal import Codec, Journal, Stage
from ...records.reader import JournalKind


class RotationState(StrEnum):
    """The states of a rotation, in their order; see the picture in `factorywager.addons.rotation`."""

    PLANNED = "planned"
    MINTED = "minted"
    INSTALLING = "installing"
    INSTALLED = "installed"
    PUBLISHING = "publishing"
    DRAINING = "draining"
    REVOKING = "revoking"


class RotationRecord(NamedTuple):
    """A credential, the entries that hold it, and how far its rotation is.

    Attributes:
        names: the entries; the first one has the value that the driver knows.
        driver: its name.
        options: the target's settings, never a value.
        directory: where relative paths among these begin.
        settling: seconds between installing the new value and publishing it.
        overlap: seconds for which the old value stays valid after that.
        leaked: whether others may have the old value: then sessions that were opened with it end, too.
        refused: whether the target refused the old value before the rotation began, so that nothing can bring it back.
        since: when the state was reached, in seconds since 1970.
    """

    service: str
    names: tuple[str, ...]
    driver: str
    options: Mapping[str, Any]
    directory: str
    settling: int
    overlap: int
    leaked: bool
    refused: bool
    state: RotationState
    since: int

    @property
    def ref(self) -> Ref:
        return Ref(self.service, self.names[0])

    def command(self, option: str) -> str:
        """Return the `fw rotate` command with this option. It includes the entry, so it works in any directory."""
        return f"fw rotate {option} {format_ref_arguments(self.ref)}"

    @property
    def waits_until(self) -> int | None:
        """The time at which it can go on, in seconds since 1970; ``None`` if it does not wait."""
        duration = {RotationState.INSTALLED: self.settling, RotationState.DRAINING: self.overlap}.get(self.state)
        return None if duration is None else self.since + duration

    @property
    def touched(self) -> bool:
        """Whether the target may know of the new value."""
        return self.state not in (RotationState.PLANNED, RotationState.MINTED)

    @property
    def published(self) -> bool:
        """Whether an entry may have the new value."""
        return self.state in (RotationState.PUBLISHING, RotationState.DRAINING, RotationState.REVOKING)

    @property
    def lost(self) -> bool:
        """Whether the old value cannot or must not become valid again."""
        return self.leaked or self.refused


def _decode(document: dict[str, Any]) -> RotationRecord:
    return RotationRecord(**document | {"names": tuple(document["names"]), "state": RotationState(document["state"])})


FORMAT: Final = StoredFormat("the rotation record", 1)


def _list_states(journal: Journal[RotationRecord]) -> dict[Ref, str]:
    record = journal.items[0]
    return {Ref(record.service, name): describe_state(journal) for name in record.names}


JOURNAL_KIND: Final = JournalKind(
    "rotations",
    "rotation",
    Codec(FORMAT, RotationRecord._asdict, _decode),
    relocate=lambda each, way: each._replace(directory=way(each.directory)),
    list_states=_list_states,
)


def describe_state(journal: Journal[RotationRecord]) -> str:
    """The progress of a rotation, in a word."""
    if journal.stage is Stage.DONE:
        return "done"
    return "undoing" if journal.stage is Stage.UNDOING else str(journal.items[0].state)
