"""A vault stays usable, and leaves no key behind, when a change fails or another process gets there first."""

import shutil
from unittest.mock import Mock, patch

import pytest

from factorywager import errors
from factorywager.model import Ref, Secret
from factorywager.model.locked import LockedBuffer
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import PLAIN
from factorywager.stores.vault import generations, header_copies, kernel_keyring, keys, wire
from factorywager.stores.vault.wire import Mode
from harness.preloaded import cheap_header
from stores.vault.workshop import SERVICE, ask, database, problems, put, read, run, terms

REF = Ref(SERVICE, "entry")
FAILURE = errors.PlatformError("example failure")


@pytest.fixture
def sealed(open_vault):
    vault = open_vault(os_store=MemoryStore())
    run(vault.admin.init(Mode.SEALED, terms()))
    put(vault, "entry", "example")
    return vault


def get_header(vault):
    return vault.access.home.read_header().header


def execute(vault, sql):
    with vault.access.borrow(terms().deadline) as opened:
        return opened.engine.execute(sql)


def replace_generation(vault, verb):
    if verb == "rekey":
        return run(vault.admin.rekey(None, terms()))
    with patch.object(generations, "_summarize_if_intact", return_value=()):  # as if it were damaged
        return run(vault.admin.repair(terms(interactive=True)))


def assert_one_generation(vault):
    vault.close()
    assert read(vault, "entry") == "example"
    assert vault.access.home.list_other_generations() == [get_header(vault).generation]
    assert len(run(vault.access.keys.os_store().list(None, terms()))) == 1


@pytest.mark.parametrize("error", [KeyboardInterrupt(), FAILURE])
@pytest.mark.parametrize("verb", ["init", "rekey", "repair"])
def test_vault_still_opens_if_init_rekey_or_repair_is_interrupted_after_the_commit(open_vault, verb, error):
    vault = open_vault(os_store=MemoryStore())
    if verb != "init":
        run(vault.admin.init(Mode.SEALED, terms()))
    with patch.object(vault.access.home, "_sync", side_effect=error), pytest.raises(type(error)):
        run(vault.admin.init(Mode.SEALED, terms())) if verb == "init" else replace_generation(vault, verb)
    vault.close()
    assert (read(vault, "entry"), problems(vault)) == (None, [])


def test_cleanup_keeps_the_vaults_database_and_key_if_the_header_cannot_be_read(sealed):
    header = get_header(sealed)
    with patch.object(sealed.access.home, "read_header", side_effect=FAILURE):
        assert not generations._discard_generation(sealed.access.home, header)
    assert_one_generation(sealed)


@pytest.mark.parametrize("verb", ["rekey", "repair"])
def test_rekey_and_repair_fail_and_leave_no_new_files_if_the_directory_fsync_fails(sealed, home, verb):
    with (
        patch("factorywager.stores.vault.home.sync_directory", side_effect=OSError(5, "")),
        pytest.raises(errors.StoreError),
    ):
        replace_generation(sealed, verb)
    assert not list(home.glob("vault-*.header"))
    assert_one_generation(sealed)


def test_failed_vault_init_leaves_no_orphaned_key_in_the_os_store(open_vault):
    vault = open_vault(os_store=MemoryStore())
    with (
        patch("factorywager.stores.vault.home.sync_directory", side_effect=OSError(5, "")),
        pytest.raises(errors.StoreError),
    ):
        run(vault.admin.init(Mode.SEALED, terms()))
    assert [run(generations.create(vault.access, Mode.SEALED, terms())) for _ in range(2)] == [True, False]
    put(vault, "entry", "example")
    assert_one_generation(vault)


def test_rekey_removes_the_orphaned_key_of_an_earlier_interrupted_rekey(sealed):
    with patch.object(sealed.access.home, "_sync", side_effect=FAILURE), pytest.raises(errors.PlatformError):
        replace_generation(sealed, "rekey")
    replace_generation(sealed, "rekey")
    assert_one_generation(sealed)


@pytest.mark.parametrize(("verb", "key_count"), [("rekey", 1), ("repair", 2)])  # the damaged files keep theirs
def test_rekey_and_repair_retry_if_a_concurrent_rekey_commits_first(sealed, monkeypatch, verb, key_count):
    prepare = generations._prepare_generation

    def prepare_late(*arguments, **options):
        monkeypatch.setattr(generations, "_prepare_generation", prepare)
        replace_generation(sealed, "rekey")
        return prepare(*arguments, **options)

    monkeypatch.setattr(generations, "_prepare_generation", prepare_late)
    replace_generation(sealed, verb)
    assert (read(sealed, "entry"), len(sealed.access.home.list_other_generations())) == ("example", 1)
    assert len(run(sealed.access.keys.os_store().list(None, terms()))) == key_count


def test_an_external_key_file_is_not_copied_overwritten_or_deleted(sealed, home, tmp_path):
    path = tmp_path / "stick.key"
    run(sealed.admin.rekey(Mode.KEY_FILE, terms(), key_file=str(path)))
    key = path.read_bytes()
    with pytest.raises(errors.ConflictError):
        run(sealed.dry_run_admin.rekey(None, terms(), key_file=str(path)))
    with patch("os.path.lexists", return_value=False), pytest.raises(errors.ConflictError):  # it appears later
        run(sealed.admin.rekey(None, terms(), key_file=str(path)))
    with patch.object(generations, "_rebuild", side_effect=FAILURE), pytest.raises(errors.PlatformError):
        replace_generation(sealed, "repair")
    replace_generation(sealed, "repair")
    assert path.read_bytes() == key
    assert not any(key in file.read_bytes() for file in home.glob("vault*"))


@pytest.mark.parametrize("mode", Mode)
def test_keys_and_values_are_wiped_without_the_garbage_collector(open_vault, monkeypatch, mode):
    monkeypatch.setattr(keys, "VaultHeader", cheap_header)
    monkeypatch.setattr(header_copies, "is_damaged", lambda _: False)  # leaves the spare key to its finalizer
    vault = open_vault(os_store=MemoryStore(), passphrase=ask("second phrase"))
    run(vault.admin.init(mode, terms(), ask("first phrase")))
    put(vault, "entry", "example")
    with patch.object(LockedBuffer, "__init__", autospec=True, side_effect=LockedBuffer.__init__) as allocate:
        run(vault.admin.rekey(None, terms(), ask("second phrase")))
        vault.close()
        run(vault.restore(REF, 1, terms(interactive=True)))
        assert problems(vault) == []
        vault.access.home.discard(header_copies.format_copy_name(get_header(vault)))
        run(vault.admin.repair(terms(interactive=True)))
        replace_generation(vault, "repair")
    left = [bytes(call.args[0]._view or b"") for call in allocate.call_args_list]
    key, master = run(vault.access.keys.open_with_wrapping_key(get_header(vault), terms(interactive=True)))
    secrets = [
        bytes(buffer.view) for buffer in (key, wire.encode_hex_key(key), master, wire.derive_database_key(master))
    ]
    stored = 2 if mode is Mode.SEALED else 0  # by the mock keyring, for the current and the damaged files
    assert [b"".join(left).count(secret) for secret in (*secrets, b"example", b"phrase")] == [0, stored, 0, 0, 0, 0]
    spare = header_copies.read(vault.access.home, header_copies.format_copy_name(get_header(vault)))[1]
    assert (spare.view == key.view) == (mode is Mode.KEY_FILE)


def test_missing_spare_header_is_recreated_by_set_and_an_outdated_one_by_repair(sealed, home):
    (copy,) = home.glob("*.copy")
    outdated = copy.read_bytes()
    replace_generation(sealed, "rekey")
    (copy,) = home.glob("*.copy")
    copy.unlink()
    put(sealed, "entry", "newer")
    assert copy.exists()
    copy.write_bytes(outdated)
    assert "spare copy" in problems(sealed)[0]
    run(sealed.admin.repair(terms()))
    assert problems(sealed) == []


def test_lost_header_is_not_restored_from_a_spare_copy_while_an_uncommitted_header_exists(sealed, home):
    header = get_header(sealed)
    sealed.access.home.propose_header(header)
    assert header_copies.find_header_copy(sealed.access.home) == header
    (home / "vault.header").unlink()
    assert header_copies.find_header_copy(sealed.access.home) is None


@pytest.mark.posix("to delete an open file")
def test_a_vault_that_disappears_is_not_replaced_by_an_empty_one(sealed, home):
    shutil.rmtree(home)
    with pytest.raises(errors.UnavailableError, match="disappeared"):
        put(sealed, "entry", "newer")


@pytest.mark.parametrize("sql", ["update vault set identity = 'other'", "pragma user_version = 2"])
def test_a_foreign_or_newer_database_is_rejected(sealed, sql):
    execute(sealed, sql)
    sealed.close()
    with pytest.raises(errors.StoreError, match=r"different vault|newer"):
        read(sealed, "entry")


def test_commits_are_durable_and_an_abandoned_transaction_is_not_committed(sealed):
    assert execute(sealed, "pragma synchronous; pragma secure_delete; pragma temp_store") == [(2,), (1,), (2,)]
    execute(sealed, "begin; delete from entries")
    assert not run(sealed.create(REF, Secret("other"), terms(), PLAIN))
    execute(sealed, "begin; delete from entries")
    assert len(list(run(sealed.snapshot(terms())))) == 1


def test_a_value_that_is_wiped_during_its_encryption_is_not_stored(sealed, monkeypatch):
    value = Secret("newer")
    monkeypatch.setattr(wire.ValueCipher, "encrypt", lambda *_: value.wipe() or b"zeros")
    with pytest.raises(errors.SecretReleasedError):
        run(sealed.set(REF, value, terms(), PLAIN))
    assert read(sealed, "entry") == "example"


def test_repair_reports_an_entry_as_lost_if_only_its_previous_version_survives(sealed, home):
    replace_generation(sealed, "repair")
    put(sealed, "entry", "newer")
    assert read(sealed, "entry") == "newer"
    execute(sealed, "delete from entries; delete from versions where number = 2")
    database(home).write_bytes(database(home).read_bytes() + bytes(4096))  # a lost page, which may have had them
    assert replace_generation(sealed, "repair").lost == [(REF, [1])]


def test_cache_key_revokes_the_kernel_key_if_setting_its_timeout_fails(sealed, monkeypatch):
    keyctl = Mock(side_effect=lambda operation, *_: -(operation == kernel_keyring._SET_TIMEOUT))
    monkeypatch.setattr(kernel_keyring, "keyctl", keyctl)
    monkeypatch.setattr(kernel_keyring, "add_key", Mock(return_value=7))
    with pytest.raises(errors.UnavailableError):
        kernel_keyring.cache_key(get_header(sealed), wire.random_key(), 60)
    keyctl.assert_any_call(kernel_keyring._REVOKE, 7)


def test_a_rekey_revokes_the_key_in_the_kernel(sealed):
    with patch.object(keys, "VaultHeader", cheap_header), patch.object(kernel_keyring, "revoke_key") as revoke:
        run(sealed.admin.rekey(Mode.PASSPHRASE, terms(), ask("example phrase")))
        header = get_header(sealed)
        run(sealed.admin.rekey(Mode.SEALED, terms()))
    revoke.assert_called_once_with(header)


@pytest.mark.parametrize(("mode", "setting"), [(Mode.KEY_FILE, "KEY_FILE"), (Mode.PASSPHRASE, "PASSPHRASE_FILE")])
def test_key_or_passphrase_file_variable_becomes_mandatory_once_it_has_opened_the_vault(
    sealed, tmp_path, monkeypatch, mode, setting
):
    monkeypatch.setattr(keys, "VaultHeader", cheap_header)
    run(sealed.admin.rekey(mode, terms(), ask("example phrase"), str(tmp_path / "KEY_FILE")))
    sealed.close()
    (tmp_path / "PASSPHRASE_FILE").touch(0o600)
    (tmp_path / "PASSPHRASE_FILE").write_text("example phrase")
    monkeypatch.setenv(f"FACTORYWAGER_VAULT_{setting}", str(tmp_path / setting))
    assert read(sealed, "entry") == "example"
    assert sealed.access.keys.pin.is_enforced() is True


def test_a_forked_child_cannot_finish_its_parent_s_operation(sealed):
    with sealed.access.borrow(terms().deadline) as opened, patch("factorywager.stores.vault.engine._leak") as leak:
        opened.engine.after_fork()
        with pytest.raises(errors.UnavailableError, match="parent"):
            opened.entries.delete(REF)
    leak.assert_called_once()  # closing the connection would roll back the parent's transaction


def test_recovery_started_before_a_rekey_does_not_restore_the_old_header_or_key_file(vault):
    put(vault, "entry", "example")
    before = vault.access.home.read_header()
    with patch.object(vault.access.home, "remove_generation"):
        replace_generation(vault, "rekey")
    assert header_copies.recover_key_file(vault.access.home, before.header) is None
    with vault.access.borrow(terms().deadline) as opened, pytest.warns(errors.BestPracticeWarning):
        header_copies.restore_header(vault.access.home, before, opened.engine)
    assert get_header(vault) != before.header
