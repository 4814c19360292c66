"""A vault that an attacker put in the place of the user's: of another key mode, or opened by another key.

The attacker can write to the directory, and knows the identity in the header, which is in the clear.
"""

import os
import shutil
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    BestPracticeWarning,
    CorruptError,
    FactoryWagerError,
)
from factorywager.stores.memory import MemoryStore
from factorywager.stores.vault import generations, kernel_keyring
from factorywager.stores.vault import wire as formats
from factorywager.stores.vault.wire import Mode, VaultHeader, decode_header, encode_header
from harness.command_line import CommandLine
from harness.process import eventually
from stores.vault.workshop import VaultStore, admin, ask, put, read, run, terms

pytestmark = pytest.mark.external

PHRASE = "made up phrase of several wörds"
KEY_FILE, PASSPHRASE_FILE = "FACTORYWAGER_VAULT_KEY_FILE", "FACTORYWAGER_VAULT_PASSPHRASE_FILE"
MODE = "FACTORYWAGER_VAULT_MODE"


def _private(path: Path, data: bytes) -> str:
    path.touch(0o600)
    path.write_bytes(data)
    return str(path)


def _header(home: Path) -> VaultHeader:
    return decode_header((home / "vault.header").read_bytes())


@pytest.fixture
def swap(home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Callable[[Mode], None]:
    """Put another vault of the same identity in the place of the one that is there."""

    def do(mode: Mode) -> None:
        identity = _header(home).vault
        for variable in (KEY_FILE, PASSPHRASE_FILE, MODE):
            monkeypatch.delenv(variable, raising=False)
        with monkeypatch.context() as patched:
            patched.setattr(generations, "new_identity", lambda: identity)
            other = VaultStore(tmp_path / "other", os_store=MemoryStore())
            run(admin(other).init(mode, terms(), ask("the attacker's phrase")))
            put(other, "entry", "the attacker's")
            other.close()
        assert _header(tmp_path / "other").vault == identity
        shutil.rmtree(home)
        (tmp_path / "other").rename(home)

    return do


@pytest.mark.parametrize(
    ("mode", "variable", "into"),
    [
        (Mode.PASSPHRASE, PASSPHRASE_FILE, Mode.KEY_FILE),
        (Mode.PASSPHRASE, PASSPHRASE_FILE, Mode.SEALED),
        (Mode.PASSPHRASE, MODE, Mode.KEY_FILE),
        (Mode.KEY_FILE, KEY_FILE, Mode.KEY_FILE),
        (Mode.KEY_FILE, KEY_FILE, Mode.PASSPHRASE),
        (Mode.KEY_FILE, KEY_FILE, Mode.SEALED),
        (Mode.SEALED, MODE, Mode.KEY_FILE),
        (Mode.SEALED, MODE, Mode.PASSPHRASE),
    ],
)
def test_vault_swapped_for_one_with_a_different_key_mode_or_key_raises_authentication_error(
    open_vault: Callable[..., VaultStore],
    home: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    swap: Callable[[Mode], None],
    mode: Mode,
    variable: str,
    into: Mode,
) -> None:
    values = {
        PASSPHRASE_FILE: _private(tmp_path / "phrase", PHRASE.encode()),
        KEY_FILE: _private(tmp_path / "my.key", b"k" * 32),
        MODE: str(mode),
    }
    monkeypatch.setenv(variable, values[variable])
    vault = open_vault(os_store=MemoryStore())
    run(admin(vault).init(mode, terms(), ask(PHRASE)))
    put(vault, "entry", "mine")
    swap(into)
    monkeypatch.setenv(variable, values[variable])
    for store in (vault, open_vault(os_store=MemoryStore(), passphrase=ask("the attacker's phrase"))):
        for act in (lambda: read(store, "entry"), lambda: put(store, "new", "a value that must not get out")):  # noqa: B023
            with pytest.raises(AuthenticationError) as caught:
                act()
            assert "if you changed" in (caught.value.hint or "") or "if you trust that file" in (
                caught.value.hint or ""
            )
    assert [one.state for one in run(vault.examine(terms()))].count("problem") == 1


def test_first_write_creates_the_vault_in_the_configured_mode(
    vault: VaultStore, home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(PASSPHRASE_FILE, _private(tmp_path / "phrase", PHRASE.encode()))
    put(vault, "entry", "mine")
    assert _header(home).mode is Mode.PASSPHRASE


def test_vault_is_not_created_if_the_mode_variable_is_invalid_or_contradicts_the_requested_mode(
    vault: VaultStore, home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(MODE, "passphrase")
    with pytest.raises(AuthenticationError, match="passphrase"):
        run(admin(vault).init(Mode.KEY_FILE, terms()))
    assert not (home / "vault.header").exists()
    monkeypatch.setenv(MODE, "none")
    with pytest.raises(ArgumentValueError, match=MODE):
        put(vault, "entry", "mine")


@pytest.mark.parametrize("variable", [PASSPHRASE_FILE, KEY_FILE])
def test_vault_opens_with_a_warning_if_the_configured_key_or_passphrase_file_never_applied_to_it(
    open_vault: Callable[..., VaultStore],
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    variable: str,
) -> None:
    """Before 1.4 the two were ignored then, and programs and scripts rely on it."""
    put(open_vault(), "entry", "mine")
    monkeypatch.setenv(variable, str(tmp_path / "no-such-file"))
    with pytest.warns(BestPracticeWarning, match="the vault may have been replaced"):
        assert read(open_vault(), "entry") == "mine"
    monkeypatch.setenv(MODE, "sealed")
    with pytest.raises(AuthenticationError):
        read(open_vault(), "entry")


@pytest.mark.filterwarnings("ignore::factorywager.errors.BestPracticeWarning")
def test_vault_still_opens_after_the_user_rekeys_to_another_mode(
    open_vault: Callable[..., VaultStore], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(PASSPHRASE_FILE, _private(tmp_path / "phrase", PHRASE.encode()))
    vault = open_vault()
    put(vault, "entry", "mine")
    run(admin(vault).rekey(Mode.KEY_FILE, terms()))
    vault.close()
    assert read(open_vault(), "entry") == "mine"


@pytest.mark.long
def test_rekey_can_switch_a_rejected_vault_to_the_key_mode_required_by_the_environment(
    vault: VaultStore, home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(vault, "entry", "mine")
    vault.close()
    monkeypatch.setenv(PASSPHRASE_FILE, _private(tmp_path / "phrase", PHRASE.encode()))
    monkeypatch.setenv(MODE, "passphrase")
    with pytest.raises(AuthenticationError):
        read(vault, "entry")
    run(admin(vault).rekey(Mode.PASSPHRASE, terms()))
    vault.close()
    assert read(vault, "entry") == "mine"


# --- the header -------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("mode", list(Mode))
def test_get_fails_if_any_field_of_the_vault_header_is_tampered_with(
    open_vault: Callable[..., VaultStore], home: Path, tmp_path: Path, mode: Mode
) -> None:
    keeper = MemoryStore()
    vault = open_vault(os_store=keeper, passphrase=ask(PHRASE))
    run(admin(vault).init(mode, terms(), ask(PHRASE)))
    put(vault, "entry", "mine")
    vault.close()
    path, header = home / "vault.header", _header(home)
    database = (home / header.database).read_bytes()
    key = home / header.key_file if header.key_file else None
    forged = [
        header._replace(vault="0" * 32),
        header._replace(generation="0" * 32),
        header._replace(wrapped=header.wrapped[:-1] + bytes([header.wrapped[-1] ^ 1])),
    ]
    if mode is Mode.KEY_FILE:
        forged.append(header._replace(key_file=_copied(key, tmp_path / "elsewhere")))
    if mode is Mode.PASSPHRASE:
        forged.append(header._replace(cost=header.cost._replace(memory=8, passes=1)))
        forged.append(header._replace(salt=bytes(16)))
    original = path.read_bytes()
    for one in forged:
        path.write_bytes(encode_header(one))
        for name in (one.database, f"vault-{one.generation}.key"):
            target = home / name
            if not target.exists():
                _private(target, database if name.endswith(".db") else b"k" * 32)
        with pytest.raises(FactoryWagerError):
            run(vault.get(_ref(), terms(interactive=True)))
        path.write_bytes(original)
    assert run(vault.get(_ref(), terms(interactive=True))) is not None


@pytest.mark.smoke
@pytest.mark.long
def test_tampered_header_is_rejected_even_if_the_kernel_caches_the_key(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    vault = open_vault(passphrase=ask(PHRASE))
    run(admin(vault).init(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    put(vault, "entry", "mine")
    header = _header(home)
    run(admin(vault).unlock(60, terms(interactive=True)))
    try:
        vault.close()
        assert read(vault, "entry") == "mine"
        vault.close()
        weaker = header._replace(cost=header.cost._replace(memory=8, passes=1))
        (home / "vault.header").write_bytes(encode_header(weaker))
        with pytest.raises(FactoryWagerError):
            read(vault, "entry")
    finally:
        kernel_keyring.revoke_key(header)


@pytest.mark.parametrize("cost", [(4 << 20, 1), (1 << 20, 100), (64 << 10, 100), (8, 1 << 30), (1 << 30, 1), (8, -1)])
def test_header_with_an_excessive_argon2_cost_is_rejected_before_key_derivation(
    open_vault: Callable[..., VaultStore], home: Path, monkeypatch: pytest.MonkeyPatch, cost: tuple[int, int]
) -> None:
    vault = open_vault(passphrase=ask(PHRASE))
    run(admin(vault).init(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    vault.close()
    next(home.glob("*.copy")).unlink()
    forged = encode_header(_header(home)._replace(cost=formats.Argon2Cost(*cost)))
    (home / "vault.header").write_bytes(forged)

    def never(*arguments: object) -> None:
        raise AssertionError("it was computed")

    monkeypatch.setattr("factorywager.stores.vault.keys.stretch_passphrase", never)
    with pytest.raises(CorruptError):
        run(vault.get(_ref(), terms(interactive=True)))


@pytest.mark.long
def test_set_reports_that_the_vault_may_have_been_replaced(command: CommandLine, tmp_path: Path) -> None:
    home = Path(command.env["FACTORYWAGER_HOME"])
    command.env[PASSPHRASE_FILE] = _private(tmp_path / "phrase", PHRASE.encode())
    command.fw("vault init")
    attackers = {"FACTORYWAGER_HOME": str(tmp_path / "attackers"), PASSPHRASE_FILE: ""}
    command.fw("set token", stdin="made-up", env=attackers)
    shutil.rmtree(home)
    (tmp_path / "attackers").rename(home)
    refused = command.fw("set token", stdin="made-up", status=AuthenticationError.exit_status)
    assert "may have been replaced" in refused.err
    assert PASSPHRASE_FILE in refused.err


# --- files that are none ----------------------------------------------------------------------


@pytest.mark.parametrize("written_to", [False, True])
@pytest.mark.parametrize(
    "what", ["vault.header", "*.key", "*.db", "*.db-journal", "*.db-wal", KEY_FILE, PASSPHRASE_FILE]
)
@pytest.mark.parametrize("verb", ["get", *(pytest.param(verb, marks=pytest.mark.long) for verb in ("set", "rekey"))])
def test_commands_fail_without_hanging_if_a_vault_file_is_a_named_pipe(
    command: CommandLine, tmp_path: Path, home: Path, verb: str, what: str, written_to: bool
) -> None:
    command.env["FACTORYWAGER_HOME"] = str(home)
    command.env["FACTORYWAGER_STORE"] = "vault"
    if what == PASSPHRASE_FILE:
        command.env[what] = _private(tmp_path / "phrase", PHRASE.encode())
    command.fw("set token", stdin="made-up")
    if what in (KEY_FILE, PASSPHRASE_FILE):
        path = tmp_path / "phrase"
        command.env[what] = str(path)
    elif "-" in what:
        path = Path(f"{next(home.glob('*.db'))}-{what.partition('-')[2]}")
    else:
        path = next(home.glob(what))
    path.unlink(missing_ok=True)
    os.mkfifo(path, 0o600)
    held = os.open(path, os.O_RDWR) if written_to else None
    try:
        line = {"get": ["get", "token"], "set": ["set", "token"], "rekey": ["vault", "rekey"]}[verb]
        done = command.fw(*line, "--timeout", "20", stdin="other", status=17)  # which ends it after 30 seconds
    finally:
        if held is not None:
            os.close(held)
    assert str(path) in done.err
    assert "chmod" not in done.err


def test_device_as_key_file_fails_without_a_chmod_hint(command: CommandLine) -> None:
    command.env[KEY_FILE] = "/dev/zero"
    done = command.fw("--store vault set token", stdin="made-up", status=17)
    assert "chmod" not in done.err


# --- the kernel's keyring ---------------------------------------------------------------------


@pytest.mark.smoke
@pytest.mark.long
@pytest.mark.parametrize("calls", range(8))
def test_process_killed_while_caching_the_vault_key_leaves_no_non_expiring_kernel_key(
    open_vault: Callable[..., VaultStore], home: Path, calls: int
) -> None:
    """/proc/keys has ``perm`` where a key has no timeout (proc(5))."""
    vault = open_vault()
    run(admin(vault).init(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    header = _header(home)
    description = f"factorywager:vault:{header.key_entry_name}"
    code = f"""
import os, signal
from factorywager.stores.vault.wire import decode_header, random_key
from factorywager.stores.vault import kernel_keyring as kernel
from factorywager.system import keyctl
real, left = keyctl._call, {calls}
def call(*arguments):
    global left
    if not left:
        os.kill(os.getpid(), signal.SIGKILL)
    left -= 1
    return real(*arguments)
keyctl._call = call
kernel.cache_key(decode_header(open({str(home / "vault.header")!r}, "rb").read()), random_key(), 60)
"""
    assert subprocess.run([sys.executable, "-c", code], check=False, timeout=30).returncode in (0, -9)
    try:

        def mine() -> list[list[str]]:
            return [line.split() for line in Path("/proc/keys").read_text().splitlines() if description in line]

        # a dead thread's keyring is collected in the background
        eventually(lambda: all(key[3] != "perm" for key in mine()), "no key without a timeout is left")
        assert calls < 6 or len(mine()) == 1, "with all its calls done, the key is there"
    finally:
        kernel_keyring.revoke_key(header)


def test_key_cached_in_the_kernel_keyring_is_revoked_once_its_stored_expiry_time_passes(
    open_vault: Callable[..., VaultStore], home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    vault = open_vault()
    run(admin(vault).init(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    header = _header(home)
    key = formats.random_key()
    try:
        kernel_keyring.cache_key(header, key, 3600)
        assert kernel_keyring.find(header) is not None
        now = time.time()
        monkeypatch.setattr(time, "time", lambda: now + 3601)
        assert kernel_keyring.find(header) is None
        monkeypatch.undo()
        assert kernel_keyring.find(header) is None, "and it is revoked"
    finally:
        kernel_keyring.revoke_key(header)


def _copied(source: Path | None, target: Path) -> str:
    assert source is not None
    return _private(target, source.read_bytes())


def _ref() -> object:
    from factorywager.model import Ref
    from stores.vault.workshop import SERVICE

    return Ref(SERVICE, "entry")
