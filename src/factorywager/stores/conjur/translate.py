"""Parse Conjur's responses and translate its errors."""

from typing import Final

from factorywager.errors import AccessDeniedError, AuthenticationError, TooLongError
from factorywager.stores.rest import RestResponse, ServiceErrors

STORE: Final = "conjur"
RAW_BODY_KEY: Final = "raw"
"""The member of a body with what was sent, as bytes: a value, or a document."""


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """The answer; a 404 that is not Conjur's own, but a proxy's, counts as a bad request."""
    if status < 400:
        return RestResponse(status, "", {RAW_BODY_KEY: bytes(raw)})
    response = RestResponse.parse(status, raw, lambda error: error.get("code"))
    return response._replace(status=400) if status == 404 and response.kind == "NotJson" else response


def is_absent_or_hidden(response: RestResponse) -> bool:
    """Whether there is no such variable, or no value in it, or the login may not see it: Conjur does not tell which."""
    return response.status == 404


translate: Final = ServiceErrors(
    STORE,
    "the Conjur server",
    {
        401: (AuthenticationError, "the Conjur session has expired", "check CONJUR_AUTHN_API_KEY"),
        403: (
            AccessDeniedError,
            "permission denied by the Conjur policy",
            "grant the execute (to read) and update (to write) privileges with `!permit`",
        ),
        404: (
            AccessDeniedError,
            "the variable is not declared in any policy, or you do not have permission to see it",
            "declare it with `!variable` in a policy, and grant your identity the read, execute and update privileges",
        ),
        413: (TooLongError, "value too long for Conjur", "keep the data in an encrypted file and store only its key"),
    },
    rejected_hint="check the server's log for the reason; for example, Conjur rejects a value that is only whitespace",
)
