"""``auto`` uses the OS store if available, else the vault, with one warning. A locked keyring is no fallback."""

import warnings
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.errors import DeadlineError, FallbackWarning, InteractionNotAllowedError, UnavailableError
from harness.caller import Caller
from harness.servers.bus import Bus
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.raw_service import bun_attributes
from harness.timing import DEADLINE, GRACE, under

from .verbs import SERVICE

pytestmark = pytest.mark.external


def _vault_of(bus: Bus) -> Path:
    return Path(bus.variables["FACTORYWAGER_HOME"], "vault.header")


def test_auto_uses_the_os_store_if_it_is_available(filled: GnomeKeyring, open_secrets: Callable[..., Caller]) -> None:
    secrets = open_secrets("auto", interactive=False)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert secrets.get(SERVICE, "token") == "one"
        secrets.set(SERVICE, "other", "two")
    with filled.raw() as raw:
        assert len(raw.search(bun_attributes(SERVICE, "other"))) == 1
    assert not _vault_of(filled.bus).exists()


def test_auto_falls_back_to_the_vault_and_warns_once_without_a_keyring(
    bus: Bus, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets("auto", interactive=False)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        secrets.set(SERVICE, "token", "one")
        assert secrets.get(SERVICE, "token") == "one"
        assert [info.store for info in secrets.list(SERVICE)] == ["vault"]
    (said,) = (str(one.message) for one in caught if one.category is FallbackWarning)
    assert f"~/{_vault_of(bus).parent.name}." in said
    assert _vault_of(bus).exists()


def test_auto_falls_back_to_the_vault_without_a_session_bus(
    own_environment: None, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets("auto", interactive=False)
    with pytest.warns(FallbackWarning, match="no D-Bus session bus"):
        secrets.set(SERVICE, "token", "one")
    assert secrets.get(SERVICE, "token") == "one"


def test_auto_fails_instead_of_falling_back_if_the_keyring_is_locked(
    locked: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets("auto", interactive=False)
    for call in (lambda: secrets.set(SERVICE, "token", "two"), lambda: secrets.get(SERVICE, "token")):
        with pytest.raises(InteractionNotAllowedError):
            call()
    assert not _vault_of(locked.bus).exists()


def test_auto_fails_instead_of_falling_back_if_the_daemon_is_frozen(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    secrets = open_secrets("auto", interactive=False, timeout=DEADLINE)
    filled.freeze()
    with under(DEADLINE + GRACE), pytest.raises(DeadlineError):
        secrets.set(SERVICE, "token", "two")
    filled.thaw()
    secrets.operations.timeout = 60
    assert secrets.get(SERVICE, "token") == "one"
    assert not _vault_of(filled.bus).exists()


def test_auto_store_does_not_switch_to_the_vault_if_the_daemon_dies_after_first_use(
    filled: GnomeKeyring, open_secrets: Callable[..., Caller]
) -> None:
    """Entries must not spread over two stores because a daemon was restarted."""
    secrets = open_secrets("auto", interactive=False)
    assert secrets.get(SERVICE, "token") == "one"
    filled.kill()
    with pytest.raises(UnavailableError):
        secrets.set(SERVICE, "token", "two")
    assert not _vault_of(filled.bus).exists()
    filled.start()
    assert secrets.get(SERVICE, "token") == "one"
