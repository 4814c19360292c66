"""Leases from Google Cloud: access tokens of a service account, which the user may create without having its key.

The service is "IAM Service Account Credentials" (``projects.serviceAccounts.generateAccessToken``).
"""

import re
import time
from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final
from urllib.parse import quote

from factorywager.errors import (
    AccessDeniedError,
    ArgumentValueError,
    CorruptError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.flow import Flow
from factorywager.model import Secret
from factorywager.stores.google.login import CLOUD_PLATFORM, GoogleLogin
from factorywager.stores.google.translate import STORE, UNAUTHENTICATED_ERROR
from factorywager.stores.origin import parse_base_url
from factorywager.stores.rest import RestAccess, RestClient, RestResponse, ServiceErrors
from factorywager.stores.store import Terms

from .lease import ExpiringLeaseIssuer, LeaseGrant

_SERVICE: Final = "iamcredentials.googleapis.com"
_ENDPOINT_VARIABLE: Final = "CLOUDSDK_API_ENDPOINT_OVERRIDES_IAMCREDENTIALS"  # gcloud's
_SCOPES: Final = "https://www.googleapis.com/auth/"
_HOUR: Final = 3600
_MAX_LIFETIME: Final = 12 * _HOUR  # reference of the method, `lifetime`
_REASONS: Final = ("SERVICE_DISABLED", "ACCESS_TOKEN_SCOPE_INSUFFICIENT")  # google.api.ErrorReason
_PROJECT: Final = re.compile(r"projects/([a-z0-9-]+)")


class _Identity:
    """The user's login to the service; see `rest.RestIdentity`."""

    def __init__(self, environment: Mapping[str, str]) -> None:
        self._login = GoogleLogin(environment)
        self._endpoint = environment.get(_ENDPOINT_VARIABLE) or f"https://{_SERVICE}"
        self.client = self._login.client

    def forget(self) -> None:
        self._login.forget()

    def where(self) -> None:
        """Skip the project lookup."""

    def access(self, terms: Terms) -> Flow[RestAccess]:
        url = parse_base_url(
            self._endpoint, f"the {_SERVICE} endpoint", f"set {_ENDPOINT_VARIABLE} to https://HOST[:PORT][/PATH]"
        )
        return (yield from self._login.token(terms)).to_bearer(url)


class GoogleLeaseIssuer(ExpiringLeaseIssuer):
    """A `LeaseIssuer` for the access tokens of a Google Cloud service account."""

    def __init__(self, means: Mapping[str, Any], environment: Mapping[str, str]) -> None:
        self._account = str(means["account"])
        self._lifetime = int(means.get("duration", _HOUR))
        if not 0 < self._lifetime <= _MAX_LIFETIME:
            hint = "fix `duration` in factorywager.toml"
            raise ArgumentValueError("Google Cloud tokens are valid for at most 12 hours", hint=hint)
        super().__init__("Google Cloud", self._lifetime)
        self._scopes = [
            scope if "://" in scope else _SCOPES + scope for scope in means.get("scopes") or [CLOUD_PLATFORM]
        ]
        self._api = RestClient(_Identity(environment), _parse_response, self._error)

    def close(self) -> None:
        self._api.close()

    def obtain(self, key: Secret, terms: Terms) -> Flow[LeaseGrant]:
        path = f"/v1/projects/-/serviceAccounts/{quote(self._account, safe='@')}:generateAccessToken"
        request = {"scope": self._scopes, "lifetime": f"{self._lifetime}s"}
        answer = yield from self._api.request("POST", path, terms, request)
        if answer.kind == "INVALID_ARGUMENT":
            raise self._invalid_request_error()
        if not answer.ok:
            raise self._error(answer)

        token, ends = answer.body.get("accessToken"), answer.body.get("expireTime")
        if not isinstance(token, str) or not isinstance(ends, str):
            raise CorruptError("the response from Google Cloud does not contain a token", store=STORE)
        left = datetime.fromisoformat(ends).timestamp() - time.time()
        if left <= 0:
            what = "the new token has already expired according to this machine's clock"
            raise PlatformError(what, hint="check the system clock", store=STORE)
        return self._build_grant({"token": token}, left)

    def _invalid_request_error(self) -> ArgumentValueError:
        """The error for a request that the service does not accept; its text alone says which part is wrong."""
        if self._lifetime > _HOUR:
            return ArgumentValueError(
                f"tokens for {self._account} are limited to one hour",
                hint="shorten `duration`, or add the account to the organization policy "
                "constraints/iam.allowServiceAccountCredentialLifetimeExtension",
            )
        return ArgumentValueError(
            f"Google Cloud rejected the service account {self._account} or the scopes",
            hint="check `account` and `scopes` in factorywager.toml",
        )

    def _error(self, answer: RestResponse) -> StoreError:
        project = _PROJECT.fullmatch(answer.message)
        denied = (
            AccessDeniedError,
            f"cannot create a token for {self._account}: permission denied, or the service account does not exist",
            "ask for the role roles/iam.serviceAccountTokenCreator on that service account",
        )

        translate = ServiceErrors(
            STORE,
            "the IAM Credentials API",
            {
                "UNAUTHENTICATED": UNAUTHENTICATED_ERROR,
                "PERMISSION_DENIED": denied,
                "NOT_FOUND": denied,
                "SERVICE_DISABLED": (
                    UnavailableError,
                    f"the API {_SERVICE} is not enabled in the project{f' {project[1]}' if project else ''}",
                    f"run `gcloud services enable {_SERVICE}{f' --project={project[1]}' if project else ''}`",
                ),
                "ACCESS_TOKEN_SCOPE_INSUFFICIENT": (
                    AccessDeniedError,
                    "your Google Cloud credentials lack the cloud-platform scope",
                    "run `gcloud auth application-default login`",
                ),
            },
            rejected_hint="look for the reason in the project's audit logs",
        )
        return translate(answer)


def _parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """An answer whose kind is the exact reason, if that matters here, and whose message names the project."""
    project = ""

    def kind(error: Mapping[str, Any]) -> object:
        nonlocal project
        for detail in error.get("details") or ():
            if detail.get("reason") in _REASONS:
                project = str((detail.get("metadata") or {}).get("consumer"))
                return detail["reason"]
        return error.get("status")

    return RestResponse.parse(status, raw, kind)._replace(message=project)
