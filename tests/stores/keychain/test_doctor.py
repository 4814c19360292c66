"""The Keychain in `doctor` and in ``auto``, and its absence on other systems. The Keychain is a mock."""

import sys
import warnings
from functools import partial
from pathlib import Path

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import FallbackWarning, UnavailableError
from factorywager.flow import Deadline
from factorywager.flow.blocking import run
from factorywager.model.settings import Settings
from factorywager.stores.abilities import Diagnosis
from factorywager.stores.keychain.store import KeychainStore
from factorywager.stores.provider import is_supported
from factorywager.stores.registry import BUILT_IN, open_store
from factorywager.stores.store import Terms
from harness.platforms.keychain import KeychainDouble

pytestmark = pytest.mark.external

SERVICE = "com.example.keychain"


def _findings(store: KeychainStore) -> dict[str, Diagnosis]:
    return {finding.what: finding for finding in run(store.examine(Terms(Deadline(20), False)))}


def test_doctor_reports_an_unlocked_keychain_as_ok(keychain: KeychainDouble) -> None:
    found = _findings(keychain.open())
    assert [finding.state for finding in found.values()] == ["ok", "ok"]
    assert "login.keychain-db is unlocked" in found["default keychain"].detail
    assert found["signature"].detail == "org.python.python, signed by team BMM5U3QVKW"


def test_doctor_reports_a_locked_keychain_without_a_dialog(keychain: KeychainDouble) -> None:
    keychain.set(locked=1)
    found = _findings(keychain.open())["default keychain"]
    assert (found.state, found.detail.split()[-1]) == ("note", "locked")
    assert "security unlock-keychain" in (found.hint or "")
    assert keychain.dialogs == 0


def test_doctor_notes_a_default_keychain_outside_the_search_list(keychain: KeychainDouble) -> None:
    keychain.set(default="build")
    found = _findings(keychain.open())["default keychain"]
    assert (found.state, found.detail.split("/")[-1]) == ("note", "build.keychain-db is not in the search list")


@pytest.mark.parametrize(("signature", "words"), [("adhoc", "an ad hoc signature"), ("none", "not signed")])
def test_doctor_notes_an_unsigned_or_ad_hoc_signed_python(keychain: KeychainDouble, signature: str, words: str) -> None:
    keychain.set(signature=signature)
    found = _findings(keychain.open())["signature"]
    assert found.state == "note"
    assert words in found.detail
    assert "store init --mode sealed" in (found.hint or "")


def test_doctor_reports_a_missing_default_keychain_as_a_problem_with_a_hint(keychain: KeychainDouble) -> None:
    keychain.set(no_default=1)
    found = _findings(keychain.open())
    assert found["default keychain"].state == "problem"
    assert "security default-keychain" in (found["default keychain"].hint or "")


@pytest.mark.skipif(sys.platform == "darwin", reason="there it is")
def test_keychain_store_is_unavailable_on_other_systems() -> None:
    store = KeychainStore()
    secrets = Secrets(store, interactive=False)
    for call in (lambda: secrets.get(SERVICE, "token"), lambda: secrets.set(SERVICE, "token", "one")):
        with pytest.raises(UnavailableError) as caught:
            call()
        assert "FACTORYWAGER_STORE" in (caught.value.hint or "")
    assert {finding.state for finding in _findings(store).values()} == {"problem"}


def test_keychain_is_unavailable_if_the_framework_lacks_a_function(keychain: KeychainDouble) -> None:
    store = KeychainStore(keychain.paths[0], keychain.paths[0])
    with pytest.raises(UnavailableError):
        Secrets(store, interactive=False).get(SERVICE, "token")


# --- auto ---------------------------------------------------------------------------------------------


@pytest.fixture
def mac(keychain: KeychainDouble, monkeypatch: pytest.MonkeyPatch) -> KeychainDouble:
    """A machine whose own store is the double."""
    if sys.platform != "darwin":  # the kernel rejects it, so fsync follows
        monkeypatch.setattr("fcntl.F_FULLFSYNC", 51, raising=False)
    monkeypatch.setattr(sys, "platform", "darwin")
    monkeypatch.setattr("factorywager.stores.keychain.store.KeychainStore", partial(KeychainStore, *keychain.paths))
    return keychain


def test_auto_store_selects_the_keychain_on_macos(mac: KeychainDouble) -> None:
    auto = open_store(Settings.current(store="auto"))
    secrets = Secrets(auto, interactive=False)
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        secrets.set(SERVICE, "token", "one")
    assert (auto.chosen.name, auto.reason) == ("keychain", "found a default keychain")
    assert Secrets("keychain", interactive=False).get(SERVICE, "token") == "one"


def test_auto_store_falls_back_to_the_vault_if_there_is_no_keychain(mac: KeychainDouble) -> None:
    mac.set(no_default=1)
    secrets = Secrets("auto", interactive=False)
    with pytest.warns(FallbackWarning, match="no default keychain found"):
        secrets.set(SERVICE, "token", "one")
    assert secrets.get(SERVICE, "token") == "one"


def test_auto_store_fails_instead_of_falling_back_to_the_vault_if_the_keychain_is_locked(mac: KeychainDouble) -> None:
    mac.set(locked=1)
    from factorywager.errors import InteractionNotAllowedError

    with pytest.raises(InteractionNotAllowedError):
        Secrets("auto", interactive=False).set(SERVICE, "token", "one")


def test_sealed_vault_stores_only_its_key_in_the_keychain(mac: KeychainDouble, tmp_path: Path) -> None:
    from factorywager.model.ref import VAULT_KEYS_SERVICE
    from factorywager.stores.vault.admin import VaultAdmin
    from factorywager.stores.vault.store import VaultStore
    from factorywager.stores.vault.wire import Mode

    vault = VaultStore(tmp_path / "vault")
    run(VaultAdmin(vault.access).init(Mode.SEALED, Terms(Deadline(20), False)))
    secrets = Secrets(vault, interactive=False)
    secrets.set_many(SERVICE, {f"name{number}": "made-up" for number in range(10)})
    assert len(Secrets("keychain", interactive=False).list(VAULT_KEYS_SERVICE)) == 1
    assert Secrets(VaultStore(tmp_path / "vault"), interactive=False).get(SERVICE, "name3") == "made-up"
    vault.close()


def test_linux_macos_and_windows_each_have_exactly_one_native_store(monkeypatch: pytest.MonkeyPatch) -> None:
    for platform in ("linux", "darwin", "win32"):
        monkeypatch.setattr(sys, "platform", platform)
        assert len([provider for provider in BUILT_IN if provider.native and is_supported(provider)]) == 1
