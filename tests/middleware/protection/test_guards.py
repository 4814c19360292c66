"""`fw protect` loses no value or key, and reports no protection that it has not achieved."""

import os
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager.cli.secrets import protecting
from factorywager.cli.session import Session
from factorywager.errors import AuthenticationError, ConflictError, CorruptError
from factorywager.flow.blocking import run
from factorywager.formats.age.keys import Passphrase, PrivateKey
from factorywager.middleware.protection.envelope import encrypt_value
from factorywager.middleware.protection.keys import KeyRecord
from factorywager.middleware.protection.prompter import UserPrompter
from factorywager.model import Ref, Secret
from factorywager.model.ref import PROTECTION_SERVICE
from factorywager.operations import Operations, leaks
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore
from harness.backups import KEY
from harness.in_process import fw
from harness.protection import PASSPHRASE, create_key, make_unlocker, protect, read_stored, reveal

PLAIN, LOCKED = Ref("shop", "plain"), Ref("shop", "locked")
REKEY = "--rekey --passphrase-file phrase"


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    monkeypatch.setattr(Passphrase.__init__, "__defaults__", (2,))
    monkeypatch.setattr(Session, "unlock_key", lambda _, program, record, refs: make_unlocker().ask(record, refs))
    for name, text in {"phrase": PASSPHRASE, "empty": "", "first": KEY, "second": KEY}.items():
        Path(name).touch(0o600)
        Path(name).write_text(str(text))
    with closing(VaultStore()) as store:
        run(Operations(store).set(PLAIN, Secret("example")))
        protect(store, *LOCKED, "example")
        yield store


@pytest.mark.parametrize("line", [f"fw://{PLAIN}", f"--undo fw://{LOCKED}", "--add-key first", REKEY])
def test_a_dry_run_writes_nothing(store, line):
    before = store.access.stamp()
    fw(f"protect {line} --dry-run")
    assert store.access.stamp() == before


def test_rekey_and_add_key_keep_the_current_key_if_the_new_one_is_unusable(store):
    before = create_key(store)
    assert "is empty" in fw("protect --rekey --passphrase-file empty", status=2).err
    with patch.object(KeyRecord, "list_keys", side_effect=[{}, CorruptError("the new key is damaged")]):
        assert "the new key is damaged" in fw(f"protect {REKEY}", status=CorruptError.exit_status).err
    with patch("factorywager.middleware.protection.key_files.encrypt", return_value=b"damaged"):
        fw("protect --add-key first", status=CorruptError.exit_status)
    assert create_key(store) == before


def test_add_key_repeated_with_one_identity_file_replaces_only_that_file_s_unlock_option(store):
    for name in ("first", "second", "first"):
        fw(f"protect --add-key {name}")
    assert [option.kind for option in create_key(store).unlock_options] == ["passphrase", "identity", "identity"]


def test_rekey_removes_the_old_key_and_versions_and_reports_a_secret_whose_key_is_missing(store):
    operations = Operations(store).stored()
    run(operations.set(PLAIN, encrypt_value(PrivateKey(bytes(32)).public, PLAIN, Secret("example"))))
    assert "is missing" in fw(f"protect fw://{PLAIN}", status=CorruptError.exit_status).err
    done = fw(f"protect {REKEY} --json")
    assert "its key is missing" in done.err
    assert [secret["name"] for secret in done.json()["secrets"]] == ["locked"]
    assert len(run(operations.list(PROTECTION_SERVICE))) == len(run(operations.versions(LOCKED))) == 1


@pytest.mark.parametrize(("writes", "status"), [(1, 0), (3, ConflictError.exit_status)])
def test_a_value_that_another_program_stores_meanwhile_is_not_lost(store, monkeypatch, writes, status):
    overwrite, newer = protecting.overwrite, [f"newer-{number}" for number in range(writes)]

    def overwrite_late(*arguments):
        if newer:
            yield from Operations(store).unprotecting().set(PLAIN, Secret(newer.pop()))
        yield from overwrite(*arguments)

    monkeypatch.setattr(protecting, "overwrite", overwrite_late)
    fw(f"protect fw://{PLAIN}", status=status)
    assert status or reveal(store, *PLAIN) == "newer-0"
    with pytest.raises(ConflictError):
        run(protecting.rewrite_entry(Operations(store), PLAIN, Secret("example"), Secret("outdated")))


def test_protect_reports_an_error_if_a_plaintext_previous_version_cannot_be_removed(store, monkeypatch):
    monkeypatch.setattr(VaultStore, "merge_entries", Mock(return_value=()))
    assert "could not be removed" in fw(f"protect fw://{PLAIN}", status=17).err


def test_protect_warns_that_a_secret_has_leaked_and_deletes_its_leak_record(store):
    run(leaks.record_leaks(Operations(store), {PLAIN: "a log"}, 1_700_000_000))
    assert "has leaked" in fw(f"protect fw://{PLAIN}").err
    assert run(leaks.list_leaks(Operations(store))) == []


@pytest.mark.parametrize("problem", ["has leaked", "was revoked"])
def test_restore_warns_of_a_leaked_or_revoked_protected_value_without_a_prompt(store, monkeypatch, problem):
    operations = Operations(store, unlocker=make_unlocker())
    run(operations.get(LOCKED))  # a rotation has unlocked the key
    if problem == "has leaked":
        run(leaks.record_leaks(operations, {LOCKED: "a log"}, 1_700_000_000))
    run(operations.set(LOCKED, Secret("newer")))
    run(leaks.record_revocation(operations, LOCKED, [Secret("example")], 1_700_000_001))

    monkeypatch.setattr(Session, "unlock_key", Mock(side_effect=AssertionError))
    assert problem in fw(f"secret restore fw://{LOCKED} --dry-run").err
    assert problem in fw(f"secret restore fw://{LOCKED}").err
    assert "warning" not in fw(f"secret restore fw://{LOCKED}").err


def test_protect_project_includes_undeclared_secrets_but_not_settings_or_fw_references(store):
    Path("factorywager.toml").write_text(
        '[project]\nname = "shop"\n[secrets.PORT]\nsecret = false\n[sync.company]\nstore = "memory"\n'
    )
    run(Operations(store).set_many("shop", {"port": Secret("3000"), "link": Secret(f"fw://{PLAIN}")}))
    assert "cannot be used with --service" in fw("protect --project --service other", status=2).err
    assert "the remote company" in fw("protect --project").err
    assert run(Operations(store).find_protected("shop")) == ["locked", "plain"]
    with patch("factorywager.cli.protect.commands.protect.list_other_places", return_value=[Mock(kind="manifest")]):
        fw("protect --project", status=21)  # a place that could not be checked


def test_expiry_date_is_kept_when_a_protected_secret_is_read_or_unprotected(store):
    operations, expires = Operations(store, unlocker=make_unlocker()), datetime(2100, 1, 1, tzinfo=UTC)
    run(operations.set(LOCKED, Secret("dated"), Options(expires)))
    assert run(operations.get(LOCKED)).expires == expires
    fw(f"protect --undo fw://{LOCKED}")
    assert (read_stored(store, *LOCKED), run(operations.get(LOCKED)).expires) == ("dated", expires)


def test_three_wrong_passphrases_are_wiped_and_end_the_prompt():
    with patch.object(UserPrompter, "ask_secret") as ask, pytest.raises(AuthenticationError):
        UserPrompter("", allowed=False).ask_until_correct("Passphrase", lambda _: None)
    assert ask.return_value.wipe.call_count == 3


@pytest.mark.external
def test_protect_in_a_keyring_deletes_the_old_history_and_holds_without_the_marker_file(store, keyring, monkeypatch):
    keyring.start()
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    home = Path(os.environ["FACTORYWAGER_HOME"])
    with closing(SecretServiceStore()) as system:
        create_key(system)
        (home / "protected-secret-service").unlink()
        for value in ("older", "newer"):
            fw(f"set fw://{PLAIN}", stdin=value)
        (history,) = home.glob("history/*/*.db")
        fw(f"protect fw://{PLAIN}")
        assert history.exists() is False
        (home / "protected-secret-service").unlink()
        fw(f"set fw://{PLAIN}", stdin="newest")
        assert reveal(system, *PLAIN) == "newest" != read_stored(system, *PLAIN)


@pytest.mark.parametrize("has_key", [True, False])
def test_set_warns_if_an_unreadable_value_may_have_been_protected(store, has_key):
    with store.access.writing(Operations(store).terms().deadline) as opened:
        opened.engine.execute("update versions set sealed = zeroblob(60) where name = ?", (LOCKED.name,))
        if not has_key:
            opened.engine.execute("delete from entries where service = ?", (PROTECTION_SERVICE,))

    done = fw(f"set fw://{LOCKED} --generate --yes")

    assert (f"run `fw protect fw://{LOCKED}`" in done.err) is has_key
