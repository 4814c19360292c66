"""The key ratchet of an audit log: one key per record, from which only later keys can be derived.

A writer erases each key after use.  A stolen copy of the log's directory can therefore forge later records, but neither
change nor read earlier ones: the forward integrity of Bellare and Yee (1997).

Keys are derived in batches called strides: one call of SHAKE256 (FIPS 202) yields the keys of `STRIDE` records and the
seed of the next stride. So a distant record's key can be derived in few steps, even if earlier records are lost.
"""

from hashlib import shake_256
from typing import Final

from factorywager.model.named_tuple import NamedTuple

STRIDE: Final = 16  # records; with it, a writer's state is smaller than a sector
SEED_BYTES: Final = 32
KEY_BYTES: Final = 16
KEYS_BYTES: Final = STRIDE * KEY_BYTES


class RatchetStep(NamedTuple):
    """The state of the ratchet at one record.

    Attributes:
        number: the record's number.
        seed: the seed of the next stride.
        keys: the remaining keys of this stride, starting with this record's.
    """

    number: int
    seed: bytes
    keys: bytes

    @property
    def key(self) -> bytes:
        """The record's own key."""
        return self.keys[:KEY_BYTES]


def first_step(seed: bytes) -> RatchetStep:
    """The keys of record 0 of a log with this first seed."""
    return RatchetStep(0, *derive_key_batch(seed))


def next_step(step: RatchetStep) -> RatchetStep:
    """The keys of the next record."""
    number, seed, keys = step
    keys = keys[KEY_BYTES:]
    return RatchetStep(number + 1, seed, keys) if keys else RatchetStep(number + 1, *derive_key_batch(seed))


def advance_to(step: RatchetStep, number: int) -> RatchetStep:
    """The keys of a later record, or of the same one."""
    _, seed, keys = step
    for _ in range(number // STRIDE - step.number // STRIDE):
        seed, keys = derive_key_batch(seed)
    return RatchetStep(number, seed, remaining_keys(keys, number))


def remaining_keys(keys: bytes, number: int) -> bytes:
    """The keys of a stride from the record of this number on."""
    return keys[number % STRIDE * KEY_BYTES - KEYS_BYTES :]


def derive_key_batch(seed: bytes) -> tuple[bytes, bytes]:
    """The seed of the next stride, and the keys of this one."""
    output = shake_256(seed).digest(SEED_BYTES + KEYS_BYTES)
    return output[:SEED_BYTES], output[SEED_BYTES:]


class RecordKeys:
    """Random access to the keys of all records from a given step on.

    Args:
        step: the state at the earliest record that is needed.
    """

    def __init__(self, step: RatchetStep) -> None:
        self._first = step.number // STRIDE
        self._strides = [(step.seed, step.keys)]

    def at(self, number: int) -> RatchetStep:
        """The keys of one record."""
        stride_number = number // STRIDE - self._first
        while len(self._strides) <= stride_number:
            self._strides.append(derive_key_batch(self._strides[-1][0]))
        seed, keys = self._strides[stride_number]
        return RatchetStep(number, seed, remaining_keys(keys, number))
