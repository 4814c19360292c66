"""The key ratchet of an audit log: one key per record, from which only later keys can be derived.

A writer erases each key after use.  A stolen copy of the log's directory can therefore forge later records, but neither
change nor read earlier ones: the forward integrity of Bellare and Yee (1997).

The keys come in strides: one call of SHAKE256 (FIPS 202) makes those of `STRIDE` records, and the seed of the next
stride.  So the keys of a record far away are found in few steps, whatever has become of the records before it.
"""

from __future__ import annotations

from hashlib import shake_256
from typing import Final

from ....model.named_tuple import NamedTuple

STRIDE: Final = 16  # records; with it, a writer's state is smaller than a sector
SEED_BYTES: Final = 32
KEY_BYTES: Final = 16
KEYS_BYTES: Final = STRIDE * KEY_BYTES


class RatchetStep(NamedTuple):
    """The keys at one record.

    Attributes:
        number: the record's.
        seed: of the next stride.
        keys: those of this stride from this record on; the used ones are gone.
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
    return RatchetStep(0, *derive_stride(seed))


def next_step(step: RatchetStep) -> RatchetStep:
    """The keys of the next record."""
    number, seed, keys = step
    keys = keys[KEY_BYTES:]
    return RatchetStep(number + 1, seed, keys) if keys else RatchetStep(number + 1, *derive_stride(seed))


def advance_to(step: RatchetStep, number: int) -> RatchetStep:
    """The keys of a later record, or of the same one."""
    _, seed, keys = step
    for _ in range(number // STRIDE - step.number // STRIDE):
        seed, keys = derive_stride(seed)
    return RatchetStep(number, seed, remaining_keys(keys, number))


def remaining_keys(keys: bytes, number: int) -> bytes:
    """The keys of a stride from the record of this number on."""
    return keys[number % STRIDE * KEY_BYTES - KEYS_BYTES :]


def derive_stride(seed: bytes) -> tuple[bytes, bytes]:
    """The seed of the next stride, and the keys of this one."""
    output = shake_256(seed).digest(SEED_BYTES + KEYS_BYTES)
    return output[:SEED_BYTES], output[SEED_BYTES:]


class RecordKeys:
    """The keys of any record from a step on, in any order.

    Args:
        step: the earliest.
    """

    def __init__(self, step: RatchetStep) -> None:
        self._first = step.number // STRIDE
        self._strides = [(step.seed, step.keys)]

    def at(self, number: int) -> RatchetStep:
        """The keys of one record."""
        stride_number = number // STRIDE - self._first
        while len(self._strides) <= stride_number:
            self._strides.append(derive_stride(self._strides[-1][0]))
        seed, keys = self._strides[stride_number]
        return RatchetStep(number, seed, remaining_keys(keys, number))
