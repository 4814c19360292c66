"""SCRAM-SHA-256 (RFC 5802, RFC 7677) as PostgreSQL uses it: the login, by scramp, and the verifier that it stores."""

import hashlib
import hmac
import os
import re
from base64 import b64encode
from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from scramp import ScramClient, ScramException
from scramp.utils import saslprep

from factorywager.detection.login import encode_password
from factorywager.errors import AuthenticationError, PlatformError

if TYPE_CHECKING:
    from ssl import SSLObject, SSLSocket

ROUNDS: Final = 4096  # PostgreSQL's default, and the fewest that RFC 7677 and scramp accept
_MAX_ITERATIONS: Final = 1_000_000  # a server may ask for any number, and this takes a second
_MECHANISMS: Final = ("SCRAM-SHA-256", "SCRAM-SHA-256-PLUS")


class Scram:
    """One login: `first`, then `final` with the server's answer, then `check`.

    Args:
        offered: the server's mechanisms.
        channel: the TLS connection to bind the login to, if the server supports that.

    Raises:
        PlatformError: no offered mechanism can be used.
    """

    def __init__(self, password: str, offered: Collection[str], channel: SSLSocket | SSLObject | None) -> None:
        binding = None if channel is None else ("tls-server-end-point", channel)
        try:
            # PostgreSQL ignores the user name here, and uses that of the startup message.
            self._client = ScramClient([name for name in _MECHANISMS if name in offered], "-", "", binding)
        except ScramException as error:
            raise PlatformError(f"cannot log in with SCRAM-SHA-256: {error}") from None
        self._client.password = _prepare_password(password)  # its constructor rejects some that PostgreSQL accepts
        self.mechanism: str = self._client.mechanism_name

    def first(self) -> bytes:
        """The client's first message."""
        return str(self._client.get_client_first()).encode()

    def final(self, challenge: bytes) -> bytes:
        """The client's last message.

        Raises:
            PlatformError: the challenge is malformed, or its iteration count is out of range.
        """
        count = re.search(rb",i=([0-9]{1,18})", challenge)
        if count is not None and not ROUNDS <= int(count[1]) <= _MAX_ITERATIONS:
            raise PlatformError(f"the server's SCRAM iteration count is not between {ROUNDS} and {_MAX_ITERATIONS}")
        try:
            self._client.set_server_first(challenge.decode())
            return str(self._client.get_client_final()).encode()
        except ScramException, ValueError:
            raise PlatformError("the server sent an invalid SCRAM-SHA-256 message") from None

    def check(self, answer: bytes) -> None:
        """Verify the server's final message.

        Raises:
            AuthenticationError: the server does not know the password.
        """
        try:
            self._client.set_server_final(answer.decode())
        except ScramException, ValueError:
            raise AuthenticationError(
                "the server could not prove that it knows the password: it may be an impostor"
            ) from None


def verifier(password: str, rounds: int = ROUNDS) -> str:
    """The text that PostgreSQL stores for a password, made here, so that the server never sees the password itself."""
    salt, rounds = os.urandom(16), max(rounds, ROUNDS)
    salted = hashlib.pbkdf2_hmac("sha256", _prepare_password(password), salt, rounds)
    client, server = (hmac.digest(salted, name, "sha256") for name in (b"Client Key", b"Server Key"))
    parts = [b64encode(part).decode() for part in (salt, hashlib.sha256(client).digest(), server)]
    return f"SCRAM-SHA-256${rounds}:{parts[0]}${parts[1]}:{parts[2]}"


def _prepare_password(password: str) -> bytes:
    """PostgreSQL uses a password as it is if SASLprep rejects it (its manual, "SCRAM-SHA-256 Authentication")."""
    try:
        return str(saslprep(password) or password).encode()
    except ScramException:
        return encode_password(password)
