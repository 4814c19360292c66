"""Turn the audit log on and off.

The store in use at that moment keeps the log's first seed, in `ref.AUDIT_SERVICE`. The seed is needed to verify the log
and to decrypt its names; the log's files alone allow neither.
"""

import os
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from factorywager.errors import ArgumentValueError, CorruptError, NotFoundError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.home import default_vault_directory
from factorywager.model.ref import AUDIT_SERVICE
from factorywager.system.files.private import check_can_make_directory, make_private_directory

from .format.checking import RecordPosition, check_segment
from .format.ratchet import SEED_BYTES, first_step
from .format.record import INITIAL_MAC, decode_record, draft_record
from .format.state import FLAGS_BY_NAME, ON, LogState, get_log_format
from .log import AuditLog
from .segments import list_segments
from .writing import FILE_ERRORS, read_log_state

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations

_IDENTITY_BYTES: Final = 8
_MAX_SEGMENT_RECORDS: Final = 1 << 20  # records of a segment, whatever a line claims: 16 MiB have 150,000


def get_log_directory() -> str:
    """The directory of the user's log, which may not exist yet.

    Raises:
        UnavailableError: the user has no home directory.
    """
    return f"{default_vault_directory()}{os.sep}audit"


def turn_on(operations: BaseOperations, flags: int) -> Flow[LogState]:
    """Record every operation of this user from now on; an earlier log is continued.

    Args:
        flags: the user's options, of `audit.format.state.FLAGS_BY_NAME`; they replace earlier ones.

    Raises:
        ArgumentValueError: the store keeps nothing, so that the log could not be checked later.
        NotFoundError: the store no longer has the seed of the existing log.
        StoreError: the store, or the log's directory, cannot be written.
    """
    path = get_log_directory()
    if operations.caller.rehearsing:
        check_can_make_directory(path, FILE_ERRORS)
    else:
        for part in (os.path.dirname(path), path):  # both must be private, even if they already exist
            make_private_directory(part, FILE_ERRORS)

    try:
        state = read_log_state(path)
    except CorruptError:
        state = yield from _recover_state(operations, path)
    if state is None:
        state = yield from _create_log(operations, path)
    else:
        yield from read_seed(operations, state)  # a log that cannot be checked is not continued
    if operations.caller.rehearsing:
        return state._replace(flags=flags | ON)

    log = AuditLog(path)
    writer = yield from log.acquire()
    try:
        with suppress(CorruptError):  # the recovered one takes its place
            state = writer.state() or state
        state = state._replace(flags=flags | ON)
        chosen = [name for name, switch in FLAGS_BY_NAME.items() if switch & flags]
        return log.append(writer, state, [draft_record("on", {"who": log.writer_id, "chosen": chosen})])
    finally:
        log.release()
        log.close()


def turn_off(*, dry_run: bool) -> Flow[LogState | None]:
    """Stop recording, with a last record of that; returns ``None`` if the log was off already.

    Args:
        dry_run: do nothing.

    Raises:
        StoreError: the log cannot be written, and stays on.
    """
    path = get_log_directory()
    state = read_log_state(path) if os.path.isdir(path) else None
    if state is None or not state.is_enabled:
        return None
    if dry_run:
        return state

    log = AuditLog(path)
    writer = yield from log.acquire()
    try:
        state = log.append(writer, writer.state() or state, [draft_record("off", {"who": log.writer_id})])
        state = state._replace(flags=state.flags & ~ON)
        writer.save(state)
        return state
    finally:
        log.release()
        log.close()


def _create_log(operations: BaseOperations, path: str) -> Flow[LogState]:
    """A new log, which is off: its seed is in the store before anything is written under it."""
    store = yield from operations.serving(operations.terms())
    if store.name == "memory":
        raise operations.error(
            ArgumentValueError,
            "the memory store cannot hold the audit log's key, because it is lost when the process exits",
            hint="choose a different store",
        )

    seed, name = os.urandom(SEED_BYTES), os.urandom(_IDENTITY_BYTES).hex()
    ref = Ref(AUDIT_SERVICE, name)
    yield from operations.internally("the audit log").set(ref, Secret(seed.hex()))
    new = LogState(
        name,
        first_step(seed),
        INITIAL_MAC,
        segment=1,
        size=0,
        anchored_number=0,
        anchored_at=0,
        flags=0,
        store=store.name,
    )
    if operations.caller.rehearsing:
        return new

    log = AuditLog(path)
    writer = yield from log.acquire()
    try:
        state = writer.state()
        if state is None:
            state = new
            writer.save(state)
    finally:
        log.release()
        log.close()

    if state.log_id != name:  # another process was faster
        yield from operations.internally("the audit log").delete(ref)
    return state


def _recover_state(operations: BaseOperations, path: str) -> Flow[LogState]:
    """The state according to a log's records; the next record describes what follows them in the file.

    Raises:
        NotFoundError: the log has no records, or its key is not in this store.
        UnavailableError: a later version wrote these records.
    """
    segments = list_segments(path)
    head = decode_record(segments[-1].data().partition(b"\n")[0], None) if segments else None
    if head is None or head.op != "head":
        raise NotFoundError(
            f"cannot rebuild the audit log's state: no records found in {path}",
            hint=f"move {path} elsewhere to start a new log",
        )
    get_log_format().check_version(head.members.get("format"))

    store = yield from operations.serving(operations.terms())
    state = LogState(
        head.members["log"],
        first_step(bytes(SEED_BYTES)),
        INITIAL_MAC,
        segment=len(segments),
        size=0,
        anchored_number=0,
        anchored_at=0,
        flags=0,
        store=store.name,
    )

    position = RecordPosition(first_step((yield from read_seed(operations, state))), INITIAL_MAC)
    for segment in segments:
        data = segment.data()
        checked = check_segment(data, position, head.number + _MAX_SEGMENT_RECORDS)
        position = checked.end_position

    last = checked.valid_lines[-1] if checked.valid_lines else b""
    size = data.rfind(last) + len(last) + 1
    return state._replace(step=position.step, last_mac=position.last_mac, segment=int(segments[-1].name[:8]), size=size)


def read_seed(operations: BaseOperations, state: LogState) -> Flow[bytes]:
    """The first seed of a log.

    Raises:
        NotFoundError: the store does not have it.
        StoreError: the store cannot be read.
    """
    ref = Ref(AUDIT_SERVICE, state.log_id)
    secret = yield from operations.get(ref)
    if secret is None:
        raise operations.error(
            NotFoundError,
            "the audit log's key is not in this store, so the log cannot be verified or resumed",
            ref,
            hint=f"set FACTORYWAGER_STORE to {state.store}, where the key was saved, "
            f"or move {get_log_directory()} elsewhere to start a new log",
        )
    with secret.lease() as view:
        return bytes.fromhex(bytes(view).decode())
