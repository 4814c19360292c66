"""`TlsPolicy`: what a database server must prove before it gets a password."""

from enum import IntEnum
from typing import NamedTuple

from factorywager.errors import PlatformError


class TlsMode(IntEnum):
    """libpq's ``sslmode``, from weakest to strictest."""

    DISABLE = 0
    PREFER = 1
    REQUIRE = 2
    VERIFY_CA = 3
    VERIFY_FULL = 4


class UnverifiedServerError(Exception):
    """An unverified server asked for the plaintext password; see `TlsPolicy.require_verification`."""


class TlsPolicy(NamedTuple):
    """What a database server must prove before it is sent a password.

    Attributes:
        ca: a PEM file, a directory or PEM text.  If set, the server's certificate must chain to it in every mode that
            uses TLS.  Otherwise, `TlsMode.VERIFY_FULL` uses the system's CAs.
        crls: files or directories with certificate revocation lists.
        cert, key, key_password: the client certificate.
        min_version, max_version: names of `ssl.TLSVersion` members.
        channel_binding: libpq's ``disable``, ``prefer`` or ``require``.
        auth_methods: the methods that libpq's ``require_auth`` allows; ``None`` allows all.
        advice: what to add to the URL if the server's certificate does not verify.
    """

    mode: TlsMode
    ca: str | None = None
    crls: tuple[str, ...] = ()
    cert: str | None = None
    key: str | None = None
    key_password: str | None = None
    min_version: str | None = None
    max_version: str | None = None
    channel_binding: str = "prefer"
    auth_methods: frozenset[str] | None = None
    advice: str = ""

    def __repr__(self) -> str:
        return f"TlsPolicy({self.mode.name})"

    def check_unencrypted(self, server: str) -> None:
        """For a server that offers no TLS.

        Raises:
            PlatformError: the policy requires it.
        """
        if self.mode >= TlsMode.REQUIRE:
            raise PlatformError(f"{server} does not support TLS, but the connection settings require it")

    @property
    def verifies_server(self) -> bool:
        """Whether a server that completes the TLS handshake may receive the password itself instead of a proof.

        Anyone can get a certificate from the system's CAs, so with those the host name must match.
        """
        return self.mode == TlsMode.VERIFY_FULL or (self.mode == TlsMode.VERIFY_CA and self.ca is not None)

    def require_verification(self, server: str, *, encrypted: bool) -> TlsPolicy:
        """Return the policy for a new connection to a server that needs the password itself.

        Raises:
            PlatformError: the last connection had no TLS.
        """
        if not encrypted:
            raise self.explain_unverified(f"{server} needs the plaintext password, but the connection has no TLS")
        return self if self.verifies_server else self._replace(mode=TlsMode.VERIFY_FULL)

    def explain_unverified(self, reason: str) -> PlatformError:
        """Return the error for a server that cannot be trusted.  It has no hint, which the broker could not show."""
        return PlatformError(f"{reason}; {self.advice}" if self.advice else reason)
