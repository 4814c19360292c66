"""A rekey shuts out all holders of the old key: with every key of before and every copy of before, nothing new opens.

The attacker here is not the store: he has the files of before, their key, SQLite's engine and the formats.
"""

import asyncio
import os
import shutil
import stat
import threading
from collections.abc import Callable
from pathlib import Path

import apsw
import pytest

from factorywager.cli.vault.vault import VaultOperations
from factorywager.errors import (
    ArgumentValueError,
    AuthenticationError,
    ConflictError,
    DeadlineError,
    FactoryWagerError,
)
from factorywager.flow import Deadline, Work, asynchronous
from factorywager.model import Ref, Secret
from factorywager.model.home import records_directory
from factorywager.model.locked import LockedBuffer
from factorywager.model.ref import VAULT_KEYS_SERVICE
from factorywager.operations import Operations
from factorywager.records.vaults import KeyStore, RecordVault
from factorywager.stores.memory import MemoryStore
from factorywager.stores.vault import generations, kernel_keyring
from factorywager.stores.vault.wire import (
    Mode,
    ValueCipher,
    VaultHeader,
    decode_header,
    derive_database_key,
    stretch_passphrase,
    unwrap,
)
from harness.command_line import CommandLine
from stores.vault.workshop import SERVICE, VaultStore, admin, ask, database, key_file, problems, put, read, run, terms

PHRASE = "made up phrase of several wörds"
KEY_FILE, PASSPHRASE_FILE = "FACTORYWAGER_VAULT_KEY_FILE", "FACTORYWAGER_VAULT_PASSPHRASE_FILE"


def _private(path: Path, data: bytes) -> Path:
    path.touch(0o600)
    path.write_bytes(data)
    return path


def _key(raw: bytes) -> LockedBuffer:
    key = LockedBuffer(len(raw))
    key.view[:] = raw
    return key


def _stretched(phrase: str, header: VaultHeader) -> bytes:
    key = stretch_passphrase(memoryview(phrase.encode()), header)
    return bytes(key.view)


def _header(home: Path) -> VaultHeader:
    return decode_header((home / "vault.header").read_bytes())


def _sealed(home: Path, master: LockedBuffer) -> list[tuple[str, int, bytes]]:
    """The contents of a database for a holder of its master key."""
    connection = apsw.Connection(str(database(home)), flags=apsw.SQLITE_OPEN_READONLY)
    try:
        connection.execute("pragma cipher='chacha20'")
        key = derive_database_key(master)
        connection.execute(f"pragma key='raw:{key.view.hex()}'")
        return connection.execute("select name, revision, sealed from versions").fetchall()
    finally:
        connection.close()


def _assert_shut_out(home: Path, before: VaultHeader, leaked: bytes, *, phrase: str | None = None) -> None:
    """A holder of ``leaked``, and of the header of before, opens neither the new master key, nor a page, nor a
    value."""
    after = _header(home)
    assert after.generation != before.generation
    tried = [leaked]
    if phrase is not None and after.mode is Mode.PASSPHRASE:
        tried.append(_stretched(phrase, after))
    for raw in tried:
        assert unwrap(after, _key(raw)) is None
    old_master = unwrap(before, _key(leaked))
    assert old_master is not None, "the attacker's key did open the vault of before"
    assert unwrap(after, _key(bytes(old_master.view))) is None
    with pytest.raises(apsw.NotADBError):
        _sealed(home, old_master)


def test_the_leaked_key_opens_the_vault_before_a_rekey(vault: VaultStore, home: Path) -> None:
    put(vault, "entry", "made-up")
    header = _header(home)
    master = unwrap(header, _key(key_file(home).read_bytes()))
    assert master is not None
    ((name, revision, sealed),) = _sealed(home, master)
    assert bytes(ValueCipher(header.vault, master).decrypt(Ref(SERVICE, name), revision, sealed).view) == b"made-up"


def test_a_rekey_invalidates_the_default_key_file(vault: VaultStore, home: Path) -> None:
    put(vault, "entry", "made-up")
    before, leaked = _header(home), key_file(home).read_bytes()
    run(admin(vault).rekey(None, terms()))
    put(vault, "later", "made-up-later")
    assert key_file(home).read_bytes() != leaked
    _assert_shut_out(home, before, leaked)


def test_a_rekey_never_reuses_an_external_key_file(
    vault: VaultStore, home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, new = tmp_path / "old.key", tmp_path / "new.key"
    monkeypatch.setenv(KEY_FILE, str(old))
    put(vault, "entry", "made-up")
    before, leaked, files = _header(home), old.read_bytes(), sorted(home.iterdir())
    shutil.copy(old, tmp_path / "moved.key")
    (tmp_path / "link.key").symlink_to(old)
    for path in (None, old, tmp_path / "moved.key", tmp_path / "link.key"):
        with pytest.raises(ConflictError, match="already") as caught:
            run(admin(vault).rekey(None, terms(), key_file=None if path is None else str(path)))
        assert "--new-key-file" in (caught.value.hint or "")
    assert sorted(home.iterdir()) == files, "and nothing was begun"
    assert read(vault, "entry") == "made-up"

    run(admin(vault).rekey(None, terms(), key_file=str(new)))
    assert stat.S_IMODE(new.stat().st_mode) == 0o600
    assert old.read_bytes() == leaked, "another vault or a backup may need it"
    _assert_shut_out(home, before, leaked)
    vault.close()
    with pytest.raises(AuthenticationError, match=r"old\.key does not open"):  # the setting still names the old one
        read(vault, "entry")
    monkeypatch.setenv(KEY_FILE, str(new))
    assert read(vault, "entry") == "made-up"
    assert problems(vault) == []


def test_rekey_from_a_passphrase_rejects_reusing_the_vaults_former_key_file(
    vault: VaultStore, home: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """From a key file to a passphrase, and back to the file that leaked."""
    old = tmp_path / "old.key"
    monkeypatch.setenv(KEY_FILE, str(old))
    put(vault, "entry", "made-up")
    run(admin(vault).rekey(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    with pytest.raises(ConflictError, match="already"):
        run(admin(vault).rekey(Mode.KEY_FILE, terms()))
    monkeypatch.delenv(KEY_FILE)
    run(admin(vault).rekey(Mode.KEY_FILE, terms()))
    assert _header(home).key_file == key_file(home).name


def test_rekey_rejects_a_key_file_named_like_the_vaults_own_files(vault: VaultStore, home: Path) -> None:
    put(vault, "entry", "made-up")
    for name in ("vault-mine.key", "vault.header"):
        with pytest.raises(ArgumentValueError, match="own files"):
            run(admin(vault).rekey(None, terms(), key_file=str(home / name)))
    assert read(vault, "entry") == "made-up"


def test_a_rekey_that_fails_leaves_no_key_file(
    vault: VaultStore, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    put(vault, "entry", "made-up")
    new = tmp_path / "new.key"

    def fail(*arguments: object) -> None:
        raise ConflictError("made-up failure")

    with monkeypatch.context() as patched:
        patched.setattr(generations, "_make_database", fail)
        with pytest.raises(ConflictError, match="made-up failure"):
            run(admin(vault).rekey(None, terms(), key_file=str(new)))
    assert not new.exists()
    run(admin(vault).rekey(None, terms(), key_file=str(new)))
    assert read(vault, "entry") == "made-up"


@pytest.mark.parametrize("mode", [Mode.SEALED, Mode.KEY_FILE])
def test_a_rekey_that_commits_after_its_timeout_keeps_its_key(
    open_vault: Callable[..., VaultStore], tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mode: Mode
) -> None:
    """asyncio leaves a thread at the deadline; the thread may still commit."""
    keeper, go, done = MemoryStore(), threading.Event(), threading.Event()
    vault = open_vault(os_store=keeper)
    run(admin(vault).init(Mode.KEY_FILE, terms()))
    put(vault, "entry", "made-up")
    real = generations._copy_and_commit

    def late(access: object, before: object, header: object, master: object, *rest: object) -> object:
        go.wait(60)
        try:
            return real(access, before, header, master, Deadline(20), *rest[1:])  # type: ignore[arg-type]
        finally:
            done.set()

    def expire_at_commit(function: Callable[[], object], deadline: Deadline) -> Work[object]:
        return Work(function, Deadline(0) if function.__qualname__ == "rekey.<locals>.work" else deadline)

    monkeypatch.setattr(generations, "_copy_and_commit", late)
    monkeypatch.setattr(generations, "Work", expire_at_commit)
    new = tmp_path / "new.key"
    path = str(new) if mode is Mode.KEY_FILE else None
    with pytest.raises(DeadlineError):
        asyncio.run(asynchronous.run(admin(vault).rekey(mode, terms(), key_file=path)))
    go.set()
    assert done.wait(60)
    assert read(open_vault(os_store=keeper), "entry") == "made-up"


@pytest.mark.long
@pytest.mark.parametrize("from_file", [pytest.param(True, marks=pytest.mark.smoke), False])
def test_rekey_rejects_a_new_passphrase_equal_to_the_current_one(
    open_vault: Callable[..., VaultStore],
    home: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    from_file: bool,
) -> None:
    if from_file:
        monkeypatch.setenv(PASSPHRASE_FILE, str(_private(tmp_path / "phrase", PHRASE.encode() + b"\n")))
    vault = open_vault(passphrase=ask(PHRASE))
    run(admin(vault).init(Mode.PASSPHRASE, terms(), None if from_file else ask(PHRASE)))
    put(vault, "entry", "made-up")
    before, files = _header(home), sorted(home.iterdir())
    leaked = _stretched(PHRASE, before)
    with pytest.raises(ConflictError, match="same as the current one") as caught:
        run(admin(vault).rekey(None, terms(interactive=True), None if from_file else ask(PHRASE)))
    assert "--new-passphrase-file" in (caught.value.hint or "")
    assert sorted(home.iterdir()) == files
    assert read(vault, "entry") == "made-up"
    run(admin(vault).rekey(None, terms(interactive=True), ask("another made-up phrase")))
    _assert_shut_out(home, before, leaked, phrase=PHRASE)


@pytest.mark.long
def test_old_key_cached_in_the_kernel_keyring_cannot_open_the_vault_after_a_rekey(
    open_vault: Callable[..., VaultStore], home: Path
) -> None:
    vault = open_vault(passphrase=ask(PHRASE))
    run(admin(vault).init(Mode.PASSPHRASE, terms(), ask(PHRASE)))
    put(vault, "entry", "made-up")
    before = _header(home)
    run(admin(vault).unlock(60, terms(interactive=True)))
    kept = kernel_keyring.find(before)
    assert kept is not None
    run(admin(vault).rekey(None, terms(), ask("another made-up phrase")))
    kernel_keyring.cache_key(before, kept.master, 60)  # as another session's keyring may have it still
    try:
        assert kernel_keyring.find(_header(home)) is None
        with pytest.raises(apsw.NotADBError):
            _sealed(home, kept.master)
    finally:
        kernel_keyring.revoke_key(before)


def test_a_rekey_invalidates_the_key_in_the_os_store(open_vault: Callable[..., VaultStore], home: Path) -> None:
    keeper = MemoryStore()
    vault = open_vault(os_store=keeper)
    run(admin(vault).init(Mode.SEALED, terms()))
    put(vault, "entry", "made-up")
    before = _header(home)
    value = run(keeper.get(Ref(VAULT_KEYS_SERVICE, before.key_entry_name), terms()))
    assert value is not None
    leaked = bytes.fromhex(value.reveal())
    run(admin(vault).rekey(None, terms()))
    _assert_shut_out(home, before, leaked)


def test_the_old_key_does_not_decrypt_new_values(vault: VaultStore, home: Path) -> None:
    put(vault, "entry", "made-up")
    before, old_key = _header(home), key_file(home).read_bytes()
    run(admin(vault).rekey(None, terms()))
    put(vault, "later", "made-up-later")
    old_master, new_master = (
        unwrap(before, _key(old_key)),
        unwrap(_header(home), _key(key_file(home).read_bytes())),
    )
    assert old_master is not None
    assert new_master is not None
    rows = _sealed(home, new_master)  # as if the pages' key had leaked anew
    assert {name for name, *_ in rows} == {"entry", "later"}
    for name, revision, sealed in rows:
        with pytest.raises(FactoryWagerError):
            ValueCipher(before.vault, old_master).decrypt(Ref(SERVICE, name), revision, sealed)
        ValueCipher(before.vault, new_master).decrypt(Ref(SERVICE, name), revision, sealed).wipe()


def test_a_backup_from_before_a_rekey_opens_with_its_old_key(
    open_vault: Callable[..., VaultStore], vault: VaultStore, home: Path, tmp_path: Path
) -> None:
    put(vault, "entry", "made-up")
    vault.close()
    shutil.copytree(home, tmp_path / "backup", copy_function=shutil.copy2)
    run(admin(vault).rekey(None, terms()))
    assert read(VaultStore(tmp_path / "backup"), "entry") == "made-up"


# --- the command ------------------------------------------------------------------------------


def test_rekey_command_requires_new_key_file_for_an_external_key(command: CommandLine, tmp_path: Path) -> None:
    old, new = tmp_path / "old.key", tmp_path / "new.key"
    command.env[KEY_FILE] = str(old)
    command.fw("--store vault set token", stdin="made-up")
    refused = command.fw("vault rekey", status=12)
    assert "--new-key-file" in refused.err
    done = command.fw("vault rekey --new-key-file", str(new))
    assert "Earlier copies of the vault still need the old key" in done.err
    assert f"set {KEY_FILE} to {new}" in done.err
    command.env[KEY_FILE] = str(new)
    assert command.fw("--store vault get token").out == b"made-up\n"


@pytest.mark.long
def test_rekey_command_reads_the_passphrase_from_the_new_passphrase_file_option(
    command: CommandLine, tmp_path: Path
) -> None:
    old, new = _private(tmp_path / "old", PHRASE.encode()), _private(tmp_path / "new", b"another made-up phrase\n")
    command.env[PASSPHRASE_FILE] = str(old)
    command.fw("--store vault set token", stdin="made-up")
    assert b'"mode": "passphrase"' in command.fw("vault status --json").out, "the first write heeds the setting"
    refused = command.fw("vault rekey", status=12)
    assert "--new-passphrase-file" in refused.err
    done = command.fw("vault rekey --new-passphrase-file", str(new))
    assert f"set {PASSPHRASE_FILE} to {new}" in done.err
    command.fw("--store vault get token", status=7)
    command.env[PASSPHRASE_FILE] = str(new)
    assert command.fw("--store vault get token").out == b"made-up\n"
    command.fw("vault rekey --new-passphrase-file", str(new), "--new-key-file", str(tmp_path / "x"), status=2)
    assert not (tmp_path / "x").exists()


def test_rekey_also_replaces_the_key_of_the_migration_undo_data(command: CommandLine, tmp_path: Path) -> None:
    """Their key is an entry of the vault: all who could read the vault have it."""
    project = tmp_path / "project"
    project.mkdir()
    (project / ".env").write_text("API_TOKEN=sk_made_up_0123456789abcdef\n")
    command.fw("--store vault migrate --all", str(project / ".env"))
    home = Path(command.fw("vault status --json").json()["path"])
    records = home / "migrations" / "vault"
    before = _header(records)
    leaked = command.fw("--store vault --service", VAULT_KEYS_SERVICE, "get", before.key_entry_name)
    command.fw("vault rekey")
    _assert_shut_out(records, before, bytes.fromhex(leaked.text.strip()))
    command.fw("--store vault migrate --undo", str(project / ".env"))
    assert "sk_made_up" in (project / ".env").read_text()


def test_rekey_also_replaces_the_key_of_offline_copies_of_remote_secrets(own_environment: None) -> None:
    operations = Operations(VaultStore())
    sealed = RecordVault(records_directory("offline", "openbao-1"), KeyStore(operations), "copies", "lost")
    run(sealed.write(lambda entries: entries.set(Ref("a", "b"), Secret("made-up"), None), terms()))
    if os.name == "nt":  # there, an open database cannot be deleted
        sealed.close()
    records = Path(records_directory("offline", "openbao-1"))
    before = _header(records)
    leaked = run(operations.require(Ref(VAULT_KEYS_SERVICE, before.key_entry_name))).reveal()
    run(VaultOperations(operations).rekey(None, None))
    _assert_shut_out(records, before, bytes.fromhex(leaked))
    operations.close()


@pytest.mark.long
def test_vault_init_warns_of_a_short_passphrase_and_rekey_to_a_long_one_does_not(
    command: CommandLine, tmp_path: Path
) -> None:
    short, long = _private(tmp_path / "short", b"x\n"), _private(tmp_path / "long", PHRASE.encode())
    made = command.fw("vault init --mode passphrase", env={PASSPHRASE_FILE: str(short)})
    assert "this passphrase is short" in made.err
    done = command.fw("vault rekey --new-passphrase-file", str(long), env={PASSPHRASE_FILE: str(short)})
    assert "this passphrase is short" not in done.err


def test_first_set_warns_of_a_short_passphrase(command: CommandLine, tmp_path: Path) -> None:
    short = _private(tmp_path / "short", b"x\n")
    done = command.fw("--store vault set a", stdin="made-up", env={PASSPHRASE_FILE: str(short)})
    assert "this passphrase is short" in done.err, done.err
    assert "key file" not in done.err
