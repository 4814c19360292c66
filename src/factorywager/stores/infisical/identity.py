"""`InfisicalIdentity`: the login and the folder, from the variables that Infisical's own command line reads."""

import json
import os
from typing import Final

from factorywager.errors import AuthenticationError, UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.remote import CachedLogin, Throttle
from factorywager.stores.rest import BearerAccess, RestAccess, send_unauthenticated
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient, HttpRequest

from .translate import STORE, parse_response, translate

_DEFAULT_URL: Final = "https://app.infisical.com"
_DEFAULT_ENVIRONMENT: Final = "dev"  # that of their command line, too
_LOGIN_TTL: Final = 3000.0  # seconds; if the token expires earlier, its rejection triggers a new login


class InfisicalIdentity:
    """Finds the server and the folder, and caches the access token.

    Args:
        address: ``PROJECT/ENVIRONMENT/FOLDER…``. The defaults are the project from the environment, ``dev`` and the
            root folder.

    Attributes:
        client: the HTTP client.
    """

    def __init__(self, address: str) -> None:
        self._address = address
        self._cached_login = CachedLogin("the Infisical login", _LOGIN_TTL, self._log_in)
        self.client = HttpClient()
        self._throttle = Throttle()

    def forget(self) -> None:
        """Log in again at the next request."""
        self._cached_login.forget()

    def where(self) -> str:
        """See `abilities.Remote`."""
        folder = self.folder_params()
        return f"{self._url()}/{folder['projectId']}/{folder['environment']}{folder['secretPath']}"

    def access(self, terms: Terms) -> Flow[RestAccess]:
        """Return the token and the API's address for a request.

        Raises:
            AuthenticationError: there are no credentials, or they are refused.
            ArgumentValueError: the configured host cannot be used.
        """
        return (yield from self._cached_login.get(terms))

    def folder_params(self) -> dict[str, str]:
        """The parameters of each request that name the folder.

        Raises:
            UnavailableError: no project is named.
        """
        project, _, rest = self._address.partition("/")
        environment, _, path = rest.partition("/")
        project = project or os.environ.get("INFISICAL_PROJECT_ID", "")
        if not project:
            hint = "specify the store as infisical://PROJECT/ENVIRONMENT, or set INFISICAL_PROJECT_ID"
            raise UnavailableError("no Infisical project is configured", hint=hint, store=STORE)
        return {"projectId": project, "environment": environment or _DEFAULT_ENVIRONMENT, "secretPath": f"/{path}"}

    def _url(self) -> str:
        host = os.environ.get("INFISICAL_DOMAIN") or os.environ.get("INFISICAL_API_URL") or _DEFAULT_URL
        hint = "set INFISICAL_DOMAIN to https://HOST[:PORT][/PATH]"
        return parse_base_url(host.rstrip("/").removesuffix("/api"), "the Infisical URL", hint)

    def _log_in(self, terms: Terms) -> Flow[RestAccess]:
        url = self._url()
        token = os.environ.get("INFISICAL_TOKEN") or (yield from self._token(url, terms))
        return BearerAccess(token, f"{url}/api")

    def _token(self, url: str, terms: Terms) -> Flow[str]:
        """Universal Auth."""
        client = os.environ.get("INFISICAL_UNIVERSAL_AUTH_CLIENT_ID")
        secret = os.environ.get("INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET")
        if not client or not secret:
            raise _make_login_error("no Infisical credentials found")
        body = json.dumps({"clientId": client, "clientSecret": secret}).encode()

        def request() -> HttpRequest:
            path = f"{url}/api/v1/auth/universal-auth/login"
            headers = {"Content-Type": "application/json"}
            return HttpRequest(self.client, "POST", path, terms.deadline, headers=headers, body=body)

        response = yield from send_unauthenticated(request, parse_response, terms, self._throttle, translate)
        token = response.body.get("accessToken")
        if not isinstance(token, str):
            raise _make_login_error(
                "Infisical rejected the credentials for INFISICAL_UNIVERSAL_AUTH_CLIENT_ID",
                response.login_rejection_code,
            )
        return token


def _make_login_error(message: str, code: str | None = None) -> AuthenticationError:
    hint = "set INFISICAL_TOKEN, or INFISICAL_UNIVERSAL_AUTH_CLIENT_ID and INFISICAL_UNIVERSAL_AUTH_CLIENT_SECRET"
    return AuthenticationError(message, hint=hint, store=STORE, native=code)
