"""Parse and classify the responses of AWS's JSON services."""

import base64
import json
import re
from typing import Any, Final

from factorywager.errors import CorruptError
from factorywager.stores.rest import RestResponse

INVALID_CREDENTIAL_ERRORS: Final = frozenset(
    {
        "ExpiredTokenException",
        "IncompleteSignature",
        "InvalidClientTokenId",
        "InvalidSignatureException",
        "MissingAuthenticationToken",
        "SignatureDoesNotMatch",
        "UnrecognizedClientException",
    }
)
"""Errors for credentials that AWS does not know, or no longer accepts."""

EXPIRED_SESSION_ERRORS: Final = frozenset(
    {"ExpiredToken", "ExpiredTokenException", "InvalidClientTokenId", "UnrecognizedClientException"}
)
"""Errors for a session that is no longer valid, whatever this machine's clock says."""

# AWS General Reference, "Error retries"; the last ones are of the services themselves
_RETRYABLE: Final = frozenset(
    {
        "ThrottlingException",
        "Throttling",
        "TooManyRequestsException",
        "RequestLimitExceeded",
        "InternalServiceError",
        "InternalServerError",
        "TooManyUpdates",
    }
)
# AWS returns 400 for nearly every error; these are the statuses that other services would use
_STATUS: Final = dict.fromkeys(INVALID_CREDENTIAL_ERRORS, 401) | dict.fromkeys(_RETRYABLE, 429)
_XML: Final = re.compile(rb"<Code>([A-Za-z]+)</Code>")
_FIRST_ERROR_STATUS: Final = 400


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """Parse a response. A body that is not JSON comes from an intermediary, such as a proxy."""
    try:
        body = json.loads(raw)
    except ValueError:
        match = _XML.search(raw)
        kind, body = match[1].decode() if match else "NotJson", None
    else:
        if isinstance(body, dict) and status < _FIRST_ERROR_STATUS:
            return RestResponse(status, "", body)
        kind = "NotJson"
    message = ""
    if isinstance(body, dict):
        kind = str(body.get("__type", "")).rpartition("#")[2] or "Unknown"
        message = str(body.get("message") or body.get("Message") or "")
    return RestResponse(status if status >= 500 else _STATUS.get(kind, status), kind, {}, message=message)


def is_absent(response: RestResponse) -> bool:
    """Return whether the secret does not exist, or is scheduled for deletion."""
    return response.kind == "ResourceNotFoundException" or is_deleted(response)


def is_deleted(response: RestResponse) -> bool:
    """Return whether the secret is scheduled for deletion, which blocks its name. The API has no code for this."""
    return response.kind == "InvalidRequestException" and "delet" in response.message


def extract_value(body: dict[str, Any]) -> bytes:
    """A secret's value.

    Raises:
        CorruptError: the response contains no value.
    """
    text, binary = body.get("SecretString"), body.get("SecretBinary")
    if isinstance(text, str):
        return text.encode("utf-8", "surrogatepass")
    if isinstance(binary, str):
        return base64.b64decode(binary)
    raise CorruptError("the secret has no value")
