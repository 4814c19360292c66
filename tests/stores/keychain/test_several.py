"""Several keychains, of which CI often makes one the default: what is set is read, and what is deleted is gone."""

import warnings

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import AccessDeniedError, HistoryWarning
from harness.platforms.keychain import KeychainDouble

pytestmark = pytest.mark.external

SERVICE = "com.example.keychain"

# The search list, and the default keychain, to which `security default-keychain -s` does not add it.
LISTS = [("login,build", "build"), ("build,login", "build"), ("login", "build")]


@pytest.fixture
def secrets(keychain: KeychainDouble) -> Secrets:
    """On a login keychain with one entry, before another keychain became the default."""
    secrets = Secrets(keychain.open(), interactive=False, timeout=60)
    secrets.set(SERVICE, "token", "of login")
    return secrets


@pytest.mark.parametrize(("search", "default"), LISTS)
def test_set_values_are_read_back_with_any_search_list(
    secrets: Secrets, keychain: KeychainDouble, search: str, default: str
) -> None:
    keychain.set(search=search, default=default)
    for name in ("token", "fresh"):
        for value in ("one", "two"):
            secrets.set(SERVICE, name, value)
            assert secrets.get(SERVICE, name) == value
    assert [info.name for info in secrets.list(SERVICE)] == ["fresh", "token"]
    assert secrets.get_many(SERVICE) == {"fresh": "two", "token": "two"}


@pytest.mark.parametrize(("search", "default"), LISTS)
def test_delete_removes_the_entry_from_every_keychain(
    secrets: Secrets, keychain: KeychainDouble, search: str, default: str
) -> None:
    keychain.set(search="build", default="build")
    secrets.set(SERVICE, "token", "of build")
    keychain.set(search=search, default=default)
    with pytest.warns(HistoryWarning, match="was stored in 2 keychains") as told:
        assert secrets.delete(SERVICE, "token") is True
    assert all(f"Keychains/{name}.keychain-db" in str(told[0].message) for name in ("login", "build"))
    assert secrets.get(SERVICE, "token") is None
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        assert secrets.delete(SERVICE, "token") is False


@pytest.mark.parametrize(("search", "default"), LISTS)
def test_get_or_create_returns_an_existing_entry_from_any_keychain_in_the_search_list(
    secrets: Secrets, keychain: KeychainDouble, search: str, default: str
) -> None:
    keychain.set(search=search, default=default)
    assert secrets.get_or_create(SERVICE, "token", lambda: "made anew") == "of login"
    assert secrets.get_or_create(SERVICE, "fresh", lambda: "made anew") == "made anew"


def test_set_does_not_change_a_shadowed_entry_in_a_later_keychain(secrets: Secrets, keychain: KeychainDouble) -> None:
    keychain.set(search="build", default="build")
    secrets.set(SERVICE, "token", "of build")
    keychain.set(search="build,login")
    secrets.set(SERVICE, "token", "new")
    keychain.set(search="login", default="login")
    assert secrets.get(SERVICE, "token") == "of login"


def test_entry_in_a_read_only_system_keychain_can_be_shadowed_by_set_but_not_deleted(
    secrets: Secrets, keychain: KeychainDouble
) -> None:
    keychain.set(search="system", default="system")
    secrets.set(SERVICE, "proxy", "of all")
    keychain.set(search="login,system", default="login", read_only="system")
    secrets.set(SERVICE, "proxy", "mine")
    assert secrets.get(SERVICE, "proxy") == "mine"
    with pytest.raises(AccessDeniedError, match="-61"):  # `get` would find the other one
        secrets.delete(SERVICE, "proxy")
    assert secrets.get(SERVICE, "proxy") == "mine"


def test_failed_delete_across_keychains_leaves_the_value_that_get_returns_unchanged(
    secrets: Secrets, keychain: KeychainDouble
) -> None:
    keychain.set(search="build", default="build")
    secrets.set(SERVICE, "token", "of build")
    keychain.set(search="login,build", read_only="login")
    with pytest.raises(AccessDeniedError) as caught:
        secrets.delete(SERVICE, "token")
    assert "already deleted from /Users/made-up/Library/Keychains/build.keychain-db" in (caught.value.hint or "")
    assert secrets.get(SERVICE, "token") == "of login"
