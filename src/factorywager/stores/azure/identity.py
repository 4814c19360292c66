"""`AzureIdentity`: the login to a vault, and its address."""

import os

from factorywager.errors import UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.remote import CachedLogin, Throttle
from factorywager.stores.rest import BearerAccess, RestAccess, send_unauthenticated
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient, HttpRequest

from .login import MIN_TOKEN_LIFETIME, AzureLogin
from .translate import PUBLIC_CLOUD_RESOURCE, STORE, parse_resource, parse_response, translate


class AzureIdentity:
    """Finds a Key Vault's URL, and caches the token for it.

    Args:
        vault: its name or host; if empty, the environment selects it.

    Attributes:
        client: the HTTP client for both the vault and the login.
    """

    def __init__(self, vault: str) -> None:
        self._vault = vault
        self._cached_login = CachedLogin("the Azure login", MIN_TOKEN_LIFETIME, self._log_in)
        self.client = HttpClient(use_system_proxy=True)
        self._login = AzureLogin(self.client)
        self._throttle = Throttle()
        self.forget()

    def forget(self) -> None:
        self._cached_login.forget()

    def access(self, terms: Terms) -> Flow[RestAccess]:
        """Return the token and the vault's address for a request.

        Raises:
            AuthenticationError: there is no login, or it is refused.
            UnavailableError: no vault is named.
            ArgumentValueError: its address cannot be used.
        """
        return (yield from self._cached_login.get(terms))

    def _log_in(self, terms: Terms) -> Flow[RestAccess]:
        url = self.where()
        resource = yield from self._find_resource(url, terms)
        return BearerAccess((yield from self._login.token(resource, terms)).token, url)

    def _find_resource(self, url: str, terms: Terms) -> Flow[str]:
        """Return the resource to request a token for. Outside the public cloud, the vault's challenge names it."""
        if url.removesuffix(":443").endswith(PUBLIC_CLOUD_RESOURCE.removeprefix("https://")):
            return PUBLIC_CLOUD_RESOURCE

        def request() -> HttpRequest:
            return HttpRequest(self.client, "GET", f"{url}/secrets?api-version=7.4", terms.deadline)

        response = yield from send_unauthenticated(request, parse_response, terms, self._throttle, translate)
        return parse_resource(response.challenge, url)

    def where(self) -> str:
        """The vault's address; see `abilities.Remote`."""
        named = f"https://{self._vault}" + ("" if "." in self._vault else ".vault.azure.net") if self._vault else ""
        url = named or os.environ.get("AZURE_KEYVAULT_URL")
        if not url:
            hint = "specify the store as azure://VAULT, or set AZURE_KEYVAULT_URL"
            raise UnavailableError("no Azure Key Vault is configured", hint=hint, store=STORE)
        return parse_base_url(url, "the Key Vault URL", "expected azure://VAULT or https://HOST[:PORT][/PATH]")
