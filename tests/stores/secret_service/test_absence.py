"""No daemon, no bus, a daemon that dies, comes back, or stops answering."""

import asyncio
import contextlib
import threading
from collections.abc import Callable

import pytest

from factorywager import AsyncSecrets, Secrets
from factorywager.errors import DeadlineError, StoreError, UnavailableError
from harness.caller import Caller
from harness.process import eventually
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.timing import DEADLINE, GRACE, under

from .verbs import SERVICE, VERBS

pytestmark = pytest.mark.external


@pytest.mark.parametrize("verb", VERBS)
def test_operations_raise_unavailable_if_no_daemon_is_running(bus: Bus, secrets: Caller, verb: str) -> None:
    with under(GRACE), pytest.raises(UnavailableError):
        VERBS[verb][0](secrets)


def test_client_works_once_the_keyring_daemon_starts_after_a_failed_call(
    keyring: GnomeKeyring, secrets: Caller
) -> None:
    with pytest.raises(UnavailableError):
        secrets.set(SERVICE, "token", "one")
    keyring.start()
    secrets.set(SERVICE, "token", "one")
    assert secrets.get(SERVICE, "token") == "one"


def test_get_returns_the_value_or_raises_unavailable_if_the_daemon_restarts_during_the_call(
    filled: GnomeKeyring, secrets: Caller
) -> None:
    """Between the failure and the retry there may be a new daemon: then the caller never hears of it."""
    secrets.get(SERVICE, "token")
    filled.freeze()
    restarter = threading.Timer(0.3, filled.restart)
    restarter.start()
    try:
        value = secrets.get(SERVICE, "token")
    except UnavailableError:
        value = "one"  # there was no daemon yet when it asked again
    restarter.join()
    assert value == "one"
    assert secrets.get(SERVICE, "token") == "one"


@pytest.mark.long
def test_acknowledged_writes_survive_daemon_kills_under_load(filled: GnomeKeyring, secrets: Caller) -> None:
    """Writers go on while the daemon is killed and started again; no acknowledged value may be missing after."""
    acknowledged: dict[str, str] = {}
    unexpected: list[BaseException] = []
    over = threading.Event()

    def write(number: int) -> None:
        mine = Secrets("secret-service", interactive=False, timeout=60)
        turn = 0
        while not over.is_set():
            name, value = f"writer{number}-{turn % 7}", f"turn {turn}"
            turn += 1
            # until it is acknowledged, either value may be the stored one
            acknowledged.pop(name, None)
            try:
                mine.set(SERVICE, name, value)
            except UnavailableError:
                over.wait(0.01)
                continue
            except BaseException as error:
                unexpected.append(error)
                return
            acknowledged[name] = value
        mine.close()

    writers = [threading.Thread(target=write, args=(number,), daemon=True) for number in range(3)]
    for writer in writers:
        writer.start()
    for _ in range(3):
        enough = len(acknowledged)
        eventually(lambda: len(acknowledged) > 3 or len(acknowledged) > enough, "the writers write")  # noqa: B023
        filled.restart()
    eventually(lambda: acknowledged, "a value is acknowledged")
    over.set()
    for writer in writers:
        writer.join(60)
        assert not writer.is_alive()
    assert unexpected == []
    assert acknowledged
    stored = secrets.get_many(SERVICE)
    assert {name: stored.get(name) for name in acknowledged} == acknowledged


# --- stopped ------------------------------------------------------------------------------------------


def _read_without_hurry(hasty: Caller) -> str | None:
    """Read with the same client but a long timeout, where the call must succeed."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(hasty.operations, "timeout", 60)
        return hasty.get(SERVICE, "token")


def test_first_call_to_a_frozen_daemon_times_out_and_later_calls_work(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    hasty = open_secrets("secret-service", interactive=False, timeout=DEADLINE)
    filled.freeze()
    with under(DEADLINE + GRACE), pytest.raises(DeadlineError):
        hasty.get(SERVICE, "token")
    filled.thaw()
    assert _read_without_hurry(hasty) == "one"


def test_fifty_calls_to_a_stopped_daemon_all_end_at_their_deadline(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    hasty = open_secrets("secret-service", interactive=False, timeout=DEADLINE)
    _read_without_hurry(hasty)
    filled.freeze()

    def reader(facade):
        try:
            return (yield facade.get(SERVICE, "token"))
        except DeadlineError as error:
            return error.code

    with under(DEADLINE + GRACE + 1):  # fifty threads on two cores
        assert hasty.together([reader] * 50) == ["ERR_SECRETS_TIMEOUT"] * 50
    filled.thaw()
    assert _read_without_hurry(hasty) == "one"


@pytest.mark.parametrize("hurried_first", [True, False])
def test_short_timeout_of_one_reader_does_not_fail_other_readers(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller], hurried_first: bool
) -> None:
    """Readers of one entry share what goes over the wire, and nothing of their deadlines."""
    from factorywager.stores.secret_service.store import SecretServiceStore

    store = SecretServiceStore()
    hasty = open_secrets(store, interactive=False, timeout=DEADLINE)
    assert _read_without_hurry(hasty) == "one"
    given_up = threading.Event()

    def hurried(facade):
        try:
            return (yield facade.get(SERVICE, "token"))
        except DeadlineError as error:
            return error.code
        finally:
            given_up.set()

    def unhurried(facade):
        return (yield type(facade)(store, interactive=False, timeout=60).get(SERVICE, "token"))

    def thaw() -> None:
        given_up.wait(60)
        filled.thaw()

    filled.freeze()
    thawer = threading.Thread(target=thaw, daemon=True)
    thawer.start()
    chains = [hurried, *[unhurried] * 5] if hurried_first else [*[unhurried] * 5, hurried]
    with under(50):  # before the timeout
        outcomes = hasty.together(chains)
    thawer.join(60)
    assert sorted(outcomes) == ["ERR_SECRETS_TIMEOUT", *["one"] * 5]


def test_get_and_set_raise_deadline_error_while_the_session_bus_is_frozen(
    filled: GnomeKeyring, bus: Bus, open_secrets: Callable[..., Caller]
) -> None:
    hasty = open_secrets("secret-service", interactive=False, timeout=DEADLINE)
    assert _read_without_hurry(hasty) == "one"
    fresh = open_secrets("secret-service", interactive=False, timeout=DEADLINE)
    bus.freeze()
    try:
        for one in (hasty, fresh):
            with under(DEADLINE + GRACE), pytest.raises(DeadlineError):
                one.get(SERVICE, "token")
        # more than a socket's buffers take, so that writing has to wait as well
        with under(DEADLINE + GRACE), pytest.raises(DeadlineError):
            hasty.set(SERVICE, "large", "x" * 4_000_000)
    finally:
        bus.thaw()
    assert _read_without_hurry(hasty) == "one"


def test_timeout_limits_the_whole_operation_rather_than_each_d_bus_call(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    """A daemon that answers each step just in time must not stretch the operation step by step."""
    hasty = open_secrets("secret-service", interactive=False, timeout=DEADLINE)
    _read_without_hurry(hasty)
    over = threading.Event()

    def stutter() -> None:
        while not over.is_set():
            filled.freeze()
            over.wait(DEADLINE * 0.7)
            filled.thaw()
            over.wait(0.002)

    stutterer = threading.Thread(target=stutter, daemon=True)
    stutterer.start()
    try:
        for _ in range(3):
            with under(DEADLINE + GRACE):
                with contextlib.suppress(DeadlineError):
                    hasty.get_or_create(SERVICE, "stuttered", lambda: "value")
    finally:
        over.set()
        stutterer.join(60)
        filled.thaw()


# --- no bus -------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    "address",
    [None, "unix:path=/nonexistent/bus", "unix:abstract=factorywager-nobody", "tcp:host=localhost,port=1", "nonsense"],
)
@pytest.mark.parametrize("verb", ["get", "set", "list"])
def test_operations_raise_unavailable_without_a_session_bus(
    address: str | None, verb: str, open_secrets: Callable[..., Caller], monkeypatch: pytest.MonkeyPatch
) -> None:
    if address is not None:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", address)
    with under(GRACE), pytest.raises(UnavailableError) as caught:
        VERBS[verb][0](open_secrets("secret-service"))
    assert caught.value.hint


def test_get_raises_unavailable_after_the_bus_dies(filled: GnomeKeyring, bus: Bus, secrets: Caller) -> None:
    assert secrets.get(SERVICE, "token") == "one"
    bus.kill()
    for _ in range(2):
        with under(GRACE), pytest.raises(UnavailableError):
            secrets.get(SERVICE, "token")


def test_get_raises_unavailable_if_the_bus_dies_during_the_call(
    filled: GnomeKeyring, bus: Bus, secrets: Caller
) -> None:
    secrets.get(SERVICE, "token")
    filled.freeze()
    killer = threading.Timer(0.3, bus.kill)
    killer.start()
    with under(GRACE), pytest.raises(UnavailableError):
        secrets.get(SERVICE, "token")
    killer.join()


# --- tasks --------------------------------------------------------------------------------------------


def test_a_canceled_task_leaves_the_connection_usable(filled: GnomeKeyring) -> None:
    async def main() -> list[str | None]:
        secrets = AsyncSecrets("secret-service", interactive=False, timeout=60)
        await secrets.get(SERVICE, "token")
        filled.freeze()
        tasks = [asyncio.ensure_future(secrets.get(SERVICE, "token")) for _ in range(10)]
        for _ in range(10):
            await asyncio.sleep(0)  # each has sent its call
        for task in tasks[::2]:
            task.cancel()
        filled.thaw()
        outcomes = await asyncio.gather(*tasks, return_exceptions=True)
        assert [isinstance(outcome, asyncio.CancelledError) for outcome in outcomes] == [True, False] * 5
        values = [*outcomes[1::2], await secrets.get(SERVICE, "token")]
        await secrets.aclose()
        return values

    assert asyncio.run(main()) == ["one"] * 6


def test_asyncio_wait_for_cancels_a_get_from_a_frozen_daemon_and_the_client_stays_usable(filled: GnomeKeyring) -> None:
    async def main() -> str | None:
        secrets = AsyncSecrets("secret-service", interactive=False, timeout=60)
        await secrets.get(SERVICE, "token")
        filled.freeze()
        with under(GRACE), pytest.raises(TimeoutError):
            await asyncio.wait_for(secrets.get(SERVICE, "token"), 0.2)
        filled.thaw()
        value = await secrets.get(SERVICE, "token")
        await secrets.aclose()
        return value

    assert asyncio.run(main()) == "one"


def test_watch_raises_unavailable_when_the_keyring_daemon_is_killed(filled: GnomeKeyring, secrets: Caller) -> None:
    outcome: list[object] = []

    def follow() -> None:
        try:
            for change in Secrets("secret-service").watch(SERVICE):
                outcome.append(change)
        except StoreError as error:
            outcome.append(error.code)

    follower = threading.Thread(target=follow, daemon=True)
    follower.start()

    def told() -> bool:
        secrets.set(SERVICE, "probe", str(len(outcome)))
        return bool(outcome)

    eventually(told, "the watch is on")
    filled.kill()
    follower.join(60)
    assert not follower.is_alive()
    assert outcome[-1] == "ERR_SECRETS_STORE_UNAVAILABLE"
