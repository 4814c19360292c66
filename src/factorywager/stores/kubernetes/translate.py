"""Translate kubectl's failures. The cluster's own messages are omitted, because they may quote the request."""

import re
from typing import Final

from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    ConflictError,
    PlatformError,
    StorageFullError,
    StoreError,
    TooLongError,
    UnavailableError,
)

STORE: Final = "k8s"

# kubectl's forms for an answer of the server: `StandardErrorMessage` and `checkErr` in its pkg/cmd/util/helpers.go
_SERVER_ERROR: Final = re.compile(
    r"Error from server(?: \((?P<reason>\w+)\))?:"
    r"|(?P<login>You must be logged in to the server)"
    r"|(?P<invalid>The (?:request|\S+ \".*?\") is invalid)"
)
_ADMISSION: Final = re.compile(r"admission webhook .* denied the request|ValidatingAdmissionPolicy .* denied request")
_PLUGIN_FAILED: Final = "getting credentials: "
# a TLS alert about the client's certificate, or an identity provider's refusal that a login plugin passes on
_LOGIN_REJECTED: Final = re.compile(
    r"remote error: tls: [a-z ]*certificate|invalid_grant|invalid_client|AADSTS[0-9]+|AccessDenied|InvalidClientTokenId"
)
# network errors of Go, and of plugins that are written in Python
_UNREACHABLE: Final = re.compile(
    r"dial tcp|no such host|network is unreachable|connection (?:refused|reset|lost)|broken pipe|\bEOF\b|i/o timeout"
    r"|handshake timeout|deadline exceeded|server sent GOAWAY|stream error|closed network connection"
    r"|could not connect to the endpoint|max retries exceeded",
    re.IGNORECASE,
)
_NOT_CONNECTED: Final = re.compile(r"Unable to connect to the server: |The connection to the server .*was refused")
_LOGIN_FAILED: Final = "LoginFailed"


def parse_failure_reason(errors: str) -> str:
    """Why kubectl failed: a ``metav1.StatusReason``, a more precise word, or empty if the server could not be reached.

    Only a known network error counts as unreachable, because that allows the use of an offline copy.

    Args:
        errors: its standard error, where warnings and the output of login plugins come before its own message.
    """
    if _PLUGIN_FAILED not in errors:
        for line in reversed(errors.splitlines()):
            if not line.startswith("Warning:") and (match := _SERVER_ERROR.search(line)):
                return _parse_server_error(match, errors[errors.rindex(line) :])
    if _LOGIN_REJECTED.search(errors):
        return "Unauthorized"
    if _UNREACHABLE.search(errors):
        return ""
    if _PLUGIN_FAILED in errors:
        return _LOGIN_FAILED
    return "" if _NOT_CONNECTED.search(errors) else "Unknown"


def _parse_server_error(match: re.Match[str], message: str) -> str:
    if match["login"]:
        return "Unauthorized"
    if _ADMISSION.search(message):
        return "AdmissionDenied"
    if match["invalid"]:
        return "RequestEntityTooLarge" if "Too long" in message else "Invalid"
    if match["reason"] == "Forbidden" and "exceeded quota" in message:
        return "QuotaExceeded"
    if match["reason"] == "NotFound" and '" not found' not in message:  # a proxy's 404 says nothing about an object
        return "UnknownPath"
    return match["reason"] or "Unknown"


def translate(reason: str) -> StoreError:
    """Return the error for a failure reason. An empty reason means that kubectl could not reach the server."""
    error = _make_error(reason)
    error.store = STORE
    error.native = None if reason in ("", _LOGIN_FAILED) else reason  # no server has answered in these two cases
    return error


def _make_error(reason: str) -> StoreError:
    match reason:
        case "":
            return UnavailableError.for_now(
                "kubectl cannot connect to the cluster",
                hint="run `kubectl get secrets` with the same context to see why",
            )
        case "Forbidden":
            return AccessDeniedError(
                "permission denied by the cluster", hint="run `kubectl auth can-i --list` to see your permissions"
            )
        case "Unauthorized":
            return AuthenticationError(
                "the cluster rejected your credentials", hint="log in to the cluster again, as you would for kubectl"
            )
        case "LoginFailed":
            return AuthenticationError(
                "kubectl's credential plugin failed", hint="run `kubectl get secrets` with the same context to see why"
            )
        case "QuotaExceeded":
            return StorageFullError(
                "the namespace has reached its quota of Secrets", hint="run `kubectl describe quota` to see the limit"
            )
        case "AdmissionDenied":
            return AccessDeniedError(
                "an admission policy in the cluster rejected the request",
                hint="try `kubectl create secret generic test --dry-run=server` to see the policy's message",
            )
        case "UnknownPath":
            return PlatformError(
                "the Kubernetes API was not found at the server's URL",
                hint="run `kubectl config view --minify` to check the URL",
            )
        case "Unknown":
            return PlatformError("kubectl failed", hint="run `kubectl get secrets` with the same context to see why")
        case "Conflict" | "AlreadyExists":
            return ConflictError("another process is changing this Secret", hint="try again")
        case "Invalid":
            return ConflictError(
                "the Secret cannot be changed", hint="run `kubectl get secret -o yaml` to check whether it is immutable"
            )
        case "RequestEntityTooLarge":
            return TooLongError(
                "value too long: all values in a Kubernetes Secret must fit in 1 MiB combined",
                hint="store the value under a different service",
            )
        case "ServiceUnavailable" | "TooManyRequests" | "Timeout" | "ServerTimeout" | "InternalError":
            return UnavailableError.for_now("the cluster is temporarily unavailable", hint="try again later")
    return PlatformError("the cluster rejected the request", hint="try `kubectl get secrets` to see why")
