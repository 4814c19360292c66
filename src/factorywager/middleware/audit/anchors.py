"""Anchors: copies of the log's end position, kept outside its files to detect truncation.

A file cannot show that its own end was cut off. So the kernel keyring holds the latest record's MAC until reboot, and
the store that has the log's seed saves one periodically. Programs that run as this user can change both, but not a
checkpoint that has left the machine (`checkpoints`).
"""

import ctypes
from collections.abc import Callable
from time import time_ns
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.errors import StoreError
from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import AUDIT_SERVICE
from factorywager.stores.store import PLAIN
from factorywager.system.keyctl import keyctl, make_key_updater

from .format.record import RecordDraft, draft_record
from .format.state import LogState
lazy from .segments import find_record_mac

if TYPE_CHECKING:
    from factorywager.middleware import BaseOperations
    from factorywager.stores.store import Store, Terms

    from .log import AuditLog

# A store's anchor costs some milliseconds (GNOME Keyring: 6), and follows a write that cost as much.
_INTERVAL_RECORDS: Final = 1_000
_INTERVAL_MICROSECONDS: Final = 300 * 1_000_000


# keyctl(2)
_USER_KEYRING: Final = -4
_SEARCH, _READ = 10, 11
_MAX_SIZE: Final = 128  # bytes of an anchor


class LogAnchor(NamedTuple):
    """The end position of a log at one point in time.

    Attributes:
        number: how many records it had.
        mac: the last record's MAC, which also authenticates all earlier records.
        time: microseconds since 1970.
    """

    number: int
    mac: bytes
    time: int


def anchor_name(log: str) -> str:
    """The entry of `ref.AUDIT_SERVICE` that holds a log's anchor."""
    return f"{log}.anchor"


def encode_anchor(number: int, mac: bytes, time: int) -> bytes:
    """An anchor as bytes."""
    return b"%d %b %d" % (number, mac, time)


def decode_anchor(text: str) -> LogAnchor | None:
    """The anchor in a text; ``None`` if it is not one."""
    parts = text.split()
    if len(parts) != 3 or not (parts[0].isdigit() and parts[2].isdigit() and parts[1].isascii()):
        return None
    return LogAnchor(int(parts[0]), parts[1].encode(), int(parts[2]))


def read_from_store(operations: BaseOperations, log: str) -> Flow[LogAnchor | None]:
    """The anchor in the store that has the log's seed.

    Raises:
        StoreError: it cannot be read.
    """
    secret = yield from operations.get(Ref(AUDIT_SERVICE, anchor_name(log)))
    return None if secret is None else decode_anchor(secret.reveal())


def make_kernel_writer(log: str) -> Callable[[bytes], None]:
    """Return a function that saves an encoded anchor of a log in the kernel keyring.

    It does nothing where the kernel has no keyrings, as in many containers.
    """
    return make_key_updater(_key(log), _USER_KEYRING)


def read_from_kernel(log: str) -> LogAnchor | None:
    """Return the log's anchor from the kernel keyring, if there is one."""
    serial = keyctl(_SEARCH, _USER_KEYRING, b"user", _key(log), 0)
    payload = ctypes.create_string_buffer(_MAX_SIZE)
    size = keyctl(_READ, serial, payload, _MAX_SIZE) if serial >= 0 else -1
    return decode_anchor(payload.raw[:size].decode(errors="replace")) if 0 < size <= _MAX_SIZE else None


def _key(log: str) -> bytes:
    return f"factorywager:audit:{log}".encode()


def draft_mismatch_record(directory: str, state: LogState, by: str, anchor: LogAnchor | None) -> list[RecordDraft]:
    """Return a ``replaced`` record if the log does not match the anchor that ``by`` is about to overwrite.

    An old copy of the log may have grown past the anchor, so the MAC is compared as well as the number.
    """
    number = state.step.number
    if anchor is None or not anchor.number:
        return []
    if anchor.number <= number:
        mac = state.last_mac if anchor.number == number else find_record_mac(directory, anchor.number - 1)
        if mac in (None, anchor.mac):  # a record that was pruned has no code any more
            return []
    return [draft_record("replaced", {"by": by, "records": anchor.number})]


def is_due(state: LogState) -> bool:
    """Whether a new anchor should be saved in the store."""
    behind = state.step.number - state.anchored_number
    return behind >= _INTERVAL_RECORDS or (
        behind > 0 and time_ns() // 1000 - state.anchored_at >= _INTERVAL_MICROSECONDS
    )


def save_to_store(log: AuditLog, store: Store, terms: Terms) -> Flow[bool]:
    """Store an anchor of the log's end; returns whether that worked."""
    try:
        state = yield from log.mark_anchored()
        if state is None:
            return False

        ref = Ref(AUDIT_SERVICE, anchor_name(state.log_id))
        previous = yield from store.get(ref, terms)
        drafts = draft_mismatch_record(
            log.directory, state, state.store, None if previous is None else decode_anchor(previous.reveal())
        )
        if drafts:
            state = (yield from log.write(drafts)) or state

        anchor = encode_anchor(state.step.number, state.last_mac, state.anchored_at)
        yield from store.set(ref, Secret(anchor), terms, PLAIN)
    except StoreError:  # the next write tries again, when it is due
        return False
    return True
