"""No value is lost or mixed up when the keyring, a mock, changes or fails in the middle of an operation."""

from collections.abc import Callable, Iterator
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import LockedError, PlatformError, UnavailableError
from factorywager.testing import FakeSecretService, Fault
from factorywager.testing.secret_service.keyring import LOGIN

from .operations import NAME, NEW, OLD, SERVICE

pytestmark = pytest.mark.external


gnome_keyring = pytest.mark.parametrize("daemon", ["gnome-keyring"])
kwallet = pytest.mark.parametrize("daemon", ["kwallet"])


@pytest.fixture
def secrets(fake: FakeSecretService) -> Iterator[Secrets]:
    with Secrets("secret-service", service=SERVICE, interactive=False, timeout=60) as secrets:
        yield secrets


@pytest.fixture
def intercept(fake: FakeSecretService, monkeypatch: pytest.MonkeyPatch) -> Callable[..., None]:
    """Run an action at the next call of a D-Bus method. If it returns a reply, the daemon never sees the call."""
    answer, actions = fake.bus.daemon._answer, {}

    def intercepted(path: str, interface: str, member: str, *rest: Any) -> Any:
        return actions.pop(member, lambda: None)() or answer(path, interface, member, *rest)

    monkeypatch.setattr(fake.bus.daemon, "_answer", intercepted)
    return actions.__setitem__


@gnome_keyring
def test_set_fails_if_the_daemon_replies_to_create_item_without_an_item(
    fake: FakeSecretService, secrets: Secrets, intercept: Callable[..., None]
) -> None:
    intercept("CreateItem", lambda: ("oo", ("/", "/")))
    with pytest.raises(PlatformError, match="did not store the secret"):
        secrets.set(NAME, NEW)
    assert fake.values(SERVICE, NAME) == [OLD.encode()]


@kwallet
def test_set_writes_again_if_the_daemon_returns_an_item_without_attributes(
    fake: FakeSecretService, secrets: Secrets, intercept: Callable[..., None]
) -> None:
    stray = fake.put(SERVICE, "new", b"made-up")
    stray.attributes.clear()
    intercept("CreateItem", lambda: ("oo", (stray.path, "/")))
    secrets.set("new", NEW)
    assert (fake.values(SERVICE, "new"), fake.keyring.find(stray.path)) == ([NEW.encode()], None)


@gnome_keyring
def test_get_many_omits_a_keyring_item_that_is_reused_for_a_different_secret_during_the_read(
    fake: FakeSecretService, secrets: Secrets, intercept: Callable[..., None]
) -> None:
    item = fake.put(SERVICE, "reused", b"made-up")

    def reuse() -> None:
        item.attributes["account"], item.value = "unrelated", b"made-up-unrelated"
        fake.bus.daemon._signal(fake.keyring.collections[LOGIN], "ItemChanged", item.path)

    intercept("GetSecrets", reuse)
    assert secrets.get_many(SERVICE, [NAME, "reused"]) == {NAME: OLD}


@kwallet
def test_get_many_raises_locked_error_if_the_keyring_locks_during_the_read(
    fake: FakeSecretService, secrets: Secrets, intercept: Callable[..., None]
) -> None:
    """The error for a lost value advises replacing or deleting it."""
    intercept("GetSecrets", fake.lock)
    with pytest.raises(LockedError):
        secrets.get_many(SERVICE, [NAME, "other"])
    fake.lock(False)
    assert secrets.get(NAME) == OLD


@gnome_keyring
def test_a_failing_keyring_is_not_replaced_by_the_vault(fake: FakeSecretService) -> None:
    fake.arm(Fault.DISCONNECTS, "OpenSession")
    with Secrets(service=SERVICE, interactive=False, timeout=60) as secrets:
        with pytest.raises(UnavailableError):
            secrets.set(NAME, NEW)
        fake.disarm()
        assert secrets.get(NAME) == OLD
