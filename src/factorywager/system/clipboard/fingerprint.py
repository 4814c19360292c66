"""`ValueFingerprint`: recognizes a value on the clipboard without keeping it."""

import os
from hashlib import blake2b
from hmac import compare_digest

from factorywager.model import Secret


class ValueFingerprint:
    """A hash of a value under a random key. It can recognize the value, but does not contain it."""

    def __init__(self, value: Secret) -> None:
        self._key = os.urandom(16)
        with value.bytes as view:
            self._sum = self._hash(view)

    def matches(self, text: bytes) -> bool:
        """Whether ``text`` is the value; some programs print a newline behind it."""
        return any(compare_digest(self._hash(candidate), self._sum) for candidate in (text, text.removesuffix(b"\n")))

    def _hash(self, data: bytes | memoryview) -> bytes:
        return blake2b(data, key=self._key, digest_size=32).digest()
