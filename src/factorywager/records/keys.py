"""The keys for fingerprints, seals and signatures, which are stored in the reserved service `ref.SCAN_SERVICE`.

Fingerprints and seals share one key but cannot be confused: a seal is `Fingerprints.compute("seal", text)`.
Signatures have a key of their own (`signing`).

A command that only reads calls `find`, which never writes. `get_or_create` creates a missing key; only commands that
produce something to compare or verify later (a baseline, a sealed report) call it. The key for a journal's fingerprints
is stored with the journal instead, so that neither can be lost without the other (see `reader`).

In format 1, a key is 64 hexadecimal digits. Later formats begin with the format number and a colon.
"""

import re
from collections.abc import Callable
from typing import TYPE_CHECKING, Final, NamedTuple

from factorywager.flow import Flow
from factorywager.model import Ref, Secret
from factorywager.model.ref import SCAN_SERVICE
from factorywager.model.stored_format import StoredFormat

from .fingerprints import Fingerprints, new_key

if TYPE_CHECKING:
    from .store_access import StoreAccess


FORMAT: Final = StoredFormat("the fingerprint or signing key", 1)
_FORMAT_PREFIX: Final = re.compile(rb"([0-9]{1,9}):")


class StoreKey[T](NamedTuple):
    """A key that is kept in a store.

    Attributes:
        ref: its entry.
        reason: why it is written, for observers.
        factory: creates the object that uses the key, such as `Fingerprints`.
    """

    ref: Ref
    reason: str
    factory: Callable[[Secret], T]

    def find(self, operations: StoreAccess) -> Flow[T | None]:
        """The key, ready for use; ``None`` if the store has none yet.  Writes nothing.

        Raises:
            StoreError: the store cannot be read.
            UnavailableError: a later version made the key.
        """
        key = yield from operations.get(self.ref)
        return None if key is None else self.factory(_check_key_format(key, operations.name))

    def get_or_create(self, operations: StoreAccess) -> Flow[T]:
        """The key, ready for use; it is created if the store has none.

        Raises:
            StoreError: the store cannot be read, or the key cannot be stored.
            UnavailableError: a later version made the key.
        """
        key = yield from operations.internally(self.reason).get_or_create(self.ref, new_key)
        return self.factory(_check_key_format(key, operations.name))


FINGERPRINT_KEY_REF: Final = Ref(SCAN_SERVICE, "fingerprint-key")
_FINGERPRINTS: Final = StoreKey(FINGERPRINT_KEY_REF, "fingerprints", Fingerprints)
find, get_or_create = _FINGERPRINTS.find, _FINGERPRINTS.get_or_create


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
    match = _FORMAT_PREFIX.match(view)
    return None if match is None else int(match[1])
