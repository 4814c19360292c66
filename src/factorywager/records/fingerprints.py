"""`Fingerprints`: compare two values or files for equality without revealing anything else about them.

A fingerprint is HMAC-SHA256 under a random key.  Without the key, not even a four-digit number can be found by trying
all of them.
"""

import hmac
import os
from typing import Final

from factorywager.model import Secret

# Hexadecimal digits that people see.  64 bits: among a million values two share a fingerprint with a probability of
# 3e-8, and a fingerprint that leaks reveals nothing without the key.
SHOWN_DIGITS: Final = 16

# RFC 2104, section 3: a key as long as the hash's output; also the seed of a key for signatures (RFC 8032, 5.1.5)
_KEY_BYTES: Final = 32


def new_key() -> Secret:
    """A random key, as text, so that every store can hold it."""
    return Secret(os.urandom(_KEY_BYTES).hex())


class Fingerprints:
    """Fingerprints under one key.

    Args:
        key: kept in locked memory and wiped by `wipe`; ``None`` for a random key that lasts as long as this object,
            so that its fingerprints mean nothing to a later run.
        previous_keys: earlier keys, which some stored fingerprints may still use.
    """

    __slots__ = ("_earlier", "_key")

    def __init__(self, key: Secret | None = None, *previous_keys: Secret) -> None:
        self._key = new_key() if key is None else key
        self._earlier = tuple(map(Fingerprints, previous_keys))

    def compute(self, kind: str, *parts: bytes | memoryview) -> str:
        """The fingerprint of these parts, in this order: 64 hexadecimal digits; people see the first `SHOWN_DIGITS`.

        Args:
            kind: what the parts are: the same bytes of two kinds have different fingerprints.  A kind always has the
                same number of parts.
        """
        with self._key.bytes as view:
            key = bytearray(view)
        try:
            mac = hmac.new(key, kind.encode() + b"\0", "sha256")
        finally:
            key[:] = bytes(len(key))
        for part in parts[:-1]:
            mac.update(len(part).to_bytes(8))
            mac.update(part)
        mac.update(parts[-1])
        return mac.hexdigest()

    def compute_for_value(self, value: Secret) -> str:
        """The fingerprint of an entry's value."""
        with value.bytes as view:
            return self.compute("value", view)

    def matches(self, fingerprint: str | None, kind: str, *parts: bytes | memoryview) -> bool:
        """Whether a fingerprint that was kept is that of these parts; see `compute`."""
        if self.compute(kind, *parts) == fingerprint:
            return True
        return any(earlier.matches(fingerprint, kind, *parts) for earlier in self._earlier)

    def matches_value(self, fingerprint: str | None, value: Secret) -> bool:
        """Whether a fingerprint that was kept is that of an entry's value."""
        with value.bytes as view:
            return self.matches(fingerprint, "value", view)

    def copy_key(self) -> Secret:
        """A copy of the key, to be kept."""
        with self._key.bytes as view:
            return Secret(view)

    def wipe(self) -> None:
        """Zero the key; this object can make no more fingerprints."""
        self._key.wipe()
        for earlier in self._earlier:
            earlier.wipe()
