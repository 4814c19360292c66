"""Translate AWS's error responses. AWS's own messages are omitted, because they may quote the request."""

from __future__ import annotations

from typing import Final

from ...errors import (
    AccessDeniedError,
    AuthenticationError,
    ConflictError,
    PlatformError,
    StorageFullError,
    StoreError,
    UnavailableError,
)
from ..rest import RestResponse
from .responses import INVALID_CREDENTIAL_ERRORS

STORE: Final = "aws"

_DENIED: Final = frozenset({"AccessDeniedException", "AccessDenied", "AuthorizationError", "OptInRequired"})


def translate(response: RestResponse, action: str) -> StoreError:
    """Return the error for a failed response.

    Args:
        action: the IAM action, such as ``secretsmanager:GetSecretValue``.
    """
    error = response.failure or _make_error(response, action)
    error.store = STORE
    error.native = response.kind or None
    return error


def _make_error(response: RestResponse, action: str) -> StoreError:
    if response.kind in INVALID_CREDENTIAL_ERRORS:
        has_expired = "xpired" in response.message or response.kind == "ExpiredTokenException"
        return AuthenticationError(
            "the credentials have expired, or this machine's clock is wrong"
            if has_expired
            else "AWS does not recognize the credentials",
            hint="run `aws sts get-caller-identity` to check your credentials",
        )
    if response.kind in _DENIED:
        return AccessDeniedError(
            f"permission denied: your IAM policies do not allow {action}",
            hint="allow this action on the secret in an IAM policy",
        )
    if response.kind in ("DecryptionFailure", "EncryptionFailure", "InvalidKeyId"):
        return AccessDeniedError(
            "cannot use the secret's KMS key", hint="allow kms:Decrypt and kms:GenerateDataKey on the key"
        )
    if response.kind == "InvalidParameterException" and "replica regions" in response.message:
        return ConflictError(
            "cannot delete a secret that is replicated to other regions",
            hint="remove the replicas first with `aws secretsmanager remove-regions-from-replication`",
        )
    if response.kind == "InvalidParameterException" and "replica secret" in response.message:
        return ConflictError(
            "the secret is a replica and can only be changed in its primary region",
            hint="set AWS_REGION to the PrimaryRegion shown by `aws secretsmanager describe-secret`",
        )
    if response.kind == "HierarchyTypeMismatchException":
        return ConflictError(
            "the existing parameter is not a SecureString",
            hint="use a different name; AWS cannot change a parameter's type",
        )
    if response.kind in ("LimitExceededException", "ParameterLimitExceeded"):
        return StorageFullError(
            "the AWS account has reached its quota of secrets or versions",
            hint="request an increase in AWS Service Quotas",
        )
    if response.retryable:
        return UnavailableError.for_now("AWS is temporarily unavailable", hint="try again later")
    return PlatformError("AWS rejected the request", hint="look up the request in CloudTrail to see why")
