"""An incomplete backup or restore is reported, and neither one exposes a protected value."""

import os
from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path
from unittest.mock import Mock, patch

import pytest

from factorywager import errors
from factorywager.addons.backup import file, lines, merging, protected
from factorywager.addons.backup.collector import BackupCollector
from factorywager.addons.backup.records import RecordStore
from factorywager.flow.blocking import run
from factorywager.formats.age.keys import PrivateKey
from factorywager.middleware.protection.envelope import encrypt_value
from factorywager.middleware.protection.keys import KeyRecord
from factorywager.model import Ref, Secret
from factorywager.model.partial_values import PartialValues
from factorywager.model.ref import MIGRATIONS_SERVICE
from factorywager.project.folder_services import find_folder_service
from factorywager.records.journal import JOURNAL_SERVICE
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry
from factorywager.stores.memory import MemoryStore
from harness import protection
from harness.backups import KEY, PUBLIC
from harness.in_process import fw

from .workshop import SERVICE, Computer

REF = Ref(SERVICE, "token")
HEADER = lines.BackupHeader("vault", datetime(2020, 1, 1, tzinfo=UTC), "example")


@pytest.fixture
def computer(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    computer = Computer(tmp_path / "home")
    computer.put("token", "example")
    Path("key").write_text(f"{KEY}\n")
    yield computer
    computer.operations.close()


def make_entry(ref, value, year=2020):
    return FullEntry(ref, Former(Secret(value), datetime(year, 1, 1, tzinfo=UTC)))


def as_flow(result):
    yield from ()
    return result


def save(*items):
    file.write_backup("saved", [KEY.public], lines.encode_backup(HEADER, items), overwrite=True)
    return "saved"


@pytest.mark.parametrize(
    ("name", "fault"),
    [
        ("decrypt_chunks", lambda *_: ()),
        ("decrypt_chunks", errors.CorruptError("example")),
        ("read_at", lambda *arguments: os.pread(*arguments).replace(b"age-encryption", b"AGE-encryption")),
        ("flush_and_drop_cache", lambda descriptor: os.ftruncate(descriptor, 0)),
    ],
)
def test_backup_that_fails_read_back_verification_keeps_the_existing_backup_file(computer, name, fault):
    before = Path(save()).read_bytes()
    with patch.object(file, name, side_effect=fault), pytest.raises(errors.PlatformError, match="verification"):
        save()
    assert Path("saved").read_bytes() == before


def test_decode_backup_rejects_missing_or_damaged_lines_and_a_newer_format_version():
    header, entry, end = lines.encode_backup(HEADER, [lines.BackupEntry(make_entry(REF, "example"))])
    for damaged in ([header, entry], [header, end], [header, b"{}", end], [header.replace(b":1,", b":2,"), entry, end]):
        with pytest.raises(errors.StoreError):
            list(lines.decode_backup(damaged))


@pytest.mark.parametrize("snapshot", [errors.CorruptError("example"), lambda: as_flow([FullEntry(REF, None)])])
def test_an_incomplete_backup_fails_and_removes_no_older_one(computer, snapshot):
    line = f"store backup folder/ --to {PUBLIC} --store vault --keep"
    fw(line, "1")
    fw(line, "1", "--dry-run")
    fw(line, "0", status=2)
    record = computer.home / "backups/vault"
    record.unlink()
    with patch.object(RecordStore, "snapshot", side_effect=snapshot):
        fw(line, "1", status=errors.CorruptError.exit_status)
    fw(line, "1", "--dry-run")
    assert len(os.listdir("folder")) == 2
    assert record.exists() is False

    with patch.object(RecordStore, "snapshot", side_effect=snapshot):
        fw(line, "1", status=errors.CorruptError.exit_status)
    assert len(os.listdir("folder")) == 2  # the complete one, and the latest


def test_backup_prints_no_recovery_sheet_in_a_dry_run_or_if_it_fails(computer):
    statuses = {"new --sheet --dry-run": 0, "key --sheet": 12, "new --sheet --keep 1": 3, "new --split 1/2": 2}
    for line, status in statuses.items():
        assert fw(f"store backup {line} --store vault", status=status).out == b""


def test_backup_excludes_unprotected_versions_of_protected_secrets_and_old_key_versions(computer):
    store = run(computer.operations.serving(computer.operations.terms()))
    protection.protect(store, *REF, "newer")
    record = protection.create_key(store)
    run(computer.operations.internally("test").set(record.ref, record.encode()))
    run(computer.operations.internally("test").set(Ref(MIGRATIONS_SERVICE, "undo"), Secret("example")))
    assert [len(item.whole.former) for item in BackupCollector(computer.operations).collect_items()] == [0, 0]


def test_restore_does_not_bring_back_a_protection_key_that_was_since_replaced(computer):
    store = run(computer.operations.serving(computer.operations.terms()))
    options = protection.create_key(store).unlock_options
    old, new = KeyRecord.create(KEY, options), KeyRecord.create(PrivateKey(bytes(32)), options, [KEY])
    run(computer.operations.internally("test").set(new.ref, new.encode()))
    computer.restore(save(*(lines.BackupEntry(make_entry(record.ref, old.encode().reveal())) for record in (old, new))))
    assert [len(run(store.versions(record.ref, computer.operations.terms()))) for record in (old, new)] == [0, 1]


def test_restore_encrypts_a_newer_unprotected_value_if_the_local_entry_is_protected(computer):
    store = run(computer.operations.serving(computer.operations.terms()))
    with patch("time.time_ns", return_value=10**18):
        protection.protect(store, *REF, "from 2001")
    computer.restore(save(lines.BackupEntry(make_entry(REF, "newer"))))
    assert protection.reveal(store, *REF) == "newer" != protection.read_stored(store, *REF)
    same_date = save(lines.BackupEntry(make_entry(REF, "newer")))
    assert computer.restore(same_date).outcomes == {REF: "newer here"}


def test_find_exposing_runs_finds_undo_data_containing_a_protected_secrets_name_or_value():
    records = {"journal/1": f'["{SERVICE}", "token"]', "2/kept/0": "KEY=example-Rk3vQ9xLm2", "3/kept/0": "unrelated"}
    items = [lines.BackupEntry(make_entry(Ref("journal", name), text), "syncs") for name, text in records.items()]
    items.append(lines.BackupEntry(make_entry(REF, "example-Rk3vQ9xLm2")))
    assert protected.find_exposing_runs(items, [REF]) == {"1", "2"}


def test_merge_record_takes_the_backed_up_record_only_if_it_is_newer():
    older, newer, now = make_entry(REF, "older"), make_entry(REF, "newer", 2021), datetime.now(UTC)
    assert (merging.merge_record(older, newer, now), merging.merge_record(newer, older, now)) == (newer, None)


def test_merge_record_ignores_a_record_that_a_fast_clock_has_dated():
    here, now = make_entry(REF, "done"), datetime.now(UTC)
    assert merging.merge_record(here, make_entry(REF, "acting", 2999), now) is None
    replaced = make_entry(REF, "acting", 2021)
    assert merging.merge_record(here._replace(former=[replaced.current]), replaced, now) is None


def test_restore_writes_every_batch_and_exits_22_on_a_conflict(computer, monkeypatch):
    monkeypatch.setattr("factorywager.addons.backup.restorer._MAX_BATCH_ENTRIES", 2)
    save(*(lines.BackupEntry(make_entry(Ref(SERVICE, name), "misdated", 2999)) for name in ("a", "b", "token")))
    fw("store restore saved --key key --store vault", status=22)
    assert len(computer.histories()) == 3


def test_a_value_that_cannot_be_written_is_not_reported_as_restored(computer, monkeypatch):
    monkeypatch.setattr(MemoryStore, "_write", Mock(side_effect=errors.TooLongError("example")))
    restorer = Computer(computer.home, MemoryStore()).restore(save(lines.BackupEntry(make_entry(REF, "example"))))
    assert (restorer.outcomes, [error.name for error in restorer.failed]) == ({}, ["token"])


def test_restore_sets_a_folders_service_only_if_it_has_none(computer):
    for service in ("dry", "first", "second"):
        computer.restore(save(lines.BackupFolder(os.getcwd(), service)), dry_run=service == "dry")
    assert find_folder_service(os.getcwd()) == "first"
    assert list(BackupCollector(computer.operations).collect_items())[-1] == (os.getcwd(), "first")


def test_newer_records_stop_a_restore_before_it_writes(computer):
    with pytest.raises(errors.StoreError, match="newer"):
        computer.restore(save(lines.BackupEntry(make_entry(Ref(JOURNAL_SERVICE, "format"), "99"), "syncs")))


def test_existing_sync_fingerprint_key_is_not_replaced_and_sync_state_is_not_backed_up(computer):
    key = Ref(JOURNAL_SERVICE, "key")
    with closing(RecordStore(computer.operations, "syncs")) as records:
        for year in (2020, 2021):
            run(records.add([make_entry(ref, str(year), year) for ref in (key, Ref("base/a", "a"))], dry_run=False))
        assert [entry.current.value.reveal() for entry in run(records.snapshot())] == ["2020"]


def test_backup_reports_an_unreadable_entry_of_a_store_other_than_the_vault(computer, monkeypatch):
    other = Computer(computer.home, MemoryStore())
    other.put("token", "example")
    values = PartialValues()
    values.unreadable["token"] = errors.CorruptError("example")
    monkeypatch.setattr(MemoryStore, "get_many", lambda *_: as_flow(values))
    assert other.back_up("saved").lost == [f"{REF} cannot be read"]


@pytest.mark.parametrize(("is_protected", "outcome"), [(True, "replaced"), (False, "conflict")])
def test_restore_replaces_an_unprotected_value_of_equal_date_only_with_a_protected_value(
    computer, is_protected, outcome
):
    ref = Ref(SERVICE, "dated")
    computer.restore(save(lines.BackupEntry(make_entry(ref, "here"))))
    entry = make_entry(ref, "backed up")
    if is_protected:
        key = protection.create_key(run(computer.operations.serving(computer.operations.terms())))
        entry = entry._replace(
            current=entry.current._replace(value=encrypt_value(key.public, ref, entry.current.value))
        )
    restorer = computer.restore(save(lines.BackupEntry(entry)))
    assert restorer.outcomes == {ref: outcome}
    assert (ref in restorer.newly_protected) is is_protected


@pytest.mark.parametrize("path", ["/caf\udce9", "/a\\\udce9", "/caf\u00e9"], ids=["Latin-1", "backslash", "UTF-8"])
def test_folder_with_any_name_survives_a_backup(path):
    folder = lines.BackupFolder(path, "local.example")
    assert list(lines.decode_backup(lines.encode_backup(HEADER, [folder]))) == [HEADER, folder]
