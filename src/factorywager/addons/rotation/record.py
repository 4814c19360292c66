"""The journal record of a rotation. It holds no values: they are stored beside it, encrypted like the journal."""

from collections.abc import Container, Iterable, Mapping
from contextlib import closing, suppress
from enum import StrEnum
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from factorywager.errors import ConflictError, FactoryWagerError
from factorywager.model import Ref
from factorywager.model.ref import format_ref_arguments
from factorywager.model.reference import format_reference, is_reference, parse
from factorywager.model.stored_format import StoredFormat
from factorywager.records.journal import Codec, Journal, Stage
from factorywager.records.reader import JournalKind, JournalReader

if TYPE_CHECKING:
    from factorywager.flow import Flow
    from factorywager.operations import Operations

# The overlap of a rotation by `rotate --exposed`, which only that command ends. Earlier versions wait for 136 years.
UNTIL_DEPLOYED: Final = 1 << 32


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
        names: the entries, as `name_entries` returns them; the first one has the value that the driver knows.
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

    @property
    def refs(self) -> list[Ref]:
        """All entries that it changes."""
        return [self.ref, *locate_entries(self.service, self.names[1:])]

    def changes_any(self, services: Container[str | None]) -> bool:
        """Whether one of its entries is in one of these services."""
        return any(ref.service in services for ref in self.refs)

    def command(self, option: str) -> str:
        """Return the `fw rotate` command with this option. It includes the entry, so it works in any directory."""
        return f"fw rotate {option} {format_ref_arguments(self.ref)}"

    def advise_finishing(self) -> str:
        """Return the hint for a rotation that is not finished."""
        if self.is_held:
            return "run `fw rotate --exposed` to finish it"
        return f"run `{self.command('--resume')}` to finish it, or `{self.command('--undo')}` to undo it"

    def make_unfinished_error(self) -> ConflictError:
        """Return the error for another rotation of the same secret."""
        return ConflictError(
            "the previous rotation of this secret is not finished; nothing was changed",
            hint=self.advise_finishing(),
            service=self.service,
            name=self.names[0],
        )

    @property
    def is_held(self) -> bool:
        """Whether the old value is revoked only when the user says that the new one is deployed."""
        return self.overlap == UNTIL_DEPLOYED

    @property
    def is_stored(self) -> bool:
        """Whether the entries and their copies have got the new value."""
        return self.state in (RotationState.DRAINING, RotationState.REVOKING)

    @property
    def waits_until(self) -> int | None:
        """When the rotation can continue, in seconds since 1970; ``None`` if it does not wait for a time."""
        if self.is_held and self.is_stored:
            return None
        duration = {RotationState.INSTALLED: self.settling, RotationState.DRAINING: self.overlap}.get(self.state)
        return None if duration is None else self.since + duration

    def is_overdue(self, now: float) -> bool:
        """Whether the entries have the new value, and the overlap is over."""
        return self.is_stored and self.waits_until is not None and self.waits_until <= now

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


def name_entries(service: str, refs: Iterable[Ref]) -> tuple[str, ...]:
    """Return the names of a rotation's entries, with a reference for each one in another service, such as an app's.

    Earlier releases find no entry under such a name, and stop without a change.
    """
    return tuple(ref.name if ref.service == service else format_reference(ref) for ref in dict.fromkeys(refs))


def locate_entries(service: str, names: Iterable[str]) -> list[Ref]:
    """Return the entries that `name_entries` has named."""
    return [parse(name).ref if is_reference(name) else Ref(service, name) for name in names]


def _decode(document: dict[str, Any]) -> RotationRecord:
    decoded: dict[str, Any] = {"names": tuple(document["names"]), "state": RotationState(document["state"])}
    return RotationRecord(**document | decoded)


FORMAT: Final = StoredFormat("the rotation record", 1)


def _list_states(journal: Journal[RotationRecord]) -> dict[Ref, str]:
    return dict.fromkeys(journal.items[0].refs, describe_state(journal))


JOURNAL_KIND: Final = JournalKind(
    "rotations",
    "rotation",
    Codec(FORMAT, RotationRecord._asdict, _decode),
    relocate=lambda record, way: record._replace(directory=way(record.directory)),
    list_states=_list_states,
)


def describe_state(journal: Journal[RotationRecord]) -> str:
    """The progress of a rotation, in a word."""
    if journal.stage is Stage.DONE:
        return "done"
    return "undoing" if journal.stage is Stage.UNDOING else str(journal.items[0].state)


def list_unfinished(operations: Operations) -> Flow[list[RotationRecord]]:
    """Return a store's unfinished rotations; none if the user has no access to it."""
    return [journal.items[0] for journal in (yield from list_unfinished_journals(operations))]


def list_unfinished_journals(operations: Operations) -> Flow[list[Journal[RotationRecord]]]:
    """Return the journals of `list_unfinished`."""
    journals = []
    with closing(JournalReader.from_operations(operations, JOURNAL_KIND)) as reader, suppress(FactoryWagerError):
        journals = yield from reader.journals()
    return [journal for journal in journals if journal.is_unfinished]
