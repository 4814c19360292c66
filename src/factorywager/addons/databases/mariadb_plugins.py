"""The authentication plugins of MariaDB and MySQL: challenge responses, and the password hashes that servers store.

MariaDB's are those of Connector/C (``plugins/auth``), MySQL's those of ``sql/auth/sha2_password.cc``.
"""

import os
from base64 import b64decode, b64encode
from collections.abc import Callable
from hashlib import pbkdf2_hmac, sha1, sha256, sha512
from typing import Any, Final, NamedTuple

lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from factorywager.detection.login import encode_password
from factorywager.errors import PlatformError, UnavailableError
from factorywager.system.database_tls.policy import UnverifiedServerError
lazy from factorywager.model.installation import format_extra_hint

NATIVE: Final = "mysql_native_password"

_CHALLENGE: Final = 20  # bytes; a zero follows
_LONG_CHALLENGE: Final = 32  # of MariaDB's later plug-ins
_MAX_WORK_FACTOR: Final = 3  # Connector/C refuses more: the exponent is the server's choice
_NOT_CACHED: Final = b"\x04"
_LETTERS: Final = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"


class LoginChallenge(NamedTuple):
    """The server's question at a login.

    Attributes:
        challenge: its random bytes.
        private: whether the server may be told the password itself.
        more: the message that it has sent since the challenge was answered.
    """

    challenge: bytes
    private: bool
    more: bytes | None = None


class AuthPlugin(NamedTuple):
    """One authentication plugin.

    Attributes:
        answer: the packet that proves a password; ``None`` if the server wants none now.
        hashed: makes the text that the server keeps of a password; its second argument is such a text, which has the
            salt and the cost.
        form: such a text.
        salt: where its salt is.
        needs_cleartext: whether the first login after a change of the account sends the password itself.
    """

    answer: Callable[[str, LoginChallenge], bytes | None]
    hashed: Callable[[str, str], str]
    form: str = ""
    salt: tuple[int, int] = (0, 0)
    needs_cleartext: bool = False

    def keeps(self, password: str, kept: str) -> bool:
        """Whether the server keeps this text of this password."""
        return self._is_one(kept) and self.hashed(password, kept) == kept

    def make(self, password: str, present: str) -> str:
        """Return the server's stored form of a new password, with the same cost as the current one."""
        form = present if self._is_one(present) else self.form
        begin, end = self.salt
        salt = b64encode(os.urandom((end - begin) * 3 // 4)).decode()
        return self.hashed(password, form[:begin] + salt + form[end:])

    def _is_one(self, kept: str) -> bool:
        return len(kept) > self.salt[1] and kept.startswith(self.form[:1])


def native_answer(password: str, challenge: bytes) -> bytes:
    """The proof of a password for ``mysql_native_password``, which does not show it."""
    inner = _sha1(encode_password(password))
    return _xor(inner, _sha1(challenge[:_CHALLENGE] + _sha1(inner)))


def _native(password: str, request: LoginChallenge) -> bytes:
    return native_answer(password, request.challenge)


def _hash_native(password: str, _like: str) -> str:
    return f"*{_sha1(_sha1(encode_password(password))).hex().upper()}"


# --- MariaDB ----------------------------------------------------------------------------------------


def _ed25519(password: str, request: LoginChallenge) -> bytes:
    """A signature (RFC 8032, 5.1.6) whose secret is a password of any length, which cryptography does not take."""
    nacl, message = _nacl(), request.challenge[:_LONG_CHALLENGE]
    scalar, prefix = _expand_ed25519_key(password)
    public = nacl.crypto_scalarmult_ed25519_base_noclamp(scalar)
    nonce = nacl.crypto_core_ed25519_scalar_reduce(sha512(prefix + message).digest())
    point = nacl.crypto_scalarmult_ed25519_base_noclamp(nonce)
    factor = nacl.crypto_core_ed25519_scalar_reduce(sha512(point + public + message).digest())
    product = nacl.crypto_core_ed25519_scalar_mul(factor, scalar)
    return bytes(point + nacl.crypto_core_ed25519_scalar_add(product, nonce))


def _hash_ed25519(password: str, _like: str) -> str:
    return _base64_unpadded(_nacl().crypto_scalarmult_ed25519_base_noclamp(_expand_ed25519_key(password)[0]))


def _expand_ed25519_key(password: str) -> tuple[bytes, bytes]:
    """The scalar, and the prefix of nonces."""
    raw = sha512(encode_password(password)).digest()
    return bytes([raw[0] & 248, *raw[1:31], raw[31] & 63 | 64]), raw[32:]


def _nacl() -> Any:
    """Import PyNaCl's bindings.

    Raises:
        UnavailableError: the ``mariadb`` extra is not installed.
    """
    try:
        from nacl import bindings  # noqa: PLC0415 - the `mariadb` extra
    except ImportError:
        raise UnavailableError(
            "MariaDB's ed25519 authentication requires the PyNaCl package", hint=format_extra_hint("mariadb")
        ) from None
    return bindings


def _parsec(password: str, request: LoginChallenge) -> bytes:
    kept = request.more
    if kept is None:
        return b""  # asks for the salt
    if kept[:1] != b"P" or len(kept) != 20 or kept[1] > _MAX_WORK_FACTOR:
        raise PlatformError("the server requested an unsupported variant of parsec authentication")
    client_nonce = os.urandom(_LONG_CHALLENGE)
    return client_nonce + _parsec_key(password, kept[2:], kept[1]).sign(
        request.challenge[:_LONG_CHALLENGE] + client_nonce
    )


def _hash_parsec(password: str, template: str) -> str:
    key = _parsec_key(password, b64decode(template[3:27]), int(template[1]))
    return f"{template[:27]}:{_base64_unpadded(key.public_key().public_bytes_raw())}"


def _parsec_key(password: str, salt: bytes, work: int) -> Ed25519PrivateKey:
    return Ed25519PrivateKey.from_private_bytes(
        pbkdf2_hmac("sha512", encode_password(password), salt, 1024 << work, 32)
    )


# --- MySQL ------------------------------------------------------------------------------------------


def _caching_sha2(password: str, request: LoginChallenge) -> bytes | None:
    if request.more is not None:
        return _plain(password, request) if request.more == _NOT_CACHED else None
    inner = sha256(encode_password(password)).digest()
    return _xor(inner, sha256(sha256(inner).digest() + request.challenge[:_CHALLENGE]).digest())


def _hash_caching_sha2(password: str, template: str) -> str:
    return template[:27] + _sha256_crypt(
        encode_password(password), template[7:27].encode(), int(template[3:6], 16) * 1000
    )


def _hash_sha256(password: str, template: str) -> str:
    return f"{template[:23]}${_sha256_crypt(encode_password(password), template[3:23].encode(), 5000)}"


def _plain(password: str, request: LoginChallenge) -> bytes:
    """The password itself, which the server hashes.

    Raises:
        UnverifiedServerError: the server may not see it: there is no TLS, or it could be any server.
    """
    if not request.private:
        raise UnverifiedServerError
    return encode_password(password) + b"\0"


def _sha256_crypt(password: bytes, salt: bytes, rounds: int) -> str:
    """The hash of SHA-crypt (Drepper's specification), with MySQL's longer salts, which no library takes."""
    size = len(password)
    alternate = sha256(password + salt + password).digest()
    begin = password + salt + _repeat_to_length(alternate, size)
    while size:
        begin += alternate if size & 1 else password
        size >>= 1
    digest = sha256(begin).digest()
    word = _repeat_to_length(sha256(password * len(password)).digest(), len(password))
    salt_sequence = _repeat_to_length(sha256(salt * (16 + digest[0])).digest(), len(salt))
    for round_number in range(rounds):
        between = (salt_sequence if round_number % 3 else b"") + (word if round_number % 7 else b"")
        digest = sha256(word + between + digest if round_number % 2 else digest + between + word).digest()
    triples = [bytes(digest[(round_number * 21 + step) % 30] for step in (0, 10, 20)) for round_number in range(10)]
    return "".join(map(_encode_crypt64, [*triples, digest[:29:-1]]))


def _encode_crypt64(raw: bytes) -> str:
    """Encode six bits per character, least significant first."""
    number = int.from_bytes(raw)
    return "".join(_LETTERS[number >> 6 * place & 63] for place in range(len(raw) + 1))


def _repeat_to_length(raw: bytes, size: int) -> bytes:
    """Repeat bytes up to a length."""
    return (raw * (size // len(raw) + 1))[:size]


def _sha1(raw: bytes) -> bytes:
    return sha1(raw, usedforsecurity=False).digest()


def _xor(one: bytes, other: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(one, other, strict=True))


def _base64_unpadded(raw: bytes) -> str:
    return b64encode(raw).decode().rstrip("=")


PLUGINS: Final = frozendict(
    {
        NATIVE: AuthPlugin(_native, _hash_native),
        "ed25519": AuthPlugin(_ed25519, _hash_ed25519),
        "parsec": AuthPlugin(_parsec, _hash_parsec, "P0:", (3, 27)),
        "caching_sha2_password": AuthPlugin(
            _caching_sha2, _hash_caching_sha2, "$A$005$", (7, 27), needs_cleartext=True
        ),
        "sha256_password": AuthPlugin(_plain, _hash_sha256, "$5$", (3, 23), needs_cleartext=True),
    }
)
"""By their names in accounts; at a login, MariaDB puts ``client_`` before one of them."""
