"""Leases from Azure: access tokens for one resource, with the rights of the user's own login."""

from collections.abc import Mapping
from typing import Any, Final

from factorywager.errors import ArgumentValueError, AuthenticationError, FactoryWagerError, UnrevokedError
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.azure.login import AzureLogin, LoginRejection, make_login_error
from factorywager.stores.azure.translate import STORE
from factorywager.stores.store import Terms
from factorywager.system.http import HttpClient

from .lease import ExpiringLeaseIssuer, LeaseGrant

# Seconds.  Most are valid for 60 to 90 minutes, but `az` can get some that last for 28 hours ("Access tokens in the
# Microsoft identity platform", on continuous access evaluation).
_MAX_LIFETIME: Final = 28 * 3600
_SCOPE: Final = "/.default"

# OAuth's names, which Microsoft's page of error codes tells programs to use, and the codes that `az` prints instead.
_NO_RESOURCE: Final = frozenset(
    {"invalid_resource", "invalid_scope", "AADSTS50001", "AADSTS500011", "AADSTS70011", "AADSTS28002"}
)
_SECRET_EXPIRED: Final = "AADSTS7000222"  # noqa: S105


class AzureLeaseIssuer(ExpiringLeaseIssuer):
    """A `LeaseIssuer` for Azure access tokens."""

    def __init__(self, means: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        super().__init__("Azure", _MAX_LIFETIME)
        self._resource = str(means["resource"]).removesuffix(_SCOPE)
        self._client = HttpClient(use_system_proxy=True)
        self._login = AzureLogin(self._client, environment, self._error)

    def close(self) -> None:
        self._client.close()

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        access = yield from self._login.token(self._resource, terms)
        return self._build_grant({"token": access.token}, access.seconds)

    def revoke(self, key: Secret, terms: Terms) -> Flow[None]:
        try:
            yield from super().revoke(key, terms)
        except UnrevokedError as error:
            error.hint = "wait for the token to expire; Azure sets its lifetime"
            raise

    def _error(self, rejection: LoginRejection) -> FactoryWagerError:
        error: FactoryWagerError
        if not _NO_RESOURCE.isdisjoint((rejection.kind, rejection.code)):
            error = ArgumentValueError(
                f"Azure resource {self._resource} not found in your tenant",
                hint="fix `resource` in factorywager.toml, for example https://management.azure.com",
            )
        elif rejection.code == _SECRET_EXPIRED:
            what = "the client secret of AZURE_CLIENT_ID has expired"
            error = AuthenticationError(
                what, hint="create a new client secret with `az ad app credential reset`", store=STORE
            )
        elif rejection.code and not rejection.kind:
            what = "your `az` session has expired, or is not sufficient for this resource"
            error = AuthenticationError(what, hint=f"run `az login --scope {self._resource}{_SCOPE}`", store=STORE)
        else:
            error = make_login_error(rejection)
        error.native = rejection.code or None
        return error
