"""Keychain behavior: dialogs, permissions, status codes, and cleanup after a call. The Keychain is a mock."""

import os
import signal
from collections.abc import Callable

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import (
    AccessDeniedError,
    AuthenticationError,
    CanceledError,
    DeadlineError,
    InteractionNotAllowedError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.stores.keychain.translate import ERROR_SPECS
from harness.caller import Caller, in_threads
from harness.platforms.keychain import OURSELVES, KeychainDouble
from harness.process import eventually
from harness.timing import DEADLINE, GRACE, RETRY_DEADLINE, under

pytestmark = pytest.mark.external

SERVICE = "com.example.keychain"


@pytest.fixture
def secrets(keychain: KeychainDouble, open_secrets: Callable[..., Caller]) -> Caller:
    """The facade under test on a keychain that holds one entry; never interactive."""
    secrets = open_secrets(keychain.open(), interactive=False)
    secrets.set(SERVICE, "token", "one")
    return secrets


@pytest.fixture
def attended(keychain: KeychainDouble, open_secrets: Callable[..., Caller]) -> Caller:
    """The same, with a person before the screen."""
    return open_secrets(keychain.open(), interactive=True)


VERBS = {
    "get": lambda secrets: secrets.get(SERVICE, "token"),
    "set": lambda secrets: secrets.set(SERVICE, "token", "two"),
    "add": lambda secrets: secrets.set(SERVICE, "other", "two"),
    "create": lambda secrets: secrets.get_or_create(SERVICE, "third", lambda: "three"),
    "get_many": lambda secrets: secrets.get_many(SERVICE),
}


# --- dialogs ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("verb", VERBS)
def test_locked_keychain_fails_without_a_dialog_if_non_interactive(
    secrets: Caller, keychain: KeychainDouble, verb: str
) -> None:
    keychain.set(locked=1)
    with pytest.raises(InteractionNotAllowedError, match="code: -25308") as caught:
        VERBS[verb](secrets)
    assert "security unlock-keychain" in (caught.value.hint or "")
    assert keychain.dialogs == 0
    keychain.set(locked=0)
    assert secrets.get_many(SERVICE) == {"token": "one"}


def test_exists_and_list_work_on_a_locked_keychain(secrets: Caller, keychain: KeychainDouble) -> None:
    keychain.set(locked=1)
    assert secrets.exists(SERVICE, "token") is True
    assert [info.name for info in secrets.list(SERVICE)] == ["token"]


def test_interactive_get_unlocks_the_keychain_with_one_dialog(
    secrets: Caller, attended: Caller, keychain: KeychainDouble
) -> None:
    keychain.set(locked=1)
    assert attended.get(SERVICE, "token") == "one"
    assert keychain.dialogs == 1
    assert keychain.locked is False


def test_concurrent_reads_share_one_unlock_dialog(secrets: Caller, keychain: KeychainDouble) -> None:
    keychain.set(locked=1)
    facade = Secrets(keychain.open(), interactive=True)
    assert in_threads([lambda: facade.get(SERVICE, "token")] * 8) == ["one"] * 8
    assert keychain.dialogs == 1


@pytest.mark.parametrize(("answer", "kind"), [("cancel", CanceledError), ("refuse", AuthenticationError)])
def test_canceled_or_denied_dialog_raises_and_changes_nothing(
    secrets: Caller, attended: Caller, keychain: KeychainDouble, answer: str, kind: type[StoreError]
) -> None:
    keychain.set(locked=1, answer=answer)
    for verb in (VERBS["get"], VERBS["set"]):
        with pytest.raises(kind):
            verb(attended)
    keychain.set(locked=0)
    assert secrets.get(SERVICE, "token") == "one"


def test_get_raises_deadline_error_if_the_unlock_dialog_is_not_answered(
    secrets: Caller, open_secrets: Callable[..., Caller], keychain: KeychainDouble
) -> None:
    hurried = open_secrets(keychain.open(), interactive=True)
    keychain.set(locked=1, answer="wait")
    for timeout in (DEADLINE, RETRY_DEADLINE):
        hurried.operations.timeout = timeout
        with under(timeout + GRACE), pytest.raises(DeadlineError):
            hurried.get(SERVICE, "token")
        if keychain.dialogs:  # otherwise the deadline came before the dialog
            break
    # The call is still under way; a call that may show nothing must not be mixed up with it.
    with under(DEADLINE + GRACE), pytest.raises(DeadlineError) as caught:
        Secrets(keychain.open(), interactive=False, timeout=DEADLINE).get(SERVICE, "token")
    assert "dialog" in (caught.value.hint or "")
    keychain.set(answer="allow")
    eventually(lambda: not keychain.locked, "the old dialog still unlocks the keychain")
    assert secrets.get(SERVICE, "token") == "one"


def test_user_interaction_setting_is_restored_after_a_call(
    secrets: Caller, attended: Caller, keychain: KeychainDouble
) -> None:
    keychain.set(locked=1)
    with pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "token")
    assert attended.get(SERVICE, "token") == "one"  # a dialog was shown, so they are allowed again
    assert keychain.interaction_allowed
    # A program that switched them off itself finds them off afterwards, and its wish respected.
    keychain.interaction_allowed = False
    keychain.set(locked=1)
    for facade in (secrets, attended):
        with pytest.raises(InteractionNotAllowedError):
            facade.get(SERVICE, "token")
        assert not keychain.interaction_allowed
    keychain.interaction_allowed = True


def test_concurrent_non_interactive_reads_succeed_and_restore_the_user_interaction_setting(
    secrets: Caller, keychain: KeychainDouble
) -> None:
    facade = Secrets(keychain.open(), interactive=False)
    assert in_threads([lambda: facade.get(SERVICE, "token")] * 16) == ["one"] * 16
    assert keychain.interaction_allowed


# --- permissions --------------------------------------------------------------------------------------


def test_reading_another_programs_entry_fails_with_an_always_allow_hint(
    keychain: KeychainDouble, secrets: Caller
) -> None:
    keychain.become("another-program")
    with pytest.raises(InteractionNotAllowedError, match="code: -25293") as caught:
        secrets.get(SERVICE, "token")
    assert "choose Always Allow" in (caught.value.hint or "")
    assert keychain.dialogs == 0


def test_entry_with_unrestricted_access_is_readable_only_by_programs_with_the_same_signer(
    keychain: KeychainDouble, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets(keychain.open(), interactive=False)
    keychain.become("signer/one")
    secrets.set(SERVICE, "mine", "one")
    secrets.set(SERVICE, "everybody's", "two", allow_unrestricted_access=True)
    keychain.become("signer/another")
    assert secrets.get(SERVICE, "everybody's") == "two"
    with pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "mine")
    keychain.become("another-signer/one")  # as a Python that is signed ad hoc is after its update
    with pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "everybody's")
    secrets.set(SERVICE, "everybody's", "three")  # the value changes, and with it the signer
    assert secrets.get(SERVICE, "everybody's") == "three"


def test_any_program_reads_an_unrestricted_entry_in_a_custom_keychain(
    keychain: KeychainDouble, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets(keychain.open(), interactive=False)
    keychain.set(search="elsewhere", default="elsewhere")
    secrets.set(SERVICE, "everybody's", "one", allow_unrestricted_access=True)
    keychain.become("another-program")
    assert secrets.get(SERVICE, "everybody's") == "one"


def test_delete_raises_access_denied_for_an_entry_created_by_another_program(
    keychain: KeychainDouble, secrets: Caller
) -> None:
    keychain.become("another-program")
    with pytest.raises(AccessDeniedError, match="code: -25244") as caught:
        secrets.delete(SERVICE, "token")
    assert f"`security delete-generic-password -s {SERVICE} -a token`" in (caught.value.hint or "")
    keychain.become(OURSELVES)
    assert secrets.get(SERVICE, "token") == "one"


def test_overwriting_keeps_the_access_list_and_creation_date(keychain: KeychainDouble, secrets: Caller) -> None:
    keychain.become("another-program")
    (before,) = secrets.list(SERVICE)
    secrets.set(SERVICE, "token", "two")
    (after,) = secrets.list(SERVICE)
    assert after.created == before.created
    with pytest.raises(InteractionNotAllowedError):  # still the first program's
        secrets.get(SERVICE, "token")


def test_set_stores_nothing_if_sec_access_create_fails(secrets: Caller, keychain: KeychainDouble) -> None:
    keychain.set(failing="SecAccessCreate", status=-108)
    with pytest.raises(PlatformError, match="-108"):
        secrets.set(SERVICE, "fresh", "two", allow_unrestricted_access=True)
    keychain.set(failing="")
    assert secrets.get(SERVICE, "fresh") is None


# --- statuses -----------------------------------------------------------------------------------------

FUNCTIONS = {
    "SecItemCopyMatching": lambda secrets: secrets.get(SERVICE, "token"),
    "SecItemAdd": lambda secrets: secrets.set(SERVICE, "fresh", "two"),
    "SecItemUpdate": lambda secrets: secrets.set(SERVICE, "token", "two"),
    "SecItemDelete": lambda secrets: secrets.delete(SERVICE, "token"),
}
# what these mean is part of the conversation
ANSWERS = {
    ("SecItemAdd", -25299),
    ("SecItemCopyMatching", -25300),
    ("SecItemUpdate", -25300),
    ("SecItemDelete", -25300),
}


@pytest.mark.parametrize("function", FUNCTIONS)
def test_each_keychain_error_status_raises_its_error_class_and_keeps_the_stored_value(
    keychain: KeychainDouble, function: str
) -> None:
    secrets = Secrets(keychain.open(), interactive=False)
    secrets.set(SERVICE, "token", "one")
    for status, meaning in ERROR_SPECS.items():
        if (function, status) in ANSWERS or status == -25293:  # see above for what that means without a dialog
            continue
        keychain.set(failing=function, status=status)
        with pytest.raises(meaning.error) as caught:
            FUNCTIONS[function](secrets)
        hint = meaning.hint
        if (function, status) == ("SecItemDelete", -25244):
            hint = f"{hint}, or run `security delete-generic-password -s {SERVICE} -a token`"
        assert (caught.value.native, caught.value.hint) == (status, hint)
        assert (caught.value.store, caught.value.service) == ("keychain", SERVICE)
        assert caught.value.name == ("fresh" if function == "SecItemAdd" else "token")
    keychain.set(failing="")
    assert secrets.get(SERVICE, "token") == "one"


def test_unknown_status_error_includes_the_system_message(secrets: Caller, keychain: KeychainDouble) -> None:
    keychain.set(failing="SecItemDelete", status=-4242)
    with pytest.raises(PlatformError, match="a made-up message of the system \\(code: -4242\\)"):
        secrets.delete(SERVICE, "token")


# --- what is left of a call ---------------------------------------------------------------------------


def test_mock_detects_leaked_and_unwiped_objects(keychain: KeychainDouble, secrets: Caller) -> None:
    assert keychain.released > 0
    foundation = keychain.foundation
    held = foundation.CFDataCreate(None, b"secret", 6)
    with pytest.raises(AssertionError, match="1 are not"):
        keychain.check_balance(within=0.1)
    foundation.CFRelease(held)
    with pytest.raises(AssertionError):  # released, with bytes in it
        keychain.check_balance()
    keychain.forgive()


def test_failed_keychain_call_leaks_no_core_foundation_objects(secrets: Caller, keychain: KeychainDouble) -> None:
    keychain.check_balance()
    for function, act in FUNCTIONS.items():
        keychain.set(failing=function, status=-36)
        with pytest.raises(PlatformError):
            act(secrets)
        keychain.check_balance()


# --- processes ----------------------------------------------------------------------------------------


def test_keychain_raises_platform_error_in_a_forked_child_and_still_works_in_the_parent(
    keychain: KeychainDouble,
) -> None:
    secrets = Secrets(keychain.open(), interactive=False, timeout=60)
    secrets.set(SERVICE, "token", "one")
    child = os.fork()
    if child == 0:
        signal.alarm(90)
        try:
            secrets.get(SERVICE, "token")
        except PlatformError as error:
            os._exit(0 if "fork" in str(error) and "spawn" in (error.hint or "") else 1)
        except BaseException:
            os._exit(2)
        os._exit(3)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0
    assert secrets.get(SERVICE, "token") == "one"


def test_set_raises_unavailable_without_a_default_keychain(keychain: KeychainDouble, secrets: Caller) -> None:
    keychain.set(no_default=1)
    with pytest.raises(UnavailableError, match="-25307") as caught:
        secrets.set(SERVICE, "token", "two")
    assert "security default-keychain" in (caught.value.hint or "")
