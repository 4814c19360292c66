"""The backend beside python-keyring's own, and under the programs that ask it."""

import os
from collections.abc import Callable
from pathlib import Path
from subprocess import CompletedProcess

import pytest
from keyring.backends import SecretService
from keyring.errors import InitError, KeyringLocked, PasswordDeleteError, PasswordSetError

from factorywager.blocking import Secrets
from factorywager.contrib.keyring import Keyring
from harness.servers.gnome_keyring import GnomeKeyring

from .conftest import PASSWORD, USER
from .index import PACKAGE, WHEEL, Index, wheel

pytestmark = pytest.mark.external

Run = Callable[..., CompletedProcess[str]]

CHOSEN = {"PYTHON_KEYRING_BACKEND": "factorywager.contrib.keyring.Keyring"}


# --- among other backends ---------------------------------------------------------------------


@pytest.mark.long
def test_installation_does_not_change_the_default_keyring_backend(keyring: GnomeKeyring, run: Run) -> None:
    code = "import keyring; print(keyring.get_keyring())"
    keyring.start()
    assert run("python", "-c", code).stdout.startswith("keyring.backends.SecretService.Keyring (priority: 5)")
    assert "factorywager.contrib.keyring.Keyring" in run("keyring", "--list-backends").stdout
    without = run("python", "-c", code, DBUS_SESSION_BUS_ADDRESS="disabled:")
    assert without.stdout.startswith("keyring.backends.fail.Keyring")


@pytest.mark.long
def test_backend_works_when_selected_explicitly(vault: Path, run: Run) -> None:
    assert run("keyring", "set", "com.example.tool", "alice", stdin="made up\n", **CHOSEN).returncode == 0
    assert run("keyring", "get", "com.example.tool", "alice", **CHOSEN).stdout == "made up\n"
    assert run("keyring", "get", "com.example.tool", "bob", **CHOSEN).returncode == 1
    assert Secrets().get("com.example.tool", "alice") == "made up"


@pytest.fixture
def theirs(keyring: GnomeKeyring, monkeypatch: pytest.MonkeyPatch) -> SecretService.Keyring:
    """python-keyring's own backend, on the same daemon."""
    keyring.start()
    keyring.bus.enter(monkeypatch)
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    return SecretService.Keyring()


def test_passwords_written_by_python_keyring_are_readable(theirs: SecretService.Keyring) -> None:
    ours = Keyring()
    theirs.set_password("https://example.com/simple/", "alice", "密码 one")
    assert ours.get_password("https://example.com/simple/", "alice") == "密码 one"
    assert ours.get_password("https://example.com/simple/", "bob") is None
    assert ours.get_password("https://example.com/", "alice") is None
    found = ours.get_credential("https://example.com/simple/", None)
    assert found is not None
    assert (found.username, found.password) == ("alice", "密码 one")


@pytest.mark.filterwarnings("ignore:Empty usernames are deprecated")
def test_backend_accepts_none_as_the_username(theirs: SecretService.Keyring) -> None:
    """Python-keyring's own backends take ``None``, though its types do not."""
    for backend in (theirs, Keyring()):
        service = type(backend).__module__
        assert backend.get_password(service, None) is None
        backend.set_password(service, "alice", "made up")
        assert backend.get_password(service, None) == "made up"
        backend.set_password(f"{service}.none", None, "of nobody")
        assert backend.get_password(f"{service}.none", None) == "of nobody"
        backend.delete_password(f"{service}.none", None)
        assert backend.get_password(f"{service}.none", None) is None


def test_set_and_delete_password_also_remove_the_entry_written_by_python_keyrings_backend(
    theirs: SecretService.Keyring,
) -> None:
    ours = Keyring()
    theirs.set_password("com.example.tool", "alice", "old")
    theirs.set_password("com.example.tool", "bob", "his")
    ours.set_password("com.example.tool", "alice", "new")
    assert ours.get_password("com.example.tool", "alice") == "new"
    assert theirs.get_password("com.example.tool", "alice") is None, "the old password can still be read"
    assert theirs.get_password("com.example.tool", "bob") == "his"
    ours.delete_password("com.example.tool", "bob")
    assert ours.get_password("com.example.tool", "bob") is None
    with pytest.raises(PasswordDeleteError):
        ours.delete_password("com.example.tool", "bob")


# --- failures ---------------------------------------------------------------------------------


def test_get_set_and_delete_password_raise_if_the_keyring_is_locked(
    theirs: SecretService.Keyring, keyring: GnomeKeyring, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FACTORYWAGER_INTERACTIVE", "0")
    theirs.set_password("com.example.tool", "alice", "made up")
    keyring.lock()
    with pytest.raises(KeyringLocked):
        Keyring().get_password("com.example.tool", "alice")
    with pytest.raises(PasswordSetError):
        Keyring().set_password("com.example.tool", "alice", "other")
    with pytest.raises(PasswordDeleteError):
        Keyring().delete_password("com.example.tool", "alice")


def test_unavailable_store_raises_keyring_init_error(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", "disabled:")
    with pytest.raises(InitError):
        Keyring().get_password("com.example.tool", "alice")
    with pytest.raises(InitError):
        Keyring().with_properties(store="no such store").get_password("com.example.tool", "alice")


@pytest.mark.parametrize("password", [None, "one\0two", "\ud800"])
def test_set_password_rejects_none_nul_and_surrogates(vault: Path, password: str) -> None:
    with pytest.raises(PasswordSetError):
        Keyring().set_password("com.example.tool", "alice", password)


def test_strings_that_look_percent_encoded_round_trip(vault: Path) -> None:
    ring = Keyring()
    texts = ["%:", "%:%:", "%:a%20b", "%25", "a%20b", "\0", "\ud800", "a\tb"]
    for text in texts:
        ring.set_password(text, text, text if text.isprintable() else "made up")
    for text in texts:
        found = ring.get_credential(text, None)
        assert found is not None
        assert (found.username, found.password) == (text, text if text.isprintable() else "made up")


# --- real users -------------------------------------------------------------------------------


@pytest.mark.long
def test_pip_installs_from_an_index_that_wants_a_password(vault: Path, index: Index, run: Run, tmp_path: Path) -> None:
    pip = ("python", "-m", "pip", "download", "--no-deps", "--no-input", "-d", "got", "-i", index.url)
    asking = (*pip, "--keyring-provider", "import", PACKAGE)
    assert run(*asking, **CHOSEN).returncode != 0
    Keyring().set_password(index.url, USER, PASSWORD)
    done = run(*asking, **CHOSEN)
    assert done.returncode == 0, done.stderr
    assert os.listdir(tmp_path / "got") == [WHEEL]


@pytest.mark.long
def test_twine_uploads_with_the_password_of_the_repository(vault: Path, index: Index, run: Run, tmp_path: Path) -> None:
    (tmp_path / WHEEL).write_bytes(wheel())
    Keyring().set_password(index.upload_url, USER, PASSWORD)
    twine = ("twine", "upload", "--non-interactive", "--disable-progress-bar", "--repository-url", index.upload_url)
    done = run(*twine, WHEEL, **CHOSEN)
    assert done.returncode == 0, done.stdout + done.stderr
    assert index.uploads == 1, done.stdout + done.stderr


def test_get_password_returns_none_for_the_dummy_usernames_that_poetry_looks_up(vault: Path) -> None:
    """The calls that poetry 2.5 makes, seen with a backend that records them.

    It uses whatever comes back for its made-up user as the password of an empty one.
    """
    ring = Keyring()
    assert ring.get_password("python-poetry-check", "python-poetry") is None  # at every command
    ring.set_password("poetry-repository-mine", "__token__", "made up")
    assert ring.get_password("poetry-repository-mine", "__poetry_source_empty_username__") is None
    assert ring.get_password("poetry-repository-mine", "__token__") == "made up"
