"""`OpenBaoIdentity`: provides the token for each request, either the user's own or one from a login."""

import json
from collections.abc import Callable, Mapping
from math import inf
from time import monotonic
from typing import Any, Final

from factorywager.errors import ArgumentValueError, AuthenticationError
from factorywager.flow import Flow, Lock
from factorywager.stores.store import Terms

from .access import build_login_request, find_wrapping_token, read_bao_variable
from .responses import OpenBaoResponse
from .saved_token import find_saved_token
from .translate import STORE, translate
lazy from .wrapping import unwrap_token

_RENEW: Final = "auth/token/renew-self"
_RENEW_FRACTION: Final = 2 / 3  # the part of its lifetime after which a token is renewed, as in OpenBao's agent


class OpenBaoIdentity:
    """Logs in when a token is first needed, and renews the token that it got for as long as the server allows.

    Args:
        post: sends a request, with this token or with none, to whichever server answers.
        address: returns the server's address, for a token helper.
        environment: the variables with the token or the login credentials.
        ask: if given, it is called when a token is first needed, and its result replaces ``environment``.
    """

    def __init__(
        self,
        post: Callable[[str, bytes, Terms, str | None], Flow[OpenBaoResponse]],
        address: Callable[[], str],
        environment: Mapping[str, str],
        ask: Callable[[Terms], Flow[Mapping[str, str]]] | None = None,
    ) -> None:
        self._post = post
        self._address = address
        self._environment = environment
        self._get_login = ask
        self._token: str | None = None
        self._has_resolved_token = False  # whether there is a token, or that there is none
        self._renew_at = inf
        self._lock = Lock("the OpenBao login")  # so that a single-use secret is not sent twice

    def forget(self) -> None:
        """Discard the token, so that the next request looks for one again."""
        self._token, self._has_resolved_token, self._renew_at = None, False, inf

    @property
    def is_anonymous(self) -> bool:
        """Whether requests go without a token.  An agent, or a proxy, may have one for them."""
        return self._has_resolved_token and self._token is None

    def token(self, terms: Terms) -> Flow[str | None]:
        """A token; ``None`` if there is none, nor a way to log in.

        Raises:
            AuthenticationError: the server refuses the login.
        """
        token = self._token
        if not self._has_resolved_token or monotonic() >= self._renew_at:
            yield self._lock.acquire(terms.deadline)
            try:
                if not self._has_resolved_token:
                    if self._get_login is not None:
                        self._environment = yield from self._get_login(terms)
                    self._token = (yield from self._find_token(terms)) or (yield from self._log_in(terms))
                    self._has_resolved_token = True
                elif monotonic() >= self._renew_at:
                    self._renew_at = inf  # if renewal fails, the token is used until it expires; then comes a new login
                    self._accept_token((yield from self._post(_RENEW, b"{}", terms, self._token)))
                token = self._token
            finally:
                self._lock.release()
        return token

    def _find_token(self, terms: Terms) -> Flow[str | None]:
        """The token in the environment; if that has no way to log in either, the one that ``bao login`` has saved."""
        token = read_bao_variable("TOKEN", self._environment)
        if not (token or find_wrapping_token(self._environment) or build_login_request(self._environment)):
            token = yield from find_saved_token(self._address(), self._environment, terms.deadline)
        if token and not (token.isascii() and token.isprintable()):
            raise ArgumentValueError("the token contains invalid characters", hint="run `bao login` again")
        return token

    def _log_in(self, terms: Terms) -> Flow[str | None]:
        request = build_login_request(self._environment)
        body = {} if request is None else dict(request.body)
        if (wrapped := find_wrapping_token(self._environment)) is not None:
            unwrapped = yield from unwrap_token(self._post, wrapped, terms)
            if (token := self._accept_token(unwrapped)) is not None:
                return token
            body["secret_id"] = str(unwrapped.data.get("secret_id"))
        if request is None:
            if wrapped is None:
                return None
            hint = "set BAO_ROLE_ID; the wrapping token contained an AppRole secret ID"
            raise AuthenticationError("no OpenBao token found", hint=hint, store=STORE)
        response = yield from self._post(request.path, json.dumps(body).encode(), terms, None)
        token = self._accept_token(response)
        if token is not None:
            return token
        if response.status in (400, 403):
            raise AuthenticationError(
                "the server rejected your credentials",
                hint="check the role or user name, and BAO_AUTH_PATH",
                store=STORE,
                native=response.status,
            )
        raise translate(response)

    def _accept_token(self, response: OpenBaoResponse) -> str | None:
        """Return the token in a response, and schedule its renewal."""
        auth: Any = response.body.get("auth")
        if not response.ok or not isinstance(auth, dict):
            return None
        ttl = auth.get("lease_duration")
        if auth.get("renewable") is True and isinstance(ttl, int) and ttl > 0:
            self._renew_at = monotonic() + ttl * _RENEW_FRACTION
        token = auth.get("client_token")
        return token if isinstance(token, str) else None
