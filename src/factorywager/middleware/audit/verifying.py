"""Check an audit log for missing or modified records, and compare it with its anchors.

The MACs reveal changes within the log. Truncation is only detected against an anchor outside its files (`anchors`). So
the result is never just "intact". It says how far the log is confirmed complete and by which anchor, how many later
records are valid but unconfirmed, and which anchors were unavailable.
"""

from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.flow import Flow
from factorywager.model.ref import describe_store

from . import anchors
from .anchors import LogAnchor
from .format.checking import CheckedSegment, RecordPosition, check_segment
from .format.ratchet import first_step
from .format.record import INITIAL_MAC, MAC_SLICE, LogRecord, draft_record, peek_number
from .log import AuditLog
from .segments import COMPRESSED_SUFFIX, Segment, list_segments
from .switching import read_seed
from .writing import read_log_state

if TYPE_CHECKING:
    from collections.abc import Iterator

    from factorywager.middleware import BaseOperations

    from .format.state import LogState


_ACCEPTED: Final = "accepted"  # the operation of a record that names known faults
_ROUNDS: Final = 3  # writing after a damage shows it in another form, once


class LogFault(NamedTuple):
    """A modified or missing part of a log; see `DamagedRange`.

    Attributes:
        where: the file, or the location of an anchor that does not match the log.
    """

    where: str
    line: int
    lines: int
    first: int
    missing: int

    def __str__(self) -> str:
        last = self.first + self.missing - 1
        which = f"record {last:,} is" if self.missing == 1 else f"records {self.first:,} to {last:,} are"
        if not self.line:
            return f"the log does not match {describe_anchor_location(self.where)}: {which} missing or replaced"
        if not self.missing:
            return (
                f"{self.where}:{self.line}: {self.lines} {'line does' if self.lines == 1 else 'lines do'} not "
                f"belong to this log"
            )
        return f"{self.where}:{self.line}: {which} {'modified or missing' if self.lines else 'missing'}"


def describe_anchor_location(by: str) -> str:
    """Format a `StoredAnchor.location` for a message; JSON output uses the raw value."""
    names = {"the kernel": "the kernel keyring", "the log's state": "its state file", "OpenBao": "OpenBao"}
    return names.get(by, describe_store(by))


class StoredAnchor(NamedTuple):
    """An anchor and the name of the place that holds it."""

    location: str
    anchor: LogAnchor


class LogVerdict(NamedTuple):
    """The result of a check.

    Attributes:
        records: the number of intact records.
        end: the number that the next record gets, as far as the files show.
        faults: what is wrong.
        confirmed_by: the anchor that confirms the most records; ``None`` if there is none, or if there are faults.
        unavailable_anchors: the anchor locations that were unavailable, each with the reason.
        notes: records about the log itself: when it was off, what could not be recorded.
        accepted: the faults that the user has acknowledged; see `accept_faults`.
    """

    records: int
    end: int
    faults: list[LogFault]
    confirmed_by: StoredAnchor | None
    unavailable_anchors: dict[str, str]
    notes: list[LogRecord]
    accepted: list[LogFault] = []  # noqa: RUF012 - it is never changed


def verify(operations: BaseOperations, directory: str, state: LogState) -> Flow[LogVerdict]:
    """Check a log.

    Args:
        operations: of the store that has the log's seed.
        state: the log's, which may have grown since.

    Raises:
        NotFoundError: the store does not have the seed.
        StoreError: the store, or the log, cannot be read.
    """
    seed = yield from read_seed(operations, state)
    unavailable: dict[str, str] = {}
    stored_anchors = [StoredAnchor("the log's state", LogAnchor(state.step.number, state.last_mac, 0))]
    for by, read_anchor in (
        ("the kernel", _read_kernel_anchor(state.log_id)),
        (state.store, anchors.read_from_store(operations, state.log_id)),
    ):
        try:
            anchor = yield from read_anchor
        except StoreError as error:
            unavailable[by] = error.message
        else:
            if anchor is None:
                unavailable[by] = "it has no checkpoint of this log yet"
            else:
                stored_anchors.append(StoredAnchor(by, anchor))

    return _verify_segments(directory, seed, stored_anchors)._replace(unavailable_anchors=unavailable)


def check_segments(directory: str, seed: bytes) -> Iterator[tuple[Segment, CheckedSegment]]:
    """Check the segments in order, starting from the log's first seed."""
    position = RecordPosition(first_step(seed), INITIAL_MAC)
    for segment in list_segments(directory):
        data = segment.data()
        state = read_log_state(directory)  # after the data, so that no record there has a higher number
        checked = check_segment(data, position, 0 if state is None else state.step.number)
        yield segment, checked
        position = checked.end_position


def _read_kernel_anchor(log: str) -> Flow[LogAnchor | None]:
    yield from ()
    return anchors.read_from_kernel(log)


def _verify_segments(directory: str, seed: bytes, stored_anchors: list[StoredAnchor]) -> LogVerdict:
    """Check all segments, and compare them with the anchors.

    Args:
        stored_anchors: the log's own first.
    """
    log = _summarize_segments(directory, seed, stored_anchors)
    faults = _list_faults(log, stored_anchors)

    accepted_faults = {tuple(fault) for note in log.acceptances for fault in note.members["faults"]}
    unaccepted = [fault for fault in faults if _normalize_fault(fault) not in accepted_faults]

    # Only an anchor outside the log's own files can confirm that the log was not truncated.
    outside_anchors = stored_anchors[1:]
    latest_anchor = max(outside_anchors, key=lambda stored: stored.anchor.number, default=None)
    return LogVerdict(
        records=log.records,
        end=log.end,
        faults=unaccepted,
        confirmed_by=None if unaccepted else latest_anchor,
        unavailable_anchors={},
        notes=log.notes,
        accepted=[fault for fault in faults if fault not in unaccepted],
    )


class _LogSummary(NamedTuple):
    """What the files of a log show. For ``records``, ``end`` and ``notes``, see `LogVerdict`.

    Attributes:
        acceptances: the genuine records of `accept_faults`.
        damage: the modified and missing parts, including those that were pruned.
        macs: by the number of an anchor, the MAC that the log has at that point.
    """

    records: int
    end: int
    notes: list[LogRecord]
    acceptances: list[LogRecord]
    damage: list[LogFault]
    macs: dict[int, bytes]


def _summarize_segments(directory: str, seed: bytes, stored_anchors: list[StoredAnchor]) -> _LogSummary:
    records = end = 0
    notes: list[LogRecord] = []
    acceptances: dict[int, LogRecord] = {}
    damage: list[LogFault] = []
    macs = {0: INITIAL_MAC}
    for segment, checked in check_segments(directory, seed):
        records += len(checked.valid_lines)
        end = checked.end_position.step.number

        for note in checked.log_events.values():
            notes.append(note)
            # If a forged record counted, a program could accept its own changes.
            if note.op == _ACCEPTED and _is_authentic(note, checked):
                acceptances[note.number] = note

        for damaged in checked.damaged_ranges:
            # A killed writer's unfinished line is no fault: no record is missing, and a note follows the line.
            is_followed_by_note = damaged.line + damaged.lines in checked.log_events
            if damaged.missing or not is_followed_by_note:
                damage.append(LogFault(segment.name, *damaged))

        for stored in stored_anchors:
            number = stored.anchor.number
            if number not in macs and (mac := _find_mac_before(checked, number)) is not None:
                macs[number] = mac
    return _LogSummary(records, end, notes, list(acceptances.values()), damage, macs)


def _list_faults(log: _LogSummary, stored_anchors: list[StoredAnchor]) -> list[LogFault]:
    """List all faults of a log, whether or not the user has accepted them."""
    pruned_to = max((int(note.members["to"]) for note in log.notes if note.op == "pruned"), default=0)
    faults = []

    # Any part of the pruned records may be missing: a prune that is under way, or was killed, has removed only some.
    for fault in log.damage:
        was_pruned = fault.missing and fault.first + fault.missing <= pruned_to
        if not was_pruned:
            faults.append(fault)

    # A "replaced" note says that the log did not match an anchor at an earlier time.
    for note in log.notes:
        if note.op == "replaced":
            faults.append(_make_mismatch_fault(note.members["by"], note.number, note.members["records"]))

    # An anchor among the pruned records has nothing left to be compared with.
    for location, (number, mac, _) in stored_anchors:
        if number > pruned_to and log.macs.get(number) != mac:
            faults.append(_make_mismatch_fault(location, log.end, number))
    return faults


def accept_faults(operations: BaseOperations, directory: str, state: LogState) -> Flow[LogVerdict]:
    """Record the log's present faults as known: later checks report only others.

    Returns:
        The result of a new check.

    Raises:
        StoreError: the store, or the log, cannot be read or written.
    """
    verdict = yield from verify(operations, directory, state)

    log = AuditLog(directory)
    try:
        for _ in range(_ROUNDS):
            if not verdict.faults:
                break
            writer = yield from log.acquire()
            try:
                faults = [list(_normalize_fault(fault)) for fault in verdict.faults]
                state = log.append(writer, writer.state() or state, [draft_record(_ACCEPTED, {"faults": faults})])
            finally:
                log.release()
            verdict = yield from verify(operations, directory, state)
    finally:
        log.close()
    return verdict


def _normalize_fault(fault: LogFault) -> tuple[object, ...]:
    """A fault as it is recorded: the same before and after its file is compressed."""
    return (fault.where.removesuffix(COMPRESSED_SUFFIX), *fault[1:])


def _is_authentic(note: LogRecord, checked: CheckedSegment) -> bool:
    """Whether a record is genuine, and not just a line that looks like one."""
    return any(peek_number(line) == note.number for line in checked.valid_lines)


def _make_mismatch_fault(by: str, end: int, number: int) -> LogFault:
    """Create the fault for an anchor of ``number`` records, if the log has others or only ``end``."""
    return LogFault(by, 0, 0, min(end, number - 1), max(1, number - end))


def _find_mac_before(checked: CheckedSegment, number: int) -> bytes | None:
    """The code of the last record before this number; ``None`` if it is not in this segment."""
    if checked.end_position.step.number <= number:
        return (
            checked.end_position.last_mac
            if checked.end_position.step.number == number and checked.valid_lines
            else None
        )
    mark = b'{"n":%d,' % (number - 1)
    return next((line[MAC_SLICE] for line in reversed(checked.valid_lines) if line.startswith(mark)), None)
