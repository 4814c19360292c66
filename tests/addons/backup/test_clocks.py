"""What a backup or a value has seen decides which is the newest, even if a clock was wrong."""

import os
import shutil
import time
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from unittest.mock import patch

import pytest

from factorywager.addons.backup import local_backups, saving
from factorywager.addons.backup.merging import compare_histories
from factorywager.errors import AccessDeniedError
from factorywager.model import Ref, Secret
from factorywager.stores.abilities import Former
from factorywager.stores.full_entry import FullEntry
from factorywager.stores.memory import MemoryStore
from factorywager.stores.store import VERSIONS_KEPT
from harness.backups import KEY, PUBLIC
from harness.in_process import fw

from .workshop import SERVICE, Computer

pytestmark = pytest.mark.external

REF = Ref(SERVICE, "token")


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FACTORYWAGER_STORE", "vault")
    Path("key").write_text(f"{KEY}\n")


@contextmanager
def wrong_clock(days):
    """Shift the dates of a vault's values and of backups' names."""
    real_time_ns = time.time_ns
    with (
        patch("time.time_ns", lambda: real_time_ns() + days * 86_400 * 10**9),
        patch.object(local_backups, "datetime") as shifted,
    ):
        shifted.now = lambda zone: datetime.now(zone) + timedelta(days=days)
        yield


def back_up(value, *options, days=0):
    fw("set token", stdin=value)
    with wrong_clock(days):
        return fw(f"store backup b/ --to {PUBLIC} --json", *options).json()["file"]


def move_to_a_new_computer():
    os.environ["FACTORYWAGER_HOME"] = os.path.abspath("new")


def list_folder():
    return {str(path) for path in Path("b").iterdir()}


def copy_backups(folder):
    os.mkdir(folder)
    for path in Path("b").glob("*.age"):
        shutil.copy(path, folder)


@pytest.mark.parametrize("days", [(0, 0), (365, 0), (0, -2000), (-1, -2), (1, 2), (0, 365, 0)], ids=str)
def test_restore_of_a_copied_folder_uses_the_backup_that_was_made_last(days):
    for number, shift in enumerate(days[:-1]):
        back_up(f"earlier-{number}", days=shift)
    back_up("last", days=days[-1])
    copy_backups("copy")
    move_to_a_new_computer()

    fw("store restore copy --key key")
    assert fw("get token").text == "last\n"


@pytest.mark.parametrize("days", [(365, 0), (0, 365)])
def test_restore_stops_at_a_date_in_the_future_that_a_clock_has_given(days):
    with patch.object(local_backups, "find_next_name", return_value=None):  # as in 1.8.5
        back_up("first", days=days[0])
        back_up("last", days=days[1])
    move_to_a_new_computer()

    hint = fw("store restore b --key key", status=2).err.partition("hint:")[2]
    for path in hint.split()[-2:]:
        fw("store restore", path, "--key", "key")
    assert fw("get token").text == "last\n"


def test_backups_in_two_copies_of_a_folder_do_not_share_an_index():
    back_up("first", days=365)
    copy_backups("copy")
    second = back_up("second")
    in_copy = fw(f"store backup copy --to {PUBLIC} --json").json()["file"]
    assert Path(in_copy).name > Path(second).name


@pytest.mark.parametrize("date", ["9999-12-31-235959-999", "2999-13-45-000000-000"])
def test_name_without_a_next_date_does_not_stop_a_backup(date):
    first = back_up("first")
    shutil.copy(first, f"{first[: -len(f'{date}.age')]}{date}.age")
    assert back_up("second") > first


def test_restore_tells_a_lost_installation_from_this_one_and_takes_both_in_turn():
    lost = back_up("first")
    move_to_a_new_computer()
    fw("set other", stdin="second")
    own = fw(f"store backup b/ --to {PUBLIC} --json").json()["file"]

    hint = " ".join(fw("store restore b --key key", status=2).err.split())
    assert f"{own} (from this installation), {lost} (from an earlier installation" in hint
    for path in (own, lost):
        fw("store restore", path, "--key", "key")
    assert [fw("get", name).text for name in ("token", "other")] == ["first\n", "second\n"]


@pytest.mark.parametrize("days", [365, -365])
def test_keep_counts_backups_in_the_order_in_which_they_were_made(days):
    back_up("first")
    second = back_up("second", days=days)
    third = back_up("third", days=min(days, 0))
    fourth = back_up("fourth", "--keep", "2")
    assert second not in list_folder()
    assert list_folder() == {third, fourth}


def test_backup_whose_place_is_a_guess_does_not_stand_in_for_another():
    back_up("first")
    for number in range(VERSIONS_KEPT):  # no history links the two backups any more
        fw("set token", stdin=str(number))
    last = back_up("last", days=365)
    for path in Path(os.environ["FACTORYWAGER_HOME"]).glob("vault*"):
        path.unlink()
    first = min(list_folder())

    back_up("new", "--keep", "1")
    assert {first, last} < list_folder()


def test_two_backups_without_the_lock_do_not_remove_each_other():
    fw("set token", stdin="example")
    line = f"store backup b/ --to {PUBLIC} --keep 1"
    write_backup = saving.write_backup

    def write_after_another_backup(*arguments, **options):
        with patch.object(saving, "write_backup", write_backup):
            fw(line)
        return write_backup(*arguments, **options)

    with (
        patch.object(saving, "write_backup", write_after_another_backup),
        patch.object(saving, "lock") as lock,
    ):
        lock.acquire.side_effect = AccessDeniedError("example")
        fw(line)
    assert len(list_folder()) == 2


def test_backup_holds_the_lock_while_it_removes_older_ones():
    def check_lock(path):
        other = saving.lock.FileLock(os.path.join(os.environ["FACTORYWAGER_HOME"], "backups", "vault.lock"))
        was_free.append(other.try_acquire())
        other.close()

    was_free = []
    back_up("first")
    with patch.object(saving, "remove", check_lock):
        back_up("second", "--keep", "1")
    assert was_free == [False]


@pytest.mark.parametrize(("first", "second"), [(0, 0), (-1, -2), (365, 0), (0, 365)])
@pytest.mark.parametrize("is_backup_newer", [False, True])
def test_value_that_has_replaced_the_other_wins_a_restore(tmp_path, first, second, is_backup_newer):
    computer = Computer(tmp_path / "home")
    with wrong_clock(first):
        computer.put("token", "first")
    computer.back_up("first.age")
    computer.operations.close()
    earlier = {path: path.read_bytes() for path in computer.home.glob("vault*")}

    computer = Computer(computer.home)
    with wrong_clock(second):
        computer.put("token", "second")
    computer.back_up("second.age")
    computer.operations.close()
    if is_backup_newer:
        for path, content in earlier.items():
            path.write_bytes(content)

    computer = Computer(computer.home)
    restored = computer.restore("second.age" if is_backup_newer else "first.age")
    assert restored.outcomes == {REF: "replaced" if is_backup_newer else "newer here"}
    assert computer.histories()[REF][-1] == "second"


@pytest.mark.parametrize(("seconds", "order"), [(0.5, 1), (-0.5, 1), (60.5, 0)])
def test_version_from_a_keyring_is_recognized_though_its_date_has_whole_seconds(seconds, order):
    date = datetime(2026, 1, 1, tzinfo=UTC)
    previous = Former(Secret("first"), date + timedelta(seconds=seconds))
    current = FullEntry(REF, Former(Secret("second"), None), [previous])
    assert compare_histories(current, FullEntry(REF, Former(Secret("first"), date))) == order


def test_restore_does_not_index_a_backup_whose_value_the_store_could_not_take(tmp_path):
    old, new = Computer(tmp_path / "old"), Computer(tmp_path / "new", MemoryStore())
    old.put("token", "earlier")
    old.back_up("file")
    new.put("token", "later")
    assert new.restore("file").index is None
