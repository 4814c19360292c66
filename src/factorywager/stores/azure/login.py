"""`AzureLogin`: gets a token for any Azure resource, as the environment's service principal or through ``az``."""

import os
import re
import time
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Final, NamedTuple
from urllib.parse import quote, urlencode

from factorywager.errors import AuthenticationError, FactoryWagerError, PlatformError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_origin
from factorywager.stores.programs import run_store_command
from factorywager.stores.remote import Throttle
from factorywager.stores.rest import RestResponse, send_unauthenticated
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient, HttpRequest

from .translate import STORE, translate

MIN_TOKEN_LIFETIME: Final = 300.0
"""Seconds for which a token is valid at least: ``az`` gives none that has less than five minutes left."""

_DEFAULT_AUTHORITY_HOST: Final = "https://login.microsoftonline.com"
_PRINCIPAL: Final = ("AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET")
_CODE: Final = re.compile(r"\bAADSTS[0-9]+\b")


class AzureToken(NamedTuple):
    """An Azure access token.

    Attributes:
        seconds: its remaining lifetime.
    """

    token: str
    seconds: float


class LoginRejection(NamedTuple):
    """The reason why there is no token.

    Attributes:
        message: a sentence.
        kind: OAuth's name for the error (RFC 6749 §5.2), if a service principal is refused.
        code: Azure's own: ``AADSTS500011``; empty if it names none.
    """

    message: str
    kind: str = ""
    code: str = ""


def make_login_error(rejection: LoginRejection) -> AuthenticationError:
    hint = "run `az login`, or check the service principal's credentials"
    return AuthenticationError(
        rejection.message, hint=hint, store=STORE, native=rejection.code or rejection.kind or None
    )


class AzureLogin:
    """Gets access tokens for a service principal from the environment, or from ``az``.

    Args:
        client: the HTTP client.
        environment: this process's environment, which ``az`` inherits.
        error: builds the exception for a `LoginRejection`.
    """

    def __init__(
        self,
        client: HttpClient,
        environment: Mapping[str, str] = os.environ,
        error: Callable[[LoginRejection], FactoryWagerError] = make_login_error,
    ) -> None:
        self._client = client
        self._environment = environment
        self._error = error
        self._throttle = Throttle()

    def token(self, resource: str, terms: Terms) -> Flow[AzureToken]:
        """A token for a resource.

        Raises:
            AuthenticationError: there is no login, or it is refused; or the error that ``error`` has made.
            ArgumentValueError: the address of the login cannot be used.
        """
        tenant, client, secret = (self._environment.get(name) for name in _PRINCIPAL)
        if tenant and client and secret:
            return (yield from self._log_in_as_principal(tenant, client, secret, resource, terms))
        try:
            argv = ["az", "account", "get-access-token", f"--resource={resource}", "--output=json"]
            process = yield from run_store_command(argv, terms.deadline)
        except PlatformError:
            message = f"no Azure credentials found: set {', '.join(_PRINCIPAL)}, or install the Azure CLI (az)"
            raise self._error(LoginRejection(message)) from None
        if process.status:
            code = _CODE.search(process.errors)
            raise self._error(LoginRejection("`az` is not logged in", code=code[0] if code else ""))
        document = RestResponse.parse(200, process.output).body
        return AzureToken(self._require_token(document, "accessToken"), _compute_seconds_left(document))

    def _log_in_as_principal(
        self, tenant: str, client: str, secret: str, resource: str, terms: Terms
    ) -> Flow[AzureToken]:
        """OAuth 2.0's client credentials (RFC 6749 §4.4)."""
        host = parse_origin(
            self._environment.get("AZURE_AUTHORITY_HOST") or _DEFAULT_AUTHORITY_HOST,
            443,
            "AZURE_AUTHORITY_HOST",
            "expected https://HOST",
        )
        form = {
            "grant_type": "client_credentials",
            "client_id": client,
            "client_secret": secret,
            "scope": f"{resource}/.default",
        }
        url = f"{host}/{quote(tenant, safe='')}/oauth2/v2.0/token"
        headers = {"Content-Type": "application/x-www-form-urlencoded"}

        def request() -> HttpRequest:
            return HttpRequest(
                self._client, "POST", url, terms.deadline, headers=headers, body=urlencode(form).encode()
            )

        response = yield from send_unauthenticated(request, _parse_response, terms, self._throttle, translate)
        if not response.ok:
            codes = response.body.get("error_codes")
            code = f"AADSTS{codes[0]}" if isinstance(codes, list) and codes and isinstance(codes[0], int) else ""
            raise self._error(
                LoginRejection(
                    "Azure rejected the credentials for AZURE_CLIENT_ID", response.login_rejection_code or "", code
                )
            )
        lifetime = response.body.get("expires_in")
        return AzureToken(
            self._require_token(response.body, "access_token"),
            lifetime if isinstance(lifetime, int) else MIN_TOKEN_LIFETIME,
        )

    def _require_token(self, document: Mapping[str, Any], field: str) -> str:
        token = document.get(field)
        if not isinstance(token, str):
            raise self._error(LoginRejection("the Azure login returned no token"))
        return token


def _parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """Parse a login response. Unlike Azure's services, it has ``error`` as a string, next to ``error_codes``."""
    response = RestResponse.parse(200, raw)
    kind = response.kind if status < 400 else str(response.body.get("error") or status)
    return response._replace(status=status, kind=kind)


def _compute_seconds_left(document: Mapping[str, Any]) -> float:
    """Return the remaining seconds of a token from ``az``, which before 2.54 gives the expiry only in local time."""
    expires_at = document.get("expires_on")
    if not isinstance(expires_at, int):
        try:
            expires_at = datetime.fromisoformat(str(document.get("expiresOn"))).timestamp()
        except ValueError:
            return MIN_TOKEN_LIFETIME
    return expires_at - time.time()
