"""`TlsPolicy`: what a database server must prove before it gets a password."""

from __future__ import annotations

from enum import IntEnum

from ...errors import PlatformError
from ...model.named_tuple import NamedTuple


class TlsMode(IntEnum):
    """libpq's ``sslmode``, from weakest to strictest."""

    DISABLE = 0
    PREFER = 1
    REQUIRE = 2
    VERIFY_CA = 3
    VERIFY_FULL = 4


class TlsPolicy(NamedTuple):
    """
    Attributes:
        ca: a PEM file, a directory or PEM text.  If set, the server's certificate must chain to it in every mode that
            uses TLS.  Otherwise, `TlsMode.VERIFY_FULL` uses the system's CAs.
        crls: files or directories with certificate revocation lists.
        cert, key, key_password: the client certificate.
        min_version, max_version: names of `ssl.TLSVersion` members.
        channel_binding: libpq's ``disable``, ``prefer`` or ``require``.
        auth_methods: the methods that libpq's ``require_auth`` allows; ``None`` allows all.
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

    def __repr__(self) -> str:
        return f"TlsPolicy({self.mode.name})"

    def check_unencrypted(self, server: str) -> None:
        """For a server that offers no TLS.

        Raises:
            PlatformError: the policy requires it.
        """
        if self.mode >= TlsMode.REQUIRE:
            raise PlatformError(f"{server} does not support TLS, but the connection settings require it")

    def allows_cleartext_password(self, *, encrypted: bool, local: bool) -> bool:
        """Whether a server may receive the password itself instead of a proof.

        Opportunistic TLS is not enough for a remote server: anyone on the network path could offer it.
        """
        return encrypted and (local or self.mode >= TlsMode.REQUIRE or self.ca is not None)
