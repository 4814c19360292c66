"""Facades on the Secret Service, with deadlines that a test can wait for."""

from collections.abc import Callable, Iterator

import pytest

from harness.caller import Caller
from harness.process import eventually
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.kwallet import KWallet
from harness.servers.raw_service import RawService, bun_attributes

from .verbs import SERVICE


@pytest.hookimpl(tryfirst=True)  # before pytest reads the marks
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Both facades end in the same flows, so a daemon is started for every verb of one; the other's are `long`."""
    for item in items:
        parameters = item.callspec.params if hasattr(item, "callspec") and "test_locked" in item.nodeid else {}
        if "verb" in parameters and parameters["facade"] == "asyncio":
            item.add_marker(pytest.mark.long)


@pytest.fixture
def secrets(bus: Bus, open_secrets: Callable[..., Caller]) -> Caller:
    """May show no prompt, and has all the time a healthy daemon could need."""
    return open_secrets("secret-service", interactive=False, timeout=60)


@pytest.fixture
def interactive(bus: Bus, open_secrets: Callable[..., Caller]) -> Caller:
    """May show prompts."""
    return open_secrets("secret-service", interactive=True, timeout=60)


@pytest.fixture
def locked(keyring: GnomeKeyring) -> GnomeKeyring:
    """A keyring whose login collection holds ``token`` = ``one`` and is locked."""
    keyring.start()
    with keyring.raw() as raw:
        put(raw, "token", b"one")
    keyring.lock()
    return keyring


@pytest.fixture
def filled(keyring: GnomeKeyring) -> GnomeKeyring:
    """The same, unlocked."""
    keyring.start()
    with keyring.raw() as raw:
        put(raw, "token", b"one")
    return keyring


@pytest.fixture
def wallet(request: pytest.FixtureRequest, bus: Bus) -> Iterator[KWallet]:
    daemon = KWallet(bus, **getattr(request, "param", {})).start()
    yield daemon
    daemon.stop()


def put(raw: RawService, name: str, value: bytes) -> None:
    raw.create(bun_attributes(SERVICE, name), value, label=f"{SERVICE}/{name}", replace=True)


def wait_until_unlocked(keyring: GnomeKeyring) -> None:
    with keyring.raw() as raw:
        eventually(lambda: not raw.locked(), "the keyring is unlocked")
