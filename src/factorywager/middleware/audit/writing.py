"""`LogWriter`: append to the files of an audit log, while this process holds the log's lock.

::

    audit/lock            held for the microseconds in which a record is written
    audit/state           the data for the next record (`audit.format.state`)
    audit/00000001.jsonl  the segments

A record is written to the segment before the state is updated. If a writer is killed in between, the segment is longer
than the state says, and the next writer recovers the complete records.
"""

import os
from collections.abc import Callable, Sequence
from time import time_ns
from typing import Final

from factorywager.errors import CorruptError
from factorywager.system.files.descriptor import FileErrors
from factorywager.system.files.private import read_private
from factorywager.system.files.shared import SharedFile

from .format.ratchet import next_step
from .format.record import MAC_SLICE, RecordDraft, draft_record, encode_record, verify_lines
from .format.state import CLEAR_NAMES, FORMAT, STATE_BYTES, LogState, decode, encode
lazy from .identity import describe_process

ERROR_STORE_NAME: Final = "audit log"  # as errors name it
FILE_ERRORS: Final = FileErrors(ERROR_STORE_NAME)

_TRIES: Final = 10  # to read a state that is being written
_SEGMENT_BYTES: Final = 1 << 24
_SEGMENT: Final = ".jsonl"


def segment_name(number: int) -> str:
    return f"{number:08d}{_SEGMENT}"


def read_log_state(directory: str) -> LogState | None:
    """The state of a log, for readers: takes no lock, and makes no file.

    Returns:
        ``None`` if it has never been turned on.

    Raises:
        CorruptError: the state is damaged.
        UnavailableError: a later version made it.
        AccessDeniedError, PlatformError: it cannot be read, or other users may use it.
    """
    block = bytearray(STATE_BYTES)
    for _ in range(_TRIES):
        if read_private(f"{directory}{os.sep}state", memoryview(block), FILE_ERRORS) is None:
            return None
        state = decode(bytes(block))
        if state is not None:
            return state
    raise make_damaged_state_error(directory)


def make_damaged_state_error(directory: str) -> CorruptError:
    """The error for a damaged state."""
    return CorruptError(
        f"cannot write to the audit log: {directory}{os.sep}state is damaged",
        hint="run `fw audit on` to rebuild it from the records",
        store=ERROR_STORE_NAME,
    )


class LogWriter:
    """The open files of a log.

    Args:
        directory: the log's, which exists.

    Attributes:
        described_in_segment: the number of the last segment that contains a description of this process.
        save_kernel_anchor: saves an anchor in the kernel keyring (`anchors.make_kernel_writer`).

    Raises:
        CorruptError: the state is damaged.
        AccessDeniedError, StorageFullError, PlatformError: a file cannot be written.
    """

    def __init__(self, directory: str) -> None:
        self._directory = directory
        self._state = SharedFile(f"{directory}{os.sep}state", FILE_ERRORS)
        self._segment: SharedFile | None = None
        self._number = 0  # of the segment that is open
        self.described_in_segment = 0
        self.save_kernel_anchor: Callable[[bytes], None] = lambda anchor: None
        self._last: LogState | None = None  # if the files are as this process has left them

    def refresh(self) -> bool:
        """Look for changes by other processes, which cannot write now; returns whether the log still exists.

        A process that changes the state writes a record too.  The exception is an anchor in a store: if it is missed
        here, the store gets one more than needed.  The record after a full segment is in the next one, which others
        may have begun.
        """
        last, file = self._last, self._segment
        if last is None or file is None or last.size >= _SEGMENT_BYTES or file.size != last.size:
            self._last = None
            return self._state.size is not None
        return True

    @property
    def is_sole_writer(self) -> bool:
        """Whether no other process has written since this one did, as far as `read_log_state` has found."""
        return self._last is not None

    def state(self) -> LogState | None:
        """The log's state; ``None`` if it has never been turned on."""
        if self._last is not None:
            return self._last
        block = self._state.read(STATE_BYTES)
        state = decode(block)
        if state is None and block:
            raise make_damaged_state_error(self._directory)
        return state

    def has_records(self) -> bool:
        """Whether there is a segment, so that there has been a state."""
        return any(name.endswith(_SEGMENT) for name in os.listdir(self._directory))

    def save(self, state: LogState) -> None:
        self._state.write(encode(state), 0)
        self._last = None

    def append(self, state: LogState, drafts: Sequence[RecordDraft], who: str) -> LogState:
        """Write records at the end of the log; returns its new state.

        Args:
            who: refers to this process, whose description comes first, once in each segment.
        """
        if state is not self._last:
            state = self._recover_tail(state)
        if state.size >= _SEGMENT_BYTES:  # a writer that was killed here may have begun the next segment
            state = self._recover_tail(state._replace(segment=state.segment + 1, size=0))
        if self.described_in_segment != state.segment:
            drafts = [draft_record("who", {"who": who, **describe_process()}), *drafts]
        state = self._put(state, drafts)
        self.described_in_segment = state.segment
        return state

    def sync(self) -> None:
        """Return when the disk has the segment; safe without the lock."""
        if self._segment is not None:
            self._segment.sync()

    def close(self) -> None:
        self._state.close()
        if self._segment is not None:
            self._segment.close()

    # --- internals ----------------------------------------------------------------------------

    def _recover_tail(self, state: LogState) -> LogState:
        """The state with the records that another writer has written, and could not note in it."""
        file, size = self._open_segment(state)
        if size == state.size and size:
            return state
        if size == state.size:
            return self._put(state, [_head(state)])

        text = b""
        notes: list[RecordDraft] = []
        if size < state.size:
            text = b"\n" * (size > 0 and file.read(1, size - 1) != b"\n")
            notes = [draft_record("lost", {"bytes": state.size - size, "after": state.last_mac.decode()})]
        else:
            rest = file.read(size - state.size, state.size)
            *lines, end = rest.split(b"\n")
            good, step, previous_mac = verify_lines(lines, 0, state.step, state.last_mac)
            state = state._replace(step=step, last_mac=previous_mac)
            rest = b"\n".join([*lines[good:], end])
            if rest:
                text = b"\n" * (not rest.endswith(b"\n"))
                notes = [draft_record("torn", {"bytes": len(rest) + len(text), "after": previous_mac.decode()})]

        return self._put(state._replace(size=size), notes, text)

    def _put(self, state: LogState, drafts: Sequence[RecordDraft], text: bytes = b"") -> LogState:
        """Write records at the end of the segment, which `_open_segment` has opened.

        Args:
            text: comes before them.
        """
        assert self._segment is not None
        log, step, previous_mac, segment, size, anchored, anchored_at, flags, store = state
        time, clear = time_ns() // 1000, flags & CLEAR_NAMES != 0
        for draft in drafts:
            encoded = encode_record(draft, step, previous_mac, time, clear_names=clear)
            previous_mac = encoded[MAC_SLICE]
            step = next_step(step)
            text += encoded + b"\n"
        self._segment.write(text, size)
        size += len(text)
        state = LogState(log, step, previous_mac, segment, size, anchored, anchored_at, flags, store)
        self._state.write(encode(state), 0)
        self._last = state
        return state

    def _open_segment(self, state: LogState) -> tuple[SharedFile, int]:
        """The segment that is written now, and its size."""
        if self._segment is not None and self._number == state.segment:
            size = self._segment.size
            if size is not None:
                return self._segment, size
        if self._segment is not None:
            self._segment.close()
        self._segment = SharedFile(f"{self._directory}{os.sep}{segment_name(state.segment)}", FILE_ERRORS)
        self._number = state.segment
        return self._segment, self._segment.size or 0


def _head(state: LogState) -> RecordDraft:
    """The first record of a segment."""
    members = {"log": state.log_id, "segment": state.segment, "after": state.last_mac.decode(), "format": FORMAT}
    return draft_record("head", members)
