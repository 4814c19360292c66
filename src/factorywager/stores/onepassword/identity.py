"""`OnePasswordIdentity`: reads the Connect server's URL, token and vault from the standard ``OP_*`` variables."""

import os

from factorywager.errors import UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.rest import BearerAccess, RestAccess
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient

from .translate import STORE


class OnePasswordIdentity:
    """Reads the environment at each request, and keeps nothing.

    Args:
        vault: a title or an identifier; empty for ``OP_VAULT``, or the only one that the token may see.
    """

    def __init__(self, vault: str) -> None:
        self._vault = vault
        self.client = HttpClient()

    @property
    def vault(self) -> str | None:
        """The vault that is named."""
        return self._vault or os.environ.get("OP_VAULT")

    def where(self) -> str | None:
        """See `abilities.Remote`."""
        return f"{self._url()}/{self.vault}" if self.vault else None

    def forget(self) -> None:
        """There is nothing to forget."""

    def access(self, terms: Terms) -> Flow[RestAccess]:
        """Return the token and the Connect server's address for a request.

        Raises:
            UnavailableError: the environment names no server, or no token.
            ArgumentValueError: the server's address cannot be used.
        """
        url, token = self._url(), os.environ.get("OP_CONNECT_TOKEN")
        if not token:
            raise _make_not_configured_error("no 1Password Connect token found")
        return BearerAccess(token, f"{url}/v1")
        yield  # a flow that asks for nothing

    def _url(self) -> str:
        url = os.environ.get("OP_CONNECT_HOST")
        if not url:
            raise _make_not_configured_error("no 1Password Connect server is configured")
        return parse_base_url(url, "the Connect server URL", "set OP_CONNECT_HOST to https://HOST[:PORT][/PATH]")


def _make_not_configured_error(message: str) -> UnavailableError:
    return UnavailableError(message, hint="set OP_CONNECT_HOST and OP_CONNECT_TOKEN", store=STORE)
