"""A signal handler that uses the store which it interrupts, and Ctrl-C in the middle of a call."""

import itertools
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from types import FrameType

import pytest

from factorywager import Secrets
from factorywager.errors import ConflictError
from harness.stores import open_store

# An interrupt in the tracer's own lock would leave it locked.
pytestmark = [pytest.mark.external, pytest.mark.unmeasured]

SERVICE = "com.example.signals"
TIMEOUT = 30.0


@pytest.fixture(params=["memory", "secret service", "vault with a key file"])
def secrets(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Secrets]:
    store = open_store(request.param, tmp_path, request.getfixturevalue)
    with Secrets(store, service=SERVICE, interactive=False, timeout=TIMEOUT) as secrets:
        secrets.set(SERVICE, "token", "one")
        yield secrets
        for info in secrets.list():
            secrets.delete(info.name)


@contextmanager
def _alarms(handler: Callable[[], object], seconds: float) -> Iterator[None]:
    def act(number: int, frame: FrameType | None) -> None:
        handler()

    before = signal.signal(signal.SIGALRM, act)
    signal.setitimer(signal.ITIMER_REAL, seconds, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)


@pytest.mark.parametrize("cache", [None, 60])
def test_get_in_a_signal_handler_does_not_block_on_the_call_that_it_interrupted(
    secrets: Secrets, cache: float | None
) -> None:
    answers: list[object] = []
    facade = Secrets(secrets.operations.store, service=SERVICE, interactive=False, timeout=TIMEOUT, cache=cache)
    longest = 0.0

    def handler() -> None:
        nonlocal longest
        began = time.monotonic()
        try:
            answers.append(facade.get("token"))
        except ConflictError as error:
            answers.append(error)
        longest = max(longest, time.monotonic() - began)

    with _alarms(handler, 0.0013):
        for turn in itertools.count():
            facade.set(SERVICE, f"other{turn % 3}", "two")
            assert facade.get("token") == "one"
            assert facade.get_many(SERVICE, ["token"]) == {"token": "one"}
            if len(answers) > 300:
                break
    refusals = [answer for answer in answers if isinstance(answer, ConflictError)]
    assert all("already" in str(error) and error.hint for error in refusals)
    assert {answer for answer in answers if answer not in refusals} <= {"one"}
    assert longest < TIMEOUT / 2, "a handler waited for the call that it interrupted"
    assert facade.get("token") == "one"


# Python drops what is raised in a `__del__`, where Ctrl-C may come too.
@pytest.mark.long
@pytest.mark.filterwarnings("ignore::pytest.PytestUnraisableExceptionWarning")
def test_client_stays_usable_after_keyboard_interrupts_during_calls(secrets: Secrets) -> None:
    large = "x" * 300_000
    interrupted = 0

    def interrupt(number: int, frame: FrameType | None) -> None:
        raise KeyboardInterrupt

    before = signal.getsignal(signal.SIGALRM)
    for turn in range(120):
        try:
            try:
                signal.signal(signal.SIGALRM, interrupt)
                signal.setitimer(signal.ITIMER_REAL, 0.00004 * (turn + 1))
                secrets.set(SERVICE, "large", large)
                secrets.get("large")
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
        except KeyboardInterrupt:
            interrupted += 1
        signal.signal(signal.SIGALRM, before)
        began = time.monotonic()
        assert secrets.get("token") == "one"
        secrets.set(SERVICE, "after", str(turn))
        assert secrets.get("after") == str(turn)
        assert time.monotonic() - began < TIMEOUT / 2
    assert interrupted > 5
    results: list[object] = []
    thread = threading.Thread(target=lambda: results.append(secrets.get("token")), daemon=True)
    thread.start()
    thread.join(TIMEOUT + 5)
    assert results == ["one"], "another thread cannot use it any more"
