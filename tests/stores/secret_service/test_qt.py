"""KWallet and KeePassXC, the real programs, where they differ from GNOME Keyring."""

from collections.abc import Callable, Iterator
from typing import cast

import pytest

from factorywager import Secrets
from factorywager.errors import CorruptError, DeadlineError, InteractionNotAllowedError, UnreadableWarning
from factorywager.flow import Deadline, blocking
from factorywager.stores.secret_service import session
from factorywager.stores.secret_service.states import RETRIES, RetryPolicy
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Terms
from harness.caller import Caller
from harness.servers.bus import Bus
from harness.servers.daemon import Daemon
from harness.servers.keepassxc import KeePassXC
from harness.servers.kwallet import KWallet
from harness.servers.raw_service import bun_attributes
from harness.timing import DEADLINE, GRACE, under

from .conftest import put
from .verbs import SERVICE, VERBS

pytestmark = pytest.mark.external


@pytest.fixture(params=[KWallet, KeePassXC])
def daemon(request: pytest.FixtureRequest, bus: Bus) -> Iterator[Daemon]:
    """Unlocked, with ``token`` = ``one``."""
    daemon: Daemon = request.param(bus).start()
    with daemon.raw() as raw:
        put(raw, "token", b"one")
    yield daemon
    daemon.stop()


@pytest.fixture
def kwallet(bus: Bus) -> Iterator[KWallet]:
    daemon = KWallet(bus)
    yield daemon
    daemon.stop()


@pytest.mark.long
def test_client_opens_a_new_session_if_the_daemon_no_longer_knows_the_current_one(daemon: Daemon) -> None:
    store = SecretServiceStore()
    secrets = Secrets(store, interactive=True, timeout=60)
    for act in (
        lambda: secrets.get(SERVICE, "token"),
        lambda: secrets.get_many(SERVICE)["token"],
        lambda: secrets.set(SERVICE, "token", "one"),
    ):
        assert act() in ("one", None)
        link = blocking.run(store._connections.obtain(Deadline(20)))
        link.session += "0"
        assert act() in ("one", None)
        assert secrets.get(SERVICE, "token") == "one"
    secrets.close()


def test_handshake_regenerates_a_public_key_from_which_kwallet_would_derive_a_wrong_session_key(
    kwallet: KWallet, monkeypatch: pytest.MonkeyPatch
) -> None:
    """One that begins with 0xFF and a byte from 0x80 on: it agrees on another key, and might store nonsense."""
    kwallet.start()
    misread = [0xE2E8C79C262D9D551B17A7547AAC3FA2DA97A917] * 4
    draw = session._generate_exponent
    monkeypatch.setattr(session, "_generate_exponent", lambda: misread.pop() if misread else draw())
    monkeypatch.setitem(
        cast(dict[str, RetryPolicy], RETRIES), "session lost", RETRIES["session lost"]._replace(max_retries=0)
    )
    with Secrets("secret-service", interactive=True, timeout=60) as secrets:
        secrets.set(SERVICE, "token", "one")
        assert secrets.get(SERVICE, "token") == "one"
    assert not misread


@pytest.mark.long
def test_caching_is_disabled_for_kwallet_and_keepassxc(daemon: Daemon) -> None:
    """Neither guarantees the order of its signals, so no value and no item path is cached."""
    store = SecretServiceStore()
    assert blocking.run(store.stamps(Terms(Deadline(20), False))) is None
    assert Secrets(store, interactive=False).get(SERVICE, "token") == "one"
    assert blocking.run(store._connections.obtain(Deadline(20))).paths._paths == {}
    store.close()


@pytest.mark.long
def test_doctor_identifies_the_daemon_by_name(daemon: Daemon) -> None:
    store = SecretServiceStore()
    found = {finding.what: finding for finding in blocking.run(store.examine(Terms(Deadline(20), False)))}
    assert type(daemon).__name__ in found["daemon"].detail
    assert found["default collection"].state == "ok"
    daemon.lock()
    found = {finding.what: finding for finding in blocking.run(store.examine(Terms(Deadline(20), False)))}
    assert type(daemon).__name__ in (found["default collection"].hint or "")
    store.close()


# --- KWallet ------------------------------------------------------------------------------------------


def test_wallet_opened_at_login_works_without_a_dialog(kwallet: KWallet, secrets: Caller) -> None:
    """It reports that it is locked, and returns a prompt, which shows no dialog."""
    kwallet.start(unlocked=False)
    kwallet._login()
    with kwallet.raw() as raw:
        assert raw.locked()
    secrets.set(SERVICE, "token", "one")
    assert secrets.get(SERVICE, "token") == "one"


def test_a_value_that_kwallet_lost_is_an_error_and_not_an_empty_value(kwallet: KWallet, secrets: Caller) -> None:
    kwallet.start()
    before = kwallet.file.read_bytes()
    secrets.set(SERVICE, "token", "one")
    kwallet.kill()
    kwallet.file.write_bytes(before)  # as if it had ended before it wrote this file
    kwallet.start()
    with pytest.raises(CorruptError) as caught:
        secrets.get(SERVICE, "token")
    assert caught.value.hint
    with pytest.warns(UnreadableWarning):
        found = secrets.get_many(SERVICE)
    assert found == {}
    with pytest.raises(CorruptError):
        found["token"]
    secrets.set(SERVICE, "token", "two")
    assert secrets.get(SERVICE, "token") == "two"
    assert secrets.delete(SERVICE, "token") is True


# --- KeePassXC ----------------------------------------------------------------------------------------


@pytest.mark.long
def test_operations_fail_without_user_confirmation_if_keepassxc_requires_it_for_the_item(
    bus: Bus, secrets: Caller, open_secrets: Callable[..., Caller]
) -> None:
    daemon = KeePassXC(bus, confirm=True).start()
    try:
        with daemon.raw() as raw:
            put(raw, "token", b"one")
        for verb in ("get", "get_many", "set", "delete"):
            with under(GRACE), pytest.raises(InteractionNotAllowedError):
                VERBS[verb][0](secrets)
        hasty = open_secrets("secret-service", interactive=True, timeout=DEADLINE)
        with under(DEADLINE + GRACE), pytest.raises(DeadlineError):
            hasty.get(SERVICE, "token")
        secrets.set(SERVICE, "own", "mine")
        assert secrets.get(SERVICE, "own") == "mine"
    finally:
        daemon.stop()


@pytest.mark.long
def test_keepassxc_overwrites_another_programs_item_without_a_prompt(bus: Bus, secrets: Caller) -> None:
    daemon = KeePassXC(bus).start()
    try:
        with daemon.raw() as raw:
            put(raw, "token", b"one")
            with under(GRACE):
                secrets.set(SERVICE, "token", "two")
            (item,) = raw.search(bun_attributes(SERVICE, "token"))
            assert raw.value(item) == b"two"
        with pytest.raises(InteractionNotAllowedError):
            secrets.delete(SERVICE, "token")
        assert secrets.get(SERVICE, "token") == "two"
    finally:
        daemon.stop()
