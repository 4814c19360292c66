"""`AuditLog`: write audit records, from any number of threads and processes."""

import os
from collections.abc import Sequence
from time import monotonic, sleep, time_ns
from typing import Final

from factorywager.errors import DeadlineError, StoreError
from factorywager.flow import Deadline, Flow, NonReentrantMutex, Pause, Work, forks
from factorywager.system.files.lock import FileLock

from . import anchors
from .format.record import RecordDraft, draft_record
from .format.state import ON, LogState
from .writing import ERROR_STORE_NAME, FILE_ERRORS, LogWriter, make_damaged_state_error, read_log_state

# Seconds.  A writer holds the lock for some 20 µs, so one that keeps it for longer has been stopped.
_PAUSE: Final = 0.0002  # between two tries
_TRIES: Final = 250  # of `AuditLog.try_write_with_retries`
_LOCK_TIMEOUT: Final = 2.0
_BACKOFF_SECONDS: Final = 10.0  # after a wait times out, no operation waits again for this long


class AuditLog:
    """An existing audit log; `switching` creates one.

    Args:
        directory: contains its files.

    Attributes:
        writer_id: the ID of this process in records.
        flags: the user's options when this process last wrote.
    """

    def __init__(self, directory: str) -> None:
        self.directory = directory
        self.flags = 0
        self._reset()
        forks.reset_in_child(self)

    def _reset(self) -> None:
        self.writer_id = os.urandom(4).hex()
        self._mutex = NonReentrantMutex("the audit log")
        self._lock: FileLock | None = None
        self._writer: LogWriter | None = None
        self._backoff_until = 0.0
        self._missed = 0
        self._missed_since = 0

    def after_fork(self) -> None:
        """Reset the state: a child must not share the parent's lock."""
        self.close()
        self._reset()

    # --- recording ----------------------------------------------------------------------------

    def write(self, drafts: Sequence[RecordDraft]) -> Flow[LogState | None]:
        """Add records.

        Returns:
            The log's new state; ``None`` if it is off, or has been removed, so that nothing was recorded.

        Raises:
            DeadlineError: another process did not release the lock.
            StoreError: the records cannot be written.
        """
        writer = self._try_acquire() or (yield from self.acquire())
        try:
            state = self._append(writer, drafts)
            if state is None:  # another log may be made in its place
                self.close()
            return state
        finally:
            self.release()

    def try_write(self, drafts: Sequence[RecordDraft]) -> bool:
        """Add records, without waiting for the lock.

        Returns:
            Whether nothing is left to be recorded: the log has it, or is off.
        """
        try:
            writer = self._try_acquire()
            if writer is None:
                return False
            try:
                self._append(writer, drafts)
            finally:
                self.release()
        except StoreError:
            return False
        return True

    def try_write_with_retries(self, drafts: Sequence[RecordDraft]) -> bool:
        """Add records, waiting 50 ms at most for other writers; see `try_write`."""
        for _ in range(_TRIES):
            if self.try_write(drafts):
                return True
            sleep(_PAUSE)
        return False

    def _append(self, writer: LogWriter, drafts: Sequence[RecordDraft]) -> LogState | None:
        state = writer.state()
        if state is None and writer.has_records():  # a power failure can leave a file without its contents
            raise make_damaged_state_error(self.directory)
        if state is None or not state.flags & ON:
            return None  # what was missed before does not matter: the log contains the time when it was turned off
        if self._missed:
            drafts = [draft_record("gap", {"missed": self._missed, "since": self._missed_since}), *drafts]
        state = self.append(writer, state, drafts)
        self._missed = 0
        return state

    def append(self, writer: LogWriter, state: LogState, drafts: Sequence[RecordDraft]) -> LogState:
        """Append records while holding the lock, even if the log is off, and anchor the last in the kernel."""
        if not writer.described_in_segment:
            writer.save_kernel_anchor = anchors.make_kernel_writer(state.log_id)
        # the files may be an old copy, and the kernel's anchor is about to be overwritten
        if not writer.is_sole_writer:
            drafts = [
                *anchors.draft_mismatch_record(
                    self.directory, state, "the kernel", anchors.read_from_kernel(state.log_id)
                ),
                *drafts,
            ]
        self.flags = state.flags
        state = writer.append(state, drafts, self.writer_id)
        writer.save_kernel_anchor(anchors.encode_anchor(state.step.number, state.last_mac, time_ns() // 1000))
        return state

    def mark_anchored(self) -> Flow[LogState | None]:
        """Record that a store is about to save an anchor, so that no other process saves one too."""
        writer = yield from self.acquire()
        try:
            state = writer.state()
            if state is not None:
                state = state._replace(anchored_number=state.step.number, anchored_at=time_ns() // 1000)
                writer.save(state)
            return state
        finally:
            self.release()

    def count_missed(self) -> bool:
        """Count an operation that could not be recorded, for the next record.  Returns whether it is the first."""
        if not self._missed:
            self._missed_since = time_ns() // 1000
        self._missed += 1
        return self._missed == 1

    def read_state(self) -> LogState | None:
        """The state of this log, as `writing.read_log_state` returns it; updates ``flags``."""
        state = read_log_state(self.directory)
        self.flags = 0 if state is None else state.flags
        return state

    def sync(self, deadline: Deadline) -> Flow[None]:
        """Return when the disk has the records."""
        if self._writer is not None:
            yield Work(self._writer.sync, deadline)

    # --- the lock -----------------------------------------------------------------------------

    def acquire(self) -> Flow[LogWriter]:
        """Become the only writer until `release`: for microseconds, because every operation waits.

        Raises:
            DeadlineError: another process did not release the lock.
            StoreError: the files cannot be opened.
        """
        writer = self._try_acquire()
        if writer is None:
            deadline = Deadline(_LOCK_TIMEOUT if monotonic() > self._backoff_until else 0)
            while writer is None:
                if deadline.passed:
                    self._backoff_until = monotonic() + _BACKOFF_SECONDS
                    how = "check Task Manager" if os.name == "nt" else "`ps` shows state T"
                    raise DeadlineError(
                        "timed out waiting for another process to unlock the audit log",
                        hint=f"look for a suspended process ({how}), and resume or kill it",
                        store=ERROR_STORE_NAME,
                    )
                yield Pause(_PAUSE)
                writer = self._try_acquire()
        return writer

    def release(self) -> None:
        """Let the next writer begin."""
        if self._lock is not None:
            self._lock.release()
        self._mutex.release()

    def _try_acquire(self) -> LogWriter | None:
        if not self._mutex.try_take():
            return None

        try:
            if self._lock is None:
                self._lock = FileLock(f"{self.directory}{os.sep}lock", FILE_ERRORS)
            if self._lock.try_acquire():
                if self._writer is None:
                    self._writer = LogWriter(self.directory)
                if self._writer.refresh():
                    return self._writer
                self.close()  # the log was removed, and may have been recreated
        except BaseException:
            self.close()  # this releases the file lock too
            self._mutex.release()
            raise
        self._mutex.release()
        return None

    def close(self) -> None:
        """Close the files and the lock; the next record opens them again."""
        lock, self._lock = self._lock, None
        writer, self._writer = self._writer, None
        for opened in (lock, writer):
            if opened is not None:
                opened.close()
