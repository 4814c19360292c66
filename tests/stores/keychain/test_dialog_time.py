"""The time of an answered dialog does not count. The Keychain and GNOME's dialog are mocks, and so is the clock."""

import threading
import time
from types import SimpleNamespace

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import DeadlineError
from factorywager.flow import Deadline, request
from harness.servers.gnome_keyring import PASSWORD
from harness.timing import DEADLINE

pytestmark = pytest.mark.external

SERVICE = "com.example.dialogs"


def spend_on_dialogs(monkeypatch, count_dialogs):
    """Let each dialog take 40 seconds, which is more than the default timeout."""
    clock = SimpleNamespace(monotonic=lambda: time.monotonic() + 40 * count_dialogs(), sleep=time.sleep)
    monkeypatch.setattr(request, "time", clock)
    monkeypatch.setattr(request, "_pauses", [])


@pytest.mark.parametrize("timeout", [{}, {"timeout": 60}])
def test_time_spent_in_answered_keychain_dialogs_does_not_count_towards_the_timeout(
    keychain, open_secrets, monkeypatch, timeout
):
    values = {f"name-{number}": "made up" for number in range(5)}
    secrets = open_secrets(keychain.open(), interactive=True, **timeout)
    secrets.set_many(SERVICE, values)
    keychain.become("updated-python")
    spend_on_dialogs(monkeypatch, lambda: keychain.dialogs)
    assert secrets.get_many(SERVICE) == values
    assert keychain.dialogs == 5


def test_unanswered_keychain_dialog_raises_deadline_error_even_without_an_explicit_timeout(
    keychain, open_secrets, monkeypatch
):
    monkeypatch.setattr(request, "DIALOG_SECONDS", DEADLINE)
    keychain.set(locked=1, answer="wait")
    with pytest.raises(DeadlineError, match="within 1 s"):
        open_secrets(keychain.open(), interactive=True).set(SERVICE, "name", "made up")


def test_dialog_gets_two_minutes_with_the_default_timeout_but_not_with_an_explicit_one():
    for timeout, expected in ((request.DEFAULT_TIMEOUT, 120), (30.0, 30)):
        with request.wait_for_dialog(Deadline(Deadline(timeout).to_timeout()), True) as deadline:
            assert deadline.seconds == pytest.approx(expected, abs=20)


def test_get_does_not_time_out_if_the_user_answers_the_gnome_unlock_dialog_slowly(keyring, prompter, monkeypatch):
    keyring.start()
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", keyring.bus.address)
    with Secrets("secret-service", interactive=True) as secrets:
        secrets.set(SERVICE, "name", "made up")
        keyring.lock()
        dialogs, answered = prompter("hang"), []
        spend_on_dialogs(monkeypatch, answered.__len__)

        def answer():
            dialogs.wait_for_prompt()
            while not any(end == float("inf") for _, end in request._pauses) and not done.wait(0.01):
                pass
            answered.append(True)
            dialogs.answer_now(f"password:{PASSWORD}")

        done, person = threading.Event(), threading.Thread(target=answer)
        person.start()
        try:
            assert secrets.get(SERVICE, "name") == "made up"
        finally:
            done.set()
            person.join()
