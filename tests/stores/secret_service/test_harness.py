"""The harness itself: were a daemon not really locked, or a prompt not really shown, the suites would prove nothing."""

from collections.abc import Callable

import pytest

from harness.mocks.prompter import Prompter
from harness.servers.bus import Bus, CallError
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import NAME, bun_attributes

pytestmark = pytest.mark.external


def test_an_unlocked_keyring_keeps_items_over_a_restart(keyring: GnomeKeyring) -> None:
    keyring.start()
    with keyring.raw() as raw:
        raw.create(bun_attributes("com.example.harness", "a"), b"one")
    keyring.restart()
    with keyring.raw() as raw:
        (item,) = raw.search(bun_attributes("com.example.harness", "a"))
        assert raw.value(item) == b"one"


def test_harness_keyring_rejects_calls_while_locked_and_accepts_them_after_unlock(keyring: GnomeKeyring) -> None:
    keyring.start(unlocked=False)
    with keyring.raw() as raw:
        with pytest.raises(CallError, match="IsLocked"):
            raw.create(bun_attributes("com.example.harness", "a"), b"one")
        keyring.unlock_without_prompt()
        item = raw.create(bun_attributes("com.example.harness", "a"), b"one")
        keyring.lock()
        with pytest.raises(CallError, match="IsLocked"):
            raw.value(item)


def test_harness_keyring_started_without_a_login_has_no_default_collection(keyring: GnomeKeyring) -> None:
    keyring.start_without_login()
    with keyring.raw() as raw:
        assert raw.default() is None


def test_harness_bus_has_no_secret_service_until_one_is_started(bus: Bus) -> None:
    assert bus.owner(NAME) is None


@pytest.mark.long
def test_mock_prompter_receives_the_daemons_prompt(keyring: GnomeKeyring, prompter: Callable[..., Prompter]) -> None:
    keyring.start(unlocked=False)
    double = prompter("dismiss")
    assert double.prompts_after(keyring) == []
    with keyring.raw() as raw:
        _, prompt = raw._service("Unlock", "ao", (["/org/freedesktop/secrets/collection/login"],))
        raw._call(prompt, "org.freedesktop.Secret.Prompt", "Prompt", "s", ("",))
    double.wait_for_prompt()
    assert double.prompts[0]["kind"] == "password"
