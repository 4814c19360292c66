"""`LogState`: what is needed to write the next audit record. It is one block of bytes, rewritten for each record."""

import struct
from binascii import crc32
from typing import Final

from factorywager.model.named_tuple import NamedTuple
lazy from factorywager.model.stored_format import StoredFormat

from .ratchet import KEY_BYTES, KEYS_BYTES, SEED_BYTES, STRIDE, RatchetStep

_LAYOUT: Final = struct.Struct(f"<8s16sQ{SEED_BYTES}s{KEYS_BYTES}s32sIQQQI32s")
FORMAT: Final = 1  # of the whole log: its state, its records, and what others remember of it
_NAME: Final = b"fwaudit"
_MAGIC: Final = _NAME + b"%d" % FORMAT
_CHECK_BYTES: Final = 4
STATE_BYTES: Final = _LAYOUT.size + _CHECK_BYTES  # less than a sector, so that no power failure leaves half of it


# The user's options for the log, as bits.
ON: Final = 1
REQUIRED: Final = 2  # an operation that cannot be recorded is rejected
CLEAR_NAMES: Final = 4  # names are not encrypted
DURABLE: Final = 8  # the record of a change is on the disk before the change is reported as done
FLAGS_BY_NAME: Final = frozendict({"required": REQUIRED, "clear names": CLEAR_NAMES, "durable": DURABLE})


class LogState(NamedTuple):
    """The end of a log, and its options.

    Attributes:
        log_id: its ID, 16 hexadecimal digits.
        step: the keys of the next record.
        last_mac: the MAC of the last record.
        segment: the number of the current segment file.
        size: that file's size in bytes, as the last writer left it.
        anchored_number: the number of the next record at the time an anchor was last saved to a store.
        anchored_at: when that was, in microseconds since 1970.
        flags: the user's options: `ON`, `REQUIRED`, …
        store: the name of the store that has the log's first seed.
    """

    log_id: str
    step: RatchetStep
    last_mac: bytes
    segment: int
    size: int
    anchored_number: int
    anchored_at: int
    flags: int
    store: str

    @property
    def is_enabled(self) -> bool:
        """Whether operations are recorded."""
        return bool(self.flags & ON)


def encode(state: LogState) -> bytes:
    """The block of a state."""
    log, step, previous_mac, segment, size, anchored, anchored_at, flags, store = state
    raw = _LAYOUT.pack(
        _MAGIC, log.encode(), *step, previous_mac, segment, size, anchored, anchored_at, flags, store.encode()
    )
    return raw + crc32(raw).to_bytes(_CHECK_BYTES)  # against damage, not against programs: they have the keys in it


def decode(block: bytes) -> LogState | None:
    """The state of a block; ``None`` if it is not one, or is damaged.

    Raises:
        UnavailableError: it is one of a later version.
    """
    raw, check = block[: _LAYOUT.size], block[_LAYOUT.size :]
    if not raw.startswith(_MAGIC):
        _check_number(block)
        return None
    if len(block) != STATE_BYTES or check != crc32(raw).to_bytes(_CHECK_BYTES):
        return None
    _, log, number, seed, keys, previous_mac, segment, size, anchored, anchored_at, flags, store = _LAYOUT.unpack(raw)
    step = RatchetStep(number, seed, keys[: KEYS_BYTES - number % STRIDE * KEY_BYTES])
    name = store.rstrip(b"\0").decode()
    return LogState(log.decode(), step, previous_mac, segment, size, anchored, anchored_at, flags, name)


def _check_number(block: bytes) -> None:
    """Reject the state of a later version, unless only its version number is damaged."""
    start, number = block[: len(_NAME)], block[len(_NAME) : len(_MAGIC)]
    if start == _NAME and number.isdigit() and decode(_MAGIC + block[len(_MAGIC) :]) is None:
        get_log_format().check_version(int(number))


def get_log_format() -> StoredFormat:
    """The format that checks the numbers of logs; imported late, because writing a record does not need it."""
    return StoredFormat("the audit log", FORMAT)
