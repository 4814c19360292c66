"""`AzureLogin`: the user's login to Azure, for any resource: a service principal of the environment, or ``az``."""

from __future__ import annotations

import os
import re
import time
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Any, Final
from urllib.parse import quote, urlencode

from ...errors import AuthenticationError, FactoryWagerError, PlatformError
from ...flow import Flow
from ...model.named_tuple import NamedTuple
from ...transports.http import Client, Http
from ..origin import origin
from ..programs import ran
from ..remote import Quiet
from ..rest import Answer, settled
from ..store import Terms
from .translate import STORE, translate

LEAST: Final = 300.0
"""Seconds for which a token is valid at least: ``az`` gives none that has less than five minutes left."""

_LOGIN: Final = "https://login.microsoftonline.com"
_PRINCIPAL: Final = ("AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET")
_CODE: Final = re.compile(r"\bAADSTS[0-9]+\b")


class AzureToken(NamedTuple):
    """An Azure access token.

    Attributes:
        seconds: its remaining lifetime.
    """

    token: str
    seconds: float


class Refusal(NamedTuple):
    """The reason why there is no token.

    Attributes:
        what: a sentence.
        kind: OAuth's name for the error (RFC 6749 §5.2), if a service principal is refused.
        code: Azure's own: ``AADSTS500011``; empty if it names none.
    """

    what: str
    kind: str = ""
    code: str = ""


def refused(refusal: Refusal) -> AuthenticationError:
    hint = "run `az login`, or check the service principal's credentials"
    return AuthenticationError(refusal.what, hint=hint, store=STORE, native=refusal.code or refusal.kind or None)


class AzureLogin:
    """Gets access tokens for a service principal from the environment, or from ``az``.

    Args:
        client: the HTTP client.
        environment: this process's environment, which ``az`` inherits.
        error: builds the exception for a `LoginRejection`.
    """

    def __init__(
        self,
        client: Client,
        environment: Mapping[str, str] = os.environ,
        error: Callable[[Refusal], FactoryWagerError] = refused,
    ) -> None:
        self._client = client
        self._environment = environment
        self._error = error
        self._quiet = Quiet()

    def token(self, resource: str, terms: Terms) -> Flow[AzureToken]:
        """A token for a resource.

        Raises:
            AuthenticationError: there is no login, or it is refused; or the error that ``error`` has made.
            ArgumentValueError: the address of the login cannot be used.
        """
        tenant, client, secret = (self._environment.get(name) for name in _PRINCIPAL)
        if tenant and client and secret:
            return (yield from self._of_principal(tenant, client, secret, resource, terms))
        try:
            argv = ["az", "account", "get-access-token", f"--resource={resource}", "--output=json"]
            done = yield from ran(argv, terms.deadline)
        except PlatformError:
            what = f"no Azure credentials found: set {', '.join(_PRINCIPAL)}, or install the Azure CLI (az)"
            raise self._error(Refusal(what)) from None
        if done.status:
            code = _CODE.search(done.errors)
            raise self._error(Refusal("`az` is not logged in", code=code[0] if code else ""))
        said = Answer.of(200, done.output).body
        return AzureToken(self._named(said, "accessToken"), _left(said))

    def _of_principal(self, tenant: str, client: str, secret: str, resource: str, terms: Terms) -> Flow[AzureToken]:
        """OAuth 2.0's client credentials (RFC 6749 §4.4)."""
        host = origin(
            self._environment.get("AZURE_AUTHORITY_HOST") or _LOGIN,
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
        kind = {"Content-Type": "application/x-www-form-urlencoded"}

        def request() -> Http:
            return Http(self._client, "POST", url, terms.deadline, headers=kind, body=urlencode(form).encode())

        answer = yield from settled(request, _parsed, terms, self._quiet, translate)
        if not answer.done:
            codes = answer.body.get("error_codes")
            code = f"AADSTS{codes[0]}" if isinstance(codes, list) and codes and isinstance(codes[0], int) else ""
            raise self._error(
                Refusal("Azure rejected the credentials for AZURE_CLIENT_ID", answer.rejection or "", code)
            )
        lasts = answer.body.get("expires_in")
        return AzureToken(self._named(answer.body, "access_token"), lasts if isinstance(lasts, int) else LEAST)

    def _named(self, document: Mapping[str, Any], member: str) -> str:
        found = document.get(member)
        if not isinstance(found, str):
            raise self._error(Refusal("the Azure login returned no token"))
        return found


def _parsed(status: int, raw: bytes | bytearray) -> Answer:
    """Unlike services, the login names an error by a text, beside which its codes are."""
    answer = Answer.of(200, raw)
    kind = answer.kind if status < 400 else str(answer.body.get("error") or status)
    return answer._replace(status=status, kind=kind)


def _left(said: Mapping[str, Any]) -> float:
    """The seconds that a token of ``az`` has left.  Before 2.54, only a local time says when it ends."""
    ends = said.get("expires_on")
    if not isinstance(ends, int):
        try:
            ends = datetime.fromisoformat(str(said.get("expiresOn"))).timestamp()
        except ValueError:
            return LEAST
    return ends - time.time()
