"""A locked keyring: each way it may end has its own error, and none is "not found"."""

import asyncio
import contextlib
import threading
from collections.abc import Callable

import pytest

from factorywager.errors import (
    CanceledError,
    DeadlineError,
    InteractionNotAllowedError,
    LockedError,
    UnreadableWarning,
)
from harness.caller import Caller
from harness.mocks.prompter import Prompter
from harness.servers.gnome_keyring import PASSWORD, GnomeKeyring
from harness.servers.raw_service import bun_attributes
from harness.timing import DEADLINE, GRACE, RETRY_DEADLINE, under

from .conftest import wait_until_unlocked
from .verbs import SERVICE, VERBS

pytestmark = pytest.mark.external

Prompts = Callable[..., Prompter]

PASSWORD_ANSWER = f"password:{PASSWORD}"


# --- not interactive ----------------------------------------------------------------------------------


@pytest.mark.parametrize("verb", VERBS)
def test_without_permission_to_prompt_every_verb_fails_at_once(
    locked: GnomeKeyring, secrets: Caller, prompter: Prompts, verb: str
) -> None:
    dialogs = prompter(PASSWORD_ANSWER)
    with under(GRACE), pytest.raises(InteractionNotAllowedError) as caught:
        VERBS[verb][0](secrets)
    assert caught.value.code == "ERR_SECRETS_INTERACTION_NOT_ALLOWED"
    assert caught.value.store == "secret-service"
    assert caught.value.hint
    assert dialogs.prompts_after(locked) == []


def test_safe_get_warns_and_returns_none_if_the_keyring_is_locked(locked: GnomeKeyring, secrets: Caller) -> None:
    with pytest.warns(UnreadableWarning, match=f"{SERVICE}/token.*locked"):
        assert secrets.safe_get(SERVICE, "token") is None


def test_factorywager_interactive_0_disables_the_unlock_prompt_even_with_a_display(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller], prompter: Prompts, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialogs = prompter(PASSWORD_ANSWER)
    monkeypatch.setenv("DISPLAY", ":0")
    monkeypatch.setenv("FACTORYWAGER_INTERACTIVE", "0")
    secrets = open_secrets("secret-service")
    with under(GRACE), pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "token")
    assert dialogs.prompts_after(locked) == []


def test_prompts_are_allowed_if_display_is_set(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller], prompter: Prompts, monkeypatch: pytest.MonkeyPatch
) -> None:
    dialogs = prompter(PASSWORD_ANSWER)
    monkeypatch.setenv("DISPLAY", ":0")
    assert open_secrets("secret-service").get(SERVICE, "token") == "one"
    dialogs.wait_for_prompt()
    assert len(dialogs.prompts) == 1


def test_get_works_after_another_program_unlocks_the_keyring(locked: GnomeKeyring, secrets: Caller) -> None:
    with pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "token")
    locked.unlock_without_prompt()
    assert secrets.get(SERVICE, "token") == "one"
    locked.lock()
    with pytest.raises(InteractionNotAllowedError):
        secrets.get(SERVICE, "token")


# --- prompts ------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("verb", VERBS)
def test_every_operation_succeeds_after_one_answered_prompt(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts, verb: str
) -> None:
    dialogs = prompter(PASSWORD_ANSWER)
    call, expected = VERBS[verb]
    assert call(interactive) == expected
    assert len(dialogs.prompts_after(locked)) == 1
    call(interactive)
    assert len(dialogs.prompts_after(locked)) == 1


def test_get_succeeds_after_the_daemon_reprompts_for_a_wrong_password(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts
) -> None:
    dialogs = prompter("password:wrong", PASSWORD_ANSWER)
    assert interactive.get(SERVICE, "token") == "one"
    dialogs.wait_for_prompt(2)
    assert len(dialogs.prompts) == 2


@pytest.mark.long
@pytest.mark.parametrize("verb", VERBS)
def test_a_dismissed_prompt_is_canceled_and_is_not_shown_again_right_away(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts, verb: str
) -> None:
    dialogs = prompter("dismiss", PASSWORD_ANSWER)
    for _ in range(2):
        with under(GRACE), pytest.raises(CanceledError) as caught:
            VERBS[verb][0](interactive)
    assert caught.value.code == "ERR_SECRETS_USER_CANCELED"
    assert len(dialogs.prompts_after(locked)) == 1
    locked.unlock_without_prompt()
    assert interactive.get(SERVICE, "token") == "one"  # the cool-down is about prompts, not about the store


@pytest.mark.long
def test_dismissed_unlock_prompt_is_shown_again_after_the_cool_down_period(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller], prompter: Prompts
) -> None:
    from factorywager.stores.secret_service.prompts import DaemonPrompts as StorePrompts
    from factorywager.stores.secret_service.store import SecretServiceStore

    store = SecretServiceStore()
    store._prompts = StorePrompts(cool_down=0.0)
    secrets = open_secrets(store, interactive=True)
    dialogs = prompter("dismiss", PASSWORD_ANSWER)
    with pytest.raises(CanceledError):
        secrets.get(SERVICE, "token")
    assert secrets.get(SERVICE, "token") == "one"
    dialogs.wait_for_prompt(2)
    assert len(dialogs.prompts) == 2


@pytest.mark.parametrize("verb", ["get", "set", "delete", "list", "get_many"])
def test_a_prompt_nobody_answers_ends_at_the_deadline_and_the_daemon_lives(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller], prompter: Prompts, verb: str
) -> None:
    dialogs = prompter("hang")
    hasty = open_secrets("secret-service", interactive=True)
    for timeout in (DEADLINE, RETRY_DEADLINE):
        hasty.operations.timeout = timeout
        with under(timeout + GRACE), pytest.raises(DeadlineError) as caught:
            VERBS[verb][0](hasty)
        if "prompt was not answered" in str(caught.value):  # otherwise the deadline came before the prompt
            break
    assert caught.value.code == "ERR_SECRETS_TIMEOUT"
    dialogs.wait_for_prompt()
    assert len(dialogs.prompts_after(locked)) == 1
    assert locked.alive
    # GNOME Keyring leaves the dialog of a client that went away on the screen; once it is answered, all is well.
    dialogs.answer_now(PASSWORD_ANSWER)
    wait_until_unlocked(locked)
    call, expected = VERBS[verb]
    hasty.operations.timeout = 60
    assert call(hasty) == expected
    assert len(dialogs.prompts) == 1


@pytest.mark.parametrize("answer", ["die", None])
def test_get_raises_canceled_error_promptly_if_the_prompt_program_crashes_or_is_missing(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts, answer: str | None
) -> None:
    """The dialog's program crashes, or there is none: GNOME Keyring reports a dismissal."""
    if answer is not None:
        prompter(answer)
    with under(GRACE), pytest.raises(CanceledError):
        interactive.get(SERVICE, "token")
    assert locked.alive
    locked.unlock_without_prompt()
    assert interactive.get(SERVICE, "token") == "one"


@pytest.mark.long
@pytest.mark.parametrize(("answer", "outcome"), [(PASSWORD_ANSWER, "one"), ("dismiss", "ERR_SECRETS_USER_CANCELED")])
def test_fifty_readers_share_one_prompt(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts, answer: str, outcome: str
) -> None:
    dialogs = prompter(answer)

    def reader(facade):
        try:
            return (yield facade.get(SERVICE, "token"))
        except CanceledError as error:
            return error.code

    assert interactive.together([reader] * 50) == [outcome] * 50
    assert len(dialogs.prompts_after(locked)) == 1


def test_list_returns_real_names_instead_of_hashed_attributes_after_an_unlock_prompt(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts
) -> None:
    prompter(PASSWORD_ANSWER)
    listed = interactive.list()
    assert [(info.service, info.name) for info in listed] == [(SERVICE, "token")]
    assert "gkr:compat" not in repr(listed)


def test_set_stores_the_value_after_an_unlock_prompt(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts
) -> None:
    prompter(PASSWORD_ANSWER)
    interactive.set(SERVICE, "fresh", "two")
    with locked.raw() as raw:
        (item,) = raw.search(bun_attributes(SERVICE, "fresh"))
        assert raw.value(item) == b"two"


def test_canceling_a_task_during_an_unlock_prompt_leaves_client_and_daemon_usable(
    locked: GnomeKeyring, prompter: Prompts
) -> None:
    from factorywager import AsyncSecrets

    dialogs = prompter("hang")

    async def main() -> str | None:
        secrets = AsyncSecrets("secret-service", interactive=True, timeout=60)
        task = asyncio.ensure_future(secrets.get(SERVICE, "token"))
        await asyncio.to_thread(dialogs.wait_for_prompt)
        task.cancel()
        with pytest.raises(asyncio.CancelledError):
            await task
        dialogs.answer_now(PASSWORD_ANSWER)
        wait_until_unlocked(locked)
        value = await secrets.get(SERVICE, "token")
        await secrets.aclose()
        return value

    with under(50):  # before the timeout
        assert asyncio.run(main()) == "one"
    assert locked.alive
    assert len(dialogs.prompts) == 1


def test_one_readers_timeout_during_a_shared_unlock_prompt_does_not_fail_other_readers(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller], prompter: Prompts, facade: str
) -> None:
    """A prompt is given up by closing its connection, which other callers of the same store share."""
    from factorywager.stores.secret_service.store import SecretServiceStore

    store = SecretServiceStore()
    hasty = open_secrets(store, interactive=True, timeout=DEADLINE)
    dialogs = prompter("hang", PASSWORD_ANSWER)
    given_up = threading.Event()

    def hurried(_: object) -> object:
        try:
            return (yield hasty.wrapped.get(SERVICE, "token"))
        except DeadlineError as error:
            return error.code
        finally:
            given_up.set()

    def unhurried(bare: object) -> object:
        return (yield type(bare)(store, interactive=True, timeout=60).get(SERVICE, "token"))

    def user() -> None:
        given_up.wait(60)
        dialogs.wait_for_prompt()
        dialogs.answer_now(PASSWORD_ANSWER)

    hand = threading.Thread(target=user, daemon=True)
    hand.start()
    with under(50):  # before the timeout
        assert hasty.together([hurried, unhurried, unhurried]) == ["ERR_SECRETS_TIMEOUT", "one", "one"]
    hand.join(60)


@pytest.mark.long
def test_get_never_returns_none_for_an_existing_entry_while_the_keyring_is_repeatedly_locked(
    locked: GnomeKeyring, interactive: Caller, prompter: Prompts
) -> None:
    """Locking and reading in turns as fast as both go: a read gives the value or an error for a locked store."""
    locked.unlock_without_prompt()
    prompter(PASSWORD_ANSWER)
    with locked.raw() as raw:
        for _ in range(30):
            raw.lock()
            with contextlib.suppress(LockedError):
                assert interactive.get(SERVICE, "token") == "one"
