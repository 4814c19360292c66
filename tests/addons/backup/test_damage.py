"""A backup that is cut off or damaged is refused before anything is written; a restore that was killed is run again."""

import random
from pathlib import Path

import pytest

from addons.backup.workshop import SERVICE, Computer
from factorywager import stores
from factorywager.addons import backup
from factorywager.errors import AuthenticationError, CorruptError, StoreError
from factorywager.model import Ref
from harness.forks import die_at_line, fork, status_of
from harness.plugin.repeats import often, stride


@pytest.fixture
def saved(tmp_path: Path) -> Path:
    computer = Computer(tmp_path / "old")
    computer.put("token", "one", "two")
    computer.put("key", "three" * 10)
    computer.back_up(tmp_path / "file")
    return tmp_path / "file"


def _refuse(path: Path, data: bytes, home: Path) -> StoreError:
    path.write_bytes(data)
    with pytest.raises((CorruptError, AuthenticationError)) as caught:
        Computer(home).restore(path)
    assert str(path) in caught.value.message
    assert "another copy of the file, or an earlier backup" in (caught.value.hint or "")
    assert not home.exists()
    return caught.value


def test_a_file_that_is_cut_anywhere_is_refused(saved: Path, tmp_path: Path) -> None:
    data = saved.read_bytes()
    for end in range(0, len(data), stride(1)):
        assert isinstance(_refuse(saved, data[:end], tmp_path / "new"), CorruptError)


def test_a_file_with_a_changed_byte_is_refused(saved: Path, tmp_path: Path) -> None:
    data = saved.read_bytes()
    for at in range(random.randrange(stride(1)), len(data), stride(1)):
        changed = bytes([data[at] ^ 1 << random.randrange(8)])
        _refuse(saved, data[:at] + changed + data[at + 1 :], tmp_path / "new")


def test_backup_with_trailing_data_is_rejected(saved: Path, tmp_path: Path) -> None:
    _refuse(saved, saved.read_bytes() + b"\n", tmp_path / "new")


def test_backup_file_contains_no_secret_name_or_value_in_plaintext(saved: Path) -> None:
    data = saved.read_bytes()
    assert not [text for text in (SERVICE, "token", "three") if text.encode() in data]


def test_unreadable_entry_is_reported_and_the_rest_is_backed_up(tmp_path: Path) -> None:
    computer = Computer(tmp_path / "old")
    for name in ("lost", "token"):
        computer.put(name, "one", "two")
    with computer.operations.store.chosen.access.writing(computer.operations.terms().deadline) as opened:
        opened.engine.execute("update versions set sealed = zeroblob(40) where name = 'lost' and number = 2")
        opened.engine.execute("update versions set sealed = zeroblob(40) where name = 'token' and number = 1")
    gathering = computer.back_up(tmp_path / "file")
    assert gathering.lost == [
        f"{SERVICE}/lost cannot be read",
        f"1 previous version of {SERVICE}/token cannot be read",
    ]
    new = Computer(tmp_path / "new")
    new.restore(tmp_path / "file")
    assert new.histories() == {Ref(SERVICE, "token"): ["two"]}


@pytest.mark.long
@pytest.mark.unmeasured
def test_a_restore_that_was_killed_can_be_run_again(tmp_path: Path) -> None:
    old = Computer(tmp_path / "old")
    for number in range(20):
        old.put(f"token-{number}", "one", f"two-{number}", service=f"{SERVICE}.{number % 4}")
    old.back_up(tmp_path / "file")
    expected = old.histories()
    Computer(tmp_path / "warm").restore(tmp_path / "file")  # so that a child dies in these lines, and not in an import
    killed = 0
    for turn in range(often(200)):
        new = Computer(tmp_path / f"new-{turn}")

        def restore(new: Computer = new) -> None:
            die_at_line(random.randrange(1, 4000), backup, stores)
            new.restore(tmp_path / "file")

        killed += status_of(fork(restore)) != 0
        Computer(new.home).restore(tmp_path / "file")
        assert Computer(new.home).histories() == expected
    assert killed
