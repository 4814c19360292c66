"""A program's odd surroundings: strange streams, no home, no asyncio, no poll, strange numbers."""

import io
import os
import select
import subprocess
import sys
import threading
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager import AsyncSecrets, Secret
from factorywager.api import database
from factorywager.blocking import HybridConfig, Secrets
from factorywager.cli.main import main
from factorywager.errors import (
    ArgumentTypeError,
    ArgumentValueError,
    ConflictError,
    NotFoundError,
    PlatformError,
    StoreError,
    UnavailableError,
)
from factorywager.flow import Flow
from factorywager.flow.blocking import run
from factorywager.flow.request import Deadline
from factorywager.model import Ref
from factorywager.model.home import default_vault_directory, user_home
from factorywager.model.ref import format_ref_arguments
from factorywager.model.settings import may_prompt
from factorywager.operations import Operations
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import Terms
from factorywager.stores.vault.translate import translate
from factorywager.system.files.descriptor import check_owner_and_mode
from factorywager.testing import FakeSecretService
from harness.homes import move_home
from harness.in_process import fw

SERVICE = "com.example.program"


class _Writer:
    """All that print() needs of a stream."""

    def write(self, text: str) -> int:
        return len(text)


def _closed() -> io.StringIO:
    stream = io.StringIO()
    stream.close()
    return stream


# --- streams ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("make", [_Writer, _closed, lambda: None], ids=["without isatty", "closed", "none"])
def test_calls_work_with_closed_missing_or_custom_standard_streams(
    make: Callable[[], object], monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("DISPLAY", "WAYLAND_DISPLAY", "FACTORYWAGER_INTERACTIVE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(sys, "stdin", make())
    monkeypatch.setattr(sys, "stderr", make())
    assert may_prompt() is False
    Secrets(MemoryStore()).set(SERVICE, "token", "made-up")
    assert main(["get", "nothing", "--store", "memory"]) == 3


@pytest.mark.external
@pytest.mark.skipif(os.name == "nt", reason="descriptors are inherited in another way there")
@pytest.mark.parametrize("closed", ["<&-", ">&-", "2>&-", "<&- >&-", "<&- >&- 2>&-"])
def test_get_and_set_with_closed_standard_streams_leave_the_vault_files_unchanged(closed: str, tmp_path: Path) -> None:
    """The vault's database, or the bus's socket, would be descriptor 1."""
    home = tmp_path / "vault"
    env = {"PATH": os.environ["PATH"], "FACTORYWAGER_STORE": "vault", "FACTORYWAGER_HOME": str(home)}
    env["PYTHON"] = sys.executable

    def shell(line: str) -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(["sh", "-c", line], env=env, capture_output=True, timeout=60)

    assert shell('printf made-up | "$PYTHON" -m factorywager set token').returncode == 0
    before = {each.name: each.read_bytes() for each in home.iterdir()}
    got = shell(f'"$PYTHON" -m factorywager get token {closed}')
    assert got.returncode == (17 if ">&-" in closed.replace("2>&-", "") else 0), got.stderr
    set_ = shell(f'"$PYTHON" -m factorywager set token {closed} < /dev/null {closed}')
    assert set_.returncode == 2
    assert {each.name: each.read_bytes() for each in home.iterdir()} == before
    assert shell('"$PYTHON" -m factorywager get token').stdout == b"made-up\n"


# --- folders ------------------------------------------------------------------------------------------


@pytest.mark.skipif(os.name == "nt", reason="Windows has %LOCALAPPDATA%")
@pytest.mark.parametrize("home", [None, "", "relative/home"])
def test_an_unusable_home_falls_back_to_the_passwd_entry(home: str | None, monkeypatch: pytest.MonkeyPatch) -> None:
    import pwd

    for name in ("FACTORYWAGER_HOME", "XDG_DATA_HOME", "HOME"):
        monkeypatch.delenv(name, raising=False)
    if home is not None:
        monkeypatch.setenv("HOME", home)
    listed = pwd.getpwuid(os.getuid()).pw_dir
    assert user_home() == listed
    assert default_vault_directory().startswith(f"{os.path.realpath(listed)}/")

    def nobody(number: int) -> None:
        raise KeyError(number)

    monkeypatch.setattr(pwd, "getpwuid", nobody)
    with pytest.raises(UnavailableError, match="no home directory"):
        default_vault_directory()


def test_tilde_in_factorywager_home_expands_to_the_home_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    move_home(monkeypatch, tmp_path)
    monkeypatch.setenv("FACTORYWAGER_HOME", "~/mine")
    assert default_vault_directory() == os.path.realpath(tmp_path / "mine")


@pytest.mark.skipif(sys.platform != "linux", reason="elsewhere the working directory cannot be removed")
def test_deleted_working_directory_fails_only_a_relative_vault_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gone = tmp_path / "gone"
    gone.mkdir()
    monkeypatch.chdir(gone)
    gone.rmdir()
    monkeypatch.setenv("FACTORYWAGER_HOME", "vault")
    with pytest.raises(UnavailableError, match="cannot determine the vault directory"):
        Secrets("vault", interactive=False).get(SERVICE, "token")
    monkeypatch.setenv("FACTORYWAGER_HOME", str(tmp_path / "vault"))
    assert Secrets("vault", interactive=False).get(SERVICE, "token") is None
    monkeypatch.chdir(tmp_path)


# --- times --------------------------------------------------------------------------------------------


@pytest.mark.external
@pytest.mark.parametrize("timeout", [float("inf"), 1e300, 10**400, 1e10, 2_500_000])
def test_huge_or_infinite_timeouts_are_accepted(
    timeout: float, fake_secret_service: Callable[..., FakeSecretService], tmp_path: Path
) -> None:
    from factorywager.stores.vault.store import VaultStore

    fake_secret_service()
    for store in ("secret-service", VaultStore(tmp_path / "vault"), MemoryStore()):
        with Secrets(store, interactive=False, timeout=timeout) as secrets:
            secrets.set(SERVICE, "token", "made-up")
            assert secrets.get(SERVICE, "token") == "made-up"

    import asyncio

    async def awaited() -> str | None:
        async with AsyncSecrets("secret-service", interactive=False, timeout=timeout, cache=timeout) as secrets:
            return await secrets.get(SERVICE, "token")

    assert asyncio.run(awaited()) == "made-up"


@pytest.mark.parametrize("name", ["timeout", "cache"])
def test_invalid_timeout_or_cache_duration_is_rejected(name: str) -> None:
    for given in ("5", b"5", [5], True, object()):
        with pytest.raises(ArgumentTypeError, match=name):
            Secrets("memory", **{name: given})  # type: ignore[arg-type]
    for given in (0, -1, float("nan"), float("-inf")):
        with pytest.raises(ArgumentValueError, match=name):
            Secrets("memory", **{name: given})  # type: ignore[arg-type]


def test_an_infinite_deadline_is_a_valid_lock_timeout() -> None:
    lock = threading.Lock()
    remaining = Deadline(float("inf")).remaining()
    assert lock.acquire(timeout=-1 if remaining is None else remaining)


# --- other loops --------------------------------------------------------------------------------------


def test_async_call_without_an_asyncio_loop_suggests_the_blocking_api() -> None:
    """As under trio, which drives it with `send` as well."""
    coroutine = AsyncSecrets(MemoryStore()).get(SERVICE, "token")
    with pytest.raises(UnavailableError, match="no asyncio event loop is running") as caught:
        coroutine.send(None)
    assert "factorywager.blocking" in (caught.value.hint or "")


@pytest.mark.external
def test_secret_service_works_without_select_poll_as_under_eventlet(
    fake_secret_service: Callable[..., FakeSecretService], monkeypatch: pytest.MonkeyPatch
) -> None:
    fake_secret_service()
    for name in ("poll", "POLLIN", "POLLOUT"):
        monkeypatch.delattr(select, name)
    with Secrets("secret-service", interactive=False, timeout=60) as secrets:
        secrets.set(SERVICE, "token", "x" * 400_000)  # more than a socket takes at once
        assert len(secrets.get(SERVICE, "token") or "") == 400_000


# --- names and words ----------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("service", "name", "variable"),
    [
        ("com.factorywager.cli", "db-host", "DATABASE_HOST"),
        ("com.factorywager.cli", "jwt-signing-key", "JWT_SECRET"),
        ("com.acme.api", "db-host", "DB_HOST"),
        ("com.acme.api", "db-database", "DB_DATABASE"),
        ("com.acme.api", "jwt-signing-key", "JWT_SIGNING_KEY"),
        ("com.acme.api", "tier-api-token", "TIER_API_TOKEN"),
    ],
)
def test_hybrid_config_maps_a_secret_name_to_an_env_variable_depending_on_the_service(
    service: str, name: str, variable: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for each in ("DATABASE_HOST", "DB_HOST", "DATABASE_NAME", "DB_DATABASE", "JWT_SECRET", "JWT_SIGNING_KEY"):
        monkeypatch.setenv(each, f"the value of {each}")
    monkeypatch.setenv(variable, "the right one")
    assert HybridConfig(Secrets(MemoryStore()), service=service).resolve(name) == "the right one"


def test_names_in_hints_are_quoted_for_the_shell() -> None:
    assert format_ref_arguments(Ref("com.example", "-auth")) == "--service com.example -- -auth"
    assert format_ref_arguments(Ref("my app", "a b")) == "--service 'my app' 'a b'"
    with pytest.raises(NotFoundError) as caught:
        HybridConfig(Secrets(MemoryStore()), service=SERVICE).resolve("-auth", "NOT_SET_HERE")
    assert f"fw set --service {SERVICE} -- -auth" in (caught.value.hint or "")


def test_database_load_resolves_an_fw_reference_as_password_and_rejects_a_circular_one() -> None:
    operations = Operations(MemoryStore())
    given = database.DatabaseCredentials("db.example", "5432", "me", Secret("fw://com.example.other/password"), "app")
    run(database.store(operations, SERVICE, given))
    run(operations.set(Ref("com.example.other", "password"), Secret("made up")))
    assert run(database.load(operations, SERVICE)).url().reveal() == "postgresql://me:made%20up@db.example:5432/app"
    run(operations.set(Ref("com.example.other", "password"), Secret(f"fw://{SERVICE}/db-password")))
    with pytest.raises(ConflictError, match="circular reference"):
        run(database.load(operations, SERVICE))


class _KeepsWhatItHas(MemoryStore):
    """Deletes nothing."""

    def delete(self, ref: Ref, terms: Terms) -> Flow[bool]:
        yield from ()
        raise PlatformError("cannot delete")


def test_set_many_error_lists_stored_names_if_a_deletion_fails() -> None:
    values = {f"n{number}": "made-up" for number in range(48)}
    with pytest.raises(StoreError) as caught:
        Secrets(_KeepsWhatItHas()).set_many(SERVICE, {**values, "gone": ""})
    assert caught.value.stored == tuple(values)
    assert caught.value.name == "gone"


def test_missing_lock_support_is_not_blamed_on_another_process() -> None:
    import errno

    busy = type("BusyError", (Exception,), {})()
    for number in (errno.ENOLCK, errno.EOPNOTSUPP):
        error = translate(busy, "/vault", number)
        assert isinstance(error, PlatformError)
        assert "does not support file locks" in error.message
        assert "process" not in (error.hint or "")
    assert "another process" in (translate(busy, "/vault", errno.EAGAIN).hint or "")


@pytest.mark.skipif(os.name == "nt", reason="files have other owners there")
def test_ownership_error_does_not_advise_root_to_chown_another_users_vault(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    found = tmp_path.stat()
    monkeypatch.setattr(os, "geteuid", lambda: 0 if found.st_uid else 12345)
    with pytest.raises(StoreError) as caught:
        check_owner_and_mode(found, str(tmp_path))
    assert ("chown" in (caught.value.hint or "")) is (found.st_uid == 0)
    other = os.stat_result((0o40700, 1, 1, 1, 1000, 1000, 0, 0, 0, 0))
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    with pytest.raises(StoreError) as caught:
        check_owner_and_mode(other, "/home/user/vault")
    assert "chown" not in (caught.value.hint or "")
    assert "as user 1000" in (caught.value.hint or "")


def test_double_dash_ends_option_parsing_before_or_after_the_command_name() -> None:
    from factorywager.stores.memory import get_process_store

    store = "--store memory --quiet"
    try:
        fw(f"{store} set -- -auth -value")
        for line in ("get -- -auth", "-- get -auth"):
            assert fw(f"{store} {line}").text == "-value\n"
        assert "put -- before it" in fw(f"{store} get -auth", status=2).err
        assert "expected no arguments, but got 1" in fw(f"{store} doctor extra", status=2).err
    finally:
        get_process_store().clear()
