"""Every OSStatus that semantics and Security's header know has a name of ours, a hint, and its number in the text."""

import pytest

from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    CanceledError,
    ConflictError,
    InteractionNotAllowedError,
    InteractionRequiredError,
    LockedError,
    NotFoundError,
    PlatformError,
    StorageFullError,
    StoreError,
    TooLongError,
    UnavailableError,
)
from factorywager.stores.keychain.translate import ERROR_SPECS, translate

# Bun's codes, and what semantics says of the others.
KNOWN = {
    -128: CanceledError,
    -25293: AuthenticationError,
    -25308: InteractionNotAllowedError,
    -25315: InteractionRequiredError,
    -25300: NotFoundError,
    -25299: ConflictError,
    -50: PlatformError,
    -34018: AccessDeniedError,
    -25291: UnavailableError,
    -25307: UnavailableError,
    -25294: UnavailableError,
    -61: AccessDeniedError,
    -25292: AccessDeniedError,
    -34: StorageFullError,
    -25302: TooLongError,
    -67869: LockedError,
    -4: PlatformError,
    -36: PlatformError,
    -2070: PlatformError,
}


@pytest.mark.parametrize(("status", "kind"), KNOWN.items())
def test_each_known_status_maps_to_its_error_class(status: int, kind: type[StoreError]) -> None:
    assert type(translate(status)) is kind


@pytest.mark.parametrize("status", ERROR_SPECS)
def test_every_translated_error_has_a_store_code_and_hint(status: int) -> None:
    error = translate(status, "words of the system")
    assert (error.store, error.native) == ("keychain", status)
    assert str(error).endswith(f" (code: {status})")
    assert not error.message.endswith(".")
    assert error.hint


@pytest.mark.parametrize(
    ("text", "message"),
    [("", "the Keychain reported an error"), ("Something Odd happened.", "something Odd happened")],
)
def test_unknown_status_becomes_a_platform_error_with_the_system_message(text: str, message: str) -> None:
    error = translate(-99999, text)
    assert type(error) is PlatformError
    assert (error.message, error.native) == (message, -99999)
    assert error.hint


def test_auth_failure_with_dialogs_disabled_maps_to_interaction_not_allowed() -> None:
    assert type(translate(-25293)) is AuthenticationError
    assert type(translate(-25293, silent=True)) is InteractionNotAllowedError
    assert type(translate(-61, silent=True)) is AccessDeniedError


def test_interaction_not_allowed_status_suggests_security_unlock_keychain() -> None:
    assert "security unlock-keychain" in (translate(-25308).hint or "")


@pytest.mark.parametrize("status", [-50, 100001])
def test_statuses_caused_by_a_sandbox_get_a_sandbox_hint(status: int) -> None:
    error = translate(status)
    assert type(error) is PlatformError
    assert "sandbox" in error.hint
