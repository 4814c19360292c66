"""`SessionKey`: encrypts and decrypts the secrets of a session; ``session.py`` has the agreement on the key."""

import os
from collections.abc import Collection
from itertools import chain
from typing import Final

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from factorywager.model import Secret
from factorywager.model.locked import LockedBuffer

from .translate import BadCiphertextError

_KEY_BYTES: Final = 16
_BLOCK: Final = 16
_PADDINGS: Final = tuple(bytes([length]) * length for length in range(_BLOCK + 1))  # PKCS #7, RFC 5652 6.3


class SessionKey:
    """Encrypts and decrypts the secrets of one session.

    The key is in locked memory, and nowhere else between two values: OpenSSL keeps the key of a context in ordinary
    memory, and zeroes it when the context ends (``EVP_CIPHER_CTX_free``).  So each value has a context of its own,
    which takes 4 microseconds.

    Args:
        key: 16 bytes, kept and wiped with this object.
    """

    __slots__ = ("_cipher", "_key")

    def __init__(self, key: LockedBuffer) -> None:
        self._key = key
        # In CBC a block depends on the ciphertext before it and on nothing else.  So a value's initialisation vector
        # can come as the first block; what a random first block encrypts to is one, too.  To make a mode for each
        # vector would add 6 % to this program's processor time for a read.
        self._cipher = Cipher(algorithms.AES(key.view), modes.CBC(bytes(_BLOCK)))

    @classmethod
    def derive(cls, shared: bytes) -> SessionKey:
        """The key that follows from the shared number."""
        key = LockedBuffer(_KEY_BYTES)
        HKDF(SHA256(), _KEY_BYTES, None, b"").derive_into(shared, key.view)
        return cls(key)

    def encrypt(self, secret: Secret) -> tuple[bytes, bytes]:
        """Initialisation vector and ciphertext of a secret; the padded plaintext is wiped."""
        with secret.bytes as value:
            end = _BLOCK + len(value)
            padding = _BLOCK - len(value) % _BLOCK
            padded = LockedBuffer(end + padding)
            view = padded.view
            view[_BLOCK:end] = value
            view[end:] = _PADDINGS[padding]
        view[:_BLOCK] = os.urandom(_BLOCK)  # encrypted, it is the vector: as random as it was
        try:
            encrypted = self._cipher.encryptor().update(view)
        finally:
            padded.wipe()
        return encrypted[:_BLOCK], encrypted[_BLOCK:]

    def decrypt(self, iv: bytes, ciphertext: bytes) -> Secret:
        """The secret, decrypted straight into locked memory.

        Raises:
            BadCiphertextError: wrong lengths or padding: another key, or damage.
        """
        if len(iv) != _BLOCK or not ciphertext or len(ciphertext) % _BLOCK:
            raise BadCiphertextError("the encrypted value has an invalid length")
        # update_into requires room for one block more than it writes; what the vector decrypts to is dropped
        buffer = LockedBuffer(len(ciphertext) + 2 * _BLOCK)
        view = buffer.view
        end = self._cipher.decryptor().update_into(iv + ciphertext, view)
        padding = view[end - 1]
        if not 1 <= padding <= _BLOCK or view[end - padding : end] != _PADDINGS[padding]:
            buffer.wipe()
            raise BadCiphertextError("the encrypted value has invalid padding")
        buffer.narrow(_BLOCK, end - padding)
        return Secret.adopt(buffer)

    def decrypt_many(self, encrypted: Collection[tuple[bytes, bytes]]) -> list[Secret]:
        """The secrets of many initialisation vectors and ciphertexts, in their order; raises as `decrypt`.

        One pass over all of them: a vector in the stream decrypts to nonsense, and what follows it to its value.
        """
        if any(len(iv) != _BLOCK or not value or len(value) % _BLOCK for iv, value in encrypted):
            raise BadCiphertextError("the encrypted value has an invalid length")

        stream = b"".join(chain.from_iterable(encrypted))
        secrets: list[Secret] = []
        plaintext = LockedBuffer(len(stream) + _BLOCK)
        try:
            view = plaintext.view
            self._cipher.decryptor().update_into(stream, view)

            end = 0
            for _, value in encrypted:
                begin = end + _BLOCK
                end = begin + len(value)
                padding = view[end - 1]
                if not 1 <= padding <= _BLOCK or view[end - padding : end] != _PADDINGS[padding]:
                    raise BadCiphertextError("the encrypted value has invalid padding")
                buffer = LockedBuffer(end - padding - begin)
                buffer.view[:] = view[begin : end - padding]
                secrets.append(Secret.adopt(buffer))
        except BadCiphertextError:
            for secret in secrets:
                secret.wipe()
            raise
        finally:
            plaintext.wipe()
        return secrets
