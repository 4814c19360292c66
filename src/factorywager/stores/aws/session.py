"""`AwsSession`: a client for one of AWS's JSON services, with retries.

Every request here is idempotent, or the resulting state shows whether it was applied.
"""

from collections.abc import Mapping
from typing import Any, Final

from factorywager.errors import StoreError
from factorywager.flow import Flow
from factorywager.stores.rest import RestClient, RestResponse
from factorywager.stores.store import Terms

from .identity import SECRETS_MANAGER, AwsIdentity, AwsService
from .responses import EXPIRED_SESSION_ERRORS, parse_response
from .translate import STORE, translate

# Bytes for twenty values of 64 KiB, since JSON may write each of their bytes as six.
_MAX_RESPONSE_SIZE: Final = 16 << 20


class AwsSession:
    """Connections to the service.

    Args:
        profile: see `AwsIdentity`.
        store: as errors name it.
    """

    def __init__(self, profile: str, service: AwsService = SECRETS_MANAGER, store: str = STORE) -> None:
        self.identity = AwsIdentity(profile, service)
        self._service = service
        self._store = store
        self._rest = RestClient(
            self.identity, parse_response, lambda response: self.error(response, ""), _MAX_RESPONSE_SIZE
        )

    def close(self) -> None:
        """Close the connections, and forget the credentials."""
        self._rest.close()

    def request(self, action: str, params: Mapping[str, Any], terms: Terms) -> Flow[RestResponse]:
        """Send a request with retries, and return the final response.

        Args:
            action: as policies name it: ``GetSecretValue``.

        Raises:
            AuthenticationError: there are no credentials, or AWS does not know them.
            UnavailableError: the service cannot be reached.
            DeadlineError: it did not respond in time.
        """
        target = f"{self._service.target}.{action}"
        access = yield from self.identity.access(terms)
        response = yield from self._rest.request("POST", "/", terms, params, target)
        if response.kind in EXPIRED_SESSION_ERRORS and (yield from self.identity.discard_session(access, terms)):
            retried = yield from self._rest.request("POST", "/", terms, params, target)
            return retried._replace(maybe_applied=retried.maybe_applied or response.maybe_applied)
        return response

    def locate_account(self, arn: str | None, terms: Terms) -> Flow[list[str]]:
        """Return the result of `remote.Locates` for a resource: its region and account, at this endpoint."""
        if not arn:
            return []
        access = yield from self.identity.access(terms)
        return [" ".join((access.url, *arn.split(":")[3:5]))]

    def error(self, response: RestResponse, action: str) -> StoreError:
        """Return the error for a failed response."""
        error = translate(response, f"{self._service.name}:{action}")
        error.store = self._store
        return error
