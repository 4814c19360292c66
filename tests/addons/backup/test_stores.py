"""Backups of every kind of store, restored into each other."""

import errno
import os
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from addons.backup.workshop import SERVICE, Computer
from factorywager.addons.backup.collector import BackupCollector
from factorywager.addons.backup.commands import restore
from factorywager.addons.backup.file import write_backup
from factorywager.addons.backup.lines import BackupHeader, encode_backup
from factorywager.addons.backup.merging import RestoreOutcome
from factorywager.addons.backup.restorer import BackupRestorer
from factorywager.errors import ConflictError
from factorywager.flow.blocking import run
from factorywager.model import Ref, Secret
from factorywager.model.ref import AUDIT_SERVICE, TEAM_KEYS_SERVICE, VAULT_KEYS_SERVICE
from factorywager.stores.memory import MemoryStore, ProcessMemory
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.store import Options
from factorywager.stores.vault.store import VaultStore
from factorywager.stores.vault.wire import Mode
from factorywager.system.files import exchange
from harness.backups import KEY
from harness.in_process import fw
from harness.servers.bus import Bus
from harness.servers.daemon import Daemon
from harness.servers.gnome_keyring import GnomeKeyring
from harness.servers.kwallet import KWallet
from harness.stores import enter_bus

_NEXT_YEAR = datetime.now(UTC).replace(microsecond=0) + timedelta(days=365)


@pytest.fixture
def own_keyring(request: pytest.FixtureRequest, bus: Bus) -> Iterator[Daemon]:
    """A backup takes every service, so in a shared daemon it would take what earlier tests have left."""
    daemon: Daemon = getattr(request, "param", GnomeKeyring)(bus).start()
    yield daemon
    daemon.stop()


@pytest.mark.parametrize("mode", [Mode.KEY_FILE, Mode.SEALED, pytest.param(Mode.PASSPHRASE, marks=pytest.mark.long)])
def test_backup_round_trips_for_each_vault_key_mode(mode: Mode, tmp_path: Path) -> None:
    def computer(name: str) -> Computer:
        made = Computer(tmp_path / name, os_store=ProcessMemory(), passphrase=lambda: Secret("made up"))
        vault = run(made.operations.serving(made.operations.terms()))
        assert isinstance(vault, VaultStore)
        run(vault.admin.init(mode, made.operations.terms(), lambda: Secret("made up")))
        return made

    old, new = computer("old"), computer("new")
    old.put("token", "one", "two")
    run(old.operations.set(Ref(SERVICE, "dated"), Secret("three"), Options(expires=_NEXT_YEAR)))
    old.back_up(tmp_path / "file")
    new.restore(tmp_path / "file")
    assert (
        new.histories() == old.histories() == {Ref(SERVICE, "token"): ["one", "two"], Ref(SERVICE, "dated"): ["three"]}
    )
    assert run(new.operations.list()) == run(old.operations.list())  # with their dates


def test_value_with_a_future_date_is_a_conflict_instead_of_the_newest(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, new = Computer(tmp_path / "old"), Computer(tmp_path / "new")
    with monkeypatch.context() as patched:
        ahead = time.time_ns() + 10**9 * 86_400 * 400
        patched.setattr(time, "time_ns", lambda: ahead)
        old.put("token", "one", "two")
        old.put("other", "three")
    new.put("token", "four")
    old.back_up(tmp_path / "file")
    assert new.restore(tmp_path / "file").outcomes[Ref(SERVICE, "token")] is RestoreOutcome.CONFLICT
    assert run(new.operations.get(Ref(SERVICE, "token"))).reveal() == "four"
    assert {"one", "two"} < {*new.histories()[Ref(SERVICE, "token")]}
    info = next(info for info in run(new.operations.list()) if info.name == "other")
    assert info.modified <= datetime.now(UTC)
    new.put("mine", "five")
    new.back_up(tmp_path / "file")
    with monkeypatch.context() as patched:
        patched.setattr(time, "time_ns", lambda: ahead)
        old.put("mine", "six")
    assert old.restore(tmp_path / "file").outcomes[Ref(SERVICE, "mine")] is RestoreOutcome.CONFLICT
    assert old.histories()[Ref(SERVICE, "mine")] == ["five", "six"]


def test_backup_includes_team_keys_but_not_unneeded_internal_keys(tmp_path: Path) -> None:
    old, new = Computer(tmp_path / "old"), Computer(tmp_path / "new")
    old.put("token", "one")
    keys = [Ref(TEAM_KEYS_SERVICE, "key"), Ref(VAULT_KEYS_SERVICE, "of-records"), Ref(AUDIT_SERVICE, "of-a-log")]
    for ref in keys:
        run(old.operations.internally("a test").set(ref, Secret("made up")))
    old.back_up(tmp_path / "file")
    new.restore(tmp_path / "file")
    found = [run(new.operations.get(ref)) is not None for ref in keys]
    assert found == [True, False, False]


@pytest.mark.external
def test_keyring_history_is_restored_in_chronological_order(own_keyring: Daemon, tmp_path: Path) -> None:
    keyring, vault = Computer(tmp_path / "keyring", SecretServiceStore()), Computer(tmp_path / "vault")
    keyring.put("token", "one", "two")
    keyring.back_up(tmp_path / "file")
    keyring.operations.close()
    vault.restore(tmp_path / "file")
    first, second = run(vault.operations.versions(Ref(SERVICE, "token")))
    assert first.written <= second.written


@pytest.mark.external
@pytest.mark.parametrize("own_keyring", [GnomeKeyring, pytest.param(KWallet, marks=pytest.mark.long)], indirect=True)
def test_backup_round_trips_from_the_vault_through_a_keyring(own_keyring: Daemon, tmp_path: Path) -> None:
    service = f"{SERVICE}.backup"
    vault, keyring = Computer(tmp_path / "vault"), Computer(tmp_path / "keyring", SecretServiceStore())
    again = Computer(tmp_path / "again")
    vault.put("token", "one", "two", "three", service=service)
    run(vault.operations.set(Ref(service, "dated"), Secret("four"), Options(expires=_NEXT_YEAR)))
    try:
        vault.back_up(tmp_path / "first")
        assert keyring.restore(tmp_path / "first").failed == []
        keyring.put("token", "five", service=service)
        keyring.back_up(tmp_path / "second")
        keyring.restore(tmp_path / "first")
        again.restore(tmp_path / "second")
        expected = {Ref(service, "token"): ["one", "two", "three", "five"], Ref(service, "dated"): ["four"]}
        assert again.histories() == expected
        keyring.enter()
        assert run(keyring.operations.get(Ref(service, "dated"))).reveal() == "four"
        infos = {info.name: info.expires for info in run(keyring.operations.list(service))}
        assert infos == {"token": None, "dated": _NEXT_YEAR}
    finally:
        keyring.operations.close()


@pytest.mark.external
def test_value_that_the_store_rejects_does_not_stop_the_restore(request: pytest.FixtureRequest, tmp_path: Path) -> None:
    enter_bus(request.getfixturevalue)
    service = f"{SERVICE}.bytes"
    vault, keyring = Computer(tmp_path / "vault"), Computer(tmp_path / "keyring", SecretServiceStore())
    vault.put("token", "one", service=service)
    run(vault.operations.set(Ref(service, "bytes"), Secret(b"\xff\xfe\x00")))
    vault.back_up(tmp_path / "file")
    restored = keyring.restore(tmp_path / "file")
    try:
        assert len(restored.outcomes) + len(restored.failed) == 2
        assert run(keyring.operations.get(Ref(service, "token"))).reveal() == "one"
        if not restored.failed:
            with run(keyring.operations.get(Ref(service, "bytes"))).lease() as view:
                assert bytes(view) == b"\xff\xfe\x00"
    finally:
        run(keyring.operations.delete_many(service, ["token", "bytes"]))
        keyring.operations.close()


@pytest.mark.external
def test_restore_keeps_the_replaced_value_in_a_keyring(own_keyring: Daemon, tmp_path: Path) -> None:
    keyring, vault = Computer(tmp_path / "keyring", SecretServiceStore()), Computer(tmp_path / "vault")
    with closing(keyring.operations):
        # The keyring's own dates have whole seconds, but a restored value keeps its exact date.
        vault.put("token", "only-copy")
        vault.back_up(tmp_path / "file")
        keyring.restore(tmp_path / "file")
        vault.put("token", *map(str, range(1, 13)))
        vault.back_up(tmp_path / "file")

        keyring.restore(tmp_path / "file")

        assert keyring.histories() == {Ref(SERVICE, "token"): [*map(str, range(4, 12)), "only-copy", "12"]}


def test_restore_mentions_no_history_if_the_store_cannot_import_it(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Like a remote store, the memory store keeps only the values that it has had itself."""
    old, new = Computer(tmp_path / "old"), Computer(tmp_path / "new", MemoryStore())
    old.put("token", "earlier")
    old.back_up(tmp_path / "file")
    new.put("token", "later")
    monkeypatch.setattr(restore, "BackupRestorer", lambda _: BackupRestorer(new.operations))
    monkeypatch.setattr(restore, "load_identities", lambda *_: [KEY])

    done = fw("store restore", tmp_path / "file", "--store", "vault")

    assert new.histories() == {Ref(SERVICE, "token"): ["later"]}
    assert done.out.rstrip().endswith(b"kept the current value")


def test_restore_reports_a_conflict_instead_of_overwriting_in_a_store_without_history(tmp_path: Path) -> None:
    class Forgetful(MemoryStore):
        versions = get_version = restore = former = None

    old = Computer(tmp_path / "old")
    new = Computer(tmp_path / "new", Forgetful())
    new.put("token", "here")
    old.put("token", "later")
    old.put("other", "one")
    old.back_up(tmp_path / "file")
    restored = new.restore(tmp_path / "file")
    assert restored.outcomes == {Ref(SERVICE, "other"): "restored", Ref(SERVICE, "token"): "conflict"}
    assert run(new.operations.get(Ref(SERVICE, "token"))).reveal() == "here"


def test_backup_works_on_a_file_system_without_chmod_or_hard_links(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """For example a network share that is mounted for all users, or a USB stick on macOS."""

    def lacking(number: int) -> Callable[..., None]:
        def call(*_: object, **__: object) -> None:
            raise OSError(number, os.strerror(number))

        return call

    computer = Computer(tmp_path / "old")
    computer.put("token", "made-up")
    lines = [
        *encode_backup(
            BackupHeader("vault", datetime.now(UTC), "made up"), BackupCollector(computer.operations).collect_items()
        )
    ]
    with monkeypatch.context() as disk:
        disk.setattr(os, "chmod", lacking(errno.EPERM))
        disk.setattr(os, "link", lacking(errno.ENOTSUP))
        disk.setattr(os, "posix_fadvise", lacking(errno.EINVAL), raising=False)
        disk.setattr(exchange, "_rename", lambda *names: False)
        write_backup(str(tmp_path / "file"), [KEY.public], lines, overwrite=False)
        with pytest.raises(ConflictError):
            write_backup(str(tmp_path / "file"), [KEY.public], lines, overwrite=False)
    assert sorted(path.name for path in tmp_path.iterdir() if path.is_file()) == ["file"]
    new = Computer(tmp_path / "new")
    new.restore(tmp_path / "file")
    assert run(new.operations.get(Ref(SERVICE, "token"))) == Secret("made-up")


def _back_up_each_day(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *values: str) -> list[Path]:
    """A backup for each value of an entry, from consecutive days of last month."""
    old, files = Computer(tmp_path / "old"), [tmp_path / f"day-{day}" for day in range(len(values))]
    start = time.time_ns() - 10**9 * 86_400 * 30
    for day, value in enumerate(values):
        with monkeypatch.context() as patched:
            patched.setattr(time, "time_ns", lambda day=day: start + 10**9 * 86_400 * day)
            old.put("token", value)
        old.back_up(files[day])
    return files


@pytest.mark.external
@pytest.mark.parametrize("own_keyring", [GnomeKeyring, pytest.param(KWallet, marks=pytest.mark.long)], indirect=True)
def test_a_keyring_keeps_the_date_of_a_restored_value(
    own_keyring: Daemon, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    ref = Ref(SERVICE, "token")
    monday, tuesday, friday = _back_up_each_day(tmp_path, monkeypatch, "monday", "tuesday", "friday")
    keyring, vault = Computer(tmp_path / "keyring", SecretServiceStore()), Computer(tmp_path / "vault")
    try:
        assert keyring.restore(monday).outcomes == {ref: RestoreOutcome.RESTORED}
        assert run(keyring.operations.list(SERVICE))[0].modified < datetime.now(UTC) - timedelta(days=29)
        keyring.back_up(tmp_path / "copy")
        keyring.restore(friday, dry_run=True)
        assert keyring.restore(tuesday).outcomes == {ref: RestoreOutcome.REPLACED}
        assert keyring.restore(monday).outcomes == {ref: RestoreOutcome.NEWER}
        assert keyring.histories() == {ref: ["monday", "tuesday"]}
        keyring.put("token", "today")
        assert keyring.restore(friday).outcomes == {ref: RestoreOutcome.NEWER}
        assert keyring.histories() == {ref: ["monday", "tuesday", "friday", "today"]}
    finally:
        keyring.operations.close()
    vault.restore(friday)
    assert vault.restore(tmp_path / "copy").outcomes == {ref: RestoreOutcome.NEWER}


@pytest.mark.external
@pytest.mark.parametrize("own_keyring", [GnomeKeyring, pytest.param(KWallet, marks=pytest.mark.long)], indirect=True)
def test_value_from_an_older_backup_comes_before_a_keyring_entrys_first_value(
    own_keyring: Daemon, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (older,) = _back_up_each_day(tmp_path, monkeypatch, "older")
    keyring = Computer(tmp_path / "keyring", SecretServiceStore())
    with closing(keyring.operations):
        keyring.put("token", "first", "second")
        keyring.restore(older)
        assert keyring.histories() == {Ref(SERVICE, "token"): ["older", "first", "second"]}


def test_restoring_a_newer_backup_conflicts_if_an_earlier_restore_gave_the_old_value_a_new_date(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monday, friday = _back_up_each_day(tmp_path, monkeypatch, "monday", "friday")
    new = Computer(tmp_path / "new", MemoryStore())
    new.restore(monday)
    assert new.restore(friday).outcomes == {Ref(SERVICE, "token"): RestoreOutcome.CONFLICT}


def test_value_that_was_set_again_wins_by_its_later_date(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    first, second, third = _back_up_each_day(tmp_path, monkeypatch, "good", "mistake", "good")
    new = Computer(tmp_path / "new")
    for file in (first, third, second):
        new.restore(file)
    assert run(new.operations.get(Ref(SERVICE, "token"))).reveal() == "good"
