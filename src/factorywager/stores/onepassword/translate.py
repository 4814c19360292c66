"""Parse a Connect server's responses, translate its errors, and find the field that holds an item's secret."""

import json
from collections.abc import Mapping
from typing import Any, Final

from factorywager.errors import AccessDeniedError, AuthenticationError, TooLongError, UnavailableError
from factorywager.stores.rest import RestResponse, ServiceErrors

STORE: Final = "onepassword"
CATEGORIES: Final = frozenset({"API_CREDENTIAL", "DATABASE", "LOGIN", "PASSWORD", "SERVER"})
"""Items that have one secret; others, such as a passport, are no entries."""
_FIELDS: Final = ("password", "credential")
_REMOVED_STATES: Final = ("ARCHIVED", "DELETED")


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    """Parse a response. A JSON array is returned as ``body["all"]``, and an error's kind is its status."""
    try:
        document = json.loads(raw or b"{}")
    except ValueError:
        return RestResponse(status, "NotJson", {})
    if status >= 400:
        return RestResponse(status, str(status), {})
    return RestResponse(status, "", document if isinstance(document, dict) else {"all": document})


def is_absent(response: RestResponse) -> bool:
    return response.status == 404


def is_entry(item: Mapping[str, Any]) -> bool:
    """Whether an item of a list can be an entry."""
    return item.get("category") in CATEGORIES and item.get("state") not in _REMOVED_STATES


def find_secret_field(item: Mapping[str, Any]) -> dict[str, Any] | None:
    """The field with the secret, whose ``value`` is missing while it is empty."""
    fields: list[dict[str, Any]] = item.get("fields") or []
    return next((field for field in fields if field.get("purpose") == "PASSWORD" or field.get("id") in _FIELDS), None)


translate: Final = ServiceErrors(
    STORE,
    "the Connect server",
    {
        401: (
            AuthenticationError,
            "the Connect server rejected the token",
            "set OP_CONNECT_TOKEN to a token issued for this server",
        ),
        403: (
            AccessDeniedError,
            "permission denied for this Connect token",
            "create a read/write token with `op connect token create --vault VAULT,rw`",
        ),
        404: (
            UnavailableError,
            "the 1Password vault no longer exists, or the token has no access to it",
            "specify another one as onepassword://VAULT",
        ),
        413: (
            TooLongError,
            "value too long for a 1Password item",
            "keep the data in an encrypted file and store only its key",
        ),
    },
    rejected_hint="check the Connect server's log for the reason",
)
