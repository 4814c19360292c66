"""No backup removes the last copy of a value that the store has lost, even if its name has another value by now."""

import os
import shutil
import time
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.backup import file, indexes
from factorywager.blocking import Secrets
from factorywager.errors import StorageFullError
from factorywager.flow.blocking import run
from factorywager.model.standard_names import SERVICE
from harness.backups import KEY, PUBLIC
from harness.in_process import fw
from harness.process import eventually
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.kwallet import KWallet
from harness.servers.raw_service import bun_attributes

pytestmark = pytest.mark.external

_NAMES = ("encryption-key", "stripe-key", "github-token")
_DAEMONS = [GnomeKeyring, pytest.param(KWallet, marks=pytest.mark.long)]
_CORRUPT = 14


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    (tmp_path / "work").mkdir()
    monkeypatch.chdir(tmp_path / "work")
    Path("key").write_text(f"{KEY}\n")


@pytest.fixture
def daemon(request, bus, monkeypatch):
    monkeypatch.setenv("FACTORYWAGER_STORE", "secret-service")
    daemon = getattr(request, "param", GnomeKeyring)(bus).start()
    yield daemon
    daemon.stop()


@pytest.fixture
def vault(monkeypatch):
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")


@pytest.fixture(params=["secret-service", "vault"])
def reset_store(request, monkeypatch):
    """Select a store, and return a function that empties it without a command."""
    if request.param == "secret-service":
        daemon = request.getfixturevalue("daemon")
        return lambda: reset(daemon)
    request.getfixturevalue("vault")
    return lambda: [lose(name) for name in _NAMES]


@pytest.fixture(params=["b/ --keep 1", "b/n.age --force"], ids=["keep", "force"])
def nightly(request):
    """The arguments of a backup that replaces the previous one."""
    Path("b").mkdir()
    return request.param


def store(value, names=_NAMES):
    for name in names:
        fw("set", name, stdin=value)


def back_up(arguments, status=0):
    return fw(f"store backup {arguments} --to {PUBLIC} --json", status=status)


def back_up_earlier(arguments):
    """Make a backup that is clearly older than what follows, and return its bytes."""
    second = int(time.time())
    saved = Path(back_up(arguments).json()["file"]).read_bytes()
    if os.environ["FACTORYWAGER_STORE"] != "vault":  # keyrings keep whole seconds
        eventually(lambda: time.time() > second + 1.02, "the next second begins")
    return saved


def list_records(pattern="*/*"):
    return list(Path(os.environ["FACTORYWAGER_HOME"], "backups").glob(pattern))


def misdate_records(seconds):
    """As if the clock had been wrong by this much until now."""
    for record in list_records():
        os.utime(record, (record.stat().st_mtime + seconds,) * 2)


def downgrade_records():
    """Leave only what 1.8.5 writes."""
    for details in list_records("indexes/*.json"):
        details.unlink()
    for deletion in list_records("deleted/*"):
        status = deletion.stat()
        deletion.write_bytes(b"")
        os.utime(deletion, ns=(status.st_atime_ns, status.st_mtime_ns))


def full_data_folder():
    return patch.object(indexes, "write_atomically", side_effect=StorageFullError("example"))


def list_backups():
    return {path.read_bytes(): path for path in Path("b").iterdir()}


def reset(daemon):
    daemon.stop()
    for folder in ("keyrings", "kwalletd"):
        shutil.rmtree(daemon.bus.home / ".local/share" / folder, ignore_errors=True)
    daemon.start()


def damage(daemon):
    with daemon.raw() as raw:
        raw.create(bun_attributes(SERVICE, _NAMES[0]), b"", replace=True)


def lose(name):
    """Delete an entry as another program does, which records nothing."""
    with Secrets() as secrets, patch("factorywager.middleware.verbs.entries.record_deletions"):
        assert secrets.delete(SERVICE, name)


@pytest.mark.parametrize("daemon", _DAEMONS, indirect=True)
def test_backup_from_before_a_reset_stays_though_the_names_are_stored_again(daemon, nightly):
    store("old")
    good = back_up_earlier(nightly)
    reset(daemon)
    store("other")

    warning = back_up(nightly).err
    assert str(list_backups()[good]) in warning
    back_up(nightly)
    assert good in list_backups()


@pytest.mark.parametrize("daemon", _DAEMONS, indirect=True)
@pytest.mark.parametrize("change", ["update", "delete and store", "delete"])
def test_no_extra_backup_stays_after_a_command_has_changed_a_secret(daemon, nightly, change):
    store("old", _NAMES if change == "delete" else _NAMES[:1])
    # KWallet dates an entry anew with each value, so only a backup from an earlier second shows a false alarm.
    is_aged = change == "update" and isinstance(daemon, KWallet)
    (back_up_earlier if is_aged else back_up)(nightly)
    if change != "update":
        fw("delete", _NAMES[0], "--yes")
    if change != "delete":
        store("new", _NAMES[:1])

    assert "kept" not in back_up(nightly).err
    assert len(list_backups()) == 1


def test_backup_of_a_damaged_store_saves_the_rest_and_keeps_the_existing_one(daemon, nightly):
    store("old")
    good = back_up_earlier(nightly)
    damage(daemon)

    done = back_up(nightly, status=_CORRUPT)
    assert done.json()["entries"] == 2
    assert done.json()["lost"] == [f"{SERVICE}/{_NAMES[0]} cannot be read"]
    assert str(list_backups()[good]) in done.err
    assert Path(done.json()["file"]).read_bytes() != good


def test_empty_entry_that_no_backup_has_does_not_stop_backups_from_being_replaced(daemon, nightly):
    store("old", _NAMES[1:])
    first = back_up_earlier(nightly)
    damage(daemon)

    back_up(nightly, status=_CORRUPT)
    assert first not in list_backups()
    assert len(list_backups()) == 1


def test_backup_with_a_lost_secret_stays_if_the_data_folder_is_full(vault, nightly):
    store("old")
    good = back_up_earlier(nightly)
    lose(_NAMES[0])
    with full_data_folder():
        assert "kept" in back_up(nightly).err
    assert good in list_backups()


def test_loss_that_could_not_be_recorded_counts_after_the_name_is_stored_again(daemon):
    store("old")
    good = back_up_earlier("b/")
    lose(_NAMES[0])
    with full_data_folder():
        back_up("b/")
    store("other", _NAMES[:1])

    back_up("b/ --keep 1")
    assert good in list_backups()


def test_backup_without_a_loss_is_replaced_though_the_data_folder_is_full(vault, nightly):
    store("old")
    first = back_up_earlier(nightly)
    with full_data_folder():
        back_up(nightly)
    assert first not in list_backups()


def test_loss_is_found_behind_a_backup_that_has_no_index(daemon):
    store("old")
    good = back_up_earlier("b/")
    with full_data_folder():
        back_up("b/")
    reset(daemon)
    store("other")

    back_up("b/ --keep 1")
    assert good in list_backups()


def test_backup_stays_after_commands_have_deleted_most_of_its_secrets(vault, nightly):
    store("old")
    good = back_up_earlier(nightly)
    for name in _NAMES[1:]:
        fw("delete", name, "--yes")

    back_up(nightly)
    assert good in list_backups()


def test_only_the_last_backup_from_before_a_loss_stays(reset_store):
    for value in ("one", "two"):
        store(value)
        good = back_up_earlier("b/")
    reset_store()
    store("other")

    latest = back_up_earlier("b/ --keep 1")
    assert list_backups().keys() == {good, latest}


def test_backup_stays_if_an_older_copy_of_the_vault_comes_back(vault, nightly):
    store("one")
    files = {path: path.read_bytes() for path in Path(os.environ["FACTORYWAGER_HOME"]).glob("vault*")}
    store("two")
    good = back_up_earlier(nightly)
    for path, content in files.items():
        path.write_bytes(content)
    assert fw("get", _NAMES[0]).text == "one\n"

    back_up(nightly)
    assert good in list_backups()


@pytest.mark.parametrize("is_released", [False, True], ids=["today", "1.8.5"])
def test_backup_from_a_fast_clock_stays_after_a_reset(daemon, nightly, is_released):
    store("old")
    good = back_up_earlier(nightly)
    if is_released:
        downgrade_records()
    misdate_records(7200)
    reset(daemon)
    store("other")

    back_up(nightly)
    misdate_records(-7200)
    back_up(nightly)
    assert good in list_backups()


def test_backup_from_a_slow_clock_is_replaced_without_a_warning(reset_store, nightly):
    store("old")
    back_up(nightly)
    misdate_records(-365 * 86_400)

    assert "kept" not in back_up(nightly).err
    assert len(list_backups()) == 1


@pytest.mark.parametrize("is_released", [False, True], ids=["today", "1.8.5"])
def test_deletion_on_a_fast_clock_does_not_excuse_a_later_loss(vault, nightly, is_released):
    store("old")
    back_up(nightly)
    fw("delete", _NAMES[0], "--yes")
    misdate_records(7200)
    store("new", _NAMES[:1])
    good = back_up_earlier(nightly)
    if is_released:
        downgrade_records()
    lose(_NAMES[0])

    back_up(nightly)
    assert good in list_backups()


def test_backups_of_1_8_5_are_pruned_after_ordinary_changes(reset_store, nightly):
    store("old")
    for _ in range(3):
        back_up_earlier(nightly.removesuffix(" --keep 1"))
    store("new", _NAMES[:1])
    fw("delete", _NAMES[1], "--yes")
    downgrade_records()

    assert "kept" not in back_up(nightly).err
    assert len(list_backups()) == 1


@pytest.mark.parametrize("pattern", ["*.index", "*.json"])
def test_backup_with_a_truncated_index_stays(vault, nightly, pattern):
    store("old")
    good = back_up_earlier(nightly)
    (record,) = list_records(f"indexes/{pattern}")
    record.write_bytes(record.read_bytes()[:-4])

    back_up(nightly)
    assert good in list_backups()


def test_forced_backup_keeps_an_armored_one_but_not_an_empty_file(vault):
    store("old")
    Path("b").mkdir()
    Path("b/empty").touch()  # as by mktemp
    Path("b/armored").write_bytes(armored := b"-----BEGIN AGE ENCRYPTED FILE-----\n")

    assert "kept" not in back_up("b/empty --force").err
    back_up("b/armored --force")
    assert armored in list_backups()


def test_forced_backup_moves_one_that_it_cannot_read(vault, monkeypatch):
    def open_unless_backup(path, mode):
        if path == "b/n.age":
            raise PermissionError(13, "example")
        return open(path, mode)

    store("old")
    Path("b").mkdir()
    good = back_up_earlier("b/n.age")
    monkeypatch.setattr(file, "open", open_unless_backup, raising=False)  # root can read any file

    back_up("b/n.age --force")
    assert list_backups()[good].name != "n.age"
    assert Path("b/n.age").exists()


def test_backup_of_a_damaged_secret_stays_after_it_gets_another_value(daemon, nightly):
    store("old")
    good = back_up_earlier(nightly)
    damage(daemon)
    back_up(nightly, status=_CORRUPT)
    store("other", _NAMES[:1])

    back_up(nightly)
    back_up(nightly)
    assert good in list_backups()


def test_backup_of_a_missing_secret_stays_after_its_name_is_stored_again_and_deleted(vault, nightly):
    store("old")
    good = back_up_earlier(nightly)
    lose(_NAMES[0])
    back_up(nightly)
    store("other", _NAMES[:1])
    fw("delete", _NAMES[0], "--yes")

    back_up(nightly)
    assert good in list_backups()


def test_restored_backup_is_pruned_though_the_store_has_newer_values(daemon):
    store("old")
    good = back_up_earlier("b/")
    reset(daemon)
    store("other")
    back_up("b/")

    fw("store restore", str(list_backups()[good]), "--key", "key", "--dry-run", status=None)  # the dates may be equal
    back_up("b/ --keep 1")
    assert good in list_backups()
    fw("store restore", str(list_backups()[good]), "--key", "key", status=None)  # likewise
    back_up("b/ --keep 1")
    assert len(list_backups()) == 1


def test_backup_is_pruned_once_a_secret_that_was_out_of_reach_is_back(vault):
    store("old")
    back_up("b/")
    back_up("other.age")
    lose(_NAMES[0])
    back_up("b/")
    fw("store restore other.age --key key")

    back_up("b/ --keep 1")
    assert len(list_backups()) == 1


def test_backup_without_an_index_stays(vault, nightly):
    store("old")
    good = back_up_earlier(nightly)
    shutil.rmtree(Path(os.environ["FACTORYWAGER_HOME"], "backups/indexes"))

    assert "has no record of it" in back_up(nightly).err
    assert good in list_backups()


def test_backup_without_an_index_is_replaced_once_it_is_restored(reset_store, nightly):
    store("old")
    good = back_up_earlier(nightly)
    shutil.rmtree(Path(os.environ["FACTORYWAGER_HOME"], "backups/indexes"))
    reset_store()
    fw("store restore", str(list_backups()[good]), "--key", "key")

    assert "kept" not in back_up(nightly).err
    assert len(list_backups()) == 1


def replace_after_reset(reset_store):
    """Return the backup that has the old values."""
    store("old")
    good = back_up_earlier("b/ --keep 2")
    reset_store()
    store("other")
    back_up("b/ --keep 2")
    assert "kept" in back_up("b/ --keep 2").err
    return list_backups()[good]


def test_warnings_name_the_kept_backup_until_it_is_restored(reset_store):
    kept = replace_after_reset(reset_store)
    assert str(kept) in fw("store restore b --key key").err

    fw("store restore", str(kept), "--key", "key", status=None)  # the dates may be equal
    assert str(kept) not in fw("store restore b --key key").err
    for name in _NAMES:
        fw("secret restore", name)
        assert fw("get", name).text == "old\n"
    for _ in range(3):
        assert "kept" not in back_up("b/ --keep 2").err
    assert len(list_backups()) == 2


def test_backup_stays_after_it_is_restored_to_another_store(daemon):
    kept = replace_after_reset(lambda: reset(daemon))
    fw("store restore", str(kept), "--key", "key", "--store", "vault")
    assert str(kept) in back_up("b/ --keep 2").err


def test_backup_is_replaced_after_a_trial_restore_to_another_store(daemon, nightly):
    store("old")
    fw("store restore", back_up(nightly).json()["file"], "--key", "key", "--store", "vault")
    assert "kept" not in back_up(nightly).err


def test_restored_backup_stays_if_the_vault_loses_its_values_again(vault):
    kept = replace_after_reset(lambda: [lose(name) for name in _NAMES])
    fw("store restore", str(kept), "--key", "key")
    for name in _NAMES:
        lose(name)
    store("third")
    assert str(kept) in back_up("b/ --keep 1").err


def test_restore_names_the_commands_that_bring_back_an_older_value(vault):
    store("old")
    back_up("n.age")
    assert "secret restore" not in fw("store restore n.age --key key").err
    store("new", _NAMES[:1])

    note = " ".join(fw("store restore n.age --key key").err.split())
    *_, history, _, restore, _ = note.split("`")
    version = fw(history.removeprefix("fw "), "--json").json()[0]["version"]
    fw(restore.removeprefix("fw ").replace("VERSION", str(version)))
    assert fw("get", _NAMES[0]).text == "old\n"


@pytest.mark.parametrize("count", [2, 3])
def test_secret_that_another_program_has_deleted_gets_its_latest_previous_version(daemon, count):
    for number in range(1, count + 1):
        store(f"v{number}", ["token"])
    with daemon.raw() as raw:
        (item,) = raw.search(bun_attributes(SERVICE, "token"))
        raw.delete(item)

    fw("secret restore token")
    assert fw("get token").text == f"v{count - 1}\n"


@pytest.mark.long
def test_no_extra_backup_stays_after_projects_have_moved_to_the_vault(daemon, nightly):
    fw("init")
    store("old")
    back_up(nightly)
    fw("store init --move-projects --yes")

    assert "kept" not in back_up(nightly).err


def test_hint_leads_to_a_restore_of_a_sealed_vault_after_a_reset(daemon, vault):
    fw("store init --mode sealed")
    store("old")
    back_up("n.age")
    reset(daemon)

    hint = " ".join(fw("store restore n.age --key key", status=3).err.split())
    fw(hint.partition("`fw ")[2].partition("`")[0], status=_CORRUPT)
    fw("store restore n.age --key key")
    assert fw("get", _NAMES[0]).text == "old\n"


@pytest.mark.parametrize(
    "delete",
    [
        lambda secrets: secrets.delete(SERVICE, _NAMES[0]),
        lambda secrets: secrets.set(SERVICE, _NAMES[0], ""),
        lambda secrets: secrets.set_many(SERVICE, {_NAMES[0]: ""}),
        lambda secrets: run(secrets._operations.delete_many(SERVICE, _NAMES[:1])),
    ],
    ids=["delete", "empty value", "set_many", "delete_many"],
)
def test_no_extra_backup_stays_after_the_library_has_deleted_a_secret(reset_store, nightly, delete):
    store("old")
    back_up(nightly)
    with Secrets() as secrets:
        delete(secrets)

    back_up(nightly)
    assert len(list_backups()) == 1


@pytest.mark.parametrize("is_dry_run", [True, False], ids=["dry run", "already lost"])
def test_deletion_that_removed_nothing_does_not_excuse_a_loss(vault, nightly, is_dry_run):
    store("old")
    good = back_up_earlier(nightly)
    if is_dry_run:
        fw("delete", _NAMES[0], "--dry-run")
    lose(_NAMES[0])
    with Secrets() as secrets:
        secrets.delete(SERVICE, _NAMES[0])

    back_up(nightly)
    assert good in list_backups()


def test_no_extra_backup_stays_after_a_whole_service_is_deleted(reset_store, nightly):
    store("old")
    fw("set one --service other", stdin="old")
    back_up(nightly)
    fw("delete --all --service other --yes")

    back_up(nightly)
    assert len(list_backups()) == 1


def test_backup_forgets_the_deletions_of_names_that_no_backup_has(vault, nightly):
    store("old")
    back_up(nightly)
    store("new", ["session"])
    fw("delete session --yes")

    back_up(nightly)
    assert list_records("deleted/*") == []


def test_no_extra_backup_stays_after_the_only_secret_is_renamed(vault, nightly):
    store("old", ["one"])
    back_up(nightly)
    fw("secret rename one other")

    back_up(nightly)
    assert len(list_backups()) == 1


def test_no_extra_backup_stays_after_an_import_of_most_secrets_is_undone(vault, nightly):
    store("old", ["one"])
    Path(".env").write_text("API_TOKEN=made_up_value_01\nDB_PASSWORD=made_up_value_02\n")
    fw("import --yes")
    back_up(nightly)
    fw("import --undo --yes")

    back_up(nightly)
    assert len(list_backups()) == 1
