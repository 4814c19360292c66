"""Translate a server's error responses. Its own messages are omitted, because they may quote the request."""

from factorywager.errors import (
    AccessDeniedError,
    ConflictError,
    PlatformError,
    StoreError,
    TooLongError,
    UnavailableError,
)

from .responses import OpenBaoResponse

STORE = "openbao"

_MOUNT_HINT = "run `bao secrets list` to see the mounts, then specify the store as openbao://HOST/MOUNT"


def translate(response: OpenBaoResponse) -> StoreError:
    """Return the error for a failed response."""
    error = response.failure or _make_error(response)
    error.store = STORE
    error.native = response.status or None
    return error


def make_too_long_error() -> TooLongError:
    """The error for a value that a server does not take, or not keep."""
    return TooLongError(
        "value too long for the server", hint="keep the data in an encrypted file and store only its key", store=STORE
    )


def _make_error(response: OpenBaoResponse) -> StoreError:
    if response.too_long:
        return make_too_long_error()
    match response.status:
        case 403:
            return AccessDeniedError(
                "permission denied by the token's policies",
                hint="run `bao token capabilities MOUNT/data/PATH` to see what the token can do",
            )
        case 404 if response.has_error("no handler for route"):
            return UnavailableError("no secrets engine is mounted at this path", hint=_MOUNT_HINT)
        case 404 if response.has_error("namespace not found"):
            return UnavailableError("namespace not found on the server", hint="check BAO_NAMESPACE")
        case 400 if response.is_cas_mismatch:
            return ConflictError("another process is changing this secret", hint="try again")
        case 501:
            return UnavailableError.for_now("the server is not initialized", hint="run `bao operator init`")
        case 503 if response.has_error("sealed"):
            return UnavailableError.for_now("the server is sealed", hint="run `bao operator unseal`")
    return PlatformError("the server rejected the request", hint="check the server's log or audit log for the reason")
