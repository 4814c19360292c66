"""No backup removes the last copy of a value that the store has lost, even if its name has another value by now."""

from __future__ import annotations

import os
import shutil
import time
from pathlib import Path

import pytest

from factorywager.addons.backup import retention
from factorywager.blocking import Secrets
from factorywager.model.standard_names import SERVICE
from harness.backups import KEY, PUBLIC
from harness.in_process import fw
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


def back_up_yesterday(arguments):
    """Make a backup that is clearly older than what follows, and return its bytes. Keyrings keep whole seconds."""
    saved = Path(back_up(arguments).json()["file"]).read_bytes()
    for index in list_indexes():
        os.utime(index, (time.time() - 86_400,) * 2)
    return saved


def list_indexes():
    return Path(os.environ["FACTORYWAGER_HOME"], "backups/indexes").glob("*.index")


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
    with Secrets() as secrets:
        assert secrets.delete(SERVICE, name)


@pytest.mark.parametrize("daemon", _DAEMONS, indirect=True)
def test_backup_from_before_a_reset_stays_though_the_names_are_stored_again(daemon, nightly):
    store("old")
    good = back_up_yesterday(nightly)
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
    (back_up_yesterday if is_aged else back_up)(nightly)
    if change != "update":
        fw("delete", _NAMES[0], "--yes")
    if change != "delete":
        store("new", _NAMES[:1])

    assert "kept" not in back_up(nightly).err
    assert len(list_backups()) == 1


def test_forced_backup_of_a_damaged_store_leaves_the_existing_one(daemon):
    store("old")
    back_up("n.age")
    good = Path("n.age").read_bytes()
    damage(daemon)

    done = back_up("n.age --force", status=_CORRUPT)
    assert done.json()["file"] is None
    assert done.json()["lost"] == [f"{SERVICE}/{_NAMES[0]} cannot be read"]
    assert Path("n.age").read_bytes() == good
    assert sorted(os.listdir()) == ["key", "n.age"]

    Path("empty").touch()  # as by mktemp
    assert back_up("empty --force", status=_CORRUPT).json()["entries"] == 2
    fw("store restore n.age --key key")
    assert "kept" not in back_up("n.age --force").err


def test_backup_of_a_damaged_secret_stays_after_it_gets_another_value(daemon, nightly):
    store("old")
    good = back_up_yesterday(nightly)
    damage(daemon)
    back_up(nightly, status=_CORRUPT)
    store("other", _NAMES[:1])

    back_up(nightly)
    back_up(nightly)
    assert good in list_backups()


def test_backup_of_a_missing_secret_stays_after_its_name_is_stored_again_and_deleted(vault, nightly):
    store("old")
    good = back_up_yesterday(nightly)
    lose(_NAMES[0])
    back_up(nightly)
    store("other", _NAMES[:1])
    fw("delete", _NAMES[0], "--yes")

    back_up(nightly)
    assert good in list_backups()


def test_restored_backup_is_pruned_though_the_store_has_newer_values(daemon):
    store("old")
    good = back_up_yesterday("b/")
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


@pytest.mark.parametrize(("is_lost", "count"), [(True, 2), (False, 1)])
def test_forced_backup_keeps_a_much_larger_one_that_has_no_index(vault, is_lost, count):
    Path("b").mkdir()
    store("old")
    back_up("b/n.age")
    shutil.rmtree(Path(os.environ["FACTORYWAGER_HOME"], "backups/indexes"))
    for name in _NAMES[1:] if is_lost else ():
        lose(name)

    back_up("b/n.age --force")
    assert len(list_backups()) == count


@pytest.mark.parametrize("is_reset", [True, False])
def test_forced_backup_keeps_one_without_an_index_only_if_the_whole_store_is_newer(reset_store, is_reset):
    Path("b").mkdir()
    store("old")
    back_up("b/n.age")
    shutil.rmtree(Path(os.environ["FACTORYWAGER_HOME"], "backups/indexes"))
    if is_reset:
        os.utime("b/n.age", (time.time() - 86_400,) * 2)
        reset_store()
    store("new")

    assert ("kept" in back_up("b/n.age --force").err) == is_reset
    assert len(list_backups()) == 1 + is_reset


def replace_after_reset(reset_store):
    """Return the backup that has the old values."""
    store("old")
    good = back_up_yesterday("b/ --keep 2")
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


@pytest.mark.parametrize(("oldest", "is_lost"), [(999, False), (1000, True)])
def test_reset_is_noticed_in_the_same_second_as_the_backup(monkeypatch, oldest, is_lost):
    monkeypatch.setattr(time, "time", lambda: 1000.1)
    retention.write_index("backup", ["entry"], newest=999)
    retention.record_losses(["backup"], retention.StoreContents({"entry": 1000}, oldest))
    assert retention.has_losses("backup") == is_lost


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
