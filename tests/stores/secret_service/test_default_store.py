"""The default store is remembered: a process without the keyring fails, and users of earlier releases lose nothing."""

import os
import re
import shutil
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import pytest

from factorywager.blocking import Secrets
from factorywager.errors import UnavailableError
from factorywager.stores.registry import list_other_local_stores
from factorywager.system.bus import address
from harness.command_line import CommandLine
from harness.servers.gnome_keyring import GnomeKeyring
from harness.terminal import Terminal

pytestmark = pytest.mark.external

SERVICE = "com.example.default"


class User:
    """One home, on a desktop with GNOME Keyring and in a job that has only HOME and PATH."""

    def __init__(self, directory: Path, keyring: GnomeKeyring) -> None:
        self.desktop, self.job = CommandLine(directory), CommandLine(directory)
        del self.desktop.env["FACTORYWAGER_HOME"]
        self.job.env = {name: os.environ[name] for name in ("HOME", "PATH", "LANG") if name in os.environ}
        self.record = keyring.bus.home / ".local/share/factorywager/default-store"

    def store_as_released(self, store: str, name: str, value: str) -> None:
        """Earlier releases remembered nothing, and neither does a command that names its store."""
        self.desktop.fw("set", name, "--store", store, "--yes", stdin=value)
        assert not self.record.exists()

    def find_doctor_hints(self) -> list[str]:
        sections = self.desktop.fw("doctor --json").json()["sections"]
        return [each["hint"] for each in sections["auto"] if each["state"] != "ok"]


@pytest.fixture
def user(keyring: GnomeKeyring, tmp_path: Path) -> User:
    keyring.start()
    return User(tmp_path, keyring)


@pytest.fixture
def user_bus(keyring: GnomeKeyring, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The test's own bus, where a login session has its bus."""
    keyring.start()
    directory = tmp_path / str(os.getuid())
    directory.mkdir()
    (directory / "bus").symlink_to(address.session_bus_addresses()[0].path)
    monkeypatch.setattr(address, "_RUNTIME", str(tmp_path))
    monkeypatch.delenv("FACTORYWAGER_HOME")


def _become_job(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("DBUS_SESSION_BUS_ADDRESS")
    monkeypatch.delenv("XDG_RUNTIME_DIR")


@pytest.mark.parametrize("variable", [None, "FACTORYWAGER_HOME", "XDG_DATA_HOME"])
def test_commands_exit_with_10_and_create_no_vault_if_the_remembered_keyring_is_unreachable(
    user: User, variable: str | None, tmp_path: Path
) -> None:
    if variable is not None:
        user.desktop.env[variable] = str(tmp_path / "data")
    user.desktop.fw("set token", stdin="made-up")
    for line in (("get", "token"), ("set", "token"), ("list",)):
        done = user.job.fw(*line, stdin="other", status=10)
        assert "cannot reach the keyring" in done.err
        assert "--store vault" in done.err
    assert list(user.record.parent.glob("vault*")) == []
    assert user.desktop.fw("get token").out == b"made-up\n"


def test_unreachable_keyring_error_gives_a_working_command_to_make_the_vault_the_default(user: User) -> None:
    user.desktop.fw("set token", stdin="made-up")
    (line,) = re.findall(r"`(echo [^`]*)`", user.job.fw("list", status=10).err)
    user.job.shell(line)
    user.job.fw("set other", stdin="in-the-vault")
    assert user.desktop.fw("get other").out == b"in-the-vault\n"


def test_the_vault_stays_the_default_when_a_keyring_appears(user: User) -> None:
    user.job.fw("set token", stdin="made-up")
    assert user.desktop.fw("get token").out == b"made-up\n"
    user.desktop.fw("set other --store secret-service", stdin="named")
    assert user.desktop.fw("get token").out == b"made-up\n"


def test_default_store_is_recorded_only_once_a_secret_is_stored_or_found(user: User) -> None:
    for line, status in (("get token", 3), ("set token --dry-run", 0), ("doctor", 0)):
        user.desktop.fw(line, stdin="made-up", status=status)
        user.job.fw(line, stdin="made-up", status=status)
    user.store_as_released("secret-service", "token", "made-up")
    assert user.desktop.fw("get token").out == b"made-up\n"
    assert user.record.read_text() == "secret-service\n"


def test_job_without_a_keyring_fails_if_undo_data_shows_keyring_use(user: User, tmp_path: Path) -> None:
    (tmp_path / ".env").write_text("API_TOKEN=made-up-8Hq2Zx9LwK4v\n")
    user.desktop.fw("import --yes --store secret-service")
    user.job.fw("run -- true", status=10)
    assert not user.record.exists()


def test_headless_write_to_the_vault_after_an_upgrade_does_not_hide_keyring_secrets_on_the_desktop(user: User) -> None:
    user.store_as_released("secret-service", "token", "in-the-keyring")
    user.job.fw("set other", stdin="in-the-vault")
    assert user.desktop.fw("get token").out == b"in-the-keyring\n"
    assert user.job.fw("get other").out == b"in-the-vault\n"


@pytest.mark.long
def test_secrets_split_between_keyring_and_vault_stay_readable_and_doctors_hint_merges_them(
    user: User, tmp_path: Path
) -> None:
    user.store_as_released("secret-service", "first", "in-the-keyring")
    user.store_as_released("vault", "second", "in-the-vault")
    for _ in range(2):
        assert user.desktop.fw("get first").out == b"in-the-keyring\n"
        assert user.job.fw("get second").out == b"in-the-vault\n"
    (hint,) = user.find_doctor_hints()
    line = 'fw() { "$0" -m factorywager "$@"; }; ' + hint.split("`")[1]
    terminal = Terminal(["/bin/sh", "-c", line, sys.executable], env=user.desktop.env, directory=tmp_path)
    for prompt in ("New backup passphrase", "Type it again", "Passphrase for"):
        terminal.expect(prompt)
        terminal.expect(": ")
        terminal.type("made-up passphrase for a test\n")
    assert terminal.end() == 0
    assert user.desktop.fw("get first").out + user.desktop.fw("get second").out == b"in-the-keyring\nin-the-vault\n"
    assert user.find_doctor_hints() == []
    user.job.fw("get second", status=10)


def test_concurrent_first_writes_leave_one_intact_default_store_file(user: User) -> None:
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda name: user.desktop.fw("set", name, stdin="made-up"), "abcd"))
    assert [each.read_text() for each in user.record.parent.glob("default-store*")] == ["secret-service\n"]


def test_keyring_works_if_the_default_store_file_cannot_be_written(user: User) -> None:
    shutil.rmtree(user.record.parent, ignore_errors=True)
    user.record.parent.parent.mkdir(exist_ok=True)
    user.record.parent.write_text("a file")
    user.desktop.fw("set token", stdin="made-up", env={"FACTORYWAGER_HISTORY": "0"})
    assert user.desktop.fw("get token").out == b"made-up\n"


@pytest.mark.parametrize(
    ("content", "status", "message"),
    [(b"volt\n", 14, "to choose again"), (b"2:later", 10, "upgrade"), ("vault\r\n".encode("utf-16"), 0, "")],
)
def test_default_store_file_may_be_utf_16_but_fails_with_an_unknown_name_or_newer_format(
    command: CommandLine, content: bytes, status: int, message: str
) -> None:
    home = Path(command.env["FACTORYWAGER_HOME"])
    home.mkdir(0o700)
    (home / "default-store").write_bytes(content)
    done = command.fw("list", status=status)
    assert message in done.err
    command.fw("list --store vault")


def test_list_other_local_stores_returns_the_keyring_or_vault_only_if_it_has_been_used(keyring: GnomeKeyring) -> None:
    keyring.start()
    assert list_other_local_stores("vault") == []
    with Secrets() as secrets, Secrets("vault") as vault:
        secrets.set(SERVICE, "token", "made-up")
        assert list_other_local_stores("secret-service") == []
        vault.set(SERVICE, "token", "other")
    found = [list_other_local_stores(name) for name in ("secret-service", "vault", "openbao")]
    assert found == [["vault"], ["secret-service"], []]


@pytest.mark.parametrize("has_keyring", [True, False])
def test_store_name_is_known_before_the_first_operation(keyring: GnomeKeyring, has_keyring: bool) -> None:
    if has_keyring:
        keyring.start()
    with Secrets() as secrets:
        assert secrets.operations.name == ("secret-service" if has_keyring else "vault")


# --- the bus in /run/user ---------------------------------------------------------------------------


@pytest.mark.parametrize("has_own_home", [True, False])
def test_headless_process_reaches_the_keyring_through_the_login_sessions_bus(
    user_bus: None, has_own_home: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(address, "_has_own_home", lambda: has_own_home)
    with Secrets() as secrets:
        secrets.set(SERVICE, "token", "made-up")
    _become_job(monkeypatch)
    with Secrets() as secrets:
        assert secrets.get(SERVICE, "token") == "made-up"


def test_headless_process_keeps_using_its_existing_vault_although_the_keyring_is_reachable(
    user_bus: None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(address, "_has_own_home", lambda: True)
    for store in ("secret-service", "vault"):
        with Secrets(store) as secrets:
            secrets.set(SERVICE, "token", store)
    _become_job(monkeypatch)
    with Secrets() as secrets:
        assert secrets.get(SERVICE, "token") == "vault"


@pytest.mark.parametrize("variable", ["HOME", "FACTORYWAGER_HOME"])
def test_process_with_another_home_does_not_use_the_login_sessions_bus(
    user_bus: None, variable: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This is what keeps every test, with any environment, away from the developer's keyring."""
    _become_job(monkeypatch)
    monkeypatch.delenv("HOME")
    monkeypatch.setenv(variable, str(tmp_path))
    with pytest.raises(UnavailableError, match="no D-Bus session bus"):
        address.session_bus_addresses()


# --- undo -------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("place", ["desktop", "job"])
@pytest.mark.parametrize("tool", ["git", "claude"])
def test_integrate_undo_works_if_the_default_store_is_not_recorded_yet(
    user: User, place: str, tool: str, tmp_path: Path
) -> None:
    command: CommandLine = getattr(user, place)
    command.env["PATH"] = f"{Path(sys.executable).parent}:{command.env['PATH']}"
    credentials = Path(command.env["HOME"], ".git-credentials")
    credentials.write_text(text := "https://me:made-up-token-222@git.example.com\n")
    (tmp_path / "factorywager.toml").write_text('[project]\nname = "com.example.shop"\n')
    for options in ((), ("--undo", "--dry-run"), ("--undo",)):
        user.record.unlink(missing_ok=True)  # as after an upgrade
        command.fw("integrate", tool, *options)
    assert credentials.read_text() == text
    assert list(user.record.parent.rglob("auto")) == []


def test_fake_secret_service_fixture_hides_secrets_in_the_real_default_store(
    fake_secret_service: Callable[[], Any],
) -> None:
    with Secrets() as secrets:
        secrets.set(SERVICE, "token", "real")
    fake_secret_service()
    with Secrets() as secrets:
        assert secrets.get(SERVICE, "token") is None
