"""Parse the responses of Google's services (``google.rpc.Code``) and translate their errors."""

from __future__ import annotations

from typing import Final

from ...errors import AccessDeniedError, AuthenticationError
from ..rest import Answer, ServiceErrors

STORE: Final = "gcp"
UNKNOWN_LOGIN: Final = (
    AuthenticationError,
    "Google Cloud rejected your credentials",
    "run `gcloud auth application-default login`",
)
"""The meaning of ``UNAUTHENTICATED``, for every service."""


def parsed(status: int, raw: bytes | bytearray) -> Answer:
    return Answer.of(status, raw, lambda error: error.get("status"))


def absent(found: Answer) -> bool:
    """Whether there is no such secret, or its last version has been disabled or destroyed."""
    return found.kind in ("NOT_FOUND", "FAILED_PRECONDITION")


translate: Final = ServiceErrors(
    STORE,
    "Secret Manager",
    {
        "UNAUTHENTICATED": UNKNOWN_LOGIN,
        "PERMISSION_DENIED": (
            AccessDeniedError,
            "permission denied by the project's IAM policies",
            "ask for the role secretmanager.secretAccessor (to read) or secretmanager.admin (to write)",
        ),
    },
    refused="check the project's audit logs for the reason",
)
