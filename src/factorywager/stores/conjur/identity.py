"""`ConjurIdentity`: the server and the login, from the variables that Conjur's own clients read."""

import base64
import os
from collections.abc import Mapping
from typing import Final, NamedTuple
from urllib.parse import quote

from factorywager.errors import AuthenticationError, UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.remote import CachedLogin, Throttle
from factorywager.stores.rest import RestAccess, send_unauthenticated
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient, HttpRequest

from .translate import RAW_BODY_KEY, STORE, parse_response, translate

_LOGIN_TTL: Final = 300.0  # seconds; a token lasts eight minutes


class ConjurToken(NamedTuple):
    """A `RestAccess` that uses a Conjur access token."""

    token: str
    url: str

    def headers(self, action: str, body: bytes | None) -> Mapping[str, str]:
        content_type = {} if body is None else {"Content-Type": "application/octet-stream"}
        return {"Authorization": f'Token token="{self.token}"', **content_type}


class ConjurIdentity:
    """A host or a user with its API key.

    Attributes:
        client: has the connections; trusts the authorities in ``CONJUR_CERT_FILE`` or ``CONJUR_SSL_CERTIFICATE``, else
            the system's.
    """

    def __init__(self) -> None:
        authorities = os.environ.get("CONJUR_CERT_FILE") or os.environ.get("CONJUR_SSL_CERTIFICATE")
        self.client = HttpClient(ca_certs=authorities or None)
        self._throttle = Throttle()
        self._cached_login = CachedLogin("the Conjur login", _LOGIN_TTL, self._log_in)

    def forget(self) -> None:
        self._cached_login.forget()

    def access(self, terms: Terms) -> Flow[RestAccess]:
        """Return the token and the server's address for a request.

        Raises:
            AuthenticationError: the login is refused.
            UnavailableError: the environment does not name server, account, login and key.
            ArgumentValueError: the server's address cannot be used.
        """
        return (yield from self._cached_login.get(terms))

    def where(self) -> str:
        """See `abilities.Remote`."""
        return f"{self._url()}/{self.account()}"

    def _url(self) -> str:
        """The server's address, with the path that some have: ``https://HOST/api``."""
        hint = "set CONJUR_APPLIANCE_URL to https://HOST[:PORT][/PATH]"
        return parse_base_url(_require_variable("CONJUR_APPLIANCE_URL"), "the Conjur URL", hint)

    def account(self) -> str:
        """The account, as it stands in paths."""
        return quote(_require_variable("CONJUR_ACCOUNT"), safe="")

    def _log_in(self, terms: Terms) -> Flow[RestAccess]:
        url, login, key = (
            self._url(),
            _require_variable("CONJUR_AUTHN_LOGIN"),
            _require_variable("CONJUR_AUTHN_API_KEY"),
        )
        path = f"{url}/authn/{self.account()}/{quote(login, safe='')}/authenticate"

        def request() -> HttpRequest:
            headers = {"Content-Type": "text/plain"}
            return HttpRequest(self.client, "POST", path, terms.deadline, headers=headers, body=key.encode())

        response = yield from send_unauthenticated(request, parse_response, terms, self._throttle, translate)
        if not response.ok:
            hint = "check CONJUR_ACCOUNT, CONJUR_AUTHN_LOGIN and CONJUR_AUTHN_API_KEY"
            raise AuthenticationError(
                "Conjur rejected your credentials", hint=hint, store=STORE, native=response.login_rejection_code
            )
        return ConjurToken(base64.b64encode(response.body[RAW_BODY_KEY]).decode(), url)


def _require_variable(variable: str) -> str:
    text = os.environ.get(variable)
    if not text:
        hint = "set CONJUR_APPLIANCE_URL, CONJUR_ACCOUNT, CONJUR_AUTHN_LOGIN and CONJUR_AUTHN_API_KEY"
        raise UnavailableError(f"{variable} is not set", hint=hint, store=STORE)
    return text
