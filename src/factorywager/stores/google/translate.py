"""Parse the responses of Google's services (``google.rpc.Code``) and translate their errors."""

from __future__ import annotations

from typing import Final

from ...errors import AccessDeniedError, AuthenticationError
from ..rest import RestResponse, ServiceErrors

STORE: Final = "gcp"
UNAUTHENTICATED_ERROR: Final = (
    AuthenticationError,
    "Google Cloud rejected your credentials",
    "run `gcloud auth application-default login`",
)
"""The meaning of ``UNAUTHENTICATED``, for every service."""


def parse_response(status: int, raw: bytes | bytearray) -> RestResponse:
    return RestResponse.parse(status, raw, lambda error: error.get("status"))


def is_absent(response: RestResponse) -> bool:
    """Whether there is no such secret, or its last version has been disabled or destroyed."""
    return response.kind in ("NOT_FOUND", "FAILED_PRECONDITION")


translate: Final = ServiceErrors(
    STORE,
    "Secret Manager",
    {
        "UNAUTHENTICATED": UNAUTHENTICATED_ERROR,
        "PERMISSION_DENIED": (
            AccessDeniedError,
            "permission denied by the project's IAM policies",
            "ask for the role secretmanager.secretAccessor (to read) or secretmanager.admin (to write)",
        ),
    },
    rejected_hint="check the project's audit logs for the reason",
)
