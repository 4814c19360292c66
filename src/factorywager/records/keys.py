"""The keys that this program keeps in a store for fingerprints, seals and signatures: entries of `ref.SCAN`.

Fingerprints and seals are made under one key and cannot be taken for each other: a seal is
`Fingerprints.of("seal", text)`.  Signatures have a key of their own (`signing`).

A command that only reads calls `find`, which never writes.  `obtain` creates a missing key; only a command whose
purpose is to leave something behind that must be comparable or verifiable later (a baseline, a sealed report) calls it.
The key of a ledger is not here: it lies beside the ledger's journal, so that neither can be lost without the other
(see `reader`).

A key of form 1 is 64 hexadecimal digits.  One of a later form begins with its number and a colon.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Final, Generic, NamedTuple, TypeVar

from ..flow import Flow
from ..model import Ref, Secret
from ..model.ref import SCAN
from ..model.stored_format import StoredFormat
from .fingerprints import Fingerprints, new_key

if TYPE_CHECKING:
    from .store_access import StoreAccess

T = TypeVar("T")

FORMAT: Final = StoredFormat("the fingerprint or signing key", 1)
_NUMBER: Final = re.compile(rb"([0-9]{1,9}):")


class StoreKey(NamedTuple, Generic[T]):
    """One of these keys.

    Attributes:
        ref: its entry.
        reason: why it is written, for observers.
        use: returns what works under it.

    .. versionadded:: 1.4
    """

    ref: Ref
    reason: str
    use: Callable[[Secret], T]

    def find(self, operations: StoreAccess) -> Flow[T | None]:
        """The key, ready for use; ``None`` if the store has none yet.  Writes nothing.

        Raises:
            StoreError: the store cannot be read.
            UnavailableError: a later version made the key.
        """
        key = yield from operations.get(self.ref)
        return None if key is None else self.use(_check_key_format(key, operations.name))

    def obtain(self, operations: StoreAccess) -> Flow[T]:
        """The key, ready for use; it is created if the store has none.

        Raises:
            StoreError: the store cannot be read, or the key cannot be stored.
            UnavailableError: a later version made the key.
        """
        key = yield from operations.internally(self.reason).get_or_create(self.ref, new_key)
        return self.use(_check_key_format(key, operations.name))


KEY: Final = Ref(SCAN, "fingerprint-key")
_FINGERPRINTS: Final = StoreKey(KEY, "fingerprints", Fingerprints)
find, obtain = _FINGERPRINTS.find, _FINGERPRINTS.obtain


def _check_key_format(key: Secret, store: str) -> Secret:
    """A key of this store, if this version can use it.

    Raises:
        UnavailableError: a later version made it.
    """
    with key.bytes as view:
        FORMAT.check_version(_read_format_number(view), store)
    return key


def _read_format_number(view: memoryview) -> int | None:
    """A function of its own, because a match holds the view for as long as it lives."""
    found = _NUMBER.match(view)
    return None if found is None else int(found[1])
