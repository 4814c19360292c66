"""`PasswordProof`: the client's part of a login to PostgreSQL, without I/O."""

from typing import TYPE_CHECKING, Final

from factorywager.detection.login import Login, encode_password
from factorywager.errors import PlatformError
from factorywager.system.database_tls.policy import TlsPolicy, UnverifiedServerError

from . import messages
lazy from .scram import Scram

if TYPE_CHECKING:
    from ssl import SSLObject, SSLSocket


# As `require_auth` names them
_METHODS: Final = {
    messages.AUTH_OK: "none",
    messages.AUTH_PASSWORD: "password",
    messages.AUTH_MD5: "md5",
    messages.AUTH_SASL: "scram-sha-256",
}


class PasswordProof:
    """Answers a server's authentication requests, as far as the policy allows, until it lets the user in.

    Args:
        place: the server, for errors.
        channel: the TLS connection, if there is one.
        in_clear: whether the server may get the password itself, once it is verified.

    Attributes:
        is_given: whether the server has asked for a proof, and got it.
        is_accepted: whether the server has let the user in.
    """

    def __init__(
        self,
        login: Login,
        place: str,
        policy: TlsPolicy,
        channel: SSLSocket | SSLObject | None,
        *,
        in_clear: bool = False,
    ) -> None:
        self._login = login
        self._place = place
        self._policy = policy
        self._channel = None if policy.channel_binding == "disable" else channel
        self._in_clear = in_clear
        self._scram: Scram | None = None
        self.is_given = self.is_accepted = False

    def answer(self, demand: bytes) -> bytes | None:
        """Return the reply to an authentication message, possibly empty; ``None`` once authenticated.

        Raises:
            PlatformError: the server wants another kind of login, or one that the policy forbids.
            AuthenticationError: it cannot prove that it knows the password.
            UnverifiedServerError: it asks for the password itself, and the policy has not verified it.
        """
        wanted, body = int.from_bytes(demand[:4]), demand[4:]
        if self._scram is not None and not self.is_given:
            return self._continue_scram(self._scram, wanted, body)
        if self.is_given and wanted != messages.AUTH_OK:
            raise PlatformError(f"{self._place} unexpectedly requested authentication a second time")
        if not self.is_given:
            self._check_method(wanted)

        match wanted:
            case messages.AUTH_OK:
                self.is_accepted = True
                return None
            case messages.AUTH_PASSWORD if self._in_clear:
                if not self._policy.verifies_server:
                    raise UnverifiedServerError
                self.is_given = True
                return messages.password(encode_password(self._login.password) + b"\0")
            case messages.AUTH_MD5:
                self.is_given = True
                return messages.md5_response(self._login.user or "", self._login.password, body)
            case messages.AUTH_SASL:
                return self._begin_scram(body)
            case _:
                raise PlatformError(
                    f"{self._place} requested an unsupported authentication method (only SCRAM and MD5 are supported)"
                )

    def _check_method(self, wanted: int) -> None:
        allowed = self._policy.auth_methods
        if allowed is not None and _METHODS.get(wanted) not in allowed:
            raise PlatformError(f"{self._place} uses an authentication method that require_auth does not allow")
        if wanted != messages.AUTH_SASL:
            self._reject_unbound()

    def _reject_unbound(self) -> None:
        if self._policy.channel_binding == "require":
            raise PlatformError(f"{self._place} does not offer channel binding, but channel_binding=require is set")

    def _begin_scram(self, body: bytes) -> bytes:
        self._scram = Scram(self._login.password, body.decode("ascii", "replace").split("\0"), self._channel)
        if not self._scram.mechanism.endswith("-PLUS"):
            self._reject_unbound()
        return messages.sasl_first(self._scram.mechanism, self._scram.first())

    def _continue_scram(self, scram: Scram, wanted: int, body: bytes) -> bytes:
        if wanted == messages.AUTH_SASL_CONTINUE:
            return messages.password(scram.final(body))
        if wanted != messages.AUTH_SASL_FINAL:
            raise PlatformError(f"{self._place} abandoned SCRAM without proving that it knows the password")
        scram.check(body)
        self.is_given = True
        return b""
