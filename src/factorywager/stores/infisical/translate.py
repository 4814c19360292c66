"""Parse Infisical's responses and translate its errors."""

import re
from typing import Final

from factorywager.errors import AccessDeniedError, AuthenticationError, UnavailableError
from factorywager.stores.rest import RestResponse, ServiceErrors

STORE: Final = "infisical"
NO_ROUTE: Final = "NoRoute"
"""The kind of the answer to a path that the server does not have."""
_NO_ROUTE: Final = re.compile(rb'"message" *: *"Route ')  # Fastify's text


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    response = RestResponse.parse(status, raw)
    return response._replace(kind=NO_ROUTE) if status == 404 and _NO_ROUTE.search(raw) else response


def make_hidden_value_error() -> AccessDeniedError:
    """Return the error for a secret that the identity may list but not read."""
    return AccessDeniedError(
        "permission denied: your Infisical identity can list this secret but cannot read its value",
        hint="give the identity's project role permission to read secret values",
        store=STORE,
    )


translate: Final = ServiceErrors(
    STORE,
    "Infisical",
    {
        401: (
            AuthenticationError,
            "Infisical rejected the token",
            "check INFISICAL_TOKEN, or log in again",
        ),
        403: (
            AccessDeniedError,
            "permission denied for this Infisical identity",
            "check that its project role covers this environment and folder",
        ),
        404: (
            UnavailableError,
            "project, environment or folder not found",
            "specify the store as infisical://PROJECT/ENVIRONMENT/FOLDER",
        ),
    },
    rejected_hint="check whether the project requires upper-case names, or see its audit logs",
)
