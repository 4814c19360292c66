"""`AuditRecorder`: run an operation and write its audit record."""

from collections.abc import Mapping
from time import perf_counter
from typing import TYPE_CHECKING, Any, Final

from factorywager.errors import FactoryWagerError, StoreError, UnrecordedError
from factorywager.flow import Flow
from factorywager.middleware.observers import Outcome, get_affected_names, get_outcome
from factorywager.middleware.stack import CallNext, OperationContext, warn_observer_failure
from factorywager.model import Secret
from factorywager.model.operation import Operation

from . import anchors
from .format.record import RecordDraft, draft_record
from .format.state import DURABLE, REQUIRED, LogState
from .log import AuditLog
lazy from .cached_reads import CachedReads

if TYPE_CHECKING:
    from factorywager.middleware.cache import Cache


_BEGUN: Final = "begun"  # the outcome in the record that precedes a write, if there must be one

_logs: Final[dict[str, AuditLog]] = {}  # one for each directory, so that all of a process's stores share its lock


def get_active_log(directory: str) -> AuditLog | None:
    """The log in a directory; ``None`` if it is off."""
    log = _logs.get(directory)
    if log is None:
        log = _logs.setdefault(directory, AuditLog(directory))
    try:
        state = log.read_state()
    except StoreError:  # the first record finds out why, and reports it
        return log
    return log if state is None or state.is_enabled else None


class AuditRecorder:
    """Records operations, with their programs and outcomes; never a value, nor its length.

    Args:
        log: a log that is on, or was a moment ago.
        cache: the cache whose hits are counted.
        is_required: reject operations that cannot be recorded, regardless of the user's settings.
    """

    def __init__(self, log: AuditLog, cache: Cache | None, is_required: bool) -> None:
        self.log = log
        self._cache = cache
        self._cached_reads: CachedReads | None = None
        self._is_required = is_required

    def run_recorded(self, operation: Operation, context: OperationContext, call_next: CallNext) -> Flow[Any]:
        """The operation, and its record.

        Raises:
            UnrecordedError: it cannot be recorded, and must be.
        """
        required = self._is_required or bool(self.log.flags & REQUIRED)
        writes = operation.verb.writes
        started = perf_counter()
        if required and writes:
            yield from self._record(operation, operation.names, context, _BEGUN, None, must_record=True)

        names = operation.names
        try:
            result = yield from call_next()
        except BaseException as error:
            seconds = perf_counter() - started
            if isinstance(error, Exception):
                outcome = error.code if isinstance(error, FactoryWagerError) else Outcome.FAILED
                yield from self._record(operation, names, context, outcome, seconds)
            else:  # canceled: the driver performs no more requests
                self._record_canceled(operation, context, seconds)
            raise

        seconds = perf_counter() - started
        outcome, names = get_outcome(operation, context, result), get_affected_names(operation, result)
        try:
            state = yield from self._record(
                operation, names, context, outcome, seconds, must_record=required and not writes
            )
        except BaseException:
            _wipe(result)
            raise

        if writes and state is not None:
            yield from self._after_write(state, context)
        elif self._cache is not None and operation.verb.reads:
            self._count(self._cache, context.store_name)
        return result

    def close(self) -> None:
        """Record the reads that were counted."""
        if self._cached_reads is not None:
            self._cached_reads.close()

    def _record(
        self,
        operation: Operation,
        names: tuple[str, ...],
        context: OperationContext,
        outcome: str,
        seconds: float | None,
        *,
        must_record: bool = False,
    ) -> Flow[LogState | None]:
        """Write one record; returns the log's new state, or ``None`` if nothing was recorded.

        Args:
            names: the entries that were meant, or found.
            outcome: the outcome, or `_BEGUN`.
            must_record: raise if there is none.
        """
        try:
            state = yield from self.log.write([self._draft(operation, names, context.store_name, outcome, seconds)])
            if state is None and must_record:
                raise UnrecordedError(
                    "an audit log is required, but audit logging was turned off", hint="run `fw audit on`"
                )
            return state
        except StoreError as error:
            if isinstance(error, UnrecordedError):
                raise
            if must_record:
                raise UnrecordedError(f"audit logging is required, but it failed: {error}", hint=error.hint) from None
            if self.log.count_missed():
                warn_observer_failure(f"the {operation} operation was not recorded in the audit log", error)
            return None

    def _record_canceled(self, operation: Operation, context: OperationContext, seconds: float) -> None:
        draft = self._draft(operation, operation.names, context.store_name, Outcome.CANCELED, seconds)
        if not self.log.try_write([draft]):
            self.log.count_missed()

    def _after_write(self, state: LogState, context: OperationContext) -> Flow[None]:
        """Sync the record of a change to the disk, if the user chose that, and store an anchor, if one is due."""
        if state.flags & DURABLE:
            yield from self.log.sync(context.terms.deadline)
        if anchors.is_due(state) and state.store == context.store_name:
            yield from anchors.save_to_store(self.log, (yield from context.get_store()), context.terms)

    def _count(self, cache: Cache, store: str) -> None:
        """Count the reads that the cache answers from now on."""
        if self._cached_reads is None:
            self._cached_reads = CachedReads(self.log, cache, store)
        self._cached_reads.schedule()

    def _draft(
        self, operation: Operation, names: tuple[str, ...], store: str, outcome: str, seconds: float | None
    ) -> RecordDraft:
        caller = operation.caller
        members = {
            "who": self.log.writer_id,
            "store": store,
            "end": outcome,
            "us": None if seconds is None else int(seconds * 1e6),
            "by": caller.command,
            "rehearsed": caller.rehearsing or None,
        }
        subject = {"service": operation.service, "names": names, "reason": caller.reason, "for": caller.purpose}
        return draft_record(operation.verb.name, _drop_none(members), _drop_none(subject))


def _drop_none(members: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in members.items() if value is not None}


def _wipe(result: object) -> None:
    """Wipe the values that an operation has read, and that the caller does not get."""
    values = result.values() if isinstance(result, dict) else (result,)
    for value in values:
        if isinstance(value, Secret):
            value.wipe()
