"""Open and read the user's audit log, for the ``audit`` commands and `explain`."""

from typing import TYPE_CHECKING, NamedTuple

from factorywager.errors import NotFoundError
from factorywager.middleware.audit.reading import LogReader
from factorywager.middleware.audit.reading import iter_events as events_of
from factorywager.middleware.audit.switching import get_log_directory, read_seed
from factorywager.middleware.audit.verifying import describe_anchor_location
from factorywager.middleware.audit.writing import ERROR_STORE_NAME, read_log_state
from factorywager.model.plurals import format_count

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from factorywager.middleware.audit.format.event import AuditEvent
    from factorywager.middleware.audit.format.state import LogState
    from factorywager.middleware.audit.verifying import LogVerdict
    from factorywager.operations import Operations

    from .session import Session


class OpenedLog(NamedTuple):
    """The user's audit log: its directory, its state, and the store that has its key.

    Attributes:
        key_store: the store given with ``--store``, or else the one recorded when the log was turned on.
    """

    directory: str
    state: LogState
    key_store: Operations


def find_log(session: Session) -> OpenedLog:
    """The user's log.

    Raises:
        NotFoundError: there has never been one.
        StoreError: it cannot be read.
    """
    path = get_log_directory()
    state = read_log_state(path)
    if state is None:
        raise NotFoundError("no audit log found", hint="run `fw audit on` to start one", store=ERROR_STORE_NAME)
    named = session.options.store
    return OpenedLog(path, state, session.operations if named else session.open_store(state.store))


def find_log_and_seed(session: Session) -> tuple[OpenedLog, bytes]:
    """The user's log and its first seed; the store is closed again."""
    log = find_log(session)
    try:
        return log, session.run(read_seed(log.key_store, log.state))
    finally:
        log.key_store.close()


def read_events(session: Session) -> Iterator[tuple[AuditEvent, bool]]:
    """The events of the user's log, in order, and whether each record is as it was written."""
    log, seed = find_log_and_seed(session)
    return events_of(log.state.log_id, LogReader(log.directory, seed).iter_from(0))


def read_latest_events(session: Session, since: float | None = None) -> Iterator[tuple[AuditEvent, bool]]:
    """The same events, the latest first; only those from ``since`` on, in seconds since 1970."""
    log, seed = find_log_and_seed(session)
    return events_of(log.state.log_id, LogReader(log.directory, seed).iter_newest_first(since or 0))


def follow_events(session: Session, pause: Callable[[], object]) -> Iterator[tuple[AuditEvent, bool]]:
    """The events from now on, without end.

    Args:
        pause: waits between two polls, which cost 10 µs if nothing is new.
    """
    log, seed = find_log_and_seed(session)
    reader = LogReader(log.directory, seed)
    number = (read_log_state(log.directory) or log.state).step.number  # reading the key has left a record
    while True:
        state = read_log_state(log.directory)
        if state is not None and state.step.number > number:
            new = reader.read_tail(number)
            yield from events_of(log.state.log_id, new)
            number = max([number, *(entry.record.number + 1 for entry in new)])
        pause()


def describe_verdict(verdict: LogVerdict) -> list[str]:
    """Return a verdict as lines: the faults, how far the log is complete, and what was not checked."""
    lines = [*map(str, verdict.faults), *(f"{fault} (accepted)" for fault in verdict.accepted)]

    best = verdict.confirmed_by
    if best is None:
        lines.append(
            f"{format_count(verdict.records, 'record')} {'is' if verdict.records == 1 else 'are'} intact; "
            "without a checkpoint, deletion of the newest records cannot be detected"
        )
    else:
        location, anchor = best
        lines.append(
            f"the first {anchor.number:,} records are complete and intact (verified against "
            f"{describe_anchor_location(location)})"
        )
        newer = verdict.end - anchor.number
        lines.append(
            f"{newer:,} newer {'record is' if newer == 1 else 'records are'} intact; "
            "without a newer checkpoint, deletion of the newest records cannot be detected"
        )

    lines += [
        f"not verified against {describe_anchor_location(location)}: {reason}"
        for location, reason in verdict.unavailable_anchors.items()
    ]
    return lines
