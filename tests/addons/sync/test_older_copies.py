"""A store that was restored from a copy: nothing older replaces or deletes what is newer in the other store."""

import random
import shutil
import tempfile
import time
from collections.abc import Callable, Container
from pathlib import Path
from typing import Final, NamedTuple

import pytest

from factorywager.addons.sync.merging import SyncAction, SyncConsent
from factorywager.stores.secret_service.store import SecretServiceStore
from factorywager.stores.vault.store import VaultStore
from harness import team
from harness.backups import KEY
from harness.command_line import CommandLine
from harness.plugin.repeats import often
from harness.servers.gnome_keyring import GnomeKeyring

from .machines import Machine, fill, held

_NAMES: Final = ("a", "b", "c")


class Copies:
    """A machine, a store beside it, and copies of their files."""

    def __init__(self, place: Path, **said: object) -> None:
        self.home, self.others = place / "home", place / "other"
        self._said = said
        self._copies = place / "copies"
        self.open()

    def open(self) -> None:
        """As later processes find them."""
        self.other = VaultStore(self.others)
        self.machine = Machine(self.home, self.other, **self._said)

    def close(self) -> None:
        self.machine.syncs.close()
        self.machine.store.close()
        self.other.close()

    def copy(self, name: str) -> None:
        self.close()
        for directory in (self.home, self.others):
            shutil.copytree(directory, self._copies / name / directory.name, dirs_exist_ok=True)
        self.open()

    def restore(self, name: str, *whats: str) -> None:
        """Put back the ``vault``'s own files, as its page says; the whole ``home``; or the ``other`` store."""
        self.close()
        for what in whats:
            directory = self.others if what == "other" else self.home
            files = "vault*" if what == "vault" else "*"
            for old in directory.glob(files):
                shutil.rmtree(old) if old.is_dir() else old.unlink()
            for file in (self._copies / name / directory.name).glob(files):
                (shutil.copytree if file.is_dir() else shutil.copy2)(file, directory / file.name)
        self.open()


@pytest.fixture
def copies(tmp_path: Path) -> Copies:
    return Copies(tmp_path)


@pytest.mark.parametrize("what", ["vault", "home"])
def test_restored_old_store_does_not_overwrite_or_delete_remote_values(copies: Copies, what: str) -> None:
    fill(copies.machine.store, {"a": "1", "gone": "1"})
    copies.machine.apply()
    copies.copy("last week")
    fill(copies.other, {"a": "2", "new": "1", "gone": None})
    copies.machine.apply()
    copies.restore("last week", what)
    assert copies.machine.actions() == {"a": "pull", "new": "pull", "gone": "delete-here"}
    assert copies.machine.plan().older == ("here" if what == "vault" else None)
    copies.machine.apply()
    assert copies.machine.entries() == held(copies.other) == {"a": "2", "new": "1"}
    assert copies.machine.plan().older is None


def test_changes_made_after_a_restore_are_synced_as_changes(copies: Copies) -> None:
    fill(copies.machine.store, {"a": "1", "b": "1", "c": "1"})
    copies.machine.apply()
    copies.copy("last week")
    fill(copies.other, {"a": "2", "b": "2"})
    copies.machine.apply()
    copies.restore("last week", "vault")
    fill(copies.machine.store, {"b": "3", "c": "3", "new": "3"})
    assert copies.machine.actions() == {"a": "pull", "b": "conflict", "c": "push", "new": "push"}
    copies.machine.apply()
    assert copies.machine.actions() == {"b": "conflict"}  # it stays one, although the copy is in step by now
    assert (copies.machine.entries()["b"], held(copies.other)["b"]) == ("3", "2")


def test_never_synced_value_in_a_restored_store_is_a_conflict(copies: Copies) -> None:
    fill(copies.machine.store, {"a": "1"})
    copies.machine.apply()
    fill(copies.machine.store, {"a": "2"})
    copies.copy("between")
    fill(copies.machine.store, {"a": "3"})
    copies.machine.apply()
    copies.restore("between", "vault")
    assert copies.machine.actions() == {"a": "conflict"}


@pytest.mark.parametrize("whats", [("other",), ("vault", "other")])
def test_restored_remote_is_detected_as_older_and_updated(copies: Copies, whats: tuple[str, ...]) -> None:
    fill(copies.machine.store, {"a": "1"})
    copies.machine.apply()
    copies.copy("first")
    fill(copies.machine.store, {"a": "2", "new": "2"})
    copies.machine.apply()
    copies.copy("second")
    copies.restore("first", "other")
    if "vault" in whats:
        copies.restore("second", "vault")
    assert copies.machine.plan().older == "there"
    copies.machine.apply()
    assert copies.machine.entries() == held(copies.other) == {"a": "2", "new": "2"}


@pytest.mark.external
def test_restored_keyring_file_is_detected_as_older(keyring: GnomeKeyring, other: VaultStore, tmp_path: Path) -> None:
    keyring.start()
    machine = Machine(tmp_path / "home", other, SecretServiceStore())
    fill(machine.store, {"a": "1"})
    machine.apply()
    file = keyring.bus.home / ".local/share/keyrings/login.keyring"
    last_week = file.read_bytes()
    fill(other, {"a": "2", "new": "2"})
    machine.apply()
    keyring.stop()
    file.write_bytes(last_week)
    keyring.start()
    assert (machine.actions(), machine.plan().older) == ({"a": "pull", "new": "pull"}, "here")
    machine.store.close()


@pytest.mark.smoke
@pytest.mark.long
def test_sync_plan_reports_which_store_was_restored(command: CommandLine) -> None:
    """The vault, and a team's file after `git checkout` of an earlier commit, which may be meant."""

    def put_back(copy: dict[Path, bytes]) -> None:
        for path, raw in copy.items():
            path.write_bytes(raw)

    team.pair(command)
    home = Path(command.env["FACTORYWAGER_HOME"])
    command.fw("allow")
    command.fw("set --service p a", stdin="made-up-1")
    command.fw("sync apply")
    vault = {path: path.read_bytes() for path in home.glob("vault*")}
    file = {path: path.read_bytes() for path in command.directory.glob("*.team")}
    command.fw("set --service p a", stdin="made-up-2")
    command.fw("sync apply")
    put_back(vault)
    shown = command.fw("sync plan")
    assert "Your store appears to have been restored from a backup" in shown.err
    assert b"pull" in shown.out
    command.fw("sync apply")
    assert command.fw("get --service p a").out == b"made-up-2\n"
    put_back(file)
    shown = command.fw("sync plan --json")
    assert (shown.json()["older"], shown.json()["changes"][0]["action"]) == ("there", "conflict")


@pytest.mark.smoke
@pytest.mark.long
def test_values_restored_from_a_backup_do_not_overwrite_newer_remote_values(command: CommandLine) -> None:
    team.pair(command)
    (command.directory / "key").write_text(f"{KEY}\n")
    command.fw("allow")
    for name in ("a", "b"):
        command.fw("set --service p", name, stdin="made-up-1")
    command.fw("sync apply")
    command.fw("vault backup last-week --to", str(KEY.public))
    command.fw("set --service p a", stdin="made-up-2")
    command.fw("sync apply")
    for path in Path(command.env["FACTORYWAGER_HOME"]).glob("vault*"):
        path.unlink()
    command.fw("vault restore last-week --key key")
    command.fw("set --service p b", stdin="made-up-3")
    changes = {each["name"]: each["action"] for each in command.fw("sync plan --json").json()["changes"]}
    assert changes == {"a": "pull", "b": "push"}
    command.fw("sync apply")
    assert command.fw("get --service p a").out == b"made-up-2\n"


class Held(NamedTuple):
    """An entry in the model: its value, and when it was written or deleted; 0 for never."""

    value: str | None = None
    since: int = 0


def history(place: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Random changes, syncs, copies and restores, beside a plain model that counts every write.

    A sync may replace or delete a value only by what was written later, and names every difference that it leaves.
    """
    clock = time.time_ns
    copies = Copies(place, deletes=random.random() < 0.5)
    here, there = (dict.fromkeys(_NAMES, Held()) for _ in range(2))
    kept: dict[str, tuple[dict[str, Held], dict[str, Held]]] = {}
    now = 0

    def change() -> None:
        nonlocal now
        now += 1
        name, value = random.choice(_NAMES), None if random.random() < 0.25 else f"made-up-{now}"
        store, model = random.choice([(copies.machine.store, here), (copies.other, there)])
        fill(store, {name: value})
        model[name] = Held(value, now)

    def copy() -> None:
        kept[str(now)] = (dict(here), dict(there))
        copies.copy(str(now))

    def restore() -> None:
        if kept:
            name = random.choice([*kept])
            whats = random.choice([("vault",), ("home",), ("other",), ("vault", "other"), ("home", "other")])
            copies.restore(name, *whats)
            here.update({} if whats == ("other",) else kept[name][0])
            there.update(kept[name][1] if "other" in whats else {})

    def account(named: Container[str]) -> None:
        """Check what a sync has made of the entries, and take it over."""
        after = copies.machine.entries(), held(copies.other)
        for name in _NAMES:
            ours, theirs = here[name], there[name]
            values = after[0].get(name), after[1].get(name)
            if values == (ours.value, theirs.value):
                assert ours.value == theirs.value or name in named
            else:
                loser, winner = (theirs, ours) if values[0] == ours.value else (ours, theirs)
                assert values == (winner.value, winner.value)
                assert loser.value is None or winner.since > loser.since, f"{winner} has replaced {loser}"
            if values[0] == values[1]:
                last = max((each for each in (ours, theirs) if each.value == values[0]), key=lambda each: each.since)
                here[name] = there[name] = last

    def sync() -> None:
        nonlocal now
        consent = SyncConsent(prune=random.random() < 0.5)
        if random.random() < 0.5:
            count = sum(each.action.deletes for each in copies.machine.plan(consent).changes)
            consent = consent._replace(deletions=count)
        if random.random() < 0.2:
            copies.machine.apply_and_die(random.randint(1, 18), consent)
            account(_NAMES)
        outcome = copies.machine.apply(consent)
        assert (outcome.failed, outcome.failure) == ({}, None)
        account({each.name for each in outcome.plan.changes if each.held or each.action is SyncAction.CONFLICT})
        conflicts = [each.name for each in outcome.plan.changes if each.action is SyncAction.CONFLICT]
        if conflicts and random.random() < 0.5:  # which the user decides, for whatever value
            now += 1
            name, side = random.choice(conflicts), random.choice(["here", "there"])
            copies.machine.apply(SyncConsent(deletions=1, **{side: [name]}))  # type: ignore[arg-type]
            value = (here if side == "here" else there)[name].value
            if copies.machine.entries().get(name) == held(copies.other).get(name) == value:
                here[name] = there[name] = Held(value, now)

    fill(copies.machine.store, {"first": "1"})
    sync()
    steps: list[Callable[[], None]] = [change, change, change, sync, sync, copy, restore]
    for _ in range(random.randrange(8, 24)):
        shift = random.choice([0, 0, -1, 1]) * random.randrange(10**17)  # up to three years
        monkeypatch.setattr(time, "time_ns", lambda shift=shift: clock() + shift)
        random.choice(steps)()
    sync()
    copies.close()


@pytest.mark.long
def test_sync_invariants_hold_for_random_change_and_restore_histories(monkeypatch: pytest.MonkeyPatch) -> None:
    memory = "/dev/shm" if Path("/dev/shm").is_dir() else None  # the histories wait for nothing but the disk
    for _ in range(often(500)):
        with tempfile.TemporaryDirectory(dir=memory) as place, monkeypatch.context() as meanwhile:
            history(Path(place), meanwhile)


def test_edit_in_a_restored_store_conflicts_if_the_remote_value_changed_and_changed_back(copies: Copies) -> None:
    for number, value in enumerate("121"):
        fill(copies.other, {"a": value})
        copies.machine.apply()
        copies.copy(str(number))
    for what in ("vault", "home"):
        copies.restore("0", what)
        fill(copies.machine.store, {"a": "3"})
        assert copies.machine.actions() == {"a": "conflict"}
