"""`GoogleIdentity`: the credentials and the project for Secret Manager requests."""

import os
from typing import Final

from factorywager.errors import UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.remote import CachedLogin
from factorywager.stores.rest import RestAccess
from factorywager.stores.store import Terms

from .login import GoogleLogin
from .translate import STORE

_DEFAULT_URL: Final = "https://secretmanager.googleapis.com"
_ENDPOINT_VARIABLE: Final = "CLOUDSDK_API_ENDPOINT_OVERRIDES_SECRETMANAGER"  # gcloud's
_LOGIN_TTL: Final = 60.0  # seconds; google-auth renews a token some minutes before its end


class GoogleIdentity:
    """Finds the project and endpoint, and caches the access token.

    Args:
        project: the project ID; if empty, the environment or the credentials select it.

    Attributes:
        client: the HTTP client for both the service and the login.
    """

    def __init__(self, project: str) -> None:
        self._project = project
        self._login = GoogleLogin()
        self.client = self._login.client
        self._cached_login = CachedLogin("the Google Cloud login", _LOGIN_TTL, self._log_in)

    def forget(self) -> None:
        """Look for credentials again at the next request."""
        self._cached_login.forget()
        self._login.forget()

    def where(self) -> str | None:
        """See `abilities.Remote`: the project; ``None`` if only the credentials determine it."""
        return self._project or os.environ.get("GOOGLE_CLOUD_PROJECT") or None

    def access(self, terms: Terms) -> Flow[RestAccess]:
        """Return the token and the project's address for a request.

        Raises:
            AuthenticationError: there are no credentials, or they cannot be renewed.
            UnavailableError: no project is named, or google-auth is not installed.
            ArgumentValueError: the configured endpoint cannot be used.
        """
        return (yield from self._cached_login.get(terms))

    def _log_in(self, terms: Terms) -> Flow[RestAccess]:
        token = yield from self._login.token(terms)
        project = self.where() or token.project
        if not project:
            hint = "specify the store as gcp://PROJECT, or set GOOGLE_CLOUD_PROJECT"
            raise UnavailableError("no Google Cloud project is configured", hint=hint, store=STORE)
        service = os.environ.get(_ENDPOINT_VARIABLE) or _DEFAULT_URL
        url = parse_base_url(
            service, "the Secret Manager endpoint", f"set {_ENDPOINT_VARIABLE} to https://HOST[:PORT][/PATH]"
        )
        return token.to_bearer(f"{url}/v1/projects/{project}")
