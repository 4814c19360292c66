"""Parse Doppler's responses and translate its errors."""

from typing import Final

from factorywager.errors import AccessDeniedError, AuthenticationError, UnavailableError
from factorywager.stores.rest import RestResponse, ServiceErrors

STORE: Final = "doppler"


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """Parse a response. Errors that Doppler itself reports are not retried, as in its CLI (``IsRetry`` in
    ``pkg/http``).
    """
    response = RestResponse.parse(status, raw)
    return response._replace(final=status >= 500 and bool(raw) and response.kind != "NotJson")


translate: Final = ServiceErrors(
    STORE,
    "Doppler",
    {
        401: (AuthenticationError, "Doppler rejected the token", "check DOPPLER_TOKEN"),
        403: (
            AccessDeniedError,
            "permission denied for this Doppler token",
            "create a service token with read/write access",
        ),
        404: (
            UnavailableError,
            "project or config not found, or the token has no access to it",
            "run `doppler configs` to see the available configs",
        ),
    },
    rejected_hint="run `doppler secrets set` with the same token to see why",
    unavailable_hint="try again later, or run `doppler secrets` for details",
)
