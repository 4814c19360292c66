"""`DopplerIdentity`: the token and the config, from the variables that Doppler's own command line reads."""

import os
from typing import Final

from factorywager.errors import AuthenticationError, UnavailableError
from factorywager.flow import Flow
from factorywager.stores.origin import parse_base_url
from factorywager.stores.rest import BearerAccess
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient

from .translate import STORE

_DEFAULT_URL: Final = "https://api.doppler.com"
SERVICE_TOKEN_PREFIX: Final = "dp.st."  # how tokens begin that are for one config  # noqa: S105


class DopplerIdentity:
    """Reads the token, project and config for each request.

    Args:
        address: ``PROJECT/CONFIG``; if empty, the environment or the token selects them.
    """

    def __init__(self, address: str) -> None:
        self._address = address
        self.client = HttpClient()

    def forget(self) -> None:
        """Nothing is kept."""

    def where(self) -> str | None:
        """See `abilities.Remote`: the host, project and config; ``None`` if only the token determines them."""
        project, config = self._find_project_and_config()
        return f"{self._url()}/{project}/{config}" if project and config else None

    def access(self, terms: Terms) -> Flow[BearerAccess]:
        """Return the token and the API's address for a request.

        Raises:
            AuthenticationError: there is no token.
            UnavailableError: the token is for several configs, and none is named.
            ArgumentValueError: the configured host cannot be used.
        """
        yield from ()
        token = os.environ.get("DOPPLER_TOKEN")
        if not token:
            hint = "set DOPPLER_TOKEN; to print your token, run `doppler configure get token --plain`"
            raise AuthenticationError("no Doppler token found", hint=hint, store=STORE)
        if not token.startswith(SERVICE_TOKEN_PREFIX) and not all(self._find_project_and_config()):
            hint = "specify the store as doppler://PROJECT/CONFIG, or set DOPPLER_PROJECT and DOPPLER_CONFIG"
            raise UnavailableError("no Doppler project and config are specified", hint=hint, store=STORE)
        return BearerAccess(token, f"{self._url()}/v3/configs/config")

    def config_params(self) -> dict[str, str]:
        """The parameters of each request that name the config."""
        return {
            key: name for key, name in zip(("project", "config"), self._find_project_and_config(), strict=True) if name
        }

    def _find_project_and_config(self) -> tuple[str, str]:
        project, _, config = self._address.partition("/")
        return project or os.environ.get("DOPPLER_PROJECT", ""), config or os.environ.get("DOPPLER_CONFIG", "")

    def _url(self) -> str:
        host = os.environ.get("DOPPLER_API_HOST") or _DEFAULT_URL
        return parse_base_url(host, "the Doppler API URL", "set DOPPLER_API_HOST to https://HOST[:PORT][/PATH]")
