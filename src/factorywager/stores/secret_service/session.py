"""The encryption of a Secret Service session: ``dh-ietf1024-sha256-aes128-cbc-pkcs7``.

Source: Secret Service API draft, "Transfer of Secrets"; group: RFC 2409 §6.2 (second Oakley group); key:
HKDF-SHA256 (RFC 5869) with neither salt nor info; cipher: AES-128-CBC with PKCS#7 padding (RFC 5652 §6.3).

With such a session only ciphertext passes through sockets and D-Bus buffers; the locked buffer that a value is
decrypted into is the first place that holds it in the clear.
"""

import os
from functools import cached_property
from typing import Final

from factorywager.model.locked import LockedBuffer

lazy from .session_key import SessionKey

ALGORITHM: Final = "dh-ietf1024-sha256-aes128-cbc-pkcs7"

_PRIME: Final = int(
    "FFFFFFFFFFFFFFFFC90FDAA22168C234C4C6628B80DC1CD129024E088A67CC74020BBEA63B139B22514A08798E3404DD"
    "EF9519B3CD3A431B302B0A6DF25F14374FE1356D6D51C245E485B576625E7EC6F44C42E9A637ED6B0BFF5CB6F406B7ED"
    "EE386BFB5A899FA5AE9F24117C4B1FE649286651ECE65381FFFFFFFFFFFFFFFF",
    16,
)
_PUBLIC_KEY_BYTES: Final = 128
# The prime is safe, and the group has at most 80 bits of strength: exponents of 160 bits are as strong (NIST SP 800-57
# part 1, table 2), and each of the two powers takes 0.6 ms instead of 1.  The exchange of `cryptography` would test the
# prime each time, which takes 50 times as many instructions as both.
_EXPONENT_BYTES: Final = 20
# Lengths of `bytes` that fill the blocks in which CPython keeps an exponent, a number of the group, and a product.
# It hands out blocks in steps of 16 bytes, those that were freed last first, from pools of 16 KiB (Objects/obmalloc.c).
_OVERWRITE_SIZES: Final = (15, 31, 127, 143, 271, 287)
_OVERWRITE_COUNT: Final = 256  # blocks of each size


class AmbiguousKeyError(ValueError):
    """The shared secret begins with a zero byte, which some daemons drop: the other side may have another key."""


class Handshake:
    """Our half of the Diffie-Hellman exchange.

    Whoever has the exponent or the shared number has the key.  Python's numbers cannot be wiped, so they exist only
    during a computation, and their memory is overwritten after it.
    """

    def __init__(self) -> None:
        self._exponent_buffer = LockedBuffer(_EXPONENT_BYTES)
        self._renew_exponent()

    def _renew_exponent(self) -> None:
        self._exponent_buffer.view[:] = _generate_exponent().to_bytes(_EXPONENT_BYTES, "big")
        _overwrite_freed()

    @property
    def _exponent(self) -> int:
        return int.from_bytes(self._exponent_buffer.view, "big")

    @cached_property
    def public_key(self) -> bytes:
        """Always 128 bytes: KWallet accepts no other length.

        The first is never 0xFF: KWallet 5 reads the key as a signed number, drops such a byte if the next one has its
        highest bit set too, and agrees on a different key.  That was one session in 512.
        """
        while (key := self._compute_public_key())[0] == 0xFF:
            self._renew_exponent()
        _overwrite_freed()
        return key

    def _compute_public_key(self) -> bytes:
        return pow(2, self._exponent, _PRIME).to_bytes(_PUBLIC_KEY_BYTES, "big")

    def agree(self, peer: bytes) -> SessionKey:
        """Derive the session key from the peer's public key, and wipe our exponent.

        Raises:
            AmbiguousKeyError: another handshake is needed, as after one in 256. KWallet before 6.25 would derive
                another key, and one value in 256 would still seem to decrypt.
            ValueError: the peer's public key is not an element of the group, so anybody could compute the result.
        """
        public = int.from_bytes(peer, "big")
        if not 1 < public < _PRIME - 1:
            raise ValueError("the keyring service sent an invalid Diffie-Hellman public key")
        try:
            return _derive_key(public, self._exponent)
        finally:
            self._exponent_buffer.wipe()
            _overwrite_freed()


def _overwrite_freed() -> None:
    """Have zeros written to the memory of the numbers that were just dropped."""
    for length in _OVERWRITE_SIZES:
        list(map(bytes, [length] * _OVERWRITE_COUNT))


def _generate_exponent() -> int:
    """An exponent."""
    return int.from_bytes(os.urandom(_EXPONENT_BYTES), "big") | 1 << (8 * _EXPONENT_BYTES - 1)


def _derive_key(public: int, exponent: int) -> SessionKey:
    shared = pow(public, exponent, _PRIME).to_bytes(_PUBLIC_KEY_BYTES, "big")
    if not shared[0]:
        raise AmbiguousKeyError("could not agree on a session key with the keyring service")
    return load_ciphers().derive(shared)


def load_ciphers() -> type[SessionKey]:
    """Import the ciphers. This takes a fifth of a command's time, so do it while the daemon computes its key."""
    return SessionKey
