"""Every native code that is known maps to one class and one hint, in each store that has native codes.

A new store adds one `Native` to `STORES`; a store with a ``translate.py`` that is not in the table is a failure.
"""

import errno
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import apsw
import pytest
from jeepney.low_level import Endianness, Header, HeaderFields, Message, MessageFlag, MessageType

from factorywager import errors
from factorywager.errors import StoreError
from factorywager.stores.aws import translate as aws
from factorywager.stores.aws.responses import parse_response
from factorywager.stores.azure import translate as azure
from factorywager.stores.conjur import translate as conjur
from factorywager.stores.credential_manager import translate as windows
from factorywager.stores.doppler import translate as doppler
from factorywager.stores.google import translate as google
from factorywager.stores.infisical import translate as infisical
from factorywager.stores.keychain import translate as macos
from factorywager.stores.kubernetes import translate as kubernetes
from factorywager.stores.onepassword import translate as onepassword
from factorywager.stores.openbao import translate as openbao
from factorywager.stores.openbao.responses import OpenBaoResponse
from factorywager.stores.rest import RestResponse
from factorywager.stores.secret_service import translate as dbus
from factorywager.stores.vault import translate as vault
from factorywager.system.bus.wire.received import IncomingMessage

ROOMS = Path(dbus.__file__).parents[1]

_D = "org.freedesktop.DBus.Error."
_S = "org.freedesktop.Secret.Error."


class Native(NamedTuple):
    """How one store's platform reports failures.

    Attributes:
        store: as errors name it.
        translate: gives the error for a code.
        meanings: the codes that are known, and what each is raised as.
        unknown: a code that no table has.
    """

    store: str
    translate: Callable[[Any], StoreError]
    meanings: Mapping[Any, type[StoreError]]
    unknown: Any


STORES = {
    "secret_service": Native(
        "secret-service",
        lambda name: dbus.translate(name, ""),
        {
            f"{_S}IsLocked": errors.LockedError,
            f"{_D}ServiceUnknown": errors.UnavailableError,
            f"{_D}NameHasNoOwner": errors.UnavailableError,
            f"{_D}Disconnected": errors.UnavailableError,
            f"{_D}NoServer": errors.UnavailableError,
            f"{_D}Spawn.ExecFailed": errors.UnavailableError,
            f"{_D}Spawn.ServiceNotFound": errors.UnavailableError,
            f"{_D}Spawn.ChildExited": errors.UnavailableError,
            f"{_D}Timeout": errors.DeadlineError,
            f"{_D}TimedOut": errors.DeadlineError,
            f"{_D}AccessDenied": errors.AccessDeniedError,
            f"{_D}AuthFailed": errors.AccessDeniedError,
            f"{_D}NoMemory": errors.StorageFullError,
            f"{_D}Failed": errors.PlatformError,
            f"{_D}InvalidArgs": errors.PlatformError,
            f"{_D}NotSupported": errors.PlatformError,
            f"{_D}LimitsExceeded": errors.PlatformError,
        },
        "com.example.Error.NobodyKnows",
    ),
    "keychain": Native(
        "keychain",
        macos.translate,
        {code: meaning.error for code, meaning in macos.ERROR_SPECS.items()},
        -1,
    ),
    "credential_manager": Native(
        "credential-manager",
        windows.translate,
        {code: type(windows.translate(code)) for code in windows.CODES},
        999_999,
    ),
    "vault": Native(
        "vault",
        lambda error: vault.translate(error, "/somewhere/vault.db"),
        {
            apsw.NotADBError("x"): errors.CorruptError,
            apsw.CorruptError("x"): errors.CorruptError,
            apsw.FullError("x"): errors.StorageFullError,
            apsw.BusyError("x"): errors.DeadlineError,
            apsw.LockedError("x"): errors.DeadlineError,
            apsw.ReadOnlyError("x"): errors.AccessDeniedError,
            apsw.CantOpenError("x"): errors.UnavailableError,
            apsw.TooBigError("x"): errors.TooLongError,
            apsw.IOError("x"): errors.PlatformError,
            OSError(errno.ENOSPC, "x"): errors.StorageFullError,
            OSError(errno.EDQUOT, "x"): errors.StorageFullError,
            OSError(errno.EACCES, "x"): errors.AccessDeniedError,
            OSError(errno.EROFS, "x"): errors.AccessDeniedError,
            OSError(errno.ENOENT, "x"): errors.NotFoundError,
            OSError(errno.EIO, "x"): errors.PlatformError,
        },
        apsw.SQLError("x"),
    ),
    "openbao": Native(
        "openbao",
        lambda answer: openbao.translate(OpenBaoResponse(answer[0], {"errors": list(answer[1:])})),
        {
            (403, "permission denied"): errors.AccessDeniedError,
            (404, 'no handler for route "x"'): errors.UnavailableError,
            (404, "namespace not found"): errors.UnavailableError,
            (413, "http: request body too large"): errors.TooLongError,
            (500, "put failed due to value being too large; got 1"): errors.TooLongError,
            (400, "check-and-set parameter did not match the current version"): errors.ConflictError,
            (501,): errors.UnavailableError,
            (503, "Vault is sealed"): errors.UnavailableError,
        },
        (418, "short and stout"),
    ),
    "kubernetes": Native(
        "k8s",
        kubernetes.translate,
        {
            "": errors.UnavailableError,
            "Forbidden": errors.AccessDeniedError,
            "Unauthorized": errors.AuthenticationError,
            "Conflict": errors.ConflictError,
            "AlreadyExists": errors.ConflictError,
            "Invalid": errors.ConflictError,
            "RequestEntityTooLarge": errors.TooLongError,
            "ServiceUnavailable": errors.UnavailableError,
            "TooManyRequests": errors.UnavailableError,
            "Timeout": errors.UnavailableError,
            "InternalError": errors.UnavailableError,
        },
        "NobodyKnows",
    ),
    "azure": Native(
        "azure",
        lambda answer: azure.translate(RestResponse(*answer, {})),
        {
            (401, "Unauthorized"): errors.AuthenticationError,
            (403, "Forbidden"): errors.AccessDeniedError,
            (409, "Conflict"): errors.ConflictError,
            (429, "Throttled"): errors.UnavailableError,
            (503, "ServiceUnavailable"): errors.UnavailableError,
            (400, "BadParameter"): errors.PlatformError,
        },
        (418, "NobodyKnows"),
    ),
    "onepassword": Native(
        "onepassword",
        lambda status: onepassword.translate(RestResponse(status, str(status), {})),
        {
            401: errors.AuthenticationError,
            403: errors.AccessDeniedError,
            404: errors.UnavailableError,
            413: errors.TooLongError,
            429: errors.UnavailableError,
            503: errors.UnavailableError,
            400: errors.PlatformError,
        },
        418,
    ),
    "conjur": Native(
        "conjur",
        lambda status: conjur.translate(RestResponse(status, str(status), {})),
        {
            401: errors.AuthenticationError,
            403: errors.AccessDeniedError,
            404: errors.AccessDeniedError,
            413: errors.TooLongError,
            429: errors.UnavailableError,
            503: errors.UnavailableError,
            422: errors.PlatformError,
        },
        418,
    ),
    "google": Native(
        "gcp",
        lambda answer: google.translate(RestResponse(*answer, {})),
        {
            (401, "UNAUTHENTICATED"): errors.AuthenticationError,
            (403, "PERMISSION_DENIED"): errors.AccessDeniedError,
            (429, "RESOURCE_EXHAUSTED"): errors.UnavailableError,
            (503, "UNAVAILABLE"): errors.UnavailableError,
            (400, "INVALID_ARGUMENT"): errors.PlatformError,
        },
        (418, "NOBODY_KNOWS"),
    ),
    "doppler": Native(
        "doppler",
        lambda status: doppler.translate(RestResponse(status, str(status), {})),
        {
            401: errors.AuthenticationError,
            403: errors.AccessDeniedError,
            404: errors.UnavailableError,
            429: errors.UnavailableError,
            503: errors.UnavailableError,
            400: errors.PlatformError,
        },
        418,
    ),
    "infisical": Native(
        "infisical",
        lambda status: infisical.translate(RestResponse(status, str(status), {})),
        {
            401: errors.AuthenticationError,
            403: errors.AccessDeniedError,
            404: errors.UnavailableError,
            429: errors.UnavailableError,
            503: errors.UnavailableError,
            400: errors.PlatformError,
        },
        418,
    ),
    "aws": Native(
        "aws",
        lambda kind: aws.translate(
            parse_response(400, f'{{"__type": "{kind}"}}'.encode()), "secretsmanager:GetSecretValue"
        ),
        {
            **dict.fromkeys(sorted(aws.INVALID_CREDENTIAL_ERRORS), errors.AuthenticationError),
            "AccessDeniedException": errors.AccessDeniedError,
            "AccessDenied": errors.AccessDeniedError,
            "DecryptionFailure": errors.AccessDeniedError,
            "EncryptionFailure": errors.AccessDeniedError,
            "InvalidKeyId": errors.AccessDeniedError,
            "HierarchyTypeMismatchException": errors.ConflictError,
            "LimitExceededException": errors.StorageFullError,
            "ParameterLimitExceeded": errors.StorageFullError,
            "ThrottlingException": errors.UnavailableError,
            "InternalServiceError": errors.UnavailableError,
        },
        "NobodyKnowsException",
    ),
}

# By hand, so that a slip in a room's own table is seen; the rest of such tables is said by hand beside each store
# (tests/stores/test_windows_codes.py, tests/stores/keychain/test_translate.py).
NAMED = {
    ("keychain", -128): errors.CanceledError,
    ("keychain", -25293): errors.AuthenticationError,
    ("keychain", -25308): errors.InteractionNotAllowedError,
    ("keychain", -25315): errors.InteractionRequiredError,
    ("keychain", -25300): errors.NotFoundError,
    ("keychain", -50): errors.PlatformError,
    ("credential_manager", 1312): errors.UnavailableError,
    ("credential_manager", 1783): errors.TooLongError,
}

_NAMES = (
    "D-Bus",
    "Credential Manager",
    "Secret Manager",
    "Windows",
    "Core",
    "Mac",
    "AWS",
    "Google",
    "Doppler",
    "Infisical",
)  # with which a message may begin

CODES = [pytest.param(room, code, id=f"{room}-{code!r}") for room, native in STORES.items() for code in native.meanings]


def test_table_covers_every_store_with_native_codes() -> None:
    assert set(STORES) == {path.parent.name for path in ROOMS.glob("*/translate.py")}


@pytest.mark.parametrize(("room", "code"), CODES)
def test_each_native_code_maps_to_one_error_class_and_hint(room: str, code: Any) -> None:
    native = STORES[room]
    error = native.translate(code)
    again = native.translate(code)
    assert type(error) is native.meanings[code]
    assert error.hint
    assert (type(again), again.hint, again.message) == (type(error), error.hint, error.message)
    assert error.store == native.store
    assert error.message[:1] == error.message[:1].lower() or error.message.startswith(_NAMES)


@pytest.mark.parametrize(("room", "code"), NAMED)
def test_key_native_codes_map_to_the_hand_listed_error_classes(room: str, code: int) -> None:
    assert type(STORES[room].translate(code)) is NAMED[room, code]


@pytest.mark.parametrize("room", STORES)
def test_unknown_native_code_becomes_a_platform_error_with_a_hint(room: str) -> None:
    error = STORES[room].translate(STORES[room].unknown)
    assert type(error) is errors.PlatformError
    assert error.hint
    assert error.native is not None or room == "vault"


# --- the Secret Service's codes that are acted upon, and not raised ------------------------------------


@pytest.mark.parametrize(
    ("name", "kind"),
    [
        (f"{_S}NoSession", dbus.StaleSessionError),
        (f"{_D}NoReply", dbus.StaleSessionError),
        ("org.qtproject.QtDBus.Error.InvalidObjectPath", dbus.StaleSessionError),
        (f"{_S}NoSuchObject", dbus.VanishedError),
        (f"{_D}UnknownObject", dbus.VanishedError),
        (f"{_D}UnknownMethod", dbus.VanishedError),
        (f"{_S}IsLocked", errors.LockedError),
    ],
)
def test_dbus_error_reply_raises_the_matching_exception(name: str, kind: type[Exception]) -> None:
    fields = {HeaderFields.reply_serial: 7, HeaderFields.error_name: name, HeaderFields.signature: "s"}
    header = Header(Endianness.little, MessageType.error, MessageFlag.no_reply_expected, 1, -1, 1, fields)
    with pytest.raises(kind):
        dbus.check_reply(IncomingMessage(Message(header, ("Some words.",)).serialise()))
